#include "core/control/host/slot_migration.h"

#include "core/control/common/context.h"
#include "core/control/host/data_dirs.h"
#include "core/control/host/preflight.h"
#include "core/control/placement/slot_data.h"
#include "core/control/placement/slot_identity.h"
#include "core/control/services/dedicated_uid.h"
#include "core/control/services/references.h"
#include "core/state/journal.h"
#include "lib/base/mem.h"

#include <assert.h>

void slot_migration_deinit(struct slot_migrations *all)
{
    mem_free(all->items);
}

static const struct placement *placement_of(const struct context *c,
                                            const struct slot_migration *move)
{
    const struct service *s = catalog_get(&c->catalog, &move->service);

    return s && s->has_row ? catalog_placement(s, &move->slot) : NULL;
}

/* ---- progress and requests ---- */

static void report_progress(struct context *c, struct turn *t, const struct slot_migration *move,
                            const char *note)
{
    const struct service *s = catalog_get(&c->catalog, &move->service);
    const struct service_spec *spec = startable_spec(&c->catalog, s);

    data_dirs_report_transfer(c, t, spec ? spec_data_dir(spec) : s->row.name, &move->slot,
                              &move->lineage, bytes_str(note));
}

/* Asks the source to stop the instance (END), hand the slot over (GIVE), or resume the instance (GO_ON). */
static void send_handover_step(struct context *c, struct turn *t, const struct slot_migration *move,
                               enum handover_step step)
{
    const struct member *m = members_get(c->catalog.members, &move->source);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct slot_handover_request request = {.instance = move->instance,
                                            .step = step,
                                            .successor = move->successor,
                                            .started_ms = move->started_ms,
                                            .lineage = move->lineage,
                                            .job =
                                                move->is_job ? move->service : (struct ulid){{0}}};
    struct buf out = {0};

    slot_handover_request_encode(&out, &request);
    if (uri.len)
        post_send(t->post, t->out, uri, WIRE_SLOT_HANDOVER_REQUEST, buf_bytes(&out),
                  /* correlation= */ 0);
    buf_deinit(&out);
}

/* ---- steps ---- */

static void start_copy_pass(struct context *c, struct turn *t, struct slot_migration *move,
                            enum data_pass pass)
{
    const struct service *s = catalog_get(&c->catalog, &move->service);
    const struct service_spec *spec = startable_spec(&c->catalog, s);
    const struct member *m = members_get(c->catalog.members, &move->source);
    /* Data that predate lineages have no stamp to check. */
    struct ulid recorded = slot_data_locate(&c->catalog, placement_of(c, move)).lineage;
    struct buf slot = {0};

    slot_print(&slot, &move->slot);
    move->pass_id = ++c->last_transfer_id;
    effects_add(t->out,
                &(struct effect){
                    .kind = EFFECT_MOVE_DATA,
                    .move_data = {.number = move->pass_id,
                                  .pass = pass,
                                  .cluster = t->post->cluster,
                                  .service = arena_bytes(&t->out->mem, spec_data_dir(spec)),
                                  .slot = arena_bytes(&t->out->mem, buf_bytes(&slot)),
                                  /* A container has its own user ids. */
                                  .user = spec->container.image.len
                                              ? bytes_str("root")
                                              : dedicated_uid_format_user(spec, &t->out->mem),
                                  .from = move->source,
                                  .uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0},
                                  .numeric_ids =
                                      spec->container.image.len &&
                                      members_feature_level(c->catalog.members) >= FEATURE_STORAGE,
                                  .checked = data_dirs_are_checked(c) && !ulid_is_zero(&recorded),
                                  .lineage = move->lineage}});
    buf_deinit(&slot);
}

static void restart_move(struct slot_migration *move, kith_time at_us)
{
    move->step = MIGRATION_PREFLIGHT;
    move->pass_id = 0;
    move->passes = 0;
    move->next_us = at_us;
}

static void fail_move(struct context *c, struct turn *t, struct slot_migration *move,
                      struct bytes why)
{
    const struct service *s = catalog_get(&c->catalog, &move->service);
    struct arena mem = {0};
    const char *note = arena_printf(&mem, "%.200s; retries in %lld s", arena_str(&mem, why),
                                    (long long)(move->backoff_us / KITH_SEC));

