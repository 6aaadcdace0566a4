#include "core/control/placement/data_risks.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/service_status.h"
#include "core/control/placement/backup_scope.h"
#include "lib/base/rehearsal_names.h"

#include <string.h>

struct volume_use {
    bool mounted;
    uint32_t copies;
};

static bool has_lost_volume(const struct catalog *c)
{
    for (uint32_t k = 0; k < c->volumes.count; k++) {
        if (!node_is_alive(c, &c->volumes.items[k].home))
            return true;
    }
    return false;
}

/* Returns one entry per volume. `mounted` is complete only if some volume's host is down, because computing it
 * decodes every specification. */
static const struct volume_use *find_uses(const struct catalog *c, struct arena *mem)
{
    struct volume_use *uses = arena_array(mem, c->volumes.count + 1, sizeof(*uses));
    bool any_lost = has_lost_volume(c);
    const struct service *s;

    if (!any_lost && !c->with_copies_n)
        return uses;
    SERVICES_FOREACH(s, c)
    {
        const struct service_spec *spec =
            (any_lost || s->has_copies) && service_exists(c, s) ? startable_spec(c, s) : NULL;

        if (!spec)
            continue;
        VOLUME_USES_FOREACH (m, &c->volumes, spec) {
            const struct volume *v = volumes_find(&c->volumes, m->volume);
            struct volume_use *use = v ? &uses[v - c->volumes.items] : NULL;

            if (use)
                use->mounted = true;
            if (use && spec->copies && spec->copies->count > use->copies)
                use->copies = spec->copies->count;
        }
    }
    return uses;
}

static uint64_t copy_age_on_host(const struct turn *t, const struct volume *v,
                                 const struct ulid *node, struct arena *mem)
{
    struct copy_row row = copy_row_of(t->state, node, &v->pool.set, mem);

    return copy_age_ms(&row.snapshot, t->wall_us / KITH_MS);
}

static bool has_emptied(const struct turn *t, const struct volume *v, struct arena *mem)
{
    const struct row *row = state_get(t->state, TABLE_ID_STORED,
                                      stored_row_make_key(&v->home, ulid_bytes(&v->id), mem));
    struct stored_row stored;
    struct wire_error err;

    return row && stored_row_decode(&stored, row->value, mem, &err) == 0 &&
           stored.emptied_from_bytes;
}

static struct volume_risk assess_volume(const struct catalog *c, const struct turn *t,
                                        const struct volume *v, struct volume_use use,
                                        struct arena *mem)
{
    struct volume_risk risk = {.volume = v,
                               .unavailable = use.mounted && !node_is_alive(c, &v->home),
                               .replicated =
                                   use.copies || (volume_is_pooled(v) && v->pool.policy.count)};
    struct volume_info info = {.host = node_name(c, &v->home)};
    struct ulid best;

    copy_status_assess(&info, c, t, v, use.copies, mem);
    if (!info.problem.len && !risk.unavailable && info.pool_was_full)
        info.problem =
            bytes_str("its pool ran out of space: `kith logs` shows whether writes have failed");
    risk.degraded = !risk.unavailable && info.problem.len;
    risk.why = info.problem;
    if (risk.unavailable)
        risk.why = bytes_str(arena_printf(
            mem, "its host " BYTES_FMT " is down; " BYTES_FMT,
            BYTES_ARG(node_display_name(c, &v->home)),
            BYTES_ARG(info.problem.len ? info.problem : bytes_str("it has no standby copies"))));
    risk.emptied = use.copies && has_emptied(t, v, mem);
    risk.has_copy = volume_is_pooled(v) && copy_status_find_best(c, t, v, &best);
    risk.copy_age_ms = risk.has_copy ? copy_age_on_host(t, v, &best, mem) : 0;
    return risk;
}

/* `--empty` or `--lost` has replaced it, so the operator knows that its host is down or has lost the data. */
static bool is_abandoned(const struct catalog *c, const struct volume *v, struct volume_use use,
                         struct arena *mem)
{
    if (use.mounted)
        return false;
    return node_is_alive(c, &v->home) ? inventory_is_abandoned(c, v)
                                      : strstr(arena_str(mem, v->name), ".old-") != NULL;
}

