#include "core/control/storage/volume_requests.h"

#include "core/control/catalog/copy_status.h"
#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/standbys.h"
#include "core/control/catalog/sync_status.h"
#include "core/control/catalog/versions.h"
#include "core/control/common/reply.h"
#include "core/control/common/warnings.h"
#include "core/control/kv/kv_server.h"
#include "core/control/storage/pool_ops.h"
#include "core/control/storage/volume_clone.h"
#include "core/control/storage/volume_move.h"
#include "lib/base/mem.h"
#include "lib/base/volume_names.h"
#include "lib/calendar/civil.h"

#include <assert.h>
#include <stdarg.h>
#include <string.h>

#define FORCE_RISK                                                                                 \
    ". If the missing hosts are off and stay off, add --force, which first resets the voters. If " \
    "they still run, the volume then has two writers, and locks, jobs and services with "          \
    "`partition: quorum` can run twice. Changes that only the missing hosts have are lost"

struct volume_request {
    struct volume_request *next;
    struct change_volume change; /* allocated in `mem` */
    struct waiter client;
    kith_time deadline_us;
    bool was_drafted;
    uint64_t first_sequence; /* number of the volume table that the first draft was based on */
    struct buf response;     /* the response message */
    struct arena mem;
};

enum result { RESULT_PENDING, RESULT_DONE, RESULT_REJECTED, RESULT_NOT_FOUND, RESULT_NO_MAJORITY };

static enum result set_response(struct volume_request *r, enum result result, const char *format,
                                ...) __attribute__((format(printf, 3, 4)));

static enum result set_response(struct volume_request *r, enum result result, const char *format,
                                ...)
{
    va_list args;

    va_start(args, format);
    buf_vprintf(&r->response, format, args);
    va_end(args);
    return result;
}

static struct bytes host_name(const struct volume_ctx *w, const struct ulid *node)
{
    return node_display_name(&w->context->catalog, node);
}

/* Picks the host `named`, or if that is zero, the best host other than `except`. Returns false, with the reason in
 * r->response, if there is no such live host. */
static bool find_host(struct volume_ctx *w, struct volume_request *r, const struct ulid *named,
                      const struct ulid *except, struct ulid *ret)
{
    struct volume_group group = volumes_group(&w->context->catalog, r->change.name, &w->draft.mem);

    *ret = *named;
    if (ulid_is_zero(named) && !volume_ctx_choose_host(w, &group, except, ret))
        buf_str(&r->response,
                "no host can run everything that mounts it: `kith debug why-not SERVICE` says why");
    else if (!node_is_alive(&w->context->catalog, ret))
        buf_printf(&r->response, BYTES_FMT " is down", BYTES_ARG(host_name(w, ret)));
    return !r->response.len;
}

static enum result add_volume(struct volume_ctx *w, struct volume_request *r,
                              const struct volume *v)
{
    if (volume_draft_add(&w->draft, v))
        return RESULT_PENDING;
    w->draft.new_items = NULL; /* discard the draft: a request is atomic */
    return set_response(r, RESULT_REJECTED,
                        "the cluster has as many volumes as it can hold (%u): remove some",
                        w->draft.base->count);
}

/* Finds a volume whose host the new volume should share: a volume of its group, or else of its stack. The fallback
 * keeps a service's volumes together although they are created one by one. */
static const struct volume *find_colocated_volume(struct volume_ctx *w,
                                                  const struct change_volume *change)
{
    struct volume_group group = volumes_group(&w->context->catalog, change->name, &w->draft.mem);
    const struct volume *v = NULL;

    for (uint32_t k = 0; !v && k < group.names_n; k++)
        v = volumes_find(w->draft.base, group.names[k]);
    if (v || !change->stack.len)
        return v;
    VOLUMES_FOREACH (v, w) {
        if (v->state != VOLUME_STATE_REMOVING && bytes_equal(v->stack, change->stack))
            return v;
    }
    return NULL;
}

