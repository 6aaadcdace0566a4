#ifndef KITH_CONTROL_DISK_WATCH_H
#define KITH_CONTROL_DISK_WATCH_H
/*
 * Probes the disk below this host's volumes and data directories, for the alert `disk-failed`. It may be another disk
 * than that of the cluster state, and a service can pass its health check without it. A host without data is not
 * probed. copy_health.h does the same for each copy set, and acts on the result.
 */
#include "core/control/common/context.h"

#define DISK_WATCH_INTERVAL (8 * KITH_SEC)

struct disk_watch {       /* valid when zeroed */
    uint64_t probe_id;    /* 0: none is running */
    kith_time changed_us; /* when the last probe began or ended */
    bool has_failed;
    bool hides_data; /* it was mounted over the data: the alert `data-hidden` */
};

/* Call about once a second. Returns whether the disk has failed, is full or hangs. */
bool disk_watch_tick(struct disk_watch *w, struct context *c, struct turn *t, bool has_data);
/* Returns false if the event is for another task. */
bool disk_watch_on_result(struct disk_watch *w, const struct turn *t,
                          const struct event_data_moved *e);

#endif
