#include "core/control/catalog/copy_status.h"

#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/lost_hosts.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/stack_holds.h"
#include "core/control/catalog/standbys.h"
#include "core/control/catalog/sync_status.h"
#include "core/control/catalog/volume_sizes.h"
#include "core/state/cluster_time.h"
#include "core/state/restore.h"
#include "core/wire/fault_text.h"
#include "core/wire/text.h"
#include "lib/base/copy_limits.h"
#include "lib/base/plant.h"

#include <string.h>

#define POOL_FULL_REPORT_MS (10 * KITH_MIN / KITH_MS)

const char *copy_status_find_disk_fault(const struct catalog *c, const struct volume *v,
                                        const struct ulid *node, struct arena *mem)
{
    if (stalled_nodes_has(&c->stalled_nodes, c->members, node))
        return "its disk has failed, is full or hangs";
    if (!volume_is_pooled(v) || !node_is_alive(c, node))
        return NULL;
    struct bytes fault = copy_row_stored(c->state, node, &v->pool.set, mem).fault;

    return fault.len ? arena_str(mem, fault) : NULL;
}

const struct ulid *copy_status_find_ahead(const struct catalog *c, const struct volume *v)
{
    struct arena mem = {0};
    struct history_gap gap = copy_row_stored(c->state, &v->home, &v->pool.set, &mem).gap;
    const struct ulid *found = NULL;

    for (const struct ulid *id = standbys_next(c, v, NULL); id && !found;
         id = standbys_next(c, v, id)) {
        struct copy_snapshot copy = standbys_read_row(c, v, id, &mem).snapshot;

        if (standbys_is_ahead(&copy, &v->pool.generation, &gap))
            found = id;
    }
    arena_deinit(&mem);
    return found;
}

bool copy_status_home_lacks_set(const struct catalog *c, const struct volume *v)
{
    struct arena mem = {0};
    bool lacks = volume_is_pooled(v) &&
                 bytes_equal_str(copy_row_of(c->state, &v->home, &v->pool.set, &mem).fault,
                                 FAULT_TEXT_SET_MISSING);

    arena_deinit(&mem);
    return lacks;
}

static bool lacks_volume(const struct catalog *c, const struct volume *v, struct arena *mem)
{
    struct inventory found = inventory_of(c->state, &v->home, mem);

    for (uint32_t k = 0; k < found.faults_n; k++) {
        const struct volume *other = volumes_get(&c->volumes, &found.faults[k].id);

        if (other && copy_set_has(v, other) && found.faults[k].fault == DATA_FAULT_MISSING &&
            inventory_original_name(other).len == other->name.len)
            return true;
    }
    return false;
}

const char *copy_status_find_home_fault(const struct catalog *c, const struct volume *v,
                                        struct arena *mem)
{
    const struct ulid *ahead =
        volume_is_pooled(v) && node_is_alive(c, &v->home) ? copy_status_find_ahead(c, v) : NULL;

    if (ahead && standbys_is_cluster(ahead))
        return "its data went back in time, and are older than the copy in the standby cluster";
    if (ahead)
        return arena_printf(mem,
                            "its data went back in time, and are older than the copy on " BYTES_FMT,
                            BYTES_ARG(node_display_name(c, ahead)));
    const char *fault = copy_status_find_disk_fault(c, v, &v->home, mem);

    if (!fault && v->pool.standbys_n && node_is_alive(c, &v->home) && lacks_volume(c, v, mem))
        return FAULT_TEXT_SET_MISSING;
    return fault;
}

bool copy_status_has_home_failed(const struct catalog *c, const struct volume *v)
{
    struct arena mem = {0};
    bool failed = !node_is_alive(c, &v->home) || copy_status_find_home_fault(c, v, &mem);

    arena_deinit(&mem);
    return failed;
}

