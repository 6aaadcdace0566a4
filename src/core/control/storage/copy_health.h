#ifndef KITH_CONTROL_COPY_HEALTH_H
#define KITH_CONTROL_COPY_HEALTH_H
/*
 * Ties the right to write to a copy set (catalog/copy_rows.h) to the health of its data.
 *
 * The home and the standbys probe their disks, and the home records where the history on its disk ends. Both go into
 * their copy rows, from which every host derives the same faults (catalog/copy_status.h). A host whose own state cannot
 * be stored sends no rows, and reports that with its load instead. copy_withdrawal.h acts on a fault.
 */
#include "core/control/storage/volume_ctx.h"

#define COPY_PROBE_INTERVAL         (4 * KITH_SEC)
#define COPY_PROBE_STANDBY_INTERVAL (2 * COPY_PROBE_INTERVAL)
#define COPY_PROBE_TIMEOUT          (10 * KITH_SEC)

/* Updates this host's row for the set. `opening` is the task that opens it on its home, and NULL on a standby. */
void copy_health_report(struct volume_ctx *w, const struct volume *first,
                        const struct task *opening);
/* Until then, the row of a standby may describe a disk that it had before its reboot. */
bool copy_health_has_probed(struct volume_ctx *w, const struct volume *first);
/* In a standby cluster. A replica of unchanged data gets no pass that would reveal its loss. */
void copy_health_probe_replicas(struct volume_ctx *w);

#endif
