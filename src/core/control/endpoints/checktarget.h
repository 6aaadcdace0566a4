#ifndef KITH_CONTROL_CHECKTARGET_H
#define KITH_CONTROL_CHECKTARGET_H
/*
 * Parses the target of a check's plan, a URL or HOST:PORT, to determine whether it is this host. The parser is stricter
 * than the URL syntax: it refuses anything that libcurl could interpret differently (user names, spaces, backslashes,
 * numbers in place of an address). Source: RFC 3986, and Consul's documentation of checks. Pure.
 */
#include "core/wire/gen/service.h"

struct checktarget {
    struct bytes host; /* without brackets */
    uint16_t port;     /* 0: not given */
};

/* Returns 0, or 1 with the expected format in *why. The result points into the plan. */
int checktarget_parse(struct checktarget *ret, const struct check_plan *plan, const char **why);

bool checktarget_is_loopback(struct bytes host); /* Includes "localhost". */
/* A link-local address differs in meaning between hosts, and may be a metadata service with secrets. It never counts
 * as a registration's own address. */
bool checktarget_is_link_local(struct bytes host);

#endif