    if (move->step > MIGRATION_PRECOPY)
        send_handover_step(c, t, move, HANDOVER_STEP_RESUME);
    restart_move(move, t->now_us + move->backoff_us);
    move->backoff_us = kith_time_min(2 * move->backoff_us, MIGRATION_BACKOFF_MAX);
    journal_add(t->journal, t->wall_us / KITH_MS, "data-stay", s->row.name,
                "from " BYTES_FMT " to " BYTES_FMT ": %s",
                BYTES_ARG(node_name(&c->catalog, &move->source)),
                BYTES_ARG(node_name(&c->catalog, &c->self)), note);
    report_progress(c, t, move, note);
    arena_deinit(&mem);
}

static const struct service_spec *spec_of(const struct context *c,
                                          const struct slot_migration *move)
{
    return startable_spec(&c->catalog, catalog_get(&c->catalog, &move->service));
}

/* Whether the instance's volumes have yet to move here. That move stops it, together with all other instances that
 * mount them. */
static bool awaits_volumes(const struct context *c, const struct slot_migration *move)
{
    const struct volume *volume = volumes_find_pinning(&c->catalog, spec_of(c, move));

    return volume && !ulid_equal(&volume->home, &c->self);
}

static void run_step(struct context *c, struct turn *t, struct slot_migration *move)
{
    if (t->now_us < move->next_us)
        return;
    switch (move->step) {
    case MIGRATION_PREFLIGHT:
        move->next_us = KITH_NEVER;
        move->pass_id = preflight_start(c, t, spec_of(c, move));
        break;
    case MIGRATION_PRECOPY:
        move->next_us = KITH_NEVER;
        if (!move->pass_id) {
            report_progress(c, t, move, "the data is being transferred");
            start_copy_pass(c, t, move, DATA_PASS_LIVE);
        }
        break;
    case MIGRATION_STOP_SOURCE:
    case MIGRATION_FINAL_COPY:
        move->next_us = t->now_us + (move->step == MIGRATION_STOP_SOURCE && !move->is_job
                                         ? MIGRATION_POLL
                                         : MIGRATION_KEEPALIVE);
        if (!awaits_volumes(c, move))
            send_handover_step(c, t, move, HANDOVER_STEP_STOP);
        break;
    case MIGRATION_HANDOVER:
        move->next_us = t->now_us + MIGRATION_POLL;
        move->maybe_handed_over = true;
        send_handover_step(c, t, move, HANDOVER_STEP_COMMIT);
        break;
    }
}

/* ---- finding new moves ---- */

/* Whether the slot must move to this host with its data, and can do so now. */
static bool is_moving_here(const struct context *c, const struct placement *p)
{
    if (!ulid_equal(&p->row.move_to, &c->self) || ulid_equal(&p->row.node, &c->self))
        return false;
    const struct service *s = catalog_get(&c->catalog, &p->service);

    return s && s->has_row && (s->is_job || !ulid_is_zero(&p->row.node)) && !c->leaving &&
           !c->halting && service_is_active(&c->catalog, s) &&
           slot_data_follows_slot(&c->catalog, startable_spec(&c->catalog, s), p) &&
           !slot_data_find_volume(&c->catalog, p);
}

static struct slot_migration *find_migration(const struct slot_migrations *all,
                                             const struct placement *p)
{
    for (uint32_t k = 0; k < all->count; k++) {
        struct slot_migration *move = &all->items[k];

        if (ulid_equal(&move->service, &p->service) && slot_compare(&move->slot, &p->slot) == 0)
            return move;
    }
    return NULL;
}

static void add_new_migrations(struct slot_migrations *all, struct context *c, struct turn *t)
{
    struct placement *p;

    TREE_FOREACH (p, own_placement_tree, &c->catalog.local_placements) {
        if (!is_moving_here(c, p)) /* a cheap test first, since this runs on every change */
            continue;
        struct data_location location = slot_data_locate(&c->catalog, p);

        bool job = catalog_get(&c->catalog, &p->service)->is_job;

        if (job ? ulid_is_zero(&location.lineage) : !ulid_equal(&location.node, &p->row.node))
            continue;
        struct slot_migration *move = find_migration(all, p);

        if (move && !move->abandoned)
            continue;
        bool maybe_handed_over = move && move->maybe_handed_over;

        if (!move) {
            all->items = mem_grow(all->items, all->count + 1, sizeof(*all->items));
            move = &all->items[all->count++];
        }
        *move = (struct slot_migration){
            .service = p->service,
            .source = location.node,
            .is_job = job,
            .slot = p->slot,
            .instance = job ? location.lineage : p->row.instance,
            .successor = slot_identity_next_id(&c->catalog, t,
                                               catalog_get(&c->catalog, &p->service), &p->slot),
            .lineage = ulid_is_zero(&location.lineage) ? p->row.instance : location.lineage,
            .backoff_us = MIGRATION_BACKOFF,
            .maybe_handed_over = maybe_handed_over,
        };
    }
}

