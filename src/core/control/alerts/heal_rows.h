#ifndef KITH_CONTROL_HEAL_ROWS_H
#define KITH_CONTROL_HEAL_ROWS_H
/*
 * The rows of auto-remediation. They are in the table of alerts, which every member replicates:
 *
 *   flows        the workflows that users applied (heal_flows.h)
 *   heal/ID      a problem, and the steps that were tried
 *   rest/NODE    a quarantined host, which gets no new work
 *
 * A subject has one row for all of its problems, under an id that every host derives in the same way. So two workflows
 * never act on the same slot.
 */
#include "core/state/cordon_rows.h"
#include "core/state/state.h"
#include "core/state/turn.h"
#include "core/wire/gen/heal.h"

#define HEAL_ROW_TTL_MS        (7 * 24 * 3600000ll) /* how long a row is retained */
#define HEAL_PREFIX            "heal/"
#define HEAL_PREFIX_QUARANTINE QUARANTINE_PREFIX

struct heal {
    uint64_t id;
    struct heal_row row; /* points into the arena given to heal_rows_load() */
};

/* Returns all remediation rows, sorted by id, in `mem`. */
struct heal *heal_rows_load(const struct state *state, struct arena *mem, uint32_t *ret_n);
struct heal *heal_rows_find(struct heal *rows, uint32_t n, uint64_t id);
/* `subject` is SERVICE/SLOT or a host. A remediation for an alert uses the alert's id instead. */
uint64_t heal_id(struct bytes subject);
void heal_row_write(struct turn *t, const struct heal *heal);

#endif