static enum result handle_create(struct volume_ctx *w, struct volume_request *r,
                                 const struct volume *v, const struct ulid *host)
{
    const struct change_volume *change = &r->change;
    struct volume next = {.id = change->id,
                          .name = change->name,
                          .stack = change->stack,
                          .seed = change->seed,
                          .imported = change->seed.len > 0};

    if (v && ulid_equal(&v->id, &change->id))
        return set_response(r, RESULT_DONE, BYTES_FMT " is created on " BYTES_FMT,
                            BYTES_ARG(v->name), BYTES_ARG(host_name(w, &v->home)));
    if (v)
        return set_response(r, RESULT_REJECTED,
                            "the volume " BYTES_FMT " exists already, on " BYTES_FMT,
                            BYTES_ARG(v->name), BYTES_ARG(host_name(w, &v->home)));
    if (change->from.len) {
        const char *why = volume_clone_plan(w, change, &next);

        return why ? set_response(r, RESULT_REJECTED, "%s", why) : add_volume(w, r, &next);
    }
    const struct volume *colocated = ulid_is_zero(host) ? find_colocated_volume(w, change) : NULL;

    if (!find_host(w, r, colocated ? volume_destination(colocated) : host, &(struct ulid){0},
                   &next.home))
        return RESULT_REJECTED;
    return add_volume(w, r, &next);
}

/* Confirms that the volume is already on the target. This host's table may be outdated, so it first proposes a no-op
 * draft to get a current table. */
static enum result confirm_home(struct volume_ctx *w, struct volume_request *r,
                                const struct volume *v)
{
    if (r->was_drafted && w->draft.base->sequence != r->first_sequence)
        return set_response(r, RESULT_DONE, BYTES_FMT " stays on " BYTES_FMT, BYTES_ARG(v->name),
                            BYTES_ARG(host_name(w, &v->home)));
    (void)volume_draft_edit(&w->draft, v);
    return RESULT_PENDING;
}

static enum result confirm_move(struct volume_ctx *w, struct volume_request *r,
                                const struct volume *v)
{
    const struct catalog *c = &w->context->catalog;
    struct volume_group group = volumes_group(c, v->name, &w->draft.mem);

    buf_printf(&r->response, BYTES_FMT " moves to " BYTES_FMT, BYTES_ARG(v->name),
               BYTES_ARG(host_name(w, volume_destination(v))));
    for (uint32_t k = 0; k < group.services_n; k++)
        service_data_warn(&r->response, target_spec(c, group.services[k]), DATA_OPERATION_MOVE,
                          /* more_kinds= */ 0);
    return RESULT_DONE;
}

static enum result handle_move(struct volume_ctx *w, struct volume_request *r,
                               const struct volume *v, const struct ulid *host)
{
    if (ulid_equal(&v->move, &r->change.id) ||
        (volume_is_moving(v) && ulid_equal(volume_destination(v), host)))
        return confirm_move(w, r, v);
    if (ulid_equal(&v->home, host) && !volume_is_moving(v))
        return confirm_home(w, r, v);
    if (ulid_equal(&v->home, host)) {
        volume_move_cancel(w, v, "an operator asked for that");
        return RESULT_PENDING;
    }
    if (!node_is_alive(&w->context->catalog, &v->home))
        return set_response(r, RESULT_REJECTED,
                            BYTES_FMT " is on " BYTES_FMT
                                      ", which is down: wait for that host, or go on %s",
                            BYTES_ARG(v->name), BYTES_ARG(host_name(w, &v->home)),
                            volume_is_pooled(v) ? "with a copy by `kith volume promote`"
                                                : "without its data by --empty");
    const char *fault = copy_status_find_home_fault(&w->context->catalog, v, &w->draft.mem);
    struct ulid standby;

    if (fault && copy_status_find_best(&w->context->catalog, w->turn, v, &standby))
        return set_response(r, RESULT_REJECTED,
                            BYTES_FMT
                            " cannot send " BYTES_FMT
                            ": %s. Repair that, or go on with a copy by `kith volume promote`",
                            BYTES_ARG(host_name(w, &v->home)), BYTES_ARG(v->name), fault);
    return volume_move_begin(w, v, &(struct volume_move_plan){.id = r->change.id, .to = *host},
                             &r->response)
               ? RESULT_PENDING
               : RESULT_REJECTED;
}

