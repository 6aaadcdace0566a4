#ifndef KITH_CONTROL_DATA_RISKS_H
#define KITH_CONTROL_DATA_RISKS_H
/* Finds data that is less protected than its service specifies. Alerts, counters and `kith exposure` all use this. */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"

struct volume_risk {
    const struct volume *volume;
    bool unavailable;     /* a service mounts it, and its host is down */
    bool degraded;        /* else: a standby copy is missing or behind */
    struct bytes why;     /* of either */
    bool copied;          /* it has standby copies, or is to have them */
    bool has_copy;        /* a live standby could take over, */
    uint64_t copy_age_ms; /* with a copy of this age */
};

/* Of the volumes that are `copied` or `unavailable`. Returns how many. In mem. */
uint32_t data_risks_volumes(const struct volume_risk **ret, const struct catalog *c,
                            const struct turn *t, struct arena *mem);

struct backup_risk { /* of a service's slots, the worst */
    uint64_t age_ms; /* as backup_age_ms() */
    uint32_t failed; /* slots whose last backup has failed */
    bool overdue;
};

/* The service is kept, and has `backup`. */
struct backup_risk data_risks_backup(const struct catalog *c, const struct turn *t,
                                     const struct service *s);

struct failover_outlook {
    bool has_copy; /* a standby that is left has one: */
    struct ulid standby;
    uint64_t age_ms;
    const char *obstacle; /* why that one would not take over automatically; NULL: it would */
};

/* If the volume's host and these hosts were lost now. In mem. */
struct failover_outlook data_risks_failover(const struct catalog *c, const struct turn *t,
                                            const struct volume *v, const struct ulid *lost,
                                            uint32_t lost_n, struct arena *mem);

#endif
