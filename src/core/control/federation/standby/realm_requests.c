#include "core/control/federation/standby/realm_requests.h"

#include "core/auth/access_text.h"
#include "core/control/catalog/leases.h"
#include "core/control/catalog/patterns.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"
#include "core/control/common/warnings.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/standby/drills.h"
#include "core/control/federation/standby/realm_data.h"
#include "core/control/federation/standby/realms.h"
#include "core/control/federation/standby/takeover_check.h"
#include "core/control/services/bus.h"

static void store_and_reply(struct context *c, struct turn *t, const struct incoming *in,
                            const struct realm *realm, const char *text)
{
    struct arena mem = {0};
    struct done msg = {.text = warnings_fit(bytes_str(text), DONE_TEXT_MAX, &mem)};
    struct buf out = {0};

    done_encode(&out, &msg);
    if (realms_put(c, t, realm))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
    else
        turn_reply(t, in, WIRE_DONE, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
    arena_deinit(&mem);
}

static bool find_or_fail(struct turn *t, const struct incoming *in, struct bytes name,
                         struct realm *ret, struct arena *mem)
{
    if (realm_rows_find(t->state, name, ret, mem))
        return true;
    turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no realm " BYTES_FMT ": see `kith realm ls`",
              BYTES_ARG(name));
    return false;
}

/* ---- creating and removing ---- */

typedef bool matcher(const struct bytes *patterns, uint32_t n, struct bytes text);

/* Returns the first entry of one list that the other list matches; empty if there is none. */
static struct bytes find_common_entry(matcher *match, const struct bytes *a, uint32_t a_n,
                                      const struct bytes *b, uint32_t b_n)
{
    for (uint32_t i = 0; i < a_n; i++) {
        if (match(b, b_n, a[i]))
            return a[i];
    }
    for (uint32_t i = 0; i < b_n; i++) {
        if (match(a, a_n, b[i]))
            return b[i];
    }
    return (struct bytes){0};
}

/* Realms must not overlap: an item in two realms could be active in two clusters. Returns an error message, or NULL. */
static const char *find_overlap(const struct turn *t, const struct put_realm *request,
                                struct arena *mem)
{
    struct row row = {0};
    struct realm other;

    while (realm_rows_next(t->state, &row, &other, mem)) {
        if (bytes_equal(other.name, request->name))
            continue;
        struct bytes overlap =
            find_common_entry(patterns_match, request->services, request->services_n,
                              other.row.services, other.row.services_n);

        if (!overlap.len)
            overlap = find_common_entry(prefixes_match, request->keys, request->keys_n,
                                        other.row.keys, other.row.keys_n);
        if (!overlap.len)
            overlap = find_common_entry(patterns_match, request->queues, request->queues_n,
                                        other.row.queues, other.row.queues_n);
        if (!overlap.len)
            overlap = find_common_entry(patterns_match, request->roles, request->roles_n,
                                        other.row.roles, other.row.roles_n);
        if (overlap.len)
            return arena_printf(mem, BYTES_FMT " belongs to the realm " BYTES_FMT " already",
                                BYTES_ARG(overlap), BYTES_ARG(other.name));
    }
    return NULL;
}

static bool is_replicable_role(struct bytes roles)
{
    bool is_prefix = roles.len && roles.data[roles.len - 1] == '*';
    struct bytes name = bytes_of(roles.data, roles.len - is_prefix);

    if (bytes_starts(name, bytes_str(ROLEBOOK_BRIDGE)))
        return false;
    if (is_prefix)
        return !name.len || rolebook_find_builtin(name) || !access_check_role_name(name);
    return !access_check_role_name(name) && !bytes_equal_str(name, ROLEBOOK_ANONYMOUS);
}

