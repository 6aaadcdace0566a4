#ifndef KITH_CONTROL_DATA_LOCK_H
#define KITH_CONTROL_DATA_LOCK_H
/*
 * The data on this host that a backup or restore has locked exclusively. host/volume_mounts.h keeps instances away from
 * it.
 */
#include "core/control/catalog/backup_rows.h"

enum data_lock_mode {
    DATA_LOCK_NONE,
    DATA_LOCK_CAPTURE, /* No instance that writes the data may start. */
    DATA_LOCK_REPLACE, /* Every instance that uses the data must stop. */
};

struct data_lock { /* A zeroed struct locks nothing. */
    enum data_lock_mode mode;
    struct ulid service;
    struct slot slot;
    bool has_directory; /* The slot's data directory is locked too. */
    struct ulid volumes[BACKUP_VOLUMES_MAX];
    uint32_t volumes_n;
    /* For a rollback: the data's label keeps the service from starting on an older copy. */
    bool labelled;
    /* It belongs to a restore of retained data or to an export, and not to the slot's backups. */
    bool for_retained;
    struct ulid copy_set; /* Alternatively, locks all volumes of this copy set. */
};

#endif
