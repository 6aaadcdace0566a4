#ifndef KITH_COMPOSE_TRAEFIK_RULE_H
#define KITH_COMPOSE_TRAEFIK_RULE_H
/*
 * Parses the rule of a router of Traefik 2 or 3 into alternatives, each with one host and one path.
 *
 * It accepts Host, Path and PathPrefix, a HostRegexp of traefik_hosts.h, `&&`, `||` and parentheses. It does not
 * validate host names and paths beyond that.
 */
#include "lib/base/arena.h"

#define TRAEFIK_RULE_MAX_MATCHES 128u
#define TRAEFIK_RULE_MAX_BYTES   8192u

struct traefik_match {
    const char *host; /* in lower case; *.DOMAIN: any first label; empty: any name */
    const char *path; /* starts with a slash */
    bool exact;       /* false: `path` is a prefix, which may end within a segment */
};

struct traefik_rule {
    struct traefik_match matches[TRAEFIK_RULE_MAX_MATCHES];
    uint32_t count;
};

/* Returns NULL with at least one match, or why the rule is malformed or unsupported. Allocates in `mem`. */
const char *traefik_rule_parse(struct traefik_rule *ret, const char *text, struct arena *mem);
/* Whether `outer` matches every request that `inner` does. */
bool traefik_host_covers(const char *outer, const char *inner);
bool traefik_match_covers(const struct traefik_match *outer, const struct traefik_match *inner);

#endif