bool copy_status_may_home_return(const struct catalog *c, const struct turn *t,
                                 const struct volume *v)
{
    const struct lost_host *lost = lost_hosts_find(c->lost_hosts, &v->home);

    if (!v->pool.policy.failover_wait_ms && sync_status_is_lossless(c, v, &v->pool.sync.standby))
        return false;
    if (!node_is_alive(c, &v->home))
        return lost && !lost->silent && !lost->address_reused;
    if (stalled_nodes_has(&c->stalled_nodes, c->members, &v->home))
        return !loads_host_has_io_error(t->loads, &v->home, t->now_us);
    struct arena mem = {0};
    const char *fault = copy_status_find_home_fault(c, v, &mem);
    bool may_end = !fault || strcmp(fault, FAULT_TEXT_DISK_HANGS) == 0 ||
                   strcmp(fault, FAULT_TEXT_DISK_FULL) == 0;

    arena_deinit(&mem);
    return may_end;
}

kith_time copy_status_failover_wait_us(const struct volume *v)
{
    uint32_t wait_ms = v->pool.policy.failover_wait_ms;

    return (wait_ms ? wait_ms : COPIES_WAIT_DEFAULT_MS) * KITH_MS;
}

bool copy_status_can_serve(const struct catalog *c, const struct turn *t, const struct volume *v,
                           const struct ulid *node)
{
    struct arena mem = {0};
    struct copy_row row = copy_row_of(t->state, node, &v->pool.set, &mem);
    bool can_serve = copy_is_standby(v, node) && node_is_alive(c, node) &&
                     !copy_status_find_disk_fault(c, v, node, &mem) &&
                     copy_is_complete(&c->volumes, v, &row.snapshot);

    /* A host that is listed as a leftover is about to delete its link to the volume. */
    for (uint32_t k = 0; k < c->volumes.count; k++)
        can_serve &= !copy_set_has(v, &c->volumes.items[k]) ||
                     !volume_has_leftover_on(&c->volumes.items[k], node);
    arena_deinit(&mem);
    return can_serve;
}

/* The standbys' clocks may have changed `time_ms`, so copies of one generation are ordered by id. */
static bool is_newer(const struct volume *v, const struct copy_snapshot *a,
                     const struct copy_snapshot *b)
{
    if (copy_is_in_history(v, a) != copy_is_in_history(v, b))
        return copy_is_in_history(v, a);
    if (ulid_equal(&a->generation, &b->generation))
        return ulid_compare(&a->id, &b->id) > 0;
    return ulid_equal(&a->generation, &v->pool.generation) ||
           (!ulid_equal(&b->generation, &v->pool.generation) &&
            ulid_compare(&a->generation, &b->generation) > 0);
}

static bool is_better(const struct volume *v, const struct copy_row *a, const struct copy_row *b)
{
    if (copy_is_damaged(a) != copy_is_damaged(b))
        return copy_is_damaged(b);
    if (ulid_equal(&a->snapshot.id, &b->snapshot.id))
        return b->unfit && !a->unfit;
    return is_newer(v, &a->snapshot, &b->snapshot);
}

bool copy_status_find_best(const struct catalog *c, const struct turn *t, const struct volume *v,
                           struct ulid *ret)
{
    struct copy_row best = {0};
    struct arena mem = {0};
    bool found = false;

    if (sync_status_has_commits(c, v, &v->pool.sync.standby) &&
        copy_status_can_serve(c, t, v, &v->pool.sync.standby)) {
        *ret = v->pool.sync.standby;
        return true;
    }
    for (uint32_t k = 0; k < v->pool.standbys_n; k++) {
        const struct ulid *node = &v->pool.standbys[k];
        struct copy_row own = copy_row_of(t->state, node, &v->pool.set, &mem);

        if (copy_status_can_serve(c, t, v, node) && (!found || is_better(v, &own, &best))) {
            best = own;
            *ret = *node;
            found = true;
        }
    }
    arena_deinit(&mem);
    return found;
}

static const struct volume *find_uncopied_volume(const struct catalog *c, const struct volume *v,
                                                 struct arena *mem)
{
    struct volume_group group = volumes_group(c, v->name, mem);