/* Returns an error message, or NULL if the request is valid. */
static const char *validate_put(const struct context *c, const struct turn *t,
                                const struct put_realm *request, struct arena *mem)
{
    struct bridge bridge;

    if (members_feature_level(c->catalog.members) < FEATURE_REALMS)
        return "some hosts run a version without realms: upgrade them first";
    if (!bridge_name_ok(request->name))
        return "a realm's name is 1 to 16 lower case letters, digits and inner hyphens";
    if (!bridge_rows_find(t, request->bridge, &bridge, mem) || ulid_is_zero(&bridge.row.cluster))
        return arena_printf(mem, "there is no bridge " BYTES_FMT ": see `kith bridge ls`",
                            BYTES_ARG(request->bridge));
    if (!request->standby && !request->services_n && !request->keys_n && !request->queues_n &&
        !request->roles_n)
        return "specify what to replicate: --services, --keys, --queues, --roles, or several of them";
    for (uint32_t i = 0; i < request->keys_n; i++) {
        if (!request->keys[i].len)
            return "--keys takes a key prefix, such as shop/";
    }
    for (uint32_t i = 0; i < request->queues_n; i++) {
        if (!bus_stream_is_exportable(request->queues[i]))
            return arena_printf(
                mem,
                "--queues " BYTES_FMT
                ": write the full name of a queue that was created in this cluster with `kith bus queue create`",
                BYTES_ARG(request->queues[i]));
    }
    for (uint32_t i = 0; i < request->roles_n; i++) {
        if (!is_replicable_role(request->roles[i]))
            return arena_printf(
                mem,
                "--roles " BYTES_FMT
                ": write the name of a role that you have applied, or a prefix followed by *; anonymous and bridge:NAME are local to each cluster",
                BYTES_ARG(request->roles[i]));
    }
    if (request->interval_ms && request->definitions_only)
        return "--every is the interval for volumes, which --definitions-only leaves out";
    if (request->interval_ms && (request->interval_ms < REPLICA_INTERVAL_MIN_MS ||
                                 request->interval_ms > REPLICA_INTERVAL_MAX_MS))
        return "--every: expected 1s to 24h";
    if (request->interval_ms && members_feature_level(c->catalog.members) < FEATURE_REPLICAS)
        return "some hosts run a version that cannot copy volumes to another cluster: upgrade them first";
    if (request->arbiter.len && request->standby)
        return "the other cluster chooses the voting cluster: use --auto with `kith realm create` there";
    if (request->arbiter.len &&
        (bytes_equal(request->arbiter, request->bridge) ||
         !bridge_rows_find(t, request->arbiter, &bridge, mem) || ulid_is_zero(&bridge.row.cluster)))
        return "--auto: two clusters cannot distinguish a network partition from an outage, so a third must vote: name one that has a bridge to both";
    return find_overlap(t, request, mem);
}

/* How far the fencing numbers of the realm's services are ahead of the clock, as a result of takeovers in an earlier
 * realm. */
static uint64_t initial_fence_offset(const struct context *c, const struct turn *t,
                                     const struct put_realm *request)
{
    uint64_t now_ms = (uint64_t)(t->wall_us / KITH_MS), max_fence = now_ms;
    struct observed_lease *lease;

    TREE_FOREACH (lease, lease_tree, (struct lease_tree *)(uintptr_t)&c->catalog.leases.tree) {
        const struct service *s = catalog_get(&c->catalog, &lease->service);

        if (s && s->has_row &&
            patterns_match(request->services, request->services_n, s->row.name) &&
            lease->row.fence > max_fence)
            max_fence = lease->row.fence;
    }
    return max_fence - now_ms;
}

/* A realm of version 0.3.0 sends no data until an operator asks for that. */
static uint32_t choose_interval_ms(const struct context *c, const struct put_realm *request,
                                   const struct realm_row *present)
{
    if (request->definitions_only || request->interval_ms)
        return request->interval_ms;
    if (present)
        return present->interval_ms;
    return members_feature_level(c->catalog.members) >= FEATURE_REPLICAS ? REPLICA_INTERVAL_MS : 0;
}

/* Appends a notice if data are in the pool only for the standby cluster, and `next` no longer copies them.
 * `next` is NULL if the realm is removed. */
static const char *describe_end(const struct context *c, const struct turn *t, struct bytes name,
                                const struct realm_row *next, const char *text, struct arena *mem)
{
    unsigned copied = service_data_kinds(DATA_OPERATION_STANDBY_CLUSTER, DATA_INCLUDED);
    const struct service *s;
    struct realm now;

    if (!realm_rows_find(t->state, name, &now, mem) || !realm_is_active_here(&now.row))
        return text;
    SERVICES_FOREACH(s, &c->catalog)
    {
        bool leaves = s->has_row && s->replicated && realm_has_service(&now.row, s->row.name) &&
                      !(next && next->interval_ms && realm_has_service(next, s->row.name));
        const struct service_spec *spec = leaves ? target_spec(&c->catalog, s) : NULL;

        if (spec && !spec->copies && service_data_has(spec, copied))
            return arena_printf(
                mem, "%s; services with data restart once, when those leave the pool", text);
    }
    return text;
}

