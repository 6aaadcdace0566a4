#ifndef KITH_CONTROL_MIGRATION_COPIES_H
#define KITH_CONTROL_MIGRATION_COPIES_H
/*
 * Standby copies are asynchronous, so a failover can undo a migration that has completed. This module compares its end
 * with the copies of the data that it may have changed: its own, and those of the services that it depends on.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"

/* A copy is not awaited for longer, nor at all if its interval is more than half of this. */
#define MIGRATION_COPY_WAIT (60 * KITH_SEC)

enum migration_copy {                         /* in ascending severity */
                      MIGRATION_COPY_NOT_DUE, /* a standby has it, or none is about to get it */
                      MIGRATION_COPY_DUE,
                      MIGRATION_COPY_LOST, /* a standby has taken over without it */
};

enum migration_copy migration_copies_check(const struct catalog *c, const struct turn *t,
                                           const struct service *migration);

#endif
