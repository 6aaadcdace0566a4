#ifndef KITH_CONTROL_SLOT_MOVES_H
#define KITH_CONTROL_SLOT_MOVES_H
/*
 * Maintains the history in a placement row, for `kith service blame`: the command that caused the placement, and the
 * slot's recent moves between hosts. A slot's first placement has no list of moves. Neither do a job's placements,
 * since each run is placed separately.
 */
#include "core/control/common/context.h"

/* Sets row->cause unless it is already set, and row->moves, which then points into `storage`. */
void slot_moves_update(const struct context *c, const struct turn *t, const struct service *s,
                       const struct placement *previous, struct placement_row *row,
                       struct placement_move storage[PLACEMENT_ROW_MOVES_MAX_ITEMS]);

/* Synthesizes the first history entry for a placement that has no list. */
struct placement_move slot_moves_make_first(const struct placement *p);

#endif
