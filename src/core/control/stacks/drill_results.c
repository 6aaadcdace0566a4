#include "core/control/stacks/drill_results.h"

#include "core/control/catalog/realm_rows.h"
#include "core/control/catalog/restore_drill.h"
#include "core/control/stacks/drill_schedule.h"

#include <string.h>

static bool has_verdict(const struct operation_row *op, struct arena *mem)
{
    if (op->kind != OPERATION_KIND_DRILL || !op->service.len ||
        op->state == OPERATION_STATE_RUNNING || op->cancelled || op->snapshot.len || op->at_ms ||
        !bytes_equal(op->from, op->service))
        return false;
    /* Without a slot, it has failed before it read the backup. */
    return op->slots_n && op->slots->state != SLOT_RESTORE_STATE_WAITING &&
           !strstr(arena_str(mem, op->error), RESTORE_DRILL_NO_CHECK);
}

struct drill_results drill_results_read(const struct state *state, struct arena *mem)
{
    struct wire_error err;
    size_t capacity = 0, count = 0;

    for (struct row row = {0}; state_walk(state, TABLE_ID_OPERATION, &row);)
        capacity++;
    struct operation_row *items = arena_array(mem, capacity + 1, sizeof(*items));

    for (struct row row = {0}; state_walk(state, TABLE_ID_OPERATION, &row);) {
        if (!operation_row_decode(&items[count], row.value, mem, &err))
            count += has_verdict(&items[count], mem);
    }
    return (struct drill_results){items, count};
}

const char *drill_results_find_failure(struct drill_results all, const struct catalog *c,
                                       const struct service_spec *spec, struct arena *mem)
{
    struct bytes stack = spec->stack.name;
    const struct drill_status *whole = stack.len ? drill_schedule_describe(c, stack, mem) : NULL;
    const struct operation_row *own = NULL;
    const char *failure = NULL;

    for (const struct operation_row *op = all.items; op < all.items + all.count; op++) {
        if (bytes_equal(op->service, spec->name) && (!own || op->updated_ms > own->updated_ms))
            own = op;
    }
    if (own && (!whole || own->updated_ms > whole->tried_ms)) {
        if (own->error.len)
            failure = arena_printf(
                mem, "its last restore drill has failed: see `kith cluster operations %s`",
                ulid_text(&own->id).s);
    } else if (whole && whole->error.len) {
        failure = "the last restore drill of its stack has failed: see `kith stacks -o wide`";
    }
    /* A standby cluster leaves the drills to the active one. */
    return failure && stack.len && realm_why_stack_is_read_only(c->state, stack, mem) ? NULL
                                                                                      : failure;
}
