#ifndef KITH_CONTROL_BACKUP_SCOPE_H
#define KITH_CONTROL_BACKUP_SCOPE_H
/* Computes the scopes of a service's backups (catalog/backup_rows.h). A scope lists the data directory and volumes
 * of one slot (replica position), and the host that has them. */
#include "core/control/catalog/backup_rows.h"

struct backup_scope {
    struct slot slot;
    struct bytes slot_name;
    struct ulid node;
    const struct backup_part *parts;
    uint32_t parts_n;
    bool moving; /* the data is being moved to another host */
};

/* Lists one scope per slot that has data, in slot order, whether or not the service has `backup`. Returns the count.
 * Allocates in `mem`. */
uint32_t backup_list_scopes(const struct backup_scope **ret, const struct catalog *c,
                            const struct service *s, struct arena *mem);

#endif
