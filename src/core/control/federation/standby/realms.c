#include "core/control/federation/standby/realms.h"

#include "core/control/catalog/replicas.h"
#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/federation/bridge_links.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/gateways.h"
#include "core/control/federation/standby/drills.h"
#include "core/control/federation/standby/realm_data.h"
#include "core/control/federation/standby/realm_sync.h"
#include "core/control/federation/standby/takeover_check.h"
#include "core/control/stacks/stack_rows.h"
#include "core/state/hash.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#include <string.h>

#define REMOVED_TEXT "the active cluster has removed the realm: run `kith realm rm` here too"
#define NAMES_TAKEN_TEXT                                                                           \
    "this cluster already has services, stacks, keys or roles with these names: rename or remove them first"

void realms_deinit(struct realms *r)
{
    for (uint32_t i = 0; i < r->count; i++) {
        realm_sync_deinit(&r->syncs[i]);
    }
    mem_free(r->syncs);
}

kith_time realms_invalidate(struct realms *r)
{
    kith_time at_us = KITH_NEVER;

    for (uint32_t i = 0; i < r->count; i++) {
        r->syncs[i].needs_scan = true;
        at_us = kith_time_min(at_us, realm_sync_scan_at(&r->syncs[i]));
    }
    return at_us;
}

static struct realm_sync *ensure_realm_sync(struct realms *r, struct bytes name)
{
    uint32_t i = 0;

    while (i < r->count && !bytes_equal(r->syncs[i].name, name))
        i++;
    if (i == r->count) {
        r->syncs = mem_grow(r->syncs, ++r->count, sizeof(*r->syncs));
        r->syncs[i] = (struct realm_sync){.name = bytes_of(mem_copy(name.data, name.len), name.len),
                                          .needs_scan = true};
    }
    return &r->syncs[i];
}

struct realm_votes *realms_ensure_votes(struct realms *r, struct bytes name)
{
    return &ensure_realm_sync(r, name)->votes;
}

int realms_put(struct context *c, struct turn *t, const struct realm *realm)
{
    uint64_t stored_major = state_major(t->state, TABLE_ID_REALM, realm->name);
    struct buf value = {0};

    realm_row_encode(&value, &realm->row);
    int result = context_put(c, t, TABLE_ID_REALM, realm->name, buf_bytes(&value),
                             realm->row.epoch > stored_major ? realm->row.epoch : stored_major);

    buf_deinit(&value);
    return result;
}

/* ---- active and standby roles ---- */

/* Versions, pushed tags and other records outlive their service or stack, and no command removes them. */
static bool is_left_over(const struct realm_item *item)
{
    return item->table == TABLE_ID_SPEC ||
           (item->table == TABLE_ID_STACK && item->key.data[0] != STACK_ITSELF);
}

/* Whether local services, keys or roles already match the realm. They must not be mistaken for replicas. */
static bool has_local_rows(struct realm_sync *rs, const struct context *c, const struct turn *t,
                           const struct realm *realm, const struct bridge *bridge)
{
    realm_snapshot_collect(&rs->snapshot, c, t, realm, bridge);
    rs->needs_scan = true;
    for (uint32_t i = 0; i < rs->snapshot.count; i++) {
        if (!is_left_over(&rs->snapshot.items[i]))
            return true;
    }
    return false;
}

/* The active cluster chooses the arbiter (the third voting cluster), whose bridge may have another name here. */
static void update_arbiter(struct turn *t, struct realm_row *r, const struct bridge_realm *msg,
                           struct arena *mem)
{
    struct bridge third;

    r->auto_failover = msg->auto_failover;
    r->arbiter = (struct bytes){0};
    if (ulid_is_zero(&msg->arbiter))
        return;
    if (bridge_rows_find_cluster(t, &msg->arbiter, &third, mem))
        r->arbiter = third.name;
    else
        r->why = bytes_str("the voting cluster has no bridge to this one: create one");
}

void realm_force_active(struct realm_row *r, const struct turn *t)
{
    int64_t now_ms = t->wall_us / KITH_MS;

    if (!r->active) {
        r->cutoff_ms = r->in_sync ? now_ms - REALM_SYNC_MAX_LAG / KITH_MS : r->since_ms;
        r->role_epoch = ++r->epoch;
        r->activated_ms = now_ms;
        r->awaits_volumes = r->interval_ms > 0;
        r->fence += REALMS_FENCE_STEP;
    }
    r->active = true;
    r->wants_takeover = r->catching_up = r->in_sync = r->quorum_lost = false;
    r->why = (struct bytes){0};
    r->since_ms = now_ms;
}

