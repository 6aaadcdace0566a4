#ifndef KITH_ADMIN_RECOVERY_H
#define KITH_ADMIN_RECOVERY_H
/*
 * Restores whole stacks, and data whose host is lost. Nothing starts on the empty storage that this creates
 * (core/control/catalog/restore_holds.h). After an interruption, recovery_restore_lost() completes the work.
 *
 * The functions behave like those of backup_client.h. `source` selects the backup; they set its service and slot.
 */
#include "client/admin/backup_client.h"

/* Call before the first deploy of a stack, and recovery_restore_lost() after it. */
int recovery_hold_new_stack(struct connection *conn, struct bytes stack);
/* Call if that deploy has failed. The hold stays if the stack may have been created. */
void recovery_abandon_new_stack(struct connection *conn, struct bytes stack);
/* Restores the selected slots that are held, or whose data are lost. The others keep their data. A slot that fails
 * or finds no host stays held. */
int recovery_restore_lost(struct backup_client *b, struct backup_selection selection,
                          struct restore_backup source);
/* Restores every service of a stack that has backups. */
int recovery_restore_stack(struct backup_client *b, struct bytes stack,
                           struct restore_backup source);
/* Lets the selected slots start on the data that they have. */
int recovery_release(struct backup_client *b, struct backup_selection selection);

#endif