static const char *describe_lost_commits(struct volume_ctx *w, const struct volume *v,
                                         const struct ulid *standby)
{
    struct lost_writes loss = copy_status_find_loss(&w->context->catalog, w->turn, v, standby);
    struct buf since = {0};

    if (loss.until_ms <= loss.from_ms)
        return "any commits since its last copy";
    civil_print(&since, loss.from_ms);
    const char *text = loss.from_ms
                           ? arena_printf(&w->draft.mem, "the commits of up to %lld s, since %s",
                                          (long long)((loss.until_ms - loss.from_ms + 999) / 1000),
                                          buf_cstr(&since))
                           : "all commits since its last copy";

    buf_deinit(&since);
    return text;
}

/* Returns what only --force may give up, or NULL. `commits` is from describe_lost_commits(), or NULL. */
static const char *add_lost_restore(struct volume_ctx *w, const struct volume *v,
                                    const struct ulid *standby, const char *commits)
{
    struct copy_row home = copy_row_clamped(w->turn->state, &v->home, v, &w->draft.mem);
    struct copy_row copy = copy_row_clamped(w->turn->state, standby, v, &w->draft.mem);

    if (!sync_status_applies(v) || !copy_is_before_restore(&home, &copy.snapshot))
        return commits;
    return arena_printf(&w->draft.mem, "the last restore, which you would have to repeat%s%s",
                        commits ? ", and " : "", commits ? commits : "");
}

static enum result handle_promote(struct volume_ctx *w, struct volume_request *r,
                                  const struct volume *v, const struct ulid *host)
{
    const struct catalog *c = &w->context->catalog;
    struct volume_pool pool = v->pool;
    bool has_failed = copy_status_has_home_failed(c, v);
    bool keeps_older_data =
        ulid_equal(host, &v->home) && node_is_alive(c, host) && copy_status_find_ahead(c, v);

    if (r->was_drafted && !has_failed)
        return set_response(r, RESULT_DONE, BYTES_FMT " is on " BYTES_FMT, BYTES_ARG(v->name),
                            BYTES_ARG(host_name(w, &v->home)));
    if (!volume_is_pooled(v))
        return set_response(r, RESULT_REJECTED, BYTES_FMT " has no standby copies",
                            BYTES_ARG(v->name));
    if (!has_failed)
        return set_response(r, RESULT_REJECTED,
                            BYTES_FMT " is on " BYTES_FMT
                                      ", which is up: `kith volume move` loses nothing",
                            BYTES_ARG(v->name), BYTES_ARG(host_name(w, &v->home)));
    if (node_is_alive(c, &v->home) && !keeps_older_data &&
        members_feature_level(c->members) < FEATURE_DURABILITY)
        return set_response(
            r, RESULT_REJECTED,
            "some hosts run a version that takes over only from a host that is down: shut " BYTES_FMT
            " down first",
            BYTES_ARG(host_name(w, &v->home)));
    if (pool.fencing == VOLUME_FENCING_OFF &&
        stalled_nodes_has(&c->stalled_nodes, c->members, &v->home))
        return set_response(
            r, RESULT_REJECTED,
            BYTES_FMT " cannot stop its services while its system disk does not work, and no lease "
                      "stops them: power it off, and repeat this command",
            BYTES_ARG(host_name(w, &v->home)));
    pool.promote = *host;
    if (ulid_is_zero(host) ? !copy_status_find_best(c, w->turn, v, &pool.promote)
                           : !keeps_older_data && !copy_status_can_serve(c, w->turn, v, host))
        return set_response(r, RESULT_REJECTED,
                            "%s of " BYTES_FMT ": `kith volumes` lists the copies",
                            ulid_is_zero(host) ? "no live host has a usable copy"
                                               : "that host is down or has no copy",
                            BYTES_ARG(v->name));
    bool loses_commits = sync_status_applies(v) && !keeps_older_data &&
                         !sync_status_has_commits(c, v, &pool.promote);
    const char *loss = loses_commits ? describe_lost_commits(w, v, &pool.promote) : NULL;
    const char *lacked = keeps_older_data ? NULL : add_lost_restore(w, v, &pool.promote, loss);

    if (lacked && !r->change.force)
        return set_response(
            r, RESULT_REJECTED,
            BYTES_FMT " may lack %s. Wait for " BYTES_FMT ", or accept that loss with --force",
            BYTES_ARG(host_name(w, &pool.promote)), lacked, BYTES_ARG(host_name(w, &v->home)));
    if (!quorum_has_majority(quorum_of(c)))
        return set_response(r, RESULT_NO_MAJORITY,
                            "a promotion needs a majority of the voters: %.640s" FORCE_RISK,
                            quorum_describe(&w->draft.mem, c, "", ""));
    if (loss) /* otherwise the standby insists on its WAL */
        pool.sync.standby = (struct ulid){0};
    if (ulid_equal(&pool.promote, &v->pool.promote) &&
        ulid_equal(&pool.sync.standby, &v->pool.sync.standby))
        return set_response(r, RESULT_DONE, BYTES_FMT " takes " BYTES_FMT " over%s%s",
                            BYTES_ARG(host_name(w, &pool.promote)), BYTES_ARG(v->name),
                            loss ? ", without " : "", loss ? loss : "");
    pool_ops_update_set(w, v, &pool);
    return RESULT_PENDING;
}