uint32_t data_risks_list_volumes(const struct volume_risk **ret, const struct catalog *c,
                                 const struct turn *t, struct arena *mem)
{
    struct volume_risk *risks = arena_array(mem, c->volumes.count + 1, sizeof(*risks));
    const struct volume_use *uses = find_uses(c, mem);
    uint32_t n = 0;

    for (uint32_t k = 0; k < c->volumes.count; k++) {
        /* A rehearsal or a drill discards its volumes anyway. */
        if (is_abandoned(c, &c->volumes.items[k], uses[k], mem) ||
            rehearsal_name_matches(c->volumes.items[k].name))
            continue;
        risks[n] = assess_volume(c, t, &c->volumes.items[k], uses[k], mem);
        n += risks[n].replicated || risks[n].unavailable || risks[n].degraded;
    }
    *ret = risks;
    return n;
}

struct backup_risk data_risks_assess_backup(const struct catalog *c, const struct turn *t,
                                            const struct service *s)
{
    const struct backup_scope *scopes;
    struct backup_risk risk = {0};
    struct arena mem = {0};

    for (uint32_t k = 0, n = backup_list_scopes(&scopes, c, s, &mem); k < n; k++) {
        struct backup_status_row status = backup_status_of(t->state, &s->id, &scopes[k].slot, &mem);
        uint64_t own_ms = backup_age_ms(s, &status, t->wall_us / KITH_MS);

        risk.age_ms = own_ms > risk.age_ms ? own_ms : risk.age_ms;
        risk.failed += backup_has_failed(&status);
        risk.expiry_suspended |= status.suspension.snapshot.len > 0;
        risk.verify_failed |= status.verify_error.len > 0;
    }
    risk.overdue = backup_is_overdue(serving_spec(c, s)->backup, risk.age_ms);
    arena_deinit(&mem);
    return risk;
}

static bool is_among(const struct ulid *node, const struct ulid *nodes, uint32_t n)
{
    for (uint32_t k = 0; k < n; k++) {
        if (ulid_equal(&nodes[k], node))
            return true;
    }
    return false;
}

static bool keeps_majority(const struct catalog *c, const struct ulid *lost, uint32_t lost_n)
{
    struct quorum votes = quorum_of(c);

    for (uint32_t k = 0; k < lost_n; k++)
        votes.alive -= !is_among(&lost[k], lost, k) && voters_can_vote(c, &lost[k]) &&
                       node_is_alive(c, &lost[k]);
    return quorum_has_majority(votes);
}

struct failover_prediction data_risks_predict_failover(const struct catalog *c,
                                                       const struct turn *t, const struct volume *v,
                                                       const struct ulid *lost, uint32_t lost_n,
                                                       struct arena *mem)
{
    struct ulid *survivors = arena_array(mem, v->pool.standbys_n + 1, sizeof(*survivors));
    struct failover_prediction prediction = {.obstacle = "it has no standby copies"};
    struct volume after = *v;

    if (!volume_is_pooled(v))
        return prediction;
    after.pool.standbys = survivors;
    after.pool.standbys_n = 0;
    for (uint32_t k = 0; k < v->pool.standbys_n; k++) {
        if (!is_among(&v->pool.standbys[k], lost, lost_n))
            survivors[after.pool.standbys_n++] = v->pool.standbys[k];
    }
    prediction.obstacle = copy_status_why_no_failover(c, t, &after, &prediction.standby, mem);
    if (!prediction.obstacle && !keeps_majority(c, lost, lost_n))
        prediction.obstacle = "no majority of the voters would be left";
    if (!prediction.obstacle && copy_row_of(t->state, &prediction.standby, &v->pool.set, mem).unfit)
        prediction.obstacle = "its standby cannot run its services";
    prediction.has_copy = copy_status_find_best(c, t, &after, &prediction.standby);
    prediction.age_ms = prediction.has_copy ? copy_age_on_host(t, v, &prediction.standby, mem) : 0;
    return prediction;
}
