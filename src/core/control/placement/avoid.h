#ifndef KITH_CONTROL_AVOID_H
#define KITH_CONTROL_AVOID_H
/*
 * Hosts that refused a slot or failed to run it. They are avoided for a backoff period that doubles each time.
 */
#include "core/control/catalog/instances.h"
#include "lib/base/time.h"

#define AVOID_REFUSED (1 * KITH_SEC)
#define AVOID_FAILED  (60 * KITH_SEC)
#define AVOID_LONGEST                                                                              \
    (10 * KITH_MIN) /* after failures; after refusals AVOID_FAILED: asking costs nothing */
#define AVOIDS_MAX 4096

struct avoid {
    struct ulid service, node, instance; /* the instance that was refused or failed */
    struct slot slot;
    kith_time until_us;
    uint32_t tries;
};

struct avoids { /* a zeroed one is valid and empty */
    struct avoid *items;
    size_t count;
};

void avoids_deinit(struct avoids *a);
void avoids_forget(struct avoids *a, kith_time now_us); /* those that are long over */

/* The host that a placement names is to be avoided for its slot; counts once for each instance. */
void avoid_host(struct avoids *a, const struct placement *p, kith_time wait_us, kith_time now_us);
/* The slot's volumes have come to that host, so it is asked at once, whatever it has refused before. */
void avoid_pardon(struct avoids *a, const struct placement *p, const struct ulid *node);
/* Those of one slot, if there are AVOIDED_MAX at most: to be asked about thousands of hosts. */
#define AVOIDED_MAX 16
struct avoided {
    const struct avoid *items[AVOIDED_MAX];
    uint32_t count; /* AVOIDED_MAX + 1: more */
};
struct avoided avoids_of_slot(const struct avoids *a, const struct ulid *service,
                              const struct slot *slot);
/* `at_us` is lowered to when it no longer is. */
bool is_avoided(const struct avoids *a, const struct ulid *service, const struct slot *slot,
                const struct ulid *node, kith_time now_us, kith_time *at_us);

#endif