static enum result handle_verify(struct volume_ctx *w, struct volume_request *r,
                                 const struct volume *v)
{
    struct volume_pool pool = v->pool;

    if (members_feature_level(w->context->catalog.members) < FEATURE_DURABILITY)
        return set_response(
            r, RESULT_REJECTED,
            "some hosts run a version that cannot verify copies: upgrade them first");
    if (!pool.standbys_n && !standbys_describe_cluster(&w->context->catalog, v,
                                                       w->turn->wall_us / KITH_MS, &w->draft.mem))
        return set_response(
            r, RESULT_REJECTED, BYTES_FMT " has no standby copies%s", BYTES_ARG(v->name),
            pool.realm.len
                ? " to verify: the standby cluster has none yet, or a host of either cluster needs an upgrade"
                : "");
    if (ulid_equal(&pool.verify, &r->change.id))
        return set_response(r, RESULT_DONE, "verifying the copies of " BYTES_FMT,
                            BYTES_ARG(v->name));
    pool.verify = r->change.id;
    pool_ops_update_set(w, v, &pool);
    return RESULT_PENDING;
}

/* A standby cluster has no table of volumes to record the request in, so it applies to the whole realm. */
static enum result verify_realm(struct volume_ctx *w, struct volume_request *r, struct realm *realm)
{
    if (members_feature_level(w->context->catalog.members) < FEATURE_RESILIENCE)
        return set_response(
            r, RESULT_REJECTED,
            "some hosts run a version that cannot verify the copies of a realm: upgrade them first");
    struct buf value = {0};

    realm->row.verify = r->change.id;
    realm_row_encode(&value, &realm->row);
    int failed = context_put(w->context, w->turn, TABLE_ID_REALM, realm->name, buf_bytes(&value),
                             state_major(w->turn->state, TABLE_ID_REALM, realm->name));

    buf_deinit(&value);
    if (failed)
        return set_response(r, RESULT_REJECTED, "this host cannot store the request");
    w->context->dirty = true;
    return set_response(r, RESULT_DONE, "verifying the copies of the realm " BYTES_FMT,
                        BYTES_ARG(realm->name));
}

static enum result handle_unknown_volume(struct volume_ctx *w, struct volume_request *r)
{
    struct replica_copy copy;
    struct realm realm;

    if (r->change.action == VOLUME_ACTION_VERIFY &&
        replicas_find_volume(&w->context->catalog, r->change.name, &copy, &w->draft.mem) &&
        realm_rows_find(w->turn->state, copy.row.replica->realm, &realm, &w->draft.mem))
        return verify_realm(w, r, &realm);
    return set_response(r, RESULT_NOT_FOUND, "there is no volume " BYTES_FMT,
                        BYTES_ARG(r->change.name));
}