/* ---- leftover copies ---- */

/* Whether no instance can start from the local copy any more. */
static bool is_copy_obsolete(const struct context *c, const struct placement *p)
{
    const struct instance *successor = p ? catalog_placed_instance(&c->catalog, p) : NULL;
    struct data_location location = slot_data_locate(&c->catalog, p);

    if (!p)
        return true; /* its service is gone */
    return !ulid_equal(&location.node, &c->self) && !ulid_equal(&p->row.node, &c->self) &&
           (ulid_is_zero(&p->row.node) ||
            (successor && instance_is_healthy(&c->catalog, successor)));
}

static const struct placement *find_placement(const struct context *c, struct bytes service,
                                              struct bytes slot)
{
    const struct service *s = references_data_owner(&c->catalog, service);
    struct placement *p, *ret = NULL;
    struct buf text = {0};

    TREE_FOREACH_FROM(p, placement_tree, s ? service_first_placement(s) : NULL)
    {
        buf_reset(&text);
        slot_print(&text, &p->slot);
        if (bytes_equal(buf_bytes(&text), slot))
            ret = p;
    }
    buf_deinit(&text);
    return ret;
}

/* Finds the copies that were arriving when the daemon restarted. Only their rows are known. */
static void collect_leftovers(struct slot_migrations *all, struct context *c, struct turn *t)
{
    struct ulid *found;
    struct arena mem = {0};
    uint32_t count = data_dirs_list_incoming(c, t, &found, &mem);

    all->leftovers_collected = true;
    for (uint32_t k = 0; k < count; k++) {
        struct data_row row;

        if (!data_dirs_read(c, t, &found[k], &row, &mem))
            continue;
        const struct placement *p = find_placement(c, row.service, row.slot);

        if (!p) {
            data_dirs_cancel_transfer(c, t, &found[k]);
            continue;
        }
        all->items = mem_grow(all->items, all->count + 1, sizeof(*all->items));
        all->items[all->count++] =
            (struct slot_migration){.service = p->service,
                                    .slot = p->slot,
                                    .lineage = found[k],
                                    .is_job = catalog_get(&c->catalog, &p->service)->is_job,
                                    .maybe_handed_over = true,
                                    .abandoned = true};
    }
    arena_deinit(&mem);
}

/* Abandons the move. Returns false instead if the move has already succeeded. */
static bool abandon_move(struct context *c, struct turn *t, struct slot_migration *move,
                         const struct placement *p)
{
    const struct service *s = catalog_get(&c->catalog, &move->service);

    if (p && ulid_equal(&p->row.node, &c->self) && ulid_equal(&p->row.instance, &move->successor))
        return false;
    struct data_location location = slot_data_locate(&c->catalog, p);

    if (move->is_job && ulid_equal(&location.node, &c->self) && spec_of(c, move)) {
        data_dirs_finish_transfer(c, t, spec_data_dir(spec_of(c, move)), &move->slot,
                                  &move->lineage);
        return false;
    }
    if (move->step > MIGRATION_PRECOPY)
        send_handover_step(c, t, move, HANDOVER_STEP_RESUME);
    if (s && s->has_row && startable_spec(&c->catalog, s))
        start_copy_pass(c, t, move, DATA_PASS_GIVE_UP);
    move->abandoned = true;
    move->next_us = t->now_us;
    return true;
}

/* Asks the source whether it still has the slot. Returns when to ask again. A slot without an instance has no host
 * to ask. */
static kith_time query_handover(struct context *c, struct turn *t, struct slot_migration *move,
                                const struct placement *p)
{
    struct ulid holder = slot_data_locate(&c->catalog, p).node;

    if (!node_is_alive(&c->catalog, &holder) || (!move->is_job && ulid_is_zero(&p->row.node)))
        return KITH_NEVER;
    if (t->now_us >= move->next_us) {
        move->source = holder;
        move->instance = move->is_job ? move->lineage : p->row.instance;
        move->next_us = t->now_us + MIGRATION_KEEPALIVE;
        send_handover_step(c, t, move, HANDOVER_STEP_RESUME);
    }
    return move->next_us;
}

static void remove_migration(struct slot_migrations *all, uint32_t k)
{
    assert(k < all->count);
    all->items[k] = all->items[--all->count];
}

kith_time slot_migration_reconcile(struct slot_migrations *all,
                                   const struct local_instances *locals, struct context *c,
                                   struct turn *t)
{
    kith_time at_us = KITH_NEVER;