void realms_stop_leaving(struct context *c, struct turn *t, const struct realm_row *present,
                         const struct realm_row *next, struct arena *mem)
{
    struct row row = {0};
    struct service_row service;
    struct wire_error err;
    struct buf value = {0};

    while (state_walk(t->state, TABLE_ID_SERVICE, &row)) {
        if (service_row_decode(&service, row.value, mem, &err) ||
            service.desired != DESIRED_RUNNING || !realm_has_service(present, service.name) ||
            realm_has_service(next, service.name))
            continue;
        service.desired = DESIRED_STOPPED;
        service.command = (struct ulid){0}; /* or its release would start it again */
        buf_reset(&value);
        service_row_encode(&value, &service);
        (void)context_put(c, t, TABLE_ID_SERVICE, arena_bytes(mem, row.key), buf_bytes(&value),
                          /* major= */ 0);
    }
    buf_deinit(&value);
}

static bool has_same_services(const struct realm_row *r, const struct bridge_realm *msg)
{
    uint32_t i = 0;

    while (i < r->services_n && i < msg->services_n &&
           bytes_equal(r->services[i], msg->services[i]))
        i++;
    return i == r->services_n && i == msg->services_n;
}

/* A service that has left the realm earlier has no command. */
static bool would_replace_service(const struct catalog *c, const struct realm_row *present,
                                  const struct realm_row *next)
{
    const struct service *s;

    SERVICES_FOREACH(s, c)
    {
        if (s->has_row && !ulid_is_zero(&s->row.command) && realm_has_service(next, s->row.name) &&
            !realm_has_service(present, s->row.name))
            return true;
    }
    return false;
}

static void copy_services(struct realm_row *r, struct context *c, struct turn *t,
                          const struct bridge_realm *msg)
{
    struct realm_row next = *r;

    next.services = msg->services;
    next.services_n = msg->services_n;
    if (bytes_equal_str(r->why, NAMES_TAKEN_TEXT))
        next.why = (struct bytes){0};
    if (r->epoch && !r->active && !has_same_services(r, msg)) {
        if (would_replace_service(&c->catalog, r, &next)) {
            r->why = bytes_str(NAMES_TAKEN_TEXT);
            return;
        }
        realms_stop_leaving(c, t, r, &next, &t->out->mem);
    }
    *r = next;
}

static bool holds_stacks(const struct context *c)
{
    return members_feature_level(c->catalog.members) >= FEATURE_REPLICAS;
}

/* The active cluster defines the realm's contents. */
static void copy_definition(struct realm_row *r, struct context *c, struct turn *t,
                            const struct bridge_realm *msg)
{
    r->interval_ms = holds_stacks(c) || r->interval_ms ? msg->interval_ms : 0;
    copy_services(r, c, t, msg);
    r->keys = msg->keys;
    r->keys_n = msg->keys_n;
    r->queues = msg->queues;
    r->queues_n = msg->queues_n;
    r->roles = msg->roles;
    r->roles_n = msg->roles_n;
}

/* The other cluster has a higher epoch: it became active, or handed over to this cluster. */
static void adopt_epoch(struct realm_sync *rs, struct context *c, struct turn *t,
                        struct realm *realm, const struct bridge *bridge,
                        const struct bridge_realm *msg)
{
    struct realm_row *r = &realm->row;
    bool is_first_epoch = r->epoch == 0;

    copy_definition(r, c, t, msg);
    if (is_first_epoch && has_local_rows(rs, c, t, realm, bridge)) {
        r->services_n = r->keys_n = r->queues_n = r->roles_n = 0;
        r->why = bytes_str(NAMES_TAKEN_TEXT);
        return;
    }
    r->epoch = msg->epoch;
    if (is_first_epoch || r->active || !msg->active)
        r->role_epoch = msg->epoch;
    r->active = r->catching_up = !msg->active;
    if (r->active)
        r->activated_ms = t->wall_us / KITH_MS;
    r->awaits_volumes = r->active && r->interval_ms;
    r->forced = r->forced && r->awaits_volumes;
    r->handover = (struct ulid){0};
    r->fence =
        (msg->fence > r->fence ? msg->fence : r->fence) + (r->active ? REALMS_FENCE_STEP : 0);
    r->wants_takeover = r->handing_over = r->in_sync = r->quorum_lost = false;
    r->cutoff_ms = is_first_epoch || r->active ? 0 : msg->cutoff_ms;
    r->since_ms = t->wall_us / KITH_MS;
    r->why = (struct bytes){0};
    effect_log(t->out, LOG_INFO_, "realm " BYTES_FMT ": %s", BYTES_ARG(realm->name),
               r->active ? "this cluster takes over as soon as it has everything"
                         : "the other cluster is the active one");
}

