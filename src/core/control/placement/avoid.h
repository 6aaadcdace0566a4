#ifndef KITH_CONTROL_AVOID_H
#define KITH_CONTROL_AVOID_H
/*
 * Tracks hosts that refused a slot (one replica position of a service) or failed to run it. Placement avoids such a
 * host for a backoff period that doubles each time.
 */
#include "core/control/catalog/instances.h"
#include "lib/base/time.h"

/* The initial delays. */
#define AVOID_REFUSED (1 * KITH_SEC)
#define AVOID_FAILED  (60 * KITH_SEC)
/* Maximum backoff after failures. After refusals the maximum is AVOID_FAILED, because retrying is cheap. */
#define AVOID_BACKOFF_MAX (10 * KITH_MIN)
#define AVOIDS_MAX        4096

struct avoid {
    struct ulid service, node, instance; /* the instance that was refused or failed */
    struct slot slot;
    kith_time until_us;
    uint32_t attempts;
};

struct avoids { /* zero-initialize for an empty set */
    struct avoid *items;
    size_t count;
};

void avoids_deinit(struct avoids *a);
/* Drops entries whose backoff ended at least AVOID_BACKOFF_MAX ago. */
void avoids_expire(struct avoids *a, kith_time now_us);

/* Starts a backoff for the placement's host and slot, with `wait_us` as the initial delay. Repeated calls for the
 * same instance are ignored. */
void avoid_host(struct avoids *a, const struct placement *p, kith_time wait_us, kith_time now_us);
/* Clears the backoff of `node` for the slot. Used when the slot's volumes have moved there. */
void avoid_clear(struct avoids *a, const struct placement *p, const struct ulid *node);
/* The entries of one slot, collected once so that checking thousands of hosts is cheap. */
#define AVOIDED_MAX 16
struct slot_avoids {
    const struct avoid *items[AVOIDED_MAX];
    uint32_t count; /* AVOIDED_MAX + 1 if `items` overflowed */
};
struct slot_avoids avoids_of_slot(const struct avoids *a, const struct ulid *service,
                                  const struct slot *slot);
/* If the host is avoided, also lowers *at_us to the end of the backoff. */
bool is_avoided(const struct avoids *a, const struct ulid *service, const struct slot *slot,
                const struct ulid *node, kith_time now_us, kith_time *at_us);

#endif