static enum result handle_sync(struct volume_ctx *w, struct volume_request *r,
                               const struct volume *v)
{
    if (ulid_equal(&v->sync, &r->change.id))
        return set_response(r, RESULT_DONE, "copying the files into the volume " BYTES_FMT,
                            BYTES_ARG(v->name));
    if (v->state != VOLUME_STATE_READY || v->incoming.len)
        return set_response(
            r, RESULT_REJECTED, "the volume " BYTES_FMT " is %s: wait until it is ready",
            BYTES_ARG(v->name), v->incoming.len ? "being synced" : volume_state_name(v->state));
    if (!node_is_alive(&w->context->catalog, &v->home))
        return set_response(r, RESULT_REJECTED,
                            BYTES_FMT " is on " BYTES_FMT ", which is down: wait for that host",
                            BYTES_ARG(v->name), BYTES_ARG(host_name(w, &v->home)));
    struct volume *next = volume_draft_edit(&w->draft, v);

    next->sync = r->change.id;
    next->incoming = r->change.seed;
    next->note = (struct bytes){0};
    return RESULT_PENDING;
}

/* The name under which a replaced volume can be mounted, moved or removed once its host is back. */
static struct bytes retired_name(const struct volume *v, struct arena *mem)
{
    struct ulid_text id = ulid_text(&v->id);

    if (volume_is_directory(v->name)) /* same naming as workload/runtime/lineage.h */
        return bytes_str(arena_printf(mem, BYTES_FMT ".old-%s", BYTES_ARG(v->name), id.s));
    return bytes_str(arena_printf(mem, "%.*s.old-%s", v->name.len < 160 ? (int)v->name.len : 160,
                                  (const char *)v->name.data, id.s + strlen(id.s) - 8));
}

static bool is_lost(const struct volume_ctx *w, const struct volume *v)
{
    return !node_is_alive(&w->context->catalog, &v->home) ||
           copy_status_home_lacks_set(&w->context->catalog, v) ||
           inventory_find_fault(w->turn->state, &v->home, &v->id) != DATA_FAULT_NONE;
}

/* A process would keep writing to the replaced volume. */
static const struct service *find_running_user(const struct volume_ctx *w,
                                               const struct volume_group *group,
                                               const struct volume *v)
{
    const struct catalog *c = &w->context->catalog;

    for (uint32_t k = 0; k < group->services_n && node_is_alive(c, &v->home); k++) {
        const struct service *s = group->services[k];

        VOLUME_USES_FOREACH (m, w->draft.base,
                             service_count_running(c, s) ? serving_spec(c, s) : NULL) {
            const struct volume *used = volumes_find(w->draft.base, m->volume);

            if (used && is_lost(w, used))
                return s;
        }
    }
    return NULL;
}

/* Picks the home of the empty volumes. A live host keeps them by default, and must if it has intact ones. */
static bool find_new_home(struct volume_ctx *w, struct volume_request *r, const struct volume *v,
                          const struct ulid *host, struct ulid *ret)
{
    struct volume_group group = volumes_group(&w->context->catalog, v->name, &w->draft.mem);

    if (ulid_is_zero(host) && node_is_alive(&w->context->catalog, &v->home))
        host = &v->home;
    for (uint32_t k = 0; k < group.names_n && !ulid_equal(host, &v->home); k++) {
        const struct volume *tied = volumes_find(w->draft.base, group.names[k]);

        if (tied && ulid_equal(&tied->home, &v->home) && !is_lost(w, tied)) {
            buf_printf(&r->response,
                       BYTES_FMT
                       " is tied to it and intact: omit the host, and move both afterwards",
                       BYTES_ARG(tied->name));
            return false;
        }
    }
    return find_host(w, r, host, &v->home, ret);
}

/* Implements --empty: replaces the group's volumes on a dead host with empty volumes, and renames the old ones. On a
 * live host it replaces only those with a fault. */
