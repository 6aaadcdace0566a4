#ifndef KITH_WIRE_EFFECT_H
#define KITH_WIRE_EFFECT_H
/*
 * An action that a peer requests. Effects are the state machine's only output, and are executed in order. Everything
 * that an effect points to is in its list's arena, and lives until effects_reset(). proto/machine/effects.toml declares
 * and documents `struct effect` and all its kinds.
 *
 * The effect_*() functions copy their arguments. Each stamps the effect with the list's current wait token
 * (effects_wait()). Such an effect must not become visible before that store batch is on disk. src/core/peer holds it
 * back, so the daemon and the simulator only get effects that are due.
 */
#include "core/wire/gen/machine_effects.h"
#include "core/wire/wire.h"
#include "core/wire/wire_metric.h"
#include "lib/base/arena.h"
#include "lib/base/time.h"

/* As a lease expiry, means that the instance needs no lease now but may get one later. */
#define LEASE_UNLIMITED KITH_NEVER

/* ---- reserved keys in the `meta` of a lookup_service or lookup_endpoint ---- */

/* In a registration from an earlier release: the name of its check, if that differs from the registration's name. */
#define LOOKUP_META_CHECK "kith-check"
/* In such a registration for an external host: the name and address of that host. */
#define LOOKUP_META_HOST    "kith-host"
#define LOOKUP_META_ADDRESS "kith-host-address"
/* With partition: quorum, an instance's fencing number. */
#define LOOKUP_META_FENCE "kith-fence"
/* For a service that is reached through the mesh: its address on this host. */
#define LOOKUP_META_MESH "kith-mesh"
/* For a service of another cluster: the local name of that cluster. */
#define LOOKUP_META_CLUSTER "kith-cluster"
/* "PASSING WARNING": an endpoint's weights in these two health states. */
#define LOOKUP_META_WEIGHTS "kith-weights"
/* Followed by an index: a tag that is too long for the list of tags. Readers put it back (fingerprint_normalize()). */
#define LOOKUP_META_TAG "kith-tag-"

/*
 * Prepared queries are reported as services without endpoints, in a separate namespace. The name is LOOKUP_QUERY_MARK
 * followed by the query's name in lower case; the catch-all template has only the mark. The query's row is in `meta`,
 * with the namespace as its key.
 */
#define LOOKUP_QUERIES    "query"
#define LOOKUP_QUERY_MARK "\n"

#define LOOKUP_WEIGHT 100u
#define LOOKUP_FAR    UINT32_MAX

/* A deep copy: everything that it points to is in `mem`. */
struct lookup_member lookup_member_copy(struct arena *mem, const struct lookup_member *m);

struct effects { /* valid and empty when zeroed */
    struct effect *items;
    size_t count, cap;
    uint64_t wait; /* the wait token for newly added effects */
    struct arena mem;
};

void effects_deinit(struct effects *e);
void effects_reset(struct effects *e);                   /* also sets wait to 0 */
void effects_swap(struct effects *a, struct effects *b); /* nothing is copied */
/* Moves all effects of `from`, and their memory, to the end of `e`. `from` is empty afterwards. */
void effects_move(struct effects *e, struct effects *from);
uint64_t effects_wait(struct effects *e, uint64_t token); /* returns the previous token */

/* Appends a deep copy of an effect of any kind, keeping its own wait token. Returns the copy. */
struct effect *effects_add(struct effects *e, const struct effect *effect);

void effect_send(struct effects *e, struct bytes uri, enum wire_lane lane, struct bytes frame);
void effect_reply(struct effects *e, uint64_t route, struct bytes frame);
void effect_publish(struct effects *e, struct bytes frame);
void effect_subscribe(struct effects *e, struct bytes uri, bool on);
void effect_log(struct effects *e, enum log_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
