#include "core/control/host/arrival.h"

#include "core/control/common/context.h"
#include "core/control/host/data_dirs.h"
#include "core/control/host/preflight.h"
#include "core/control/placement/hold.h"
#include "core/control/services/own_users.h"
#include "core/state/journal.h"
#include "lib/base/mem.h"

#include <assert.h>

void arrivals_deinit(struct arrivals *a)
{
    mem_free(a->items);
}

static const struct placement *placement_of(const struct context *c, const struct arrival *a)
{
    const struct service *s = catalog_get(&c->catalog, &a->service);

    return s && s->known ? catalog_placement(s, &a->slot) : NULL;
}

/* ---- progress and requests ---- */

static void report_progress(struct context *c, struct turn *t, const struct arrival *a,
                            const char *note)
{
    const struct service *s = catalog_get(&c->catalog, &a->service);
    const struct service_spec *spec = service_spec(&c->catalog, s);

    data_dirs_report_transfer(c, t, spec ? spec_data_dir(spec) : s->row.name, &a->slot, &a->data,
                              bytes_str(note));
}

/* Asks the source to stop the instance (END), hand the slot over (GIVE), or resume the instance (GO_ON). */
static void send_handover_step(struct context *c, struct turn *t, const struct arrival *a,
                               enum hand_step step)
{
    const struct member *m = members_get(c->catalog.members, &a->source);
    struct bytes uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0};
    struct slot_hand request = {.instance = a->instance,
                                .step = step,
                                .successor = a->successor,
                                .started_ms = a->started_ms,
                                .data = a->data,
                                .job = a->job ? a->service : (struct ulid){{0}}};
    struct buf out = {0};

    slot_hand_encode(&out, &request);
    if (uri.len)
        post_send(t->post, t->out, uri, WIRE_SLOT_HAND, buf_bytes(&out), /* correlation= */ 0);
    buf_deinit(&out);
}

/* ---- steps ---- */

static void start_pass(struct context *c, struct turn *t, struct arrival *a, enum data_pass pass)
{
    const struct service *s = catalog_get(&c->catalog, &a->service);
    const struct service_spec *spec = service_spec(&c->catalog, s);
    const struct member *m = members_get(c->catalog.members, &a->source);
    struct buf slot = {0};

    slot_print(&slot, &a->slot);
    a->pass_id = ++c->last_transfer_id;
    effects_add(t->out,
                &(struct effect){
                    .kind = EFFECT_MOVE_DATA,
                    .move_data = {
                        .number = a->pass_id,
                        .pass = pass,
                        .cluster = t->post->cluster,
                        .service = arena_bytes(&t->out->mem, spec_data_dir(spec)),
                        .slot = arena_bytes(&t->out->mem, buf_bytes(&slot)),
                        /* A container has its own user ids. */
                        .user = spec->container.image.len ? bytes_str("root")
                                                          : own_users_format(spec, &t->out->mem),
                        .from = a->source,
                        .uri = m ? member_uri(m, ADDR_ROLE_BULK) : (struct bytes){0},
                        .numeric_ids = spec->container.image.len &&
                                       members_feature_level(c->catalog.members) >= FEATURE_STORAGE,
                        .data = a->data}});
    buf_deinit(&slot);
}

static void restart_move(struct arrival *a, kith_time at_us)
{
    a->step = ARRIVAL_PROBE;
    a->pass_id = 0;
    a->passes = 0;
    a->next_us = at_us;
}

static void fail_move(struct context *c, struct turn *t, struct arrival *a, struct bytes why)
{
    const struct service *s = catalog_get(&c->catalog, &a->service);
    struct arena mem = {0};
    const char *note = arena_printf(&mem, "%.200s; retries in %lld s", arena_str(&mem, why),
                                    (long long)(a->backoff_us / KITH_SEC));

    if (a->step > ARRIVAL_LIVE)
        send_handover_step(c, t, a, HAND_STEP_GO_ON);
    restart_move(a, t->now_us + a->backoff_us);
    a->backoff_us = kith_time_min(2 * a->backoff_us, ARRIVAL_BACKOFF_MAX);
    journal_add(t->journal, t->wall_us / KITH_MS, "data-stay", s->row.name,
                "from " BYTES_FMT " to " BYTES_FMT ": %s",
                BYTES_ARG(node_name(&c->catalog, &a->source)),
                BYTES_ARG(node_name(&c->catalog, &c->self)), note);
    report_progress(c, t, a, note);
    arena_deinit(&mem);
}