static const char *describe_start(const struct context *c, const struct realm_row *r,
                                  struct arena *mem)
{
    const char *text =
        !r->synced_once ? "replication starts as soon as the other cluster becomes the standby"
        : r->arbiter.len
            ? "changed the realm; it fails over automatically once both other clusters have responded"
            : "changed the realm";
    const struct service *s;
    unsigned copied = service_data_kinds(DATA_OPERATION_STANDBY_CLUSTER, DATA_INCLUDED);
    bool restarts = false, has_data = false;
    struct buf warnings = {0};

    SERVICES_FOREACH(s, &c->catalog)
    {
        const struct service_spec *spec =
            s->has_row && realm_has_service(r, s->row.name) ? target_spec(&c->catalog, s) : NULL;

        if (spec && r->interval_ms)
            service_data_warn(&warnings, spec, DATA_OPERATION_STANDBY_CLUSTER,
                              replicas_can_pool_directory(s, spec) ? 0 : DATA_SET(DIRECTORY));
        has_data |= spec_has_volumes(spec) || service_data_outlives_version(spec);
        restarts |= !s->has_copies && service_data_has(spec, copied);
    }
    if (has_data && !r->interval_ms)
        text = arena_printf(mem, "%s; warning: volumes and data directories are not copied", text);
    else if (restarts)
        text = arena_printf(
            mem, "%s; services with data restart once, when those move into the pool", text);
    text = arena_printf(mem, "%s%s", text, buf_cstr(&warnings));
    buf_deinit(&warnings);
    return text;
}

void realm_put(struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct put_realm request;
    struct wire_error err;
    struct realm realm;

    if (put_realm_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        arena_deinit(&mem);
        return;
    }
    bool exists = realm_rows_find(t->state, request.name, &realm, &mem);
    const char *why = validate_put(c, t, &request, &mem);

    if (!why && exists && realm.row.epoch && !request.standby && !realm.row.active)
        why =
            "the realm already exists, and this cluster is its standby: change it in the active cluster";
    if (!why && exists && realm.row.epoch &&
        (request.standby || !realm_is_active_here(&realm.row) ||
         !bytes_equal(realm.row.bridge, request.bridge)))
        why = "the realm already exists: remove it first with `kith realm rm`";
    if (why) {
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", why);
    } else if (request.standby) {
        realm = (struct realm){.name = request.name, .row = {.bridge = request.bridge}};
        store_and_reply(
            c, t, in, &realm,
            "this cluster becomes the standby as soon as the other cluster defines the realm");
    } else {
        if (!exists) /* what an earlier realm of this name has received */
            (void)context_delete(c, t, TABLE_ID_BACKUP, replicas_data_key(request.name, &mem),
                                 /* major= */ 0);
        if (!exists) /* the clock gives a higher epoch than any earlier realm had */
            realm = (struct realm){.name = request.name,
                                   .row = {.bridge = request.bridge,
                                           .active = true,
                                           .since_ms = t->wall_us / KITH_MS,
                                           .epoch = (uint64_t)(t->wall_us / KITH_MS),
                                           .fence = initial_fence_offset(c, t, &request)}};
        realm.row.interval_ms = choose_interval_ms(c, &request, exists ? &realm.row : NULL);
        realm.row.services = request.services;
        realm.row.services_n = request.services_n;
        realm.row.keys = request.keys;
        realm.row.keys_n = request.keys_n;
        realm.row.queues = request.queues;
        realm.row.queues_n = request.queues_n;
        realm.row.roles = request.roles;
        realm.row.roles_n = request.roles_n;
        realm.row.auto_failover =
            realm.row.auto_failover && bytes_equal(realm.row.arbiter, request.arbiter);
        realm.row.quorum_lost = realm.row.quorum_lost && realm.row.auto_failover;
        realm.row.arbiter = request.arbiter;
        store_and_reply(
            c, t, in, &realm,
            describe_end(c, t, realm.name, &realm.row, describe_start(c, &realm.row, &mem), &mem));
    }
    arena_deinit(&mem);
}