static bool is_handover_requested(const struct realm_row *r)
{
    return r->handing_over || !ulid_is_zero(&r->handover);
}

static void accept_takeover_request(struct realm_sync *rs, struct turn *t, struct realm_row *r,
                                    bool forced)
{
    if (!is_handover_requested(r) && !r->restricted)
        r->handover = turn_present_ulid(t);
    r->forced = forced;
    rs->takeover_request_us = t->now_us;
}

/* Merges the other cluster's state into the realm's row. */
static void apply_remote_state(struct realm_sync *rs, struct context *c, struct turn *t,
                               struct realm *realm, const struct bridge *bridge,
                               const struct bridge_realm *msg, struct arena *mem)
{
    struct realm_row *r = &realm->row;

    r->remote_outdated = !msg->holds_stacks;
    if (msg->epoch > r->epoch) {
        adopt_epoch(rs, c, t, realm, bridge, msg);
        if (r->epoch == msg->epoch)
            update_arbiter(t, r, msg, mem);
    } else if (!msg->epoch && r->epoch && !r->active) {
        r->auto_failover = false;
        r->why = bytes_str(REMOVED_TEXT);
    } else if (msg->epoch == r->epoch && r->active && msg->active) {
        r->why = bytes_str(
            "both clusters are configured as active: remove the realm in the cluster that should be the standby, and recreate it there as standby");
    } else if (msg->epoch == r->epoch && r->active && !r->catching_up) {
        if (msg->wants_takeover && !r->awaits_volumes)
            accept_takeover_request(rs, t, r, msg->forced);
    } else if (msg->epoch == r->epoch && msg->active) {
        /* That came from a gateway that had not yet learned of a new realm with this name. */
        if (bytes_equal_str(r->why, REMOVED_TEXT))
            r->why = (struct bytes){0};
        copy_definition(r, c, t, msg);
        r->fence = msg->fence > r->fence ? msg->fence : r->fence;
        update_arbiter(t, r, msg, mem);
    }
}

/* Otherwise the standby would take the silence for a failure, and start the services a second time. */
static void announce_removal(struct turn *t, const struct bridge_link *to, struct bytes name)
{
    struct buf out = {0};

    bridge_realm_encode(&out, &(struct bridge_realm){.name = name, .holds_stacks = true});
    bridge_link_send(t, to, WIRE_BRIDGE_REALM, &out);
    buf_deinit(&out);
}

void realms_on_remote_state(struct realms *r, struct context *c, struct turn *t,
                            const struct bridge_link *from, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_realm msg;
    struct wire_error err;
    struct bridge bridge;
    struct realm realm;
    bool is_valid = !bridge_realm_decode(&msg, payload, &mem, &err);

    if (is_valid && msg.epoch && !msg.active &&
        state_is_deleted(t->state, TABLE_ID_REALM, msg.name))
        announce_removal(t, from, msg.name);
    if (is_valid && bridge_rows_find(t, bytes_str(from->name), &bridge, &mem) &&
        realm_rows_find(t->state, msg.name, &realm, &mem) &&
        bytes_equal(realm.row.bridge, bridge.name)) {
        struct realm_sync *rs = ensure_realm_sync(r, realm.name);

        apply_remote_state(rs, c, t, &realm, &bridge, &msg, &mem);
        (void)realms_put(c, t, &realm); /* usually unchanged */
        realm_data_receive(c, t, &realm, &msg, &mem);
        rs->has_remote_state = true;
        rs->received_us = t->now_us;
        rs->remote_active = msg.active;
        rs->remote_fetching = msg.catching_up;
        rs->remote_withheld = msg.restricted;
        rs->remote_epoch = msg.epoch;
        rs->remote_digest = msg.digest;
    }
    arena_deinit(&mem);
}