static const struct service_spec *spec_of(const struct context *c, const struct arrival *a)
{
    return service_spec(&c->catalog, catalog_get(&c->catalog, &a->service));
}

/* Whether the instance's volumes have yet to move here. That move stops it, together with all other instances that
 * mount them. */
static bool awaits_volumes(const struct context *c, const struct arrival *a)
{
    const struct volume *anchor = volumes_find_anchor(&c->catalog, spec_of(c, a));

    return anchor && !ulid_equal(&anchor->home, &c->self);
}

static void run_step(struct context *c, struct turn *t, struct arrival *a)
{
    if (t->now_us < a->next_us)
        return;
    switch (a->step) {
    case ARRIVAL_PROBE:
        a->next_us = KITH_NEVER;
        a->pass_id = preflight_start(c, t, spec_of(c, a));
        break;
    case ARRIVAL_LIVE:
        a->next_us = KITH_NEVER;
        if (!a->pass_id) {
            report_progress(c, t, a, "the data is being transferred");
            start_pass(c, t, a, DATA_PASS_LIVE);
        }
        break;
    case ARRIVAL_END:
    case ARRIVAL_LAST:
        a->next_us =
            t->now_us + (a->step == ARRIVAL_END && !a->job ? ARRIVAL_POLL : ARRIVAL_KEEPALIVE);
        if (!awaits_volumes(c, a))
            send_handover_step(c, t, a, HAND_STEP_END);
        break;
    case ARRIVAL_GIVE:
        a->next_us = t->now_us + ARRIVAL_POLL;
        a->maybe_handed_over = true;
        send_handover_step(c, t, a, HAND_STEP_GIVE);
        break;
    }
}

/* ---- finding new moves ---- */

/* Whether the slot must move to this host with its data, and can do so now. */
static bool is_moving_here(const struct context *c, const struct placement *p)
{
    if (!ulid_equal(&p->row.to, &c->self) || ulid_equal(&p->row.node, &c->self))
        return false;
    const struct service *s = catalog_get(&c->catalog, &p->service);

    return s && s->known && (s->job || !ulid_is_zero(&p->row.node)) && !c->leaving && !c->halting &&
           service_is_active(&c->catalog, s) && hold_tracks_data(service_spec(&c->catalog, s)) &&
           !hold_find_volume(&c->catalog, p);
}

static struct arrival *find_arrival(const struct arrivals *all, const struct placement *p)
{
    for (uint32_t k = 0; k < all->count; k++) {
        struct arrival *a = &all->items[k];

        if (ulid_equal(&a->service, &p->service) && slot_compare(&a->slot, &p->slot) == 0)
            return a;
    }
    return NULL;
}

static void add_new_arrivals(struct arrivals *all, struct context *c, struct turn *t)
{
    struct placement *p;

    TREE_FOREACH (p, here_tree, &c->catalog.here) {
        if (!is_moving_here(c, p)) /* a cheap test first, since this runs on every change */
            continue;
        struct data_location location = hold_locate(&c->catalog, p);

        bool job = catalog_get(&c->catalog, &p->service)->job;

        if (job ? ulid_is_zero(&location.lineage) : !ulid_equal(&location.node, &p->row.node))
            continue;
        struct arrival *a = find_arrival(all, p);

        if (a && !a->abandoned)
            continue;
        bool maybe_handed_over = a && a->maybe_handed_over;

        if (!a) {
            all->items = mem_grow(all->items, all->count + 1, sizeof(*all->items));
            a = &all->items[all->count++];
        }
        *a = (struct arrival){
            .service = p->service,
            .source = location.node,
            .job = job,
            .slot = p->slot,
            .instance = job ? location.lineage : p->row.instance,
            .successor = turn_ulid(t),
            .data = ulid_is_zero(&location.lineage) ? p->row.instance : location.lineage,
            .backoff_us = ARRIVAL_BACKOFF,
            .maybe_handed_over = maybe_handed_over,
        };
    }
}

