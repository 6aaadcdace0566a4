#ifndef KITH_CONTROL_HOLD_H
#define KITH_CONTROL_HOLD_H
/*
 * A slot's data: its identity, its host, and whether it binds the slot to that host.
 *
 * Data has a lineage, a ULID whose time is its creation. A slot starts a new lineage when it starts from anything but
 * its last acceptor's directory. The placement names the lineage that the instance should have, and the instance's host
 * reports the one that it has. A directory of another lineage is retained but not used, so older state never replaces
 * newer state.
 *
 * With `data: state` the slot stays with the host that has the data, and waits for it, even if it left or was
 * forgotten, until the service's timeout expires or a user gives up the data. A cache binds no slot.
 *
 * With `partition: owner` a slot likewise stays with a lost host, whatever its data, until that host returns, leaves or
 * is forgotten.
 *
 * A slot that its own data does not bind is bound to the home of its named volumes (catalog/volumes.h). While its data
 * directory is itself a volume (storage/directory_volumes.h), that volume determines where the data is.
 *
 * This applies only to services with `data: state` or ${data}.
 */
#include "core/control/catalog/lost.h"
#include "core/control/catalog/service_status.h"

#define HOLD_HANDOVER_EPOCHS 10000u /* that a placement skips when its data have moved */

struct holding {
    struct ulid node;    /* the host that has them; zero: nothing is there yet */
    struct ulid lineage; /* zero: of before lineages were known */
};

/* Whether the data of its slots are told apart at all. */
bool hold_counts(const struct service_spec *spec);

/* Whether its instances cannot simply start on another host: they have such data, or mount a named volume. */
bool hold_ties(const struct service_spec *spec);

/* A writable path of the host in which it keeps state; NULL: none. Kith cannot take that along, so a drain leaves
 * it. */
const struct mount_spec *hold_host_path(const struct service_spec *spec);

/* What the slot of this placement has (NULL: nothing). */
struct holding hold_of(const struct catalog *c, const struct placement *p);
/* The same by the placement and its instance alone. */
struct holding hold_as_placed(const struct catalog *c, const struct placement *p);
/* The volume that the slot's data directory is; NULL: none. */
const struct volume *hold_volume(const struct catalog *c, const struct placement *p);

/* Whether the slot that a row of table data names has these data now: `lineage`, on `node`. */
bool hold_is_current(const struct catalog *c, const struct data_row *row, const struct ulid *node,
                     const struct ulid *lineage);

/* The host that its slot is bound to. False: any will do. `at_us` is lowered to when that may change by time alone. */
bool hold_binds(const struct catalog *c, const struct lost *lost, const struct turn *t,
                const struct service *s, const struct placement *former, struct ulid *ret,
                kith_time *at_us);

/* Fills in what the next placement of a slot says of its data; node and instance are given. */
void hold_next(const struct catalog *c, const struct service *s, const struct placement *former,
               struct placement_row *row);

/* The instance ran on these data before they moved. A row that shows it as running is outdated. */
bool hold_has_moved_on(const struct placement *p, const struct instance *i);

#endif