    for (uint32_t k = 0; k < group.names_n; k++) {
        const struct volume *other = volumes_find(&c->volumes, group.names[k]);

        if (other && !copy_set_has(v, other))
            return other;
    }
    return NULL;
}

/* For how long the home may have accepted writes that the copy lacks. Its outage does not count. */
static uint64_t estimate_loss_ms(const struct catalog *c, const struct turn *t,
                                 const struct volume *v, const struct copy_row *home,
                                 const struct copy_snapshot *copy)
{
    const struct observed_lease *lease = copy_lease_of(c, &v->home);
    int64_t until_ms = t->wall_us / KITH_MS, reopened_ms = ulid_ms(&home->gap.before);

    if (cluster_time_is_future(t->state, reopened_ms)) /* unknown, so assume the earliest */
        reopened_ms = copy->time_ms;
    if (copy_status_find_ahead(c, v) && ulid_compare(&copy->id, &home->gap.after) > 0)
        return home->snapshot.time_ms > reopened_ms
                   ? (uint64_t)(home->snapshot.time_ms - reopened_ms)
                   : 0;
    if (home->frozen_ms && home->frozen_ms < until_ms && !home->thaw)
        until_ms = home->frozen_ms;
    if (v->pool.fencing == VOLUME_FENCING_ON && lease && !home->thaw &&
        lease->row.expires_ms >= home->snapshot.time_ms && lease->row.expires_ms > copy->time_ms &&
        lease->row.expires_ms < until_ms)
        until_ms = lease->row.expires_ms;
    return copy_age_ms(copy, until_ms);
}

/* A home may have returned from its shutdown and written, although no newer row has arrived. Only its lease rules that
 * out, because it needs a majority. */
static bool is_still_final(const struct catalog *c, const struct volume *v,
                           const struct copy_snapshot *snapshot)
{
    const struct observed_lease *lease = copy_lease_of(c, &v->home);

    return snapshot->final && v->pool.fencing == VOLUME_FENCING_ON && lease &&
           !ulid_is_zero(&lease->row.run) && ulid_compare(&lease->row.run, &snapshot->id) < 0;
}

/* Whether the home's last snapshot has all its writes. A frozen writer may have continued since the row of a host that
 * can no longer send rows. */
static bool has_last_pass(const struct catalog *c, const struct volume *v,
                          const struct copy_row *home)
{
    return ulid_equal(&home->snapshot.generation, &v->pool.generation) && !home->thaw &&
           (is_still_final(c, v, &home->snapshot) ||
            (home->frozen_ms && home->snapshot.time_ms >= home->frozen_ms &&
             node_is_alive(c, &v->home) &&
             !stalled_nodes_has(&c->stalled_nodes, c->members, &v->home)));
}

struct lost_writes copy_status_loss_since(const struct turn *t, const struct copy_snapshot *copy)
{
    int64_t now_ms = t->wall_us / KITH_MS;

    return (struct lost_writes){.generation = copy->generation,
                                .from_ms =
                                    copy->time_ms > 0 && copy->time_ms < now_ms ? copy->time_ms : 0,
                                .until_ms = now_ms};
}

struct lost_writes copy_status_find_loss(const struct catalog *c, const struct turn *t,
                                         const struct volume *v, const struct ulid *standby)
{
    struct arena mem = {0};
    struct copy_row home = copy_row_clamped(t->state, &v->home, v, &mem);
    struct copy_snapshot copy = copy_row_clamped(t->state, standby, v, &mem).snapshot;
    struct lost_writes loss = copy_status_loss_since(t, &copy);
    uint64_t span_ms = estimate_loss_ms(c, t, v, &home, &copy);

    loss.generation = v->pool.generation;
    loss.node = v->home;
    if (copy_is_before_restore(&home, &copy)) /* it lacks data that are older than itself */
        loss.from_ms = 0;
    if (sync_status_is_lossless(c, v, standby) ||
        (has_last_pass(c, v, &home) && ulid_equal(&copy.id, &home.snapshot.id)))
        loss.from_ms = loss.until_ms;
    else if (loss.from_ms && span_ms && !copy_status_find_ahead(c, v))
        loss.until_ms = loss.from_ms + (int64_t)span_ms;
    arena_deinit(&mem);
    return loss;
}