/* ---- leftover copies ---- */

/* Whether no instance can start from the local copy any more. */
static bool is_copy_obsolete(const struct context *c, const struct placement *p)
{
    const struct instance *successor = p ? catalog_placed_instance(&c->catalog, p) : NULL;
    struct data_location location = hold_locate(&c->catalog, p);

    if (!p)
        return true; /* its service is gone */
    return !ulid_equal(&location.node, &c->self) && !ulid_equal(&p->row.node, &c->self) &&
           (ulid_is_zero(&p->row.node) ||
            (successor && instance_is_healthy(&c->catalog, successor)));
}

static const struct placement *find_placement(const struct context *c, struct bytes service,
                                              struct bytes slot)
{
    const struct service *s = catalog_find(&c->catalog, service);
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
static void collect_leftovers(struct arrivals *all, struct context *c, struct turn *t)
{
    struct ulid *found;
    struct arena mem = {0};
    uint32_t count = data_dirs_list_arriving(c, t, &found, &mem);

    all->scanned = true;
    for (uint32_t k = 0; k < count; k++) {
        struct data_row row;

        if (!data_dirs_read(c, t, &found[k], &row, &mem))
            continue;
        const struct placement *p = find_placement(c, row.service, row.slot);

        if (!p) {
            data_dirs_cancel_arrival(c, t, &found[k]);
            continue;
        }
        all->items = mem_grow(all->items, all->count + 1, sizeof(*all->items));
        all->items[all->count++] =
            (struct arrival){.service = p->service,
                             .slot = p->slot,
                             .data = found[k],
                             .job = catalog_get(&c->catalog, &p->service)->job,
                             .maybe_handed_over = true,
                             .abandoned = true};
    }
    arena_deinit(&mem);
}

/* Abandons the move. Returns false instead if the move has already succeeded. */
static bool abandon_move(struct context *c, struct turn *t, struct arrival *a,
                         const struct placement *p)
{
    const struct service *s = catalog_get(&c->catalog, &a->service);

    if (p && ulid_equal(&p->row.node, &c->self) && ulid_equal(&p->row.instance, &a->successor))
        return false;
    struct data_location location = hold_locate(&c->catalog, p);

    if (a->job && ulid_equal(&location.node, &c->self) && spec_of(c, a)) {
        data_dirs_finish_arrival(c, t, spec_data_dir(spec_of(c, a)), &a->slot, &a->data);
        return false;
    }
    if (a->step > ARRIVAL_LIVE)
        send_handover_step(c, t, a, HAND_STEP_GO_ON);
    if (s && s->known && service_spec(&c->catalog, s))
        start_pass(c, t, a, DATA_PASS_GIVE_UP);
    a->abandoned = true;
    a->next_us = t->now_us;
    return true;
}

/* Asks the source whether it still has the slot. Returns when to ask again. A slot without an instance has no host
 * to ask. */
static kith_time query_handover(struct context *c, struct turn *t, struct arrival *a,
                                const struct placement *p)
{
    struct ulid holder = hold_locate(&c->catalog, p).node;

    if (!node_is_alive(&c->catalog, &holder) || (!a->job && ulid_is_zero(&p->row.node)))
        return KITH_NEVER;
    if (t->now_us >= a->next_us) {
        a->source = holder;
        a->instance = a->job ? a->data : p->row.instance;
        a->next_us = t->now_us + ARRIVAL_KEEPALIVE;
        send_handover_step(c, t, a, HAND_STEP_GO_ON);
    }
    return a->next_us;
}

static void remove_arrival(struct arrivals *all, uint32_t k)
{
    assert(k < all->count);
    all->items[k] = all->items[--all->count];
}

kith_time arrivals_reconcile(struct arrivals *all, const struct locals *locals, struct context *c,
                             struct turn *t)
{
    kith_time at_us = KITH_NEVER;

