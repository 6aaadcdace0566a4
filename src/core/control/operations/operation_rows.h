#ifndef KITH_CONTROL_OPERATION_ROWS_H
#define KITH_CONTROL_OPERATION_ROWS_H
/*
 * The rows of table `operation`. A later state wins over an earlier one, and then a later coordinator. A cancellation
 * is a row of its own, so that the coordinator cannot overwrite it. A row expires 30 days after its last write.
 */
#include "core/control/operations/operation.h"
#include "core/state/turn.h"

struct operation_rows {
    const struct operation_row *items; /* oldest first */
    uint32_t count;
};

/* These decode into `mem`. The first returns NULL if there is no such operation. */
const struct operation_row *operation_rows_find(const struct state *state, const struct ulid *id,
                                                struct arena *mem);
struct operation_rows operation_rows_list(const struct state *state, bool open_only,
                                          struct arena *mem);
/* Returns the request to cancel the operation, or NULL. */
const struct operation_row *operation_rows_find_cancel(const struct state *state,
                                                       const struct ulid *id, struct arena *mem);

/* Whether they have the same kind and subject. */
static inline bool operation_rows_are_alike(const struct operation_row *a,
                                            const struct operation_row *b)
{
    return a->kind == b->kind && bytes_equal(a->stack, b->stack) &&
           bytes_equal(a->service, b->service);
}

/* These return 0 or an error of state_put(). */
int operation_rows_put(struct turn *t, const struct operation_row *row);
int operation_rows_cancel(struct turn *t, const struct ulid *id, struct bytes author);
void operation_rows_delete(struct turn *t, const struct ulid *id);

#endif
