#ifndef KITH_CONTROL_RESTORE_PLAN_H
#define KITH_CONTROL_RESTORE_PLAN_H
/*
 * Selects the slots of a restore or a recovery (restore_operation.h), and makes the checks that need no repository.
 * The functions change nothing. They fail the operation if it is impossible.
 */
#include "core/control/operations/operation.h"
#include "core/wire/gen/backup.h"

/* Sets the kind and the parameters of the draft. */
void restore_plan_init(struct operation *op, const struct start_restore *request);
/* Fills in row.slots. */
void restore_plan_select(struct operation *op);
/* Instead of that, for `kith deploy --restore`: checks that deploying these services replaces no data. */
void restore_plan_check_deploy(struct operation *op, const struct service_spec *specs,
                               uint32_t count);

/* The current state of all slots of the operation's stack or service, or NULL. A service that has no data yet has one
 * entry, without a slot. */
const struct backup_list *restore_plan_list_slots(struct operation *op);
/* Logs that such a service is left out. */
void restore_plan_warn_of_no_data(struct operation *op, struct bytes service);

static inline bool restore_plan_is_lost(const struct backup_info *info)
{
    return info->lost_volume.len || info->lost_directory;
}

#endif
