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

/* 0; or 1, and *why says what to write instead. Borrowed from the plan. */
int checktarget_read(struct checktarget *ret, const struct check_plan *plan, const char **why);

bool checktarget_is_loopback(struct bytes host); /* "localhost", too */
/* An address that means something else at each host, and at some a service that tells secrets: never a registration's
 * own. */
bool checktarget_is_link_local(struct bytes host);

#endif