static enum result handle_replace(struct volume_ctx *w, struct volume_request *r,
                                  const struct volume *v, const struct ulid *host)
{
    struct volume_group group = volumes_group(&w->context->catalog, v->name, &w->draft.mem);
    enum result result = RESULT_PENDING;
    struct ulid home;

    if (ulid_equal(&v->id, &r->change.id))
        return set_response(r, RESULT_DONE,
                            BYTES_FMT " and the lost volumes tied to it start empty on " BYTES_FMT
                                      "; the old ones are kept as NAME.old-ID",
                            BYTES_ARG(v->name), BYTES_ARG(host_name(w, &v->home)));
    if (!is_lost(w, v))
        return set_response(r, RESULT_REJECTED,
                            BYTES_FMT " is on " BYTES_FMT
                                      ", which is up: move it with its data, without --empty",
                            BYTES_ARG(v->name), BYTES_ARG(host_name(w, &v->home)));
    if (volume_is_pooled(v) && copy_status_find_best(&w->context->catalog, w->turn, v, &home))
        return set_response(r, RESULT_REJECTED,
                            BYTES_FMT " has a copy of " BYTES_FMT
                                      ": continue with that by `kith volume promote`",
                            BYTES_ARG(host_name(w, &home)), BYTES_ARG(v->name));
    const struct service *user = find_running_user(w, &group, v);

    if (user)
        return set_response(r, RESULT_REJECTED,
                            BYTES_FMT " still runs with " BYTES_FMT ": `kith stop` it first",
                            BYTES_ARG(user->row.name), BYTES_ARG(v->name));
    if (!find_new_home(w, r, v, host, &home))
        return RESULT_REJECTED;
    if (inventory_lacks_disk(&w->context->catalog, &home))
        return set_response(r, RESULT_REJECTED, BYTES_FMT ": " INVENTORY_NO_DISK,
                            BYTES_ARG(host_name(w, &home)));
    if (!ulid_is_zero(&v->target))
        volume_move_cancel(w, v, "the volume was replaced");
    for (uint32_t k = 0; k < group.names_n && result == RESULT_PENDING; k++) {
        const struct volume *old = volumes_find(w->draft.base, group.names[k]);

        if (!old || !ulid_equal(&old->home, &v->home) || !is_lost(w, old))
            continue;
        struct volume *kept = volume_draft_edit(&w->draft, old);

        kept->name = retired_name(old, &w->draft.mem);
        kept->healthy_before_n = 0;
        if (volume_is_directory(old->name) && !volume_is_pooled(old))
            volume_draft_release(&w->draft, old); /* its host retains it as ordinary slot data */
        result = add_volume(w, r,
                            &(struct volume){.id = old == v ? r->change.id : turn_ulid(w->turn),
                                             .name = old->name,
                                             .stack = old->stack,
                                             .service = old->service,
                                             .home = home,
                                             .empty = volume_is_directory(old->name)});
    }
    return result;
}

static bool is_selected(const struct change_volume *change, const struct volume *v)
{
    return v->state != VOLUME_STATE_REMOVING &&
           (change->name.len ? bytes_equal(v->name, change->name)
                             : bytes_equal(v->stack, change->stack));
}

/* Finds a service that no longer mounts the volume, but still runs a version that does. Its update may wait for long,
 * as after a failed migration. */
static const struct service *find_outdated_user(struct volume_ctx *w, const struct volume *v)
{
    const struct catalog *c = &w->context->catalog;
    const struct service *s;
    const struct instance *i;

    SERVICES_FOREACH(s, c)
    {
        if (s->transition && service_is_active(c, s) &&
            spec_mounts_volume(startable_spec(c, s), v->name))
            return s;
        INSTANCES_FOREACH (i, service_instances(service_is_active(c, s) ? s : NULL)) {
            if (!instance_is_running(c, i) || ulid_equal(instance_spec(i), &s->row.spec))
                continue;
            const struct service_spec *spec =
                version_spec(w->turn->state, &s->id, instance_spec(i), &w->draft.mem);

            if (spec && spec_mounts_volume(spec, v->name))
                return s;
        }
    }
    return NULL;
}

/* A service on standby gets its volume from the active cluster, and a local one of that name is in the way. */
static const struct service *find_user(struct volume_ctx *w, const struct volume *v)
{
    const struct catalog *c = &w->context->catalog;
    struct volume_group group = volumes_group(c, v->name, &w->draft.mem);
    struct ulid partner;

    for (uint32_t k = 0; k < group.services_n; k++) {
        const struct service *s = group.services[k];

        if (spec_mounts_volume(target_spec(c, s), v->name) &&
            (v->pool.realm.len || !replicas_find_partner(c, s, &partner)))
            return s;
    }
    return NULL;
}

static enum result remove_selected(struct volume_ctx *w, struct volume_request *r)
{
    const char *read_only =
        realm_why_stack_is_read_only(w->turn->state, r->change.stack, &w->draft.mem);
    const struct volume *v;
    uint32_t count = 0;

