#ifndef KITH_CONTROL_INCIDENTS_H
#define KITH_CONTROL_INCIDENTS_H
/*
 * An incident says that a volume lacks writes which a host had accepted. It is identified by the volume, and by the
 * generation that has those writes. Either of two sources opens it:
 *
 * - the record of a failover, which has the time span, and exists even if the previous home never returns;
 * - a generation that a host retains (inventory_rows.h). That also covers diverged copies, and a promotion by a host of
 *   version 0.4.0.
 *
 * Table alert has the records under lost/, and the closures under lost-closed/. They are separate rows, so that a late
 * record cannot undo a closure. Only the writes of a forced thaw open an incident again, since nobody could have known
 * of them.
 */
#include "core/control/catalog/inventory_rows.h"
#include "core/state/turn.h"

struct incident {
    const struct volume *volume; /* possibly that of a standby cluster's copy */
    struct lost_writes loss;
    struct ulid retained; /* zero: no host has reported that generation */
};

struct incidents {
    struct incident *items; /* ordered by volume, and then oldest first */
    uint32_t count;
};

/* Lists the open incidents in `mem`. */
struct incidents incidents_list(const struct catalog *c, struct arena *mem);
/* The time span and the state of the retained data, in `mem`. */
const char *incidents_describe(const struct catalog *c, const struct incident *incident,
                               struct arena *mem);

/* Does nothing if the loss has been recorded. A loss without a time span is recorded as closed. */
void incidents_record(struct turn *t, const struct ulid *volume, const struct lost_writes *loss);
/* Whether a forced thaw has written to the generation, even if that incident is closed. */
bool incidents_has_thaw(const struct state *state, const struct ulid *volume,
                        const struct ulid *generation);
/* Returns the same codes as state_put(). */
int incidents_close(struct turn *t, const struct ulid *volume, const struct ulid *generation);
/* Deletes the rows that can no longer matter. */
void incidents_sweep(const struct catalog *c, struct turn *t);

#endif
