#include "core/control/storage/forced_thaw.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/incidents.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/sync_status.h"
#include "core/control/host/lease.h"
#include "core/control/storage/pool_ops.h"
#include "core/state/journal.h"

/* ---- the request ---- */

static bool is_named(const struct catalog *c, const struct manage_data *request,
                     const struct member *m)
{
    for (uint32_t k = 0; k < request->hosts_n; k++) {
        if (members_find(c->members, request->hosts[k]) == m)
            return true;
    }
    return false;
}

/* Every missing host that could take part in a promotion has to be named. */
static const char *check_hosts(const struct catalog *c, const struct volume *v,
                               const struct manage_data *request, struct arena *mem)
{
    const char *missing = "";
    bool has_all = true;

    for (uint32_t k = 0; k < request->hosts_n; k++) {
        const struct member *m = members_find(c->members, request->hosts[k]);

        if (!m)
            return arena_printf(
                mem, "there is no host \"" BYTES_FMT "\", or several have that name: give its id",
                BYTES_ARG(request->hosts[k]));
        if (node_is_alive(c, &m->id))
            return arena_printf(mem, BYTES_FMT " is up: name only the hosts that are off",
                                BYTES_ARG(request->hosts[k]));
    }
    for (const struct member *m = members_first(c->members); m; m = members_next(c->members, m)) {
        if (m->forgotten || !m->row || node_is_alive(c, &m->id) ||
            (voters_find(&c->voters, &m->id) == c->voters.n && !copy_is_standby(v, &m->id)))
            continue;
        missing = arena_printf(mem, "%s " BYTES_FMT, missing, BYTES_ARG(m->row->name));
        has_all &= is_named(c, request, m);
    }
    if (has_all && request->force)
        return NULL;
    return arena_printf(
        mem,
        "if the missing hosts are only cut off, a standby takes over there, and the volume loses "
        "what is written here. Make sure that they are off, and run `kith volume thaw " BYTES_FMT
        "%s --force`",
        BYTES_ARG(v->name), missing);
}

static bool needs_majority(const struct volume *v)
{
    return volume_is_pooled(v) && v->pool.fencing != VOLUME_FENCING_OFF;
}

bool forced_thaw_covers_stack(const struct context *c, struct bytes stack)
{
    const struct volumes *all = &c->catalog.volumes;

    for (uint32_t k = 0; stack.len && k < all->count; k++) {
        const struct volume *v = &all->items[k];

        if (needs_majority(v) && ulid_equal(&v->home, &c->self) && bytes_equal(v->stack, stack))
            return true;
    }
    return false;
}

static const char *check_volume(const struct catalog *c, const struct volume *v, struct arena *mem)
{
    if (!needs_majority(v))
        return "it has no automatic failover, so it runs without a majority anyway";
    if (quorum_has_majority(quorum_of(c)))
        return "its host sees a majority of the voters, so it needs no thaw";
    if (v->state == VOLUME_STATE_STOPPING || v->state == VOLUME_STATE_STOPPED ||
        v->state == VOLUME_STATE_SWITCHING)
        return "it is being moved, and only a majority can finish that: see `kith cluster voters reset --help`";
    const char *fault = copy_status_find_home_fault(c, v, mem);

    return fault ? arena_printf(mem, "its host cannot serve it: %s", fault) : NULL;
}

const char *forced_thaw_begin(struct context *c, struct turn *t, const struct volume *v,
                              const struct manage_data *request, struct arena *mem)
{
    const char *why = check_volume(&c->catalog, v, mem);

    if (why || (why = check_hosts(&c->catalog, v, request, mem)) != NULL)
        return why;
    struct volume_ctx w = {.context = c, .turn = t, .draft.base = &c->catalog.volumes};
    struct copy_row row = pool_ops_read_row(&w, &c->self, &v->pool.set);
    struct copy_thaw thaw = {.generation = v->pool.generation, .time_ms = t->wall_us / KITH_MS};

    if (!row.thaw) {
        row.thaw = &thaw;
        pool_ops_write_row(&w, &v->pool.set, &row);
        journal_add(t->journal, thaw.time_ms, "volume", v->name,
                    "an operator has thawed it without a majority of the voters");
    }
    if (!pool_ops_read_row(&w, &c->self, &v->pool.set).thaw)
        why = "its host cannot record the change: `kith status` shows why";
    c->dirty = true;
    arena_deinit(&w.draft.mem);
    return why;
}

/* ---- the permission ---- */

static void record_lost_writes(struct volume_ctx *w, const struct volume *first,
                               const struct copy_thaw *thaw)
{
    struct lost_writes loss = {.generation = thaw->generation,
                               .node = w->context->self,
                               .from_ms = thaw->time_ms,
                               .until_ms = (w->turn->wall_us + LEASE_RENEW_INTERVAL) / KITH_MS,
                               .thawed = true};
    const struct volume *v;

    if (first->loss && ulid_equal(&first->loss->generation, &thaw->generation))
        loss.from_ms = first->loss->from_ms;
    if (loss.from_ms >= loss.until_ms) /* one of the clocks was wrong */
        loss.from_ms = 0;
    COPY_SET_FOREACH(v, w, first)
    incidents_record(w->turn, &v->id, &loss);
}

/* Returns whether the set may be written to without a lease now. */
static bool reconcile_set(struct volume_ctx *w, const struct volume *first)
{
    const struct context *c = w->context;
    struct copy_row row = pool_ops_read_row(w, &c->self, &first->pool.set);

    if (!row.thaw)
        return false;
    bool has_lease = w->turn->boot_us < c->pool_access.lease_until_us &&
                     c->pool_access.fencing_token <= first->pool.term;

    if (ulid_equal(&row.thaw->generation, &first->pool.generation)) {
        if (!quorum_has_majority(quorum_of(&c->catalog)))
            return true;
        /* Until its record changes, a synchronous standby seems to have every commit. */
        if ((!has_lease && first->pool.fencing != VOLUME_FENCING_OFF) ||
            sync_record_is_protected(&first->pool.sync))
            return false;
    } else {
        record_lost_writes(w, first, row.thaw);
    }
    row.thaw = NULL;
    pool_ops_write_row(w, &first->pool.set, &row);
    return false;
}

void forced_thaw_reconcile(struct volume_ctx *w)
{
    struct context *c = w->context;
    struct pool_access *access = &c->pool_access;
    struct buf thawed = {0};
    const struct volume *v;

    VOLUMES_FOREACH (v, w) {
        if (volume_is_pooled(v) && pool_ops_first_volume(w, v) == v && reconcile_set(w, v))
            buf_append(&thawed, v->pool.generation.b, sizeof(v->pool.generation.b));
    }
    c->dirty |= !bytes_equal(buf_bytes(&thawed), buf_bytes(&access->thawed_generations));
    buf_deinit(&access->thawed_generations);
    access->thawed_generations = thawed;
    kith_time age_us = w->turn->boot_us + LEASE_TERM - access->thawed_until_us;

    if (thawed.len &&
        volume_ctx_check_deadline(w, w->turn->now_us + LEASE_RENEW_INTERVAL - age_us)) {
        access->thawed_until_us = w->turn->boot_us + LEASE_TERM;
        c->dirty = true;
    }
}