static const char *explain_missing_copy(const struct catalog *c, const struct volume *v,
                                        struct arena *mem)
{
    for (uint32_t k = 0; k < v->pool.standbys_n; k++) {
        const struct ulid *node = &v->pool.standbys[k];
        const char *fault = copy_status_find_disk_fault(c, v, node, mem);

        if (fault)
            return arena_printf(mem, BYTES_FMT " cannot take over, because %s",
                                BYTES_ARG(node_name(c, node)), fault);
        if (node_is_alive(c, node) && volume_has_leftover_on(v, node))
            return arena_printf(mem, BYTES_FMT " is still cleaning up after the move",
                                BYTES_ARG(node_name(c, node)));
    }
    return v->pool.standbys_n ? "no live standby has a copy" : "no other host can be a standby";
}

/* Returns a deficiency of the copies themselves, which applies to automatic and manual failover alike, or NULL. */
static const char *find_copy_defect(const struct catalog *c, const struct turn *t,
                                    const struct volume *v, struct ulid *ret, struct arena *mem)
{
    const struct volume *uncopied = find_uncopied_volume(c, v, mem);

    if (uncopied)
        return arena_printf(mem, "the copies lack the volume " BYTES_FMT "%s",
                            BYTES_ARG(uncopied->name),
                            ulid_equal(&uncopied->home, &v->home)
                                ? ""
                                : ", which is on another host: see `kith volume move`");
    if (!copy_status_find_best(c, t, v, ret))
        return explain_missing_copy(c, v, mem);
    struct copy_row best = copy_row_clamped(t->state, ret, v, mem);
    struct copy_snapshot copy = best.snapshot;
    struct copy_row home = copy_row_clamped(t->state, &v->home, v, mem);
    uint64_t age_ms = copy_age_ms(&copy, t->wall_us / KITH_MS);

    if (copy_is_damaged(&best))
        return "every copy on a live host is damaged";
    if (sync_status_is_lossless(c, v, ret) && !copy_is_before_restore(&home, &copy))
        return NULL;
    /* A promoted host that could not open its copy has added nothing to it. */
    bool has_never_served = home.fault.len && ulid_is_zero(&home.gap.before) &&
                            ulid_equal(&home.snapshot.id, &v->pool.base) &&
                            ulid_equal(&copy.generation, &home.snapshot.generation);

    if (estimate_loss_ms(c, t, v, &home, &copy) > v->pool.policy.max_loss_ms)
        return arena_printf(mem, "the newest copy is %llu s old, more than max_loss",
                            (unsigned long long)(age_ms / 1000));
    if (!copy_is_in_history(v, &copy) && !has_never_served)
        return "the newest copy is from before the last failover";
    if (copy_is_before_restore(&home, &copy))
        return "no standby has the imported or restored data yet";
    if (home.final_failed ||
        (home.snapshot.final && ulid_equal(&home.snapshot.generation, &v->pool.generation) &&
         !ulid_equal(&home.snapshot.id, &copy.id)))
        return "no standby has the last changes from before the shutdown";
    return NULL;
}

/* Returns NULL if a service would use the volume on another host. */
static const char *explain_unneeded(const struct catalog *c, const struct volume *v,
                                    struct arena *mem)
{
    struct volume_group group = volumes_group(c, v->name, mem);
    const char *why = "no running service needs it, and its host may have newer data";

    for (uint32_t k = 0; k < group.services_n; k++) {
        if (!service_is_active(c, group.services[k]))
            continue;
        if (!stack_holds_cover(c->state, target_spec(c, group.services[k])))
            return NULL;
        why = "its stack is moving from or to Docker";
    }
    return why;
}