bool realms_is_service_up(const struct catalog *c, const struct service *s)
{
    return service_count_healthy(c, s) + service_count_done(s, /* succeeded= */ true) >=
           service_desired_count(c, s);
}

static bool has_running_instance(const struct context *c, const struct realm_row *r)
{
    struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        if (s->has_row && realm_has_service(r, s->row.name) &&
            service_count_running(&c->catalog, s))
            return true;
    }
    return false;
}

/* The standby fetches the last rows after the handover, but the images and files that they name only before it. */
static bool is_standby_ready(const struct realm_sync *rs, const struct context *c,
                             const struct turn *t, const struct realm *realm, bool final)
{
    bool has_rows = final ? !rs->needs_scan && rs->remote_digest == rs->snapshot.digest
                          : lag_tracker_has_digest(&rs->lag, rs->remote_digest, t->now_us);

    return !realm->row.interval_ms || (has_rows && realm_data_has_arrived(c, t, realm, final));
}

/* Completes a planned handover REALMS_QUIESCE after the realm's last instance has stopped. */
static kith_time finish_handover(struct realm_sync *rs, struct context *c, struct turn *t,
                                 struct realm *realm)
{
    if (has_running_instance(c, &realm->row)) {
        rs->stopped_us = 0;
        return KITH_NEVER;
    }
    if (!rs->stopped_us)
        rs->stopped_us = t->now_us;
    if (t->now_us < rs->stopped_us + REALMS_QUIESCE)
        return rs->stopped_us + REALMS_QUIESCE;
    if (!is_standby_ready(rs, c, t, realm, /* final= */ true))
        return KITH_NEVER;
    realm->row.role_epoch = ++realm->row.epoch;
    realm->row.active = realm->row.handing_over = realm->row.forced = false;
    realm->row.handover = (struct ulid){0};
    realm->row.cutoff_ms = t->wall_us / KITH_MS;
    rs->stopped_us = 0;
    effect_log(t->out, LOG_INFO_, "realm " BYTES_FMT ": handed over to the other cluster",
               BYTES_ARG(realm->name));
    return KITH_NEVER;
}

void realms_on_rows(struct realms *r, struct context *c, struct turn *t,
                    const struct bridge_link *from, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_copy_response msg;
    struct wire_error err;
    struct bridge bridge;
    struct realm realm;

    if (!bridge_copy_response_decode(&msg, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(from->name), &bridge, &mem) &&
        realm_rows_find(t->state, msg.realm, &realm, &mem) &&
        bytes_equal(realm.row.bridge, bridge.name) &&
        realm_sync_is_follower(ensure_realm_sync(r, realm.name), &realm.row))
        realm_sync_on_rows(ensure_realm_sync(r, realm.name), c, t, &realm, &bridge, &msg);
    arena_deinit(&mem);
}

/* ---- periodic work ---- */

/* Updates the row's `in_sync` flag, and `synced_once` (the copies were equal at least once). A difference is reported
 * only if it lasts for REALM_SYNC_MAX_LAG. */
static kith_time update_sync_status(struct realm_sync *rs, const struct turn *t,
                                    struct realm *realm, bool up)
{
    bool equal = up && rs->has_remote_state && rs->remote_epoch == realm->row.epoch &&
                 !realm->row.restricted &&
                 lag_tracker_has_digest(&rs->lag, rs->remote_digest, t->now_us);
    kith_time since_us = up || !rs->has_remote_state ? t->now_us : rs->received_us, at_us;

    if (lag_tracker_update(&rs->lag, equal, realm->row.in_sync, since_us, t->now_us, &at_us)) {
        realm->row.in_sync = equal;
        realm->row.synced_once = realm->row.synced_once || equal;
        realm->row.since_ms =
            (t->wall_us - (equal ? 0 : t->now_us - rs->lag.diverged_us)) / KITH_MS;
    }
    return at_us;
}

static kith_time next_heartbeat_us(const struct realm_sync *rs, const struct realm_row *r)
{
    return rs->sent_us + (r->wants_takeover || is_handover_requested(r) ? REALMS_HANDOVER_HEARTBEAT
                                                                        : REALMS_HEARTBEAT);
}