    if (!all->scanned)
        collect_leftovers(all, c, t);
    add_new_arrivals(all, c, t);
    for (uint32_t k = all->count; k-- > 0;) {
        struct arrival *a = &all->items[k];
        const struct placement *p = placement_of(c, a);

        /* The placement no longer asks for this move: it has either completed or must be abandoned. */
        if (!a->abandoned &&
            (!p || !is_moving_here(c, p) ||
             (!a->job && !ulid_equal(&p->row.instance, &a->instance))) &&
            !abandon_move(c, t, a, p)) {
            remove_arrival(all, k);
            continue;
        }
        if (a->abandoned) {
            if (!is_copy_obsolete(c, p) || data_dirs_are_used(locals, &a->service, &a->slot))
                continue;
            if (p && a->maybe_handed_over) {
                at_us = kith_time_min(at_us, query_handover(c, t, a, p));
                continue;
            }
            data_dirs_cancel_arrival(c, t, &a->data);
            remove_arrival(all, k);
            continue;
        }
        /* Start over while the source is down, or while a local process uses the directory that a pass would write
         * to. */
        if (!node_is_alive(&c->catalog, &a->source) ||
            data_dirs_are_used(locals, &a->service, &a->slot)) {
            restart_move(a, t->now_us);
            continue;
        }
        if (a->maybe_handed_over && a->step == ARRIVAL_PROBE) {
            at_us = kith_time_min(at_us, query_handover(c, t, a, p));
            continue;
        }
        run_step(c, t, a);
        at_us = kith_time_min(at_us, a->next_us);
    }
    return at_us;
}

/* ---- responses ---- */

void arrivals_on_pass_done(struct arrivals *all, struct locals *locals, struct context *c,
                           struct turn *t, const struct event_data_moved *e)
{
    uint32_t k = 0;

    while (k < all->count && (all->items[k].abandoned || all->items[k].pass_id != e->number))
        k++;
    if (k == all->count)
        return;
    struct arrival *a = &all->items[k];

    a->pass_id = 0;
    a->next_us = t->now_us;
    if (!ulid_is_zero(&e->aside) && !ulid_equal(&e->aside, &a->data) && spec_of(c, a))
        data_dirs_retain(locals, c, t, spec_of(c, a), &a->slot, &e->aside);
    if (e->why.len) {
        fail_move(c, t, a, e->why);
    } else if (a->step == ARRIVAL_PROBE) {
        a->step = ARRIVAL_LIVE;
    } else if (a->step == ARRIVAL_LAST) {
        a->step = ARRIVAL_GIVE;
    } else if (a->step == ARRIVAL_LIVE) {
        /* Also stop when passes no longer shrink: with very many files, the file list alone is large. */
        bool enough = e->bytes < ARRIVAL_SMALL_PASS || e->bytes > a->bytes / 2;

        if ((a->passes++ > 0 && enough) || a->passes == ARRIVAL_PASSES)
            a->step = ARRIVAL_END;
        a->bytes = e->bytes;
    }
}

void arrivals_on_handover(struct arrivals *all, struct context *c, struct turn *t,
                          const struct incoming *in)
{
    struct slot_handed response;
    struct arena mem = {0};
    struct wire_error err;

    if (slot_handed_decode(&response, in->payload, &mem, &err) == 0) {
        for (uint32_t k = 0; k < all->count; k++) {
            struct arrival *a = &all->items[k];

            if (!ulid_equal(&a->instance, &response.instance) ||
                !ulid_equal(&a->source, &in->who.id))
                continue;
            if (a->abandoned || a->step == ARRIVAL_PROBE) {
                if (response.step == HAND_STEP_GO_ON && !response.given)
                    a->maybe_handed_over = false;
            } else if (a->step == ARRIVAL_END && response.ended) {
                a->step = ARRIVAL_LAST;
                a->started_ms = response.started_ms;
                a->next_us = t->now_us + ARRIVAL_KEEPALIVE;
                start_pass(c, t, a, DATA_PASS_LAST);
            } else if (a->step == ARRIVAL_GIVE && response.step == HAND_STEP_GIVE &&
                       !response.given) {
                fail_move(
                    c, t, a,
                    bytes_str(
                        a->job
                            ? "a run started in the meantime"
                            : "it runs on its original host again, after the transfer timed out"));
            }
        }
        c->dirty = true;
    }
    arena_deinit(&mem);
}
