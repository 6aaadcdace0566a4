#ifndef KITH_BACKUP_RESTORE_PROBE_H
#define KITH_BACKUP_RESTORE_PROBE_H
/*
 * Decides whether the service's image can open a downloaded backup of PostgreSQL. It runs `kith-run probe` with the
 * download in place of the data, so the verdict is that of the next start (workload/runner/postgres_data.h).
 */
#include "workload/storage/backup_job.h"

/* `download` has the parts of the backup. Fails only on a definite refusal: an unavailable image must not prevent a
 * restore. */
bool restore_probe_check(struct backup_job *job, const char *download);

#endif