const char *copy_status_why_no_handover(const struct catalog *c, const struct turn *t,
                                        const struct volume *v, struct ulid *ret, struct arena *mem)
{
    const char *defect = find_copy_defect(c, t, v, ret, mem);

    /* The home may have its last changes in a plain directory by now, which a later move would replace. */
    for (uint32_t k = 0; !defect && k < c->volumes.count; k++) {
        if (copy_set_has(v, &c->volumes.items[k]) &&
            c->volumes.items[k].state == VOLUME_STATE_SWITCHING)
            defect = "a volume was leaving the pool";
    }
    if (v->pool.fencing != VOLUME_FENCING_ON && !v->pool.policy.manual &&
        c->voters.n < COPY_VOTERS_MIN && copy_status_find_best(c, t, v, ret))
        return "it needs three voters";
    if (defect || v->pool.fencing != VOLUME_FENCING_ON)
        return defect ? defect : "its failover is manual";
    const struct volume *filler =
        node_is_alive(c, &v->home) ? volume_sizes_find_filler(c, v) : NULL;

    if (filler && bytes_equal_str(copy_row_of(t->state, &v->home, &v->pool.set, mem).fault,
                                  FAULT_TEXT_DISK_FULL))
        return arena_printf(
            mem, "the volume " BYTES_FMT " has filled that disk, and would fill the next one",
            BYTES_ARG(filler->name));
    const struct observed_lease *lease = copy_lease_of(c, &v->home);

    if (lease && lease->row.covers_restart && !node_is_alive(c, &v->home) &&
        !lost_hosts_is_unreachable(c->lost_hosts, &v->home))
        return "kithd was stopped on its host, which has newer data: start it again";
    return explain_unneeded(c, v, mem);
}

static const char *explain_unprotected(const struct catalog *c, const struct volume *v,
                                       struct arena *mem)
{
    const char *why = sync_status_applies(v) ? sync_status_why_unprotected(c, v, mem) : NULL;

    return why ? arena_printf(mem, "the database is unprotected (%s)", why) : NULL;
}

const char *copy_status_why_no_failover(const struct catalog *c, const struct turn *t,
                                        const struct volume *v, struct ulid *ret, struct arena *mem)
{
    const char *why = copy_status_why_no_handover(c, t, v, ret, mem);

    if (why || !sync_status_applies(v) || sync_status_has_commits(c, v, ret) ||
        PLANTED(PLANT_SYNC_RECORD_IGNORED))
        return why;
    why = explain_unprotected(c, v, mem);
    return why ? why : "its synchronous standby cannot take over";
}

static bool is_host_working(const struct catalog *c, const struct turn *t, const struct volume *v,
                            const struct ulid *node, struct arena *mem)
{
    return node_is_alive(c, node) && !copy_row_of(t->state, node, &v->pool.set, mem).error.len;
}

static bool has_useful_copy(const struct catalog *c, const struct turn *t, const struct volume *v,
                            struct arena *mem)
{
    struct ulid best;

    if (!copy_status_find_best(c, t, v, &best))
        return false;
    struct copy_row home = copy_row_of(t->state, &v->home, &v->pool.set, mem),
                    standby = copy_row_of(t->state, &best, &v->pool.set, mem);

    return !copy_is_before_restore(&home, &standby.snapshot);
}

bool copy_status_awaits_first(const struct catalog *c, const struct turn *t, const struct volume *v,
                              struct arena *mem)
{
    if (sync_status_is_admitting(c, v, mem) && is_host_working(c, t, v, &v->home, mem))
        return true;
    if (!ulid_is_zero(&v->pool.base) || !is_host_working(c, t, v, &v->home, mem) ||
        has_useful_copy(c, t, v, mem))
        return false;
    for (uint32_t k = 0; k < v->pool.standbys_n; k++) {
        if (is_host_working(c, t, v, &v->pool.standbys[k], mem))
            return true;
    }
    /* The home has yet to record the new policy, with its first standby. */
    return !v->pool.policy.count && quorum_has_majority(quorum_of(c));
}

/* ---- status output ---- */