    if (!all->leftovers_collected)
        collect_leftovers(all, c, t);
    add_new_migrations(all, c, t);
    for (uint32_t k = all->count; k-- > 0;) {
        struct slot_migration *move = &all->items[k];
        const struct placement *p = placement_of(c, move);

        /* The placement no longer asks for this move: it has either completed or must be abandoned. */
        if (!move->abandoned &&
            (!p || !is_moving_here(c, p) ||
             (!move->is_job && !ulid_equal(&p->row.instance, &move->instance))) &&
            !abandon_move(c, t, move, p)) {
            remove_migration(all, k);
            continue;
        }
        if (move->abandoned) {
            if (!is_copy_obsolete(c, p) || data_dirs_are_used(locals, &move->service, &move->slot))
                continue;
            if (p && move->maybe_handed_over) {
                at_us = kith_time_min(at_us, query_handover(c, t, move, p));
                continue;
            }
            data_dirs_cancel_transfer(c, t, &move->lineage);
            remove_migration(all, k);
            continue;
        }
        /* Start over while the source is down, or while a local process uses the directory that a pass would write
         * to. */
        if (!node_is_alive(&c->catalog, &move->source) ||
            data_dirs_are_used(locals, &move->service, &move->slot)) {
            restart_move(move, t->now_us);
            continue;
        }
        if (move->maybe_handed_over && move->step == MIGRATION_PREFLIGHT) {
            at_us = kith_time_min(at_us, query_handover(c, t, move, p));
            continue;
        }
        run_step(c, t, move);
        at_us = kith_time_min(at_us, move->next_us);
    }
    return at_us;
}

/* ---- responses ---- */

void slot_migration_on_pass_done(struct slot_migrations *all, struct local_instances *locals,
                                 struct context *c, struct turn *t,
                                 const struct event_data_moved *e)
{
    uint32_t k = 0;

    while (k < all->count && (all->items[k].abandoned || all->items[k].pass_id != e->number))
        k++;
    if (k == all->count)
        return;
    struct slot_migration *move = &all->items[k];

    move->pass_id = 0;
    move->next_us = t->now_us;
    if (!ulid_is_zero(&e->retained_lineage) && !ulid_equal(&e->retained_lineage, &move->lineage) &&
        spec_of(c, move))
        data_dirs_retain(locals, c, t, spec_of(c, move), &move->slot, &e->retained_lineage);
    if (e->why.len) {
        fail_move(c, t, move, e->why);
    } else if (move->step == MIGRATION_PREFLIGHT) {
        move->step = MIGRATION_PRECOPY;
    } else if (move->step == MIGRATION_FINAL_COPY) {
        move->step = MIGRATION_HANDOVER;
    } else if (move->step == MIGRATION_PRECOPY) {
        /* Also stop when passes no longer shrink: with very many files, the file list alone is large. */
        bool converged = e->bytes < MIGRATION_SMALL_PASS || e->bytes > move->last_pass_bytes / 2;

        if ((move->passes++ > 0 && converged) || move->passes == MIGRATION_PASSES_MAX)
            move->step = MIGRATION_STOP_SOURCE;
        move->last_pass_bytes = e->bytes;
    }
}

void slot_migration_on_handover(struct slot_migrations *all, struct context *c, struct turn *t,
                                const struct incoming *in)
{
    struct slot_handover_response response;
    struct arena mem = {0};
    struct wire_error err;

    if (slot_handover_response_decode(&response, in->payload, &mem, &err) == 0) {
        for (uint32_t k = 0; k < all->count; k++) {
            struct slot_migration *move = &all->items[k];

            if (!ulid_equal(&move->instance, &response.instance) ||
                !ulid_equal(&move->source, &in->who.id))
                continue;
            if (move->abandoned || move->step == MIGRATION_PREFLIGHT) {
                if (response.step == HANDOVER_STEP_RESUME && !response.committed)
                    move->maybe_handed_over = false;
            } else if (move->step == MIGRATION_STOP_SOURCE && response.stopped) {
                move->step = MIGRATION_FINAL_COPY;
                move->started_ms = response.started_ms;
                move->next_us = t->now_us + MIGRATION_KEEPALIVE;
                start_copy_pass(c, t, move, DATA_PASS_LAST);
            } else if (move->step == MIGRATION_HANDOVER && response.step == HANDOVER_STEP_COMMIT &&
                       !response.committed) {
                fail_move(
                    c, t, move,
                    bytes_str(
                        move->is_job
                            ? "a run started in the meantime"
                            : "it runs on its original host again, after the transfer timed out"));
            }
        }
        c->dirty = true;
    }
    arena_deinit(&mem);
}
