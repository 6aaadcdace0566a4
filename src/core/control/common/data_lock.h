#ifndef KITH_CONTROL_DATA_LOCK_H
#define KITH_CONTROL_DATA_LOCK_H
/*
 * The data on this host that a backup or restore has locked exclusively. host/mounting.h keeps instances away from it.
 */
#include "core/control/catalog/backup_rows.h"

enum data_lock_mode {
    DATA_LOCK_NONE,
    DATA_LOCK_CAPTURE, /* no writer starts */
    DATA_LOCK_REPLACE, /* every user stops */
};

struct data_lock { /* a zeroed one locks nothing */
    enum data_lock_mode mode;
    struct ulid service;
    struct slot slot;
    bool has_directory; /* the slot's data directory is among them */
    struct ulid volumes[BACKUP_VOLUMES_MAX];
    uint32_t volumes_n;
    bool
        labelled; /* a rollback: the data's label keeps the service from starting on an older copy */
    struct ulid set; /* or all volumes of this copy set */
};

#endif