static void describe_hosts(struct volume_info *info, const struct catalog *c, const struct turn *t,
                           const struct volume *v, struct arena *mem)
{
    struct copy_info *copies = arena_array(mem, v->pool.standbys_n + 1, sizeof(*copies));

    info->copies = copies;
    for (uint32_t k = 0; k < v->pool.standbys_n; k++) {
        const struct ulid *node = &v->pool.standbys[k];
        struct copy_row row = copy_row_clamped(t->state, node, v, mem);
        const char *fault = copy_status_find_disk_fault(c, v, node, mem);
        bool has_copy = copy_has_volume(&row.snapshot, &v->id) &&
                        !bytes_equal_str(row.fault, FAULT_TEXT_SET_MISSING);

        if (fault && !has_copy && row.error.len) /* why no new copy replaces the missing one */
            fault = arena_printf(mem, "%s; " BYTES_FMT, fault, BYTES_ARG(row.error));
        struct copy_info *copy = &copies[info->copies_n++];

        *copy = standbys_describe_copy(
            &row, has_copy, !ulid_equal(&row.check.request, &v->pool.verify), t->wall_us / KITH_MS);
        copy->host = node_name(c, node);
        copy->up = node_is_alive(c, node);
        if (fault)
            copy->error = wire_text_clip(bytes_str(fault), COPY_INFO_ERROR_MAX);
    }
}

static void describe_fallback(struct volume_info *info, const struct catalog *c,
                              const struct turn *t, const struct volume *v, struct arena *mem)
{
    struct bytes *all = arena_array(mem, VOLUME_INFO_FALLBACK_MAX_ITEMS, sizeof(*all));

    info->fallback = all;
    for (uint32_t k = 0; k <= v->pool.standbys_n && k < VOLUME_INFO_FALLBACK_MAX_ITEMS; k++) {
        const struct ulid *node = k ? &v->pool.standbys[k - 1] : &v->home;
        struct bytes why = copy_row_of(t->state, node, &v->pool.set, mem).fallback;

        if (why.len)
            all[info->fallback_n++] = bytes_str(arena_printf(
                mem, BYTES_FMT ": " BYTES_FMT, BYTES_ARG(node_name(c, node)), BYTES_ARG(why)));
    }
}

/* Data retained from before a failover remains even after the volume leaves its set. */
static void describe_retained(struct volume_info *info, const struct catalog *c,
                              const struct turn *t, const struct volume *v, struct arena *mem)
{
    const struct ulid *hosts;
    uint32_t n = copy_retaining_hosts(&hosts, t->state, &v->id, mem);
    struct bytes *names = arena_array(mem, n + 1, sizeof(*names));

    for (uint32_t k = 0; k < n; k++)
        names[k] = node_display_name(c, &hosts[k]);
    info->retained_on = names;
    info->retained_on_n = n;
}

/* In a cluster that was never restored, only a wrong clock makes a retained generation look newer. */
static const char *find_newer_data(const struct catalog *c, const struct volume *v,
                                   struct arena *mem)
{
    const struct ulid *hosts = NULL;
    uint32_t n =
        restore_get_time_ms(c->state) ? copy_retaining_hosts(&hosts, c->state, &v->id, mem) : 0;

    for (uint32_t h = 0; h < n; h++) {
        struct inventory found = inventory_of(c->state, &hosts[h], mem);

        for (uint32_t k = 0; k < found.retained_n; k++) {
            const struct retained_data *data = &found.retained[k];

            if (data->is_newer && ulid_equal(&data->origin.id, &v->id))
                return arena_printf(
                    mem,
                    "the cluster was restored with outdated data, and " BYTES_FMT
                    " retains newer ones: `kith volume revert " BYTES_FMT
                    " %s` continues with those. Afterwards, or to do without them, run `kith volume discard %s`",
                    BYTES_ARG(node_display_name(c, &hosts[h])), BYTES_ARG(v->name),
                    ulid_text(&data->id).s, ulid_text(&data->id).s);
        }
    }
    return NULL;
}

static const char *find_standby_problem(const struct volume_info *info, const struct volume *v,
                                        struct arena *mem)
{
    const char *why = "no other host can be a standby";
    uint32_t good = 0;

