#include "core/control/placement/removal.h"

#include "core/control/catalog/realm_rows.h"
#include "core/control/catalog/service_names.h"
#include "core/control/placement/scheduler.h"
#include "core/control/placement/slot_data.h"
#include "core/control/services/edge_history.h"
#include "core/control/stacks/release_rows.h"
#include "core/control/stacks/stack_rows.h"
#include "core/state/journal.h"
#include "lib/base/hlc.h"
#include "lib/base/plant.h"

#include <string.h>

#define START_REPORT_WAIT (5 * KITH_SEC)

struct pending_delete {
    struct pending_delete *next;
    struct bytes key;
    uint64_t major;
};

/* Collects the keys first: iteration cannot continue from a deleted row, and restarting would rescan all tombstones
 * for each row. */
static void delete_rows(struct context *c, struct turn *t, enum table_id table, struct bytes prefix)
{
    struct arena mem = {0};
    struct pending_delete *first = NULL, **end = &first;

    for (const struct row *row = state_first(t->state, table, prefix); row;
         row = state_next(t->state, row, prefix)) {
        if (table == TABLE_ID_SPEC && release_protects_spec_row(t->state, row) &&
            !PLANTED(PLANT_RELEASE_COLLECTED))
            continue;
        struct pending_delete *d = arena_array(&mem, 1, sizeof(*d));

        *d = (struct pending_delete){.key = arena_bytes(&mem, row->key),
                                     .major = row->version.major + 1};
        *end = d;
        end = &d->next;
    }
    for (const struct pending_delete *d = first; d; d = d->next) {
        if (context_delete(c, t, table, d->key, d->major))
            break;
    }
    arena_deinit(&mem);
}

/* Deletes the rows whose keys start with the service's id. */
static void delete_child_rows(struct context *c, struct turn *t, struct bytes id)
{
    delete_rows(c, t, TABLE_ID_PLACEMENT, id);
    delete_rows(c, t, TABLE_ID_COUNT, id);
    delete_rows(c, t, TABLE_ID_SPEC, id);
    delete_rows(c, t, TABLE_ID_VERSION, id);
    delete_rows(c, t, TABLE_ID_JOB, id);
    delete_rows(c, t, TABLE_ID_LEASE, id);
    delete_rows(c, t, TABLE_ID_CANARY, id);
    delete_rows(c, t, TABLE_ID_SERVICE_ADDRESS, id);
}

static void delete_name(struct context *c, struct turn *t, const struct ulid *id, struct bytes name)
{
    struct ulid named;

    if (service_names_find(&c->catalog.names, name, &named) && ulid_equal(&named, id))
        (void)context_delete(c, t, TABLE_ID_NAME, name, /* major= */ 0);
}

void removal_delete_service(struct context *c, struct turn *t, const struct ulid *id,
                            struct bytes name)
{
    const struct service *s = catalog_get(&c->catalog, id);
    struct bytes old_name = {0};
    struct arena mem = {0};

    if (s && s->has_row)
        edge_history_archive(&c->catalog, t, s);
    if (s && catalog_find_current(&c->catalog, name) == s)
        stack_row_delete(c, t, STACK_SERVICE, name);
    delete_name(c, t, id, name);
    while (service_names_next(&c->catalog, id, &old_name)) {
        old_name = arena_bytes(&mem, old_name);
        delete_name(c, t, id, old_name);
    }
    (void)context_delete(c, t, TABLE_ID_SERVICE, ulid_bytes(id), /* major= */ 0);
    delete_child_rows(c, t, ulid_bytes(id));
    arena_deinit(&mem);
}

static void finish_removal(struct context *c, struct turn *t, struct service *s)
{
    struct ulid id = s->id;
    struct arena mem = {0};
    struct bytes name = arena_bytes(&mem, s->row.name);

    journal_add(t->journal, t->wall_us / KITH_MS, "service-removed", name,
                "all of its instances have stopped");
    removal_delete_service(c, t, &id, name);
    arena_deinit(&mem);
}

/* Whether the service row was written concurrently with a removal, which deleted its specification. */
static bool is_spec_deleted(const struct turn *t, const struct service *s)
{
    uint8_t key[2 * sizeof(s->id.b)];

    memcpy(key, s->id.b, sizeof(s->id.b));
    memcpy(key + sizeof(s->id.b), service_applied_version(s).b, sizeof(s->id.b));
    return state_is_deleted(t->state, TABLE_ID_SPEC, bytes_of(key, sizeof(key)));
}