void realm_drop(struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct drop_realm request;
    struct wire_error err;
    struct buf out = {0};
    struct realm realm;

    if (drop_realm_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
    } else if (find_or_fail(t, in, request.name, &realm, &mem)) {
        bool is_active = realm_is_active_here(&realm.row);
        const char *text =
            is_active
                ? "replication has stopped; the services stay here"
                : "replication has stopped; the copy is still here, and its services are stopped";
        struct done msg = {
            .text = bytes_str(describe_end(c, t, realm.name, /* next= */ NULL, text, &mem))};

        if (!is_active)
            realms_stop_leaving(c, t, &realm.row, &(struct realm_row){0}, &mem);
        done_encode(&out, &msg);
        /* The higher major version wins over a concurrent write by a gateway. */
        if (context_delete(c, t, TABLE_ID_REALM, realm.name,
                           state_major(t->state, TABLE_ID_REALM, realm.name) + 1))
            turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the change now");
        else
            turn_reply(t, in, WIRE_DONE, buf_bytes(&out), state_unstored_token(t->state));
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* ---- takeover ---- */

static void force_takeover(struct context *c, struct turn *t, const struct incoming *in,
                           struct realm *realm, const char *obstacle, struct arena *mem)
{
    struct realm_info before = {0};

    realm_data_describe(&before, c, t, realm, mem);
    realm_force_active(&realm->row, t);
    realm->row.arbiter = (struct bytes){0}; /* a forced takeover turns automatic takeover off */
    realm->row.auto_failover = false;
    int64_t age_ms = realm->row.since_ms - realm->row.cutoff_ms;

    if (before.data_age_ms > (uint64_t)age_ms)
        age_ms = (int64_t)before.data_age_ms;
    store_and_reply(c, t, in, realm,
                    arena_printf(mem,
                                 "the realm starts here; what " BYTES_FMT
                                 " wrote in its last %lld s may be missing%s%s",
                                 BYTES_ARG(realm->row.bridge), (long long)((age_ms + 999) / 1000),
                                 obstacle ? "; warning: " : "", obstacle ? obstacle : ""));
}

#define WITHHELD_TEXT                                                                              \
    "a residency rule keeps part of it in one cluster, so the other cluster has no complete copy"

#define OUTDATED_TEXT                                                                              \
    "the other cluster runs a version that cannot hold stacks and volumes: upgrade it, or use --definitions-only"
#define FORCE_HINT ". `kith realm verify` lists what is missing, and --force takes over without it"

static void begin_takeover(struct context *c, struct turn *t, const struct incoming *in,
                           struct realm *realm, const struct take_realm *request, struct arena *mem)
{
    bool reachable = bridge_state_is_up(t, c->catalog.members, realm->row.bridge);
    bool lost = request->remote_lost;

    realm->row.wants_takeover =
        false; /* this request is judged without what an earlier one waits for */
    struct takeover_obstacles found =
        realm->row.active ? (struct takeover_obstacles){0} : takeover_check(c, t, realm, mem);
    const char *obstacle =
        found.count ? arena_str(mem, found.fatal.len ? found.fatal : found.items[0]) : NULL;

    realm->row.forced = request->force;
    if (realm_is_active_here(&realm->row) || (realm->row.active && realm->row.handing_over))
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "this cluster is the active one: run the command in " BYTES_FMT,
                  BYTES_ARG(realm->row.bridge));
    else if (realm->row.epoch == 0)
        turn_fail(t, in, FAIL_CODE_REJECTED, "this cluster has no copy of the realm yet");
    else if (realm->row.restricted && !realm->row.active)
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  WITHHELD_TEXT
                  ": see `kith cluster residency` in both clusters. `kith realm rm " BYTES_FMT
                  "` keeps the rest here, which you can start manually",
                  BYTES_ARG(realm->name));
    else if (lost && reachable && !realm->row.active)
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  BYTES_FMT
                  " is reachable: without --lost the realm stops there first, and nothing is lost",
                  BYTES_ARG(realm->row.bridge));
    else if (lost && found.fatal.len && !request->force)
        turn_fail(t, in, FAIL_CODE_REJECTED, "nothing was started: %s" FORCE_HINT, obstacle);
    else if (lost)
        force_takeover(c, t, in, realm, obstacle, mem);
    else if (!reachable)
        turn_fail(t, in, FAIL_CODE_NOT_READY,
                  BYTES_FMT
                  " does not respond: if it is gone, or you want to abandon it, add --lost",
                  BYTES_ARG(realm->row.bridge));
    else if (obstacle && !request->force)
        turn_fail(t, in, FAIL_CODE_REJECTED, "nothing was stopped in " BYTES_FMT ": %s" FORCE_HINT,
                  BYTES_ARG(realm->row.bridge), obstacle);
    else {
        realm->row.wants_takeover = !realm->row.active;
        realm->row.why = (struct bytes){0};
        realm->row.requested_ms = t->wall_us / KITH_MS;
        store_and_reply(c, t, in, realm,
                        arena_printf(mem,
                                     "the realm stops in " BYTES_FMT
                                     ", then starts here: `kith realm ls` shows the progress",
                                     BYTES_ARG(realm->row.bridge)));
    }
}