    for (uint32_t k = 0; k < info->copies_n; k++) {
        const struct copy_info *copy = &info->copies[k];
        struct bytes host = copy->host;

        if (!copy->up)
            why = arena_printf(mem, "the standby " BYTES_FMT " is down", BYTES_ARG(host));
        else if (copy->error.len)
            why = arena_printf(mem, BYTES_FMT ": " BYTES_FMT, BYTES_ARG(host),
                               BYTES_ARG(copy->error));
        else if (!copy->time_ms)
            why = arena_printf(mem, BYTES_FMT " has no copy yet", BYTES_ARG(host));
        else if (copy_is_behind(&v->pool.policy, copy->age_ms))
            why = arena_printf(mem, "the copy on " BYTES_FMT " is %llu s old", BYTES_ARG(host),
                               (unsigned long long)(copy->age_ms / 1000));
        else
            good++;
    }
    return good < info->copies_wanted ? why : NULL;
}

static const char *describe_failover(const struct catalog *c, const struct turn *t,
                                     const struct volume *v, struct arena *mem)
{
    struct ulid best;
    const char *why = copy_status_why_no_failover(c, t, v, &best, mem);

    if (!why && !quorum_has_majority(quorum_of(c)))
        why = "there is no majority of the voters";
    if (!why && copy_status_may_home_return(c, t, v))
        return arena_printf(
            mem, BYTES_FMT " takes over unless its host recovers within %u s of the lease's expiry",
            BYTES_ARG(node_name(c, &best)), (unsigned)(copy_status_failover_wait_us(v) / KITH_SEC));
    if (!why)
        return arena_printf(mem, BYTES_FMT " takes over when the lease of its host has expired",
                            BYTES_ARG(node_name(c, &best)));
    if (!copy_status_find_best(c, t, v, &best))
        return arena_printf(mem, "no automatic failover: %s", why);
    return arena_printf(mem, "no automatic failover: %s; see `kith volume promote " BYTES_FMT "`",
                        why, BYTES_ARG(v->name));
}

/* Returns the operator's choices if the home's data went back in time, and otherwise an empty string. */
static const char *advise_on_older_data(const struct catalog *c, const struct volume *v,
                                        struct arena *mem)
{
    const struct ulid *ahead = volume_is_pooled(v) ? copy_status_find_ahead(c, v) : NULL;

    if (!ahead)
        return "";
    const char *takeover =
        standbys_is_cluster(ahead)
            ? arena_printf(mem,
                           ". To continue with the newer data, run `kith realm takeover " BYTES_FMT
                           " --force` in the standby cluster",
                           BYTES_ARG(v->pool.realm))
            : "";

    return arena_printf(mem,
                        "%s. To continue with the older data, run `kith volume promote " BYTES_FMT
                        " " BYTES_FMT "`",
                        takeover, BYTES_ARG(v->name), BYTES_ARG(node_name(c, &v->home)));
}

static const char *find_problem(const struct volume_info *info, const struct catalog *c,
                                const struct turn *t, const struct volume *v, struct arena *mem)
{
    struct copy_row home = copy_row_of(t->state, &v->home, &v->pool.set, mem);
    struct bytes error = home.error;
    const char *why = copy_status_find_home_fault(c, v, mem);
    struct ulid best;

    /* Just after its own start, a daemon takes every silent host for restarting. */
    if (node_is_restarting(c, &v->home) && members_get(c->members, &v->home)->row->return_within_ms)
        return "it is not copied until the daemon of its host is back";
    if (!node_is_alive(c, &v->home))
        return describe_failover(c, t, v, mem);
    if (why)
        return arena_printf(mem, BYTES_FMT ": %s; %s%s", BYTES_ARG(info->host), why,
                            describe_failover(c, t, v, mem), advise_on_older_data(c, v, mem));
    if (home.thaw)
        return "an operator has thawed it, so it runs without a lease until a majority of the voters is back";
    if (v->pool.fencing != VOLUME_FENCING_OFF && !quorum_has_majority(quorum_of(c)))
        return arena_printf(mem,
                            "its services need a majority of the voters; if the missing hosts are "
                            "off, see `kith volume thaw " BYTES_FMT "`",
                            BYTES_ARG(v->name));
    if (error.len)
        return arena_printf(mem, BYTES_FMT ": " BYTES_FMT, BYTES_ARG(info->host), BYTES_ARG(error));
    const char *unprotected = explain_unprotected(c, v, mem);

    why = find_standby_problem(info, v, mem);
    if (unprotected)
        return why ? arena_printf(mem, "the database is unprotected: %s", why) : unprotected;
    return why ? why : find_copy_defect(c, t, v, &best, mem);
}

