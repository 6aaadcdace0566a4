#include "core/control/operations/operation_status.h"

#include "core/control/catalog/service_status.h"
#include "core/control/operations/cloned_volumes.h"
#include "core/control/stacks/stack_rows.h"
#include "core/state/cluster_time.h"

#define CLEAN_UP_SLOW_MS 120000

struct problem {
    const char *text; /* continues the operation's description; NULL: there is no problem */
    const char *remedy;
};

bool operation_status_awaits_deploy(const struct catalog *c, const struct operation_row *row,
                                    struct arena *mem)
{
    if (row->kind != OPERATION_KIND_CLONE || row->state == OPERATION_STATE_RUNNING ||
        row->error.len)
        return false;
    for (uint32_t k = 0; k < row->clone.volumes_n; k++) {
        const struct volume *v = volumes_find(&c->volumes, row->clone.volumes[k].name);

        if (!v || !cloned_volumes_has_id(row, k, &v->id) ||
            stack_owner(c->state, STACK_VOLUME, v->name, mem).len ||
            volumes_group(c, v->name, mem).services_n)
            return false;
    }
    return true;
}

static struct problem find_obstacle(const struct catalog *c, const struct operation_row *row,
                                    struct arena *mem)
{
    if (row->needs_majority && !quorum_has_majority(quorum_of(c)))
        return (struct problem){
            "is paused without a majority of the voters",
            "Start the missing hosts, which `kith members` lists. If they are permanently lost, see `kith cluster voters reset`."};
    if (!node_is_alive(c, &row->coordinator))
        return (struct problem){
            arena_printf(mem, "is paused, because " BYTES_FMT " is down",
                         BYTES_ARG(node_display_name(c, &row->coordinator))),
            "It continues on that host, or on an upgraded one that reaches a majority."};
    if (row->state == OPERATION_STATE_CLEANING &&
        row->step_ms < cluster_time_now(c->state) / KITH_MS - CLEAN_UP_SLOW_MS)
        return (struct problem){
            "has not removed its temporary data yet",
            arena_printf(mem,
                         "It keeps trying: `kith cluster operations %s` shows what it waits for.",
                         ulid_text(&row->id).s)};
    return (struct problem){0};
}

/* Whether the data that the operation has left behind have been replaced or removed since. */
static bool is_superseded(const struct catalog *c, struct operation_rows all,
                          const struct operation_row *row, struct arena *mem)
{
    for (const struct operation_row *other = all.items; other < all.items + all.count; other++) {
        if (other->state == OPERATION_STATE_SUCCEEDED && other->started_ms > row->started_ms &&
            operation_rows_are_alike(row, other))
            return true;
    }
    if (row->service.len)
        return !catalog_find(c, row->service);
    for (uint32_t k = 0; k < c->volumes.count; k++) {
        if (bytes_equal(c->volumes.items[k].stack, row->stack))
            return false;
    }
    return !stack_list_owned(c->state, STACK_SERVICE, row->stack, mem).count;
}

static struct problem find_unfinished_work(const struct catalog *c, struct operation_rows all,
                                           const struct operation_row *row, struct arena *mem)
{
    const struct operation_row *cancel = operation_rows_find_cancel(c->state, &row->id, mem);
    const char *stack = arena_str(mem, row->stack);

    if (cancel && !operation_is_open(cancel->state))
        return (struct problem){0};
    if (operation_status_awaits_deploy(c, row, mem))
        return (struct problem){
            "has its volumes, but the stack is not deployed",
            arena_printf(mem, "Run `kith deploy -p %s`, or `kith down %s --volumes`.", stack,
                         stack)};
    if (!row->remedy.len || is_superseded(c, all, row, mem))
        return (struct problem){0};
    return (struct problem){
        "is incomplete",
        arena_printf(mem,
                     BYTES_FMT " `kith cluster operations cancel %s` accepts the present state.",
                     BYTES_ARG(row->remedy), ulid_text(&row->id).s)};
}

struct operation_info operation_status_describe(const struct catalog *c, struct operation_rows all,
                                                const struct operation_row *row, struct arena *mem)
{
    struct operation_info info = operation_summarize(row);
    struct problem problem = operation_is_open(row->state) ? find_obstacle(c, row, mem)
                                                           : find_unfinished_work(c, all, row, mem);

    info.host = node_name(c, &row->coordinator);
    if (!problem.text)
        return info;
    info.problem = bytes_str(arena_printf(
        mem, "%s %s", operation_describe(row->kind, row->stack, row->service, mem), problem.text));
    info.remedy = bytes_str(problem.remedy);
    return info;
}
