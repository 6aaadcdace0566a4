#ifndef KITH_CONTROL_TIED_VOLUMES_H
#define KITH_CONTROL_TIED_VOLUMES_H
/*
 * What replacing the data of a volume means for the volumes that are tied to it (volumes_group()). A restore either
 * takes them back to the same instant, or tells the user which ones it leaves. All results are in `mem`.
 */
#include "core/control/catalog/inventory_rows.h"

/* Whether a service of the volume's group has `data.together`. */
bool tied_volumes_are_together(const struct catalog *c, const struct volume *v, struct arena *mem);

/* Finds the retained data of `v` that are from the same instant as `item`. Returns NULL if there are none. */
const struct retained_item *tied_volumes_find_retained(const struct catalog *c,
                                                       const struct retained_item *item,
                                                       const struct volume *v, struct arena *mem);

/* Names the volumes and services that restoring this snapshot of `v` affects. Empty if there is only one of each. */
const char *tied_volumes_describe_snapshot(const struct catalog *c, const struct volume *v,
                                           const struct ulid *snapshot, struct arena *mem);

/* Names the volumes that are kept together with the service's, but are not in its backups, and how to restore each.
 * Empty if there are none. */
const char *tied_volumes_describe_backup(const struct catalog *c, const struct service *s,
                                         struct arena *mem);

#endif
