#ifndef KITH_TEST_CONTROL_BACKUP_MODEL_H
#define KITH_TEST_CONTROL_BACKUP_MODEL_H
/*
 * A model of the backup and restore tasks of kith-backup, on the disks of pool_disks.h and with one repository. Tasks
 * take virtual time, and end when their daemon does. The log gets "backup TASK@HOST" for each, and "WRONG ..." when
 * data are captured while a writer is not paused, or replaced while in use or without a download. It also gets
 * "replay@HOST" for a download that replays WAL, and "keep WAL@HOST" or "drop WAL@HOST" when a `watch` starts.
 */
#include "pool_disks.h"

struct backup_settings { /* a test may change these at any time */
    unsigned failing;    /* a bit for each enum backup_task */
    bool from_pool;      /* backups read a snapshot */
    bool emptied;        /* uploads suspend the expiry, until an order accepts the data */
    /* What the task `watch` finds. It runs for as long as this is unknown, and an upload resets it. */
    enum wal_state wal;
};

/* Gives the specification backups, and the cluster their password. The first call needs all hosts up. */
void backup_model_enable(struct world *w, struct service_spec *spec, kith_time every_us);
struct backup_settings *backup_model_settings(struct world *w);
/* How often data have been replaced. */
uint32_t backup_model_count_restores(struct world *w);

/* These return whether the host, which must be up, has accepted the request. */
bool backup_model_request_backup(struct world *w, unsigned node, const char *service);
bool backup_model_request_restore(struct world *w, unsigned node, const char *service);

/* For the shell. Does nothing before backup_model_enable(). */
void backup_model_task(struct node *n, const struct effect_data_backup *e);

#endif
