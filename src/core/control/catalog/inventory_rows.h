#ifndef KITH_CONTROL_INVENTORY_ROWS_H
#define KITH_CONTROL_INVENTORY_ROWS_H
/*
 * A host's inventory lists the data that it should have but does not accept (faults, see lineage.h), and the
 * data that it keeps although no service uses them (retained data). It is the host's row for the zero id in table
 * stored, which earlier releases pass on and ignore. A host with neither has no such row.
 */
#include "core/control/catalog/catalog.h"
#include "core/wire/gen/inventory.h"

/* Returns a copy in `mem`. */
struct inventory inventory_of(const struct state *state, const struct ulid *node,
                              struct arena *mem);

enum data_fault inventory_find_fault(const struct state *state, const struct ulid *node,
                                     const struct ulid *lineage);

/* Whether a live host has reported that its data disk is not mounted, by a fault with its own id. */
bool inventory_lacks_disk(const struct catalog *c, const struct ulid *node);
#define INVENTORY_NO_DISK                                                                          \
    "the host's data disk is not mounted: mount it, or delete DATA/data.mounted there if it is lost permanently"

/* The cause and the remedies of a fault, to follow `name`, which is that of a volume or SERVICE/SLOT. */
const char *inventory_explain_fault(const struct catalog *c, const struct ulid *node,
                                    const struct ulid *lineage, struct bytes name,
                                    struct arena *mem);

struct retained_item {
    struct ulid node;
    struct retained_data data; /* its origin has the directory if any host knows it */
};

/* Lists the retained data of all hosts in `mem`, and returns their number. */
uint32_t inventory_list_retained(const struct retained_item **ret, const struct catalog *c,
                                 struct arena *mem);

/* Whether the host retains data that must be deleted with this volume. */
bool inventory_retains_volume(const struct state *state, const struct ulid *node,
                              const struct ulid *volume);

/* Whether the entry is a whole volume that `--empty` has renamed to NAME.old-ID. */
bool inventory_is_volume(const struct volumes *all, const struct retained_data *data);

/* Whether `--empty` has replaced the volume, and its host has none of its data. */
bool inventory_is_abandoned(const struct catalog *c, const struct volume *v);

/* Strips .old-ID from the name of a volume. */
struct bytes inventory_original_name(const struct volume *v);

/* SERVICE/SLOT, in `mem`. */
struct bytes inventory_directory_name(struct bytes service, struct bytes slot, struct arena *mem);

#endif
