#ifndef KITH_CONTROL_BACKUP_SCOPE_H
#define KITH_CONTROL_BACKUP_SCOPE_H
/* Which host has the data that each backup of a service covers (catalog/backup_rows.h). */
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
uint32_t backup_scopes(const struct backup_scope **ret, const struct catalog *c,
                       const struct service *s, struct arena *mem);

#endif