    if (read_only && !r->change.name.len)
        return set_response(r, RESULT_REJECTED, "%s", read_only);
    VOLUMES_FOREACH (v, w) {
        const struct service *user = is_selected(&r->change, v) ? find_user(w, v) : NULL;

        if (user)
            return set_response(r, RESULT_REJECTED,
                                "the service " BYTES_FMT " mounts the volume " BYTES_FMT
                                ": remove it or change it first",
                                BYTES_ARG(user->row.name), BYTES_ARG(v->name));
        user = is_selected(&r->change, v) ? find_outdated_user(w, v) : NULL;
        if (user)
            return set_response(r, RESULT_REJECTED,
                                "a previous version of " BYTES_FMT
                                " still runs with the volume " BYTES_FMT
                                ": finish its update or stop it first",
                                BYTES_ARG(user->row.name), BYTES_ARG(v->name));
    }
    VOLUMES_FOREACH (v, w) {
        if (!is_selected(&r->change, v))
            continue;
        volume_ctx_remove(w, v);
        count++;
    }
    if (count)
        return RESULT_PENDING;
    if (r->change.name.len)
        return set_response(r, RESULT_DONE, BYTES_FMT " is removed", BYTES_ARG(r->change.name));
    return set_response(r, RESULT_DONE,
                        r->was_drafted ? "the volumes of " BYTES_FMT " are removed"
                                       : BYTES_FMT " has no volumes",
                        BYTES_ARG(r->change.stack));
}

static enum result evaluate_request(struct volume_ctx *w, struct volume_request *r)
{
    const struct change_volume *change = &r->change;
    const struct volume *v = volumes_find(w->draft.base, change->name);
    const struct member *named =
        change->host.len ? members_find(w->context->catalog.members, change->host) : NULL;
    const struct ulid host = named ? named->id : (struct ulid){0};

    if (change->host.len && !named)
        return set_response(r, RESULT_NOT_FOUND,
                            "there is no host \"" BYTES_FMT
                            "\", or several have that name: give its id",
                            BYTES_ARG(change->host));
    if (change->action == VOLUME_ACTION_CREATE)
        return handle_create(w, r, v, &host);
    if (change->action == VOLUME_ACTION_REMOVE && (v || r->was_drafted || !change->name.len))
        return remove_selected(w, r);
    if (!v)
        return handle_unknown_volume(w, r);
    if (change->action == VOLUME_ACTION_SYNC)
        return handle_sync(w, r, v);
    if (change->action == VOLUME_ACTION_VERIFY)
        return handle_verify(w, r, v);
    if (change->action == VOLUME_ACTION_PROMOTE)
        return handle_promote(w, r, v, &host);
    return change->action == VOLUME_ACTION_MOVE ? handle_move(w, r, v, &host)
                                                : handle_replace(w, r, v, &host);
}

/* Removes hosts that are no longer members from each volume's list of hosts with files to delete, because they will
 * never do so. A host that has only left stays listed: it may be rebooting. */
static void drop_forgotten_hosts(struct volume_ctx *w)
{
    const struct volume *v;

    VOLUMES_FOREACH (v, w) {
        for (uint32_t k = 0; k < v->leftovers_n; k++) {
            if (!members_get(w->context->catalog.members, &v->leftovers[k]))
                volume_draft_set_leftover(&w->draft, volume_draft_edit(&w->draft, v),
                                          &v->leftovers[k], /* on= */ false);
        }
    }
}

static void remove_request(struct volume_requests *requests, struct volume_request **at)
{
    struct volume_request *r = *at;

    assert(requests->count > 0);
    *at = r->next;
    requests->count--;
    buf_deinit(&r->response);
    arena_deinit(&r->mem);
    mem_free(r);
}

void volume_requests_deinit(struct volume_requests *requests)
{
    while (requests->first)
        remove_request(requests, &requests->first);
}