void realm_take_over(struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct take_realm request;
    struct wire_error err;
    struct realm realm;

    if (take_realm_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else if (find_or_fail(t, in, request.name, &realm, &mem))
        begin_takeover(c, t, in, &realm, &request, &mem);
    arena_deinit(&mem);
}

/* ---- listing ---- */

static enum realm_phase phase_of(const struct realm_row *r)
{
    if (r->active && r->quorum_lost && !r->catching_up && !r->handing_over)
        return REALM_PHASE_NO_QUORUM;
    if (r->active)
        return r->handing_over                       ? REALM_PHASE_STOPPING
               : r->catching_up || r->awaits_volumes ? REALM_PHASE_FETCHING
                                                     : REALM_PHASE_ACTIVE;
    if (!r->epoch)
        return REALM_PHASE_OFFERED;
    return r->wants_takeover ? REALM_PHASE_TAKEOVER_REQUESTED : REALM_PHASE_STANDBY;
}

static void list_starting(struct realm_info *info, const struct catalog *c,
                          const struct realm_row *r, struct arena *mem)
{
    struct bytes *names = arena_array(mem, REALM_INFO_STARTING_MAX_ITEMS, sizeof(*names));
    const struct service *s;

    info->starting = names;
    SERVICES_FOREACH(s, c)
    {
        if (s->has_row && !realms_is_service_up(c, s) &&
            (realm_has_service(r, s->row.name) || realm_is_drill_service(r, s->row.name)) &&
            info->starting_n < REALM_INFO_STARTING_MAX_ITEMS)
            names[info->starting_n++] = s->row.name;
    }
}

static struct bytes describe_problem(const struct context *c, const struct turn *t,
                                     const struct realm_row *r, struct arena *mem)
{
    if (phase_of(r) == REALM_PHASE_NO_QUORUM)
        return bytes_str("it is stopped, because neither of the other clusters votes for this one");
    if (r->why.len)
        return r->why;
    if (r->restricted)
        return bytes_str(r->remote_outdated && r->interval_ms ? OUTDATED_TEXT : WITHHELD_TEXT);
    if (!bridge_state_is_up(t, c->catalog.members, r->bridge))
        return bytes_str(
            arena_printf(mem, "the bridge to " BYTES_FMT " is down", BYTES_ARG(r->bridge)));
    return (struct bytes){0};
}

static struct realm_info describe_realm(const struct context *c, const struct turn *t,
                                        const struct realm *realm, struct arena *mem)
{
    struct realm_info info = {.name = realm->name,
                              .phase = phase_of(&realm->row),
                              .cluster = realm->row.bridge,
                              .epoch = realm->row.epoch,
                              .in_sync = realm->row.in_sync && !realm->row.restricted,
                              .since_ms = realm->row.since_ms,
                              .services = realm->row.services,
                              .services_n = realm->row.services_n,
                              .keys = realm->row.keys,
                              .keys_n = realm->row.keys_n,
                              .queues = realm->row.queues,
                              .queues_n = realm->row.queues_n,
                              .roles = realm->row.roles,
                              .roles_n = realm->row.roles_n,
                              .why = describe_problem(c, t, &realm->row, mem),
                              .arbiter = realm->row.arbiter,
                              .test_result = drills_describe(&realm->row, mem),
                              .test_started_ms = realm->row.test_started_ms};

    realm_data_describe(&info, c, t, realm, mem);
    list_starting(&info, &c->catalog, &realm->row, mem);
    return info;
}

void realm_reply_list(const struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct get_realms request;
    struct realm_list list = {0};
    struct wire_error err;
    struct row row = {0};
    struct buf out = {0};
    struct realm realm;

    if (get_realms_decode(&request, in->payload, &mem, &err)) {
        reply_malformed(t, in, &err);
        arena_deinit(&mem);
        return;
    }
    struct realm_info *items = arena_array(&mem, REALMS_MAX, sizeof(*items));

    list.realms = items;
    while (list.realms_n < REALMS_MAX && realm_rows_next(t->state, &row, &realm, &mem)) {
        if (!request.name.len || bytes_equal(realm.name, request.name))
            items[list.realms_n++] = describe_realm(c, t, &realm, &mem);
    }
    realm_list_encode(&out, &list);
    if (request.name.len && !list.realms_n)
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "there is no realm " BYTES_FMT,
                  BYTES_ARG(request.name));
    else
        reply_send(t, in, WIRE_REALM_LIST, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}
