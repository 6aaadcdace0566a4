#ifndef KITH_CONTROL_DISK_WATCH_H
#define KITH_CONTROL_DISK_WATCH_H
/*
 * Probes the disk below this host's volumes and data directories, for the alert `disk-failed`. It may be another disk
 * than that of the cluster state, and a service can pass its health check without it. copy_health.h does the same
 * for each copy set, and acts on the result.
 *
 * The probe also finds a mount that covers the data, or a host path of an instance. A host with neither is not probed.
 */
#include "core/control/common/context.h"
#include "core/control/host/local_instance.h"

#define DISK_WATCH_INTERVAL (8 * KITH_SEC)

struct disk_watch {       /* valid when zeroed */
    uint64_t probe_id;    /* 0: none is running */
    kith_time changed_us; /* when the last probe began or ended */
    bool has_failed;
    bool hides_data; /* a disk was mounted over the data or a host path: the alert `data-hidden` */
};

/* Call about once a second. Returns whether the disk has failed, is full or hangs. */
bool disk_watch_tick(struct disk_watch *w, struct local_instances *locals, struct context *c,
                     struct turn *t, bool has_data);
/* Returns false if the event is for another task. */
bool disk_watch_on_result(struct disk_watch *w, const struct turn *t,
                          const struct event_data_moved *e);

#endif
