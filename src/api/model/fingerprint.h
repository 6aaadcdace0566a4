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
    struct ulid node; /* a member's id, or fingerprint_host_id() of an external host */
    uint64_t hash;    /* hash of the node's endpoints */
};

struct fingerprint {
    uint64_t labels_hash; /* hash of the service's own tags and meta */
    /* The entry in the service list: "+" if there are endpoints, otherwise "-", followed by the NUL-terminated tags. */
    struct bytes list_entry;
    uint32_t healths[FINGERPRINT_HEALTHS]; /* endpoint counts per health state */
    /* there is a check in that state (endpoint_is_checked()) */
    bool has_check[FINGERPRINT_HEALTHS];
    uint32_t parts_n;
    struct fingerprint_part parts[]; /* sorted by node; the bytes of `list_entry` follow */
};

/* Derives a node id from the name of an external (non-member) host. */
struct ulid fingerprint_host_id(struct bytes name);

/* Merges `failing` into `endpoints`, and sorts by host and instance, so that the order is independent of distance.
 * Restores long tags (LOOKUP_META_TAG) to their positions. The list is in `mem`; everything else is borrowed from
 * `s`. */
struct lookup_service fingerprint_normalize(const struct lookup_service *s, struct arena *mem);

/* Whether Consul clients see a check for the endpoint: it has explicit checks or a TTL, Kith started it, or it is
 * unhealthy. */
bool endpoint_is_checked(const struct lookup_endpoint *e);

/* The endpoint's health without the checks of its host. */
enum endpoint_health endpoint_own_health(const struct lookup_endpoint *e);

/* `s` must come from fingerprint_normalize(). */
struct fingerprint *fingerprint_new(const struct lookup_service *s);
void fingerprint_free(struct fingerprint *fp); /* accepts NULL */

bool fingerprint_equal(const struct fingerprint *a, const struct fingerprint *b);
bool fingerprint_has_node(const struct fingerprint *fp, const struct ulid *node);

/* Calls `differs` for each node whose endpoints differ, and for all nodes if the service's tags or meta differ. NULL
 * stands for a service without endpoints. */
void fingerprint_compare(const struct fingerprint *a, const struct fingerprint *b,
                         void (*differs)(void *arg, const struct ulid *node), void *arg);

#endif
