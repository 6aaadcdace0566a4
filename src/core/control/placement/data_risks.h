#ifndef KITH_CONTROL_DATA_RISKS_H
#define KITH_CONTROL_DATA_RISKS_H
/* Finds data that is less protected than its service specifies. Alerts, counters and `kith debug exposure` all use
 * this. */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"

struct volume_risk {
    const struct volume *volume;
    bool unavailable;     /* a service mounts it, and its host is down */
    bool degraded;        /* available, but its standby copies or its pool have a problem */
    struct bytes why;     /* the reason for `unavailable` or `degraded` */
    bool replicated;      /* standby copies exist or are configured */
    bool emptied;         /* it has suddenly lost most of its data, and its copies follow */
    bool has_copy;        /* a live standby could take over */
    uint64_t copy_age_ms; /* age of that standby's copy */
};

/* Lists the volumes that are `replicated`, `degraded` or `unavailable`, in `mem`. Returns the count. */
uint32_t data_risks_list_volumes(const struct volume_risk **ret, const struct catalog *c,
                                 const struct turn *t, struct arena *mem);

struct backup_risk { /* the worst case over a service's slots */
    uint64_t age_ms; /* as backup_age_ms() */
    uint32_t failed; /* slots whose last backup has failed */
    bool overdue;
    bool expiry_suspended, verify_failed;
};

/* Requires service_exists() and a specification with `backup`. */
struct backup_risk data_risks_assess_backup(const struct catalog *c, const struct turn *t,
                                            const struct service *s);

struct failover_prediction {
    bool has_copy; /* a surviving standby has a copy; `standby` and `age_ms` describe it */
    struct ulid standby;
    uint64_t age_ms;
    const char *obstacle; /* why failover would not be automatic; NULL if it would */
};

/* Predicts the failover if the volume's host and the `lost` hosts failed now. Allocates in `mem`. */
struct failover_prediction data_risks_predict_failover(const struct catalog *c,
                                                       const struct turn *t, const struct volume *v,
                                                       const struct ulid *lost, uint32_t lost_n,
                                                       struct arena *mem);

#endif