/* The pool has usually grown by now, but a service may not have recovered from the failed write. */
static bool was_pool_full(const struct turn *t, const struct volume *v, struct arena *mem)
{
    int64_t full_ms =
        volume_is_pooled(v) ? copy_row_of(t->state, &v->home, &v->pool.set, mem).full_ms : 0;

    return full_ms && full_ms >= t->wall_us / KITH_MS - POOL_FULL_REPORT_MS;
}

static const struct sync_info *describe_sync(const struct catalog *c, const struct volume *v,
                                             struct arena *mem)
{
    const struct sync_record *record = &v->pool.sync;
    const struct volume *database = volumes_get(&c->volumes, &record->volume);

    if (!sync_status_applies(v) || (database && database != v && copy_set_has(v, database)))
        return NULL;
    struct sync_info *info = arena_alloc(mem, sizeof(*info));
    const char *why = sync_status_why_unprotected(c, v, mem);

    info->is_protected = !why;
    if (why)
        info->reason = wire_text_clip(bytes_str(why), SYNC_INFO_REASON_MAX);
    else
        info->standby = node_name(c, &record->standby);
    return info;
}

void copy_status_assess(struct volume_info *info, const struct catalog *c, const struct turn *t,
                        const struct volume *v, uint32_t wanted, struct arena *mem)
{
    const char *problem = wanted ? "it has no standby copies yet" : NULL;

    info->copies_wanted = wanted;
    info->pool_was_full = was_pool_full(t, v, mem);
    if (wanted && v->conversion_failed)
        problem = arena_str(mem, v->note);
    if (volume_is_pooled(v))
        info->set = v->pool.set;
    if (volume_is_pooled(v) && !wanted && !v->pool.policy.count) { /* snapshots only */
        struct copy_row home = copy_row_of(t->state, &v->home, &v->pool.set, mem);
        struct bytes error = home.error.len ? home.error : home.sync.error;

        problem = error.len ? arena_str(mem, error) : NULL;
    } else if (volume_is_pooled(v)) {
        info->copies_wanted = wanted ? wanted : v->pool.policy.count;
        info->failover = bytes_str(v->pool.fencing == VOLUME_FENCING_ON ? "automatic" : "manual");
        info->sync = describe_sync(c, v, mem);
        describe_hosts(info, c, t, v, mem);
        describe_fallback(info, c, t, v, mem);
        problem = find_problem(info, c, t, v, mem);
    }
    const char *fault = info->failover.len ? NULL : copy_status_find_home_fault(c, v, mem);

    if (fault)
        problem = arena_printf(mem, BYTES_FMT ": %s%s", BYTES_ARG(info->host), fault,
                               advise_on_older_data(c, v, mem));
    const char *newer = find_newer_data(c, v, mem);

    if (newer)
        problem = problem ? arena_printf(mem, "%s; %s", problem, newer) : newer;
    if (problem)
        info->problem = wire_text_sanitize(mem, bytes_str(problem), VOLUME_INFO_PROBLEM_MAX);
}

void copy_status_describe(struct volume_info *info, const struct catalog *c, const struct turn *t,
                          const struct volume *v, uint32_t wanted, struct arena *mem)
{
    copy_status_assess(info, c, t, v, wanted, mem);
    describe_retained(info, c, t, v, mem);
}