/* Marks the service as removed again, so that its instances stop in order. */
static void mark_removed(struct context *c, struct turn *t, const struct service *s)
{
    struct service_row row = s->row;
    struct buf value = {0};
    struct ulid id = s->id;

    row.spec = service_applied_version(s);
    row.desired = DESIRED_REMOVED;
    service_row_encode(&value, &row);
    (void)context_put(c, t, TABLE_ID_SERVICE, ulid_bytes(&id), buf_bytes(&value), /* major= */ 0);
    buf_deinit(&value);
}

/* Restores a name that was deleted by a removal concurrent with the current specification. */
static void restore_name(struct context *c, struct turn *t, const struct service *s)
{
    struct name_row row = {.service = s->id};
    struct buf value = {0};

    if (!service_has_spec(s) || state_get(t->state, TABLE_ID_NAME, s->row.name) ||
        !state_is_deleted(t->state, TABLE_ID_NAME, s->row.name))
        return;
    name_row_encode(&value, &row);
    (void)context_put(c, t, TABLE_ID_NAME, s->row.name, buf_bytes(&value), /* major= */ 0);
    buf_deinit(&value);
}

/* The removal of another service with this name, across a partition, has deleted the row that lists it in its stack. */
static void restore_stack_membership(struct context *c, struct turn *t, const struct service *s)
{
    if (!service_exists(&c->catalog, s) ||
        !stack_row_is_deleted(t->state, STACK_SERVICE, s->row.name))
        return;
    struct stack_row owner = {.name = target_spec(&c->catalog, s)->stack.name};

    if (owner.name.len)
        stack_row_put(c, t, STACK_SERVICE, s->row.name, &owner);
}

/* Whether a host may have started an instance that it has not reported yet. A purge that follows the removal would
 * miss its data. */
static bool awaits_start_report(struct scheduler *scheduler, const struct catalog *c,
                                const struct turn *t, const struct service *s)
{
    const struct row *row = state_get(t->state, TABLE_ID_SERVICE, ulid_bytes(&s->id));
    kith_time age_us = row ? t->wall_us - hlc_wall_us(row->version.minor) : START_REPORT_WAIT;
    struct placement *p;

    if (age_us <= -START_REPORT_WAIT || age_us >= START_REPORT_WAIT || !service_has_spec(s) ||
        !slot_data_is_tracked(target_spec(c, s)))
        return false;
    TREE_FOREACH_FROM(p, placement_tree, service_first_placement(s))
    {
        const struct instance *i = catalog_placed_instance(c, p);

        if (node_is_alive(c, &p->row.node) && (!i || i->state == INSTANCE_STATE_PENDING)) {
            scheduler->recheck_us =
                kith_time_min(scheduler->recheck_us, t->now_us + START_REPORT_WAIT - age_us);
            return true;
        }
    }
    return false;
}

/* The active cluster ends the removal. Until then, rows that are deleted here would be copied again. */
static bool is_standby_copy(const struct turn *t, const struct service *s)
{
    struct arena mem = {0};
    struct realm realm;
    bool is_copy =
        realm_rows_find_service(t->state, s->row.name, &realm, &mem) && !realm.row.active;

    arena_deinit(&mem);
    return is_copy;
}

bool removal_reconcile(struct scheduler *scheduler, struct context *c, struct turn *t,
                       struct service *s)
{
    struct ulid id = s->id;

    if (!s->has_row) {
        if (state_is_deleted(t->state, TABLE_ID_SERVICE, ulid_bytes(&id)))
            delete_child_rows(c, t, ulid_bytes(&id));
        return true;
    }
    if (s->row.desired != DESIRED_REMOVED && !is_spec_deleted(t, s)) {
        restore_name(c, t, s);
        restore_stack_membership(c, t, s);
        return false;
    }
    if (is_standby_copy(t, s))
        return true;
    if (state_is_clock_ahead(t->state)) /* nothing can be deleted yet */
        scheduler->recheck_us = kith_time_min(scheduler->recheck_us, t->now_us + SCHEDULER_RETRY);
    else if (!service_count_running(&c->catalog, s) &&
             !awaits_start_report(scheduler, &c->catalog, t, s))
        finish_removal(c, t, s);
    else if (s->row.desired != DESIRED_REMOVED)
        mark_removed(c, t, s);
    return true;
}
