#ifndef KITH_CONTROL_HOST_BACKOFF_H
#define KITH_CONTROL_HOST_BACKOFF_H
/*
 * Tracks hosts that refused a slot (one replica position of a service) or failed to run it. Placement avoids such a
 * host for a backoff period that doubles each time.
 */
#include "core/control/catalog/instances.h"
#include "lib/base/time.h"

/* The initial delays. */
#define HOST_BACKOFF_REFUSED (1 * KITH_SEC)
#define HOST_BACKOFF_FAILED  (60 * KITH_SEC)
/* Maximum backoff after failures. After refusals the maximum is HOST_BACKOFF_FAILED, because retrying is cheap. */
#define HOST_BACKOFF_DELAY_MAX (10 * KITH_MIN)
#define HOST_BACKOFFS_MAX      4096

struct host_backoff {
    struct ulid service, node, instance; /* the instance that was refused or failed */
    struct slot slot;
    kith_time until_us;
    uint32_t attempts;
};

struct host_backoffs { /* zero-initialize for an empty set */
    struct host_backoff *items;
    size_t count;
};

void host_backoffs_deinit(struct host_backoffs *a);
/* Drops entries whose backoff ended at least HOST_BACKOFF_DELAY_MAX ago. */
void host_backoffs_expire(struct host_backoffs *a, kith_time now_us);

/* Starts a backoff for the placement's host and slot, with `wait_us` as the initial delay. Repeated calls for the
 * same instance are ignored. */
void host_backoff_start(struct host_backoffs *a, const struct placement *p, kith_time wait_us,
                        kith_time now_us);
/* Clears the backoff of `node` for the slot. Used when the slot's volumes have moved there. */
void host_backoff_clear(struct host_backoffs *a, const struct placement *p,
                        const struct ulid *node);
/* The entries of one slot, collected once so that checking thousands of hosts is cheap. */
#define SLOT_BACKOFFS_MAX 16
struct slot_backoffs {
    const struct host_backoff *items[SLOT_BACKOFFS_MAX];
    uint32_t count; /* SLOT_BACKOFFS_MAX + 1 if `items` overflowed */
};
struct slot_backoffs host_backoffs_of_slot(const struct host_backoffs *a,
                                           const struct ulid *service, const struct slot *slot);
/* If the host is avoided, also lowers *at_us to the end of the backoff. */
bool host_backoff_is_active(const struct host_backoffs *a, const struct ulid *service,
                            const struct slot *slot, const struct ulid *node, kith_time now_us,
                            kith_time *at_us);

#endif