/* Each connected gateway of the other cluster writes the realm's row from what it has heard, so all get the state. */
static void send_state(struct realm_sync *rs, const struct context *c, struct turn *t,
                       const struct realm *realm, const struct bridge *bridge,
                       const struct bridge_links *links)
{
    /* The other cluster stops its services for this request, so the replicas are verified first. */
    bool wants_takeover = realm->row.wants_takeover && realm_data_verified_ms(c, realm);
    struct bridge_realm msg = {.name = realm->name,
                               .epoch = realm->row.epoch,
                               .active = realm->row.active,
                               .wants_takeover = wants_takeover,
                               .catching_up = realm->row.catching_up,
                               .cutoff_ms = realm->row.cutoff_ms,
                               .fence = realm->row.fence,
                               .services = realm->row.services,
                               .services_n = realm->row.services_n,
                               .keys = realm->row.keys,
                               .keys_n = realm->row.keys_n,
                               .queues = realm->row.queues,
                               .queues_n = realm->row.queues_n,
                               .roles = realm->row.roles,
                               .roles_n = realm->row.roles_n,
                               .digest = rs->snapshot.digest,
                               .count = rs->snapshot.count,
                               .restricted =
                                   rs->snapshot.has_withheld || rs->snapshot.has_unsupported,
                               .interval_ms = realm->row.interval_ms,
                               .holds_stacks = holds_stacks(c) || realm->row.interval_ms,
                               .forced = realm->row.forced,
                               .auto_failover = realm->row.auto_failover};
    struct arena mem = {0};
    struct buf out = {0};
    struct bridge third;

    if (realm->row.arbiter.len && bridge_rows_find(t, realm->row.arbiter, &third, &mem))
        msg.arbiter = third.row.cluster;

    bridge_realm_encode(&out, &msg);
    uint64_t hash = hash64(buf_bytes(&out));

    if (hash != rs->sent_hash || t->now_us >= next_heartbeat_us(rs, &realm->row)) {
        realm_data_attach(&msg, c, t, realm, bridge, &mem);
        buf_reset(&out);
        bridge_realm_encode(&out, &msg);
        for (const struct bridge_link *link = links->items; link < links->items + links->count;
             link++) {
            if (link->up && bytes_equal_str(bridge->name, link->name))
                bridge_link_send(t, link, WIRE_BRIDGE_REALM, &out);
        }
        rs->sent_hash = hash;
        rs->sent_us = t->now_us;
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* Cancels the handover if the other cluster stops repeating its request. */
static kith_time expire_handover(struct realm_sync *rs, const struct turn *t, struct realm *realm)
{
    if (!is_handover_requested(&realm->row)) {
        rs->takeover_request_us = rs->stopped_us = 0;
        return KITH_NEVER;
    }
    if (!rs->takeover_request_us) /* another gateway received the request */
        rs->takeover_request_us = t->now_us;
    if (t->now_us < rs->takeover_request_us + REALMS_REQUEST_TTL)
        return rs->takeover_request_us + REALMS_REQUEST_TTL;
    realm->row.handing_over = realm->row.forced = false;
    realm->row.handover = (struct ulid){0};
    return KITH_NEVER;
}

static const char *find_abort_reason(const struct context *c, const struct turn *t,
                                     const struct realm *realm, struct arena *mem)
{
    struct takeover_obstacles obstacles = takeover_check(c, t, realm, mem);
    int64_t verified_ms = realm_data_verified_ms(c, realm);

    if (obstacles.count && !realm->row.forced)
        return arena_str(mem, obstacles.items[0]);
    if (verified_ms && t->wall_us / KITH_MS - REALMS_TAKEOVER_TIMEOUT / KITH_MS > verified_ms)
        return "the other cluster did not stop, or its last writes did not arrive in time";
    return NULL;
}

/* Aborts a requested takeover that makes no progress. Otherwise it would start unexpectedly whenever the clusters
 * reconnect. */
static void expire_takeover(const struct context *c, const struct turn *t, struct realm *realm,
                            bool disconnected)
{
    struct arena *mem = &t->out->mem;

    if (!realm->row.wants_takeover)
        return;
    const char *why =
        disconnected ? "the other cluster stopped responding" : find_abort_reason(c, t, realm, mem);

    if (!why)
        return;
    realm->row.wants_takeover = realm->row.forced = false;
    realm->row.why = wire_text_clip(
        bytes_str(arena_printf(mem, "the takeover was aborted: %s", why)), REALM_ROW_WHY_MAX);
}

/* Without a live gateway, another host has to stop the realm when its votes expire. */
static bool is_in_charge(const struct context *c, const struct bridge *bridge)
{
    const struct members *members = c->catalog.members;
    const struct member *first = NULL;

    if (gateways_is_candidate(members, &c->self))
        return gateways_rank(members, bridge->name, &c->self) == 0;
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (gateways_is_candidate(members, &m->id))
            return false;
        if (!first && m->state == MEMBER_STATE_ALIVE)
            first = m;
    }
    return first && ulid_equal(&first->id, &c->self);
}

static kith_time reconcile_realm(struct realm_sync *rs, struct bridges *b, struct context *c,
                                 struct turn *t, struct realm *realm, const struct bridge *bridge,
                                 const struct bridge_link *up)
{
    bool is_top_gateway = is_in_charge(c, bridge);
    bool handed_over = realm->row.active && rs->has_remote_state && !rs->remote_active &&
                       rs->remote_epoch == realm->row.epoch;
    kith_time at_us = is_top_gateway ? drills_reconcile(c, t, realm) : KITH_NEVER;

    if (is_top_gateway)
        at_us = kith_time_min(
            at_us, realm_vote_reconcile(&rs->votes, b, c, t, realm, bridge, handed_over));
    if (is_top_gateway && realm->row.awaits_volumes) {
        realm_data_finish_takeover(c, realm);
        at_us = kith_time_min(at_us, t->now_us + REALMS_HANDOVER_HEARTBEAT);
    }
    /* Connected hosts do the rest. If no host is connected, the top-ranked gateway handles the timeouts. */
    if (!up && (!is_top_gateway || bridge_state_is_up(t, c->catalog.members, bridge->name)))
        return at_us;
    at_us = kith_time_min(at_us, expire_handover(rs, t, realm));

    expire_takeover(c, t, realm, /* disconnected= */ !up);
    if (!up)
        return kith_time_min(at_us, update_sync_status(rs, t, realm, /* up= */ false));
    rs->needs_scan = rs->needs_scan || t->now_us >= rs->scanned_us + REALMS_RESCAN_INTERVAL;
    if (rs->needs_scan && t->now_us >= realm_sync_scan_at(rs))
        realm_sync_scan(rs, c, t, realm, bridge,
                        is_top_gateway && realm->row.active && !realm->row.catching_up ? up : NULL);
    else if (rs->needs_scan)
        at_us = kith_time_min(at_us, realm_sync_scan_at(rs));
    if (!rs->needs_scan && rs->has_remote_state)
        realm->row.restricted =
            rs->snapshot.has_withheld || rs->snapshot.has_unsupported || rs->remote_withheld;
    if (is_handover_requested(&realm->row) && !realm->row.handing_over)
        realm->row.handing_over = is_standby_ready(rs, c, t, realm, /* final= */ false);
    if (realm->row.handing_over)
        at_us = kith_time_min(at_us, finish_handover(rs, c, t, realm));
    if (!rs->needs_scan && realm_sync_is_follower(rs, &realm->row))
        at_us = kith_time_min(at_us, realm_sync_catch_up(rs, t, realm, up));
    if (!rs->needs_scan)
        at_us = kith_time_min(at_us, update_sync_status(rs, t, realm, /* up= */ true));
    send_state(rs, c, t, realm, bridge, b->links);
    return kith_time_min(at_us, next_heartbeat_us(rs, &realm->row));
}

kith_time realms_reconcile(struct bridges *b, struct context *c, struct turn *t,
                           const struct bridge *bridge, const struct bridge_link *up)
{
    struct realms *r = &b->realms;
    kith_time at_us = KITH_NEVER;
    struct arena mem = {0};
    struct row row = {0};
    struct realm list[REALMS_MAX]; /* a snapshot, since the loop below writes the rows */
    uint32_t n = 0;

    while (n < REALMS_MAX && realm_rows_next(t->state, &row, &list[n], &mem))
        n += bytes_equal(list[n].row.bridge, bridge->name);
    for (uint32_t i = 0; i < n; i++) {
        at_us = kith_time_min(at_us, reconcile_realm(ensure_realm_sync(r, list[i].name), b, c, t,
                                                     &list[i], bridge, up));
        (void)realms_put(c, t, &list[i]); /* usually unchanged */
    }
    arena_deinit(&mem);
    return at_us;
}