/* Returns false once the client has its response. */
static bool advance_request(struct volume_ctx *w, struct volume_request *r)
{
    if (volume_ctx_check_deadline(w, r->deadline_us)) {
        waiter_fail(
            &r->client, w->turn, FAIL_CODE_NOT_READY,
            bytes_str(
                "a majority of the voters has not confirmed the change in time; `kith volumes` shows whether it took effect"));
        return false;
    }
    /* Without a majority the draft may stay closed. A promotion is still evaluated then, because it is refused
     * before it edits anything. */
    if (w->draft.closed && (r->change.action != VOLUME_ACTION_PROMOTE ||
                            quorum_has_majority(quorum_of(&w->context->catalog))))
        return true;
    if (r->change.action == VOLUME_ACTION_REMOVE && !r->change.name.len &&
        replicas_is_detaching(&w->context->catalog, r->change.stack,
                              /* service= */ (struct bytes){0}, /* live_only= */ true))
        return true;
    enum result result = evaluate_request(w, r);

    if (result == RESULT_PENDING) {
        if (!r->was_drafted)
            r->first_sequence = w->draft.base->sequence;
        r->was_drafted = true;
        volume_draft_close(&w->draft);
    } else if (result == RESULT_DONE) {
        waiter_respond_done(&r->client, w->turn,
                            warnings_fit(buf_bytes(&r->response), DONE_TEXT_MAX, &w->draft.mem));
    } else {
        waiter_fail(&r->client, w->turn,
                    result == RESULT_REJECTED    ? FAIL_CODE_REJECTED
                    : result == RESULT_NOT_FOUND ? FAIL_CODE_NOT_FOUND
                                                 : FAIL_CODE_NO_MAJORITY,
                    buf_bytes(&r->response));
    }
    return result == RESULT_PENDING;
}

void volume_requests_reconcile(struct volume_requests *requests, struct volume_ctx *w)
{
    struct ulid proposer;

    for (struct volume_request **at = &requests->first; *at;) {
        if (advance_request(w, *at))
            at = &(*at)->next;
        else
            remove_request(requests, at);
    }
    if (w->draft.base->count && kv_server_find_proposer(w->context, &proposer) &&
        ulid_equal(&proposer, &w->context->self))
        drop_forgotten_hosts(w);
}

static const char *validate_change(const struct context *c, const struct change_volume *change)
{
    if (members_feature_level(c->catalog.members) < FEATURE_STORAGE &&
        (change->action != VOLUME_ACTION_REMOVE || change->name.len))
        return "some hosts run a version without volumes: upgrade them first";
    if (change->action > VOLUME_ACTION_VERIFY)
        return "this host does not know that action";
    bool named_only =
        change->action == VOLUME_ACTION_CREATE || change->action == VOLUME_ACTION_SYNC;

    if (volume_is_directory(change->from) && !change->anonymous.len)
        return "a data directory cannot be cloned: `kith restore --from` copies its backup";
    if (!(named_only ? volume_name_is_valid(change->name) : volume_ref_is_valid(change->name)) &&
        !(change->action == VOLUME_ACTION_REMOVE && !change->name.len && change->stack.len))
        return VOLUME_NAME_RULE;
    return (change->seed.len || change->action == VOLUME_ACTION_SYNC) &&
                   !blob_digest_is_valid(change->seed)
               ? "the seed is not a SHA-256"
               : NULL;
}

void volume_requests_receive(struct volume_requests *requests, const struct context *c,
                             struct turn *t, const struct incoming *in)
{
    struct volume_request *r = mem_alloc(sizeof(*r)), **at = &requests->first;
    struct wire_error err;
    bool decoded =
        change_volume_decode(&r->change, arena_bytes(&r->mem, in->payload), &r->mem, &err) == 0;
    const char *error = decoded ? validate_change(c, &r->change) : NULL;

    while (*at)
        at = &(*at)->next;
    assert(requests->count <= VOLUME_REQUESTS_MAX);
    *at = r;
    requests->count++;
    r->client = waiter_of(in);
    r->deadline_us = t->now_us + VOLUME_REQUEST_TIMEOUT;
    if (ulid_is_zero(&r->change.id))
        r->change.id = turn_ulid(t);
    if (!decoded)
        reply_malformed(t, in, &err);
    else if (error)
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", error);
    else if (requests->count > VOLUME_REQUESTS_MAX)
        turn_fail(t, in, FAIL_CODE_BUSY, "too many changes of volumes are under way");
    else
        return;
    remove_request(requests, at);
}
