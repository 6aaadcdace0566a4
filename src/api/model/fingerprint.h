#ifndef KITH_HTTP_FINGERPRINT_H
#define KITH_HTTP_FINGERPRINT_H
/*
 * A summary of a service that shows whether responses about it have changed: 64-bit hashes in place of its endpoints,
 * 24 bytes for each node that has any. The endpoints themselves are in the lookup file. Equal fingerprints mean equal
 * responses, except with a probability of one in 2^64. Pure.
 *
 * The distance of an endpoint, and the order that results from it, are not included.
 */
#include "core/wire/effect.h"
#include "lib/base/arena.h"

#define FINGERPRINT_HEALTHS (ENDPOINT_HEALTH_CRITICAL + 1)

struct fingerprint_part {
    struct ulid
        node; /* or fingerprint_host() of a host that is no member, for which some node answers */
    uint64_t hash; /* of all endpoints there */
};

struct fingerprint {
    uint64_t face;       /* of the service's own tags and meta */
    struct bytes listed; /* as the list of services shows it: "+" when it has endpoints,
                                          else "-", and its tags with a NUL behind each */
    uint32_t healths[FINGERPRINT_HEALTHS]; /* endpoints of each health */
    bool checked[FINGERPRINT_HEALTHS]; /* there is a check in that state (endpoint_is_checked()) */
    uint32_t parts_n;
    struct fingerprint_part parts[]; /* in order of node; `listed` is behind them */
};

/* What a host that is no member is called where nodes have their ids: made of its name. */
struct ulid fingerprint_host(struct bytes name);

/* Its endpoints and those that fail as one list (`endpoints`, none `failing`) in an order that does not change with
 * the distance: by node, or host that is none, and instance; each with its long tags in their places
 * (LOOKUP_META_TAG). The list is in `mem`, the rest is what `s` has. */
struct lookup_service fingerprint_in_order(const struct lookup_service *s, struct arena *mem);

/* Consul's clients see checks of it: it has a list of them; or Kith started it, it has to be renewed, or it is not
 * well. */
bool endpoint_is_checked(const struct lookup_endpoint *e);

/* How it does by its own checks, whatever those of its host say. */
enum endpoint_health endpoint_own_health(const struct lookup_endpoint *e);

/* Of a service in order. */
struct fingerprint *fingerprint_new(const struct lookup_service *s);
void fingerprint_free(struct fingerprint *p); /* may be given NULL */

bool fingerprint_equal(const struct fingerprint *a, const struct fingerprint *b);
bool fingerprint_is_on(const struct fingerprint *p, const struct ulid *node);

/* Calls `differs` with each node whose endpoints, or what is said of them, are not the same in both. Either may be
 * NULL: a service without endpoints. */
void fingerprint_compare(const struct fingerprint *a, const struct fingerprint *b,
                         void (*differs)(void *arg, const struct ulid *node), void *arg);

#endif
