#include "core/control/federation/standby/realms.h"

#include "core/control/catalog/service_status.h"
#include "core/control/common/context.h"
#include "core/control/federation/bridge_links.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/bridges.h"
#include "core/control/federation/gateways.h"
#include "core/control/federation/standby/drills.h"
#include "core/control/federation/standby/realm_work.h"
#include "core/state/hash.h"
#include "lib/base/mem.h"

#include <string.h>

void realms_deinit(struct realms *r)
{
    for (uint32_t i = 0; i < r->count; i++) {
        realm_work_deinit(&r->works[i]);
    }
    mem_free(r->works);
}

kith_time realms_invalidate(struct realms *r)
{
    kith_time at_us = KITH_NEVER;

    for (uint32_t i = 0; i < r->count; i++) {
        r->works[i].stale = true;
        at_us = kith_time_min(at_us, realm_work_scan_at(&r->works[i]));
    }
    return at_us;
}

static struct realm_work *ensure_work(struct realms *r, struct bytes name)
{
    uint32_t i = 0;

    while (i < r->count && !bytes_equal(r->works[i].name, name))
        i++;
    if (i == r->count) {
        r->works = mem_grow(r->works, ++r->count, sizeof(*r->works));
        r->works[i] = (struct realm_work){.name = bytes_of(mem_copy(name.data, name.len), name.len),
                                          .stale = true};
    }
    return &r->works[i];
}

struct ballots *realms_ensure_ballots(struct realms *r, struct bytes name)
{
    return &ensure_work(r, name)->ballot;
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

/* Whether local services, keys or roles already match the realm. They must not be mistaken for replicas. */
static bool has_local_rows(struct realm_work *w, const struct context *c, const struct turn *t,
                           const struct realm *realm, const struct bridge *bridge)
{
    copies_collect(&w->copies, c, t, realm, bridge);
    w->stale = true;
    return w->copies.count > 0;
}

/* The active cluster chooses the arbiter (the third voting cluster), whose bridge may have another name here. */
static void update_third_voter(struct turn *t, struct realm_row *r, const struct bridge_realm *msg,
                               struct arena *mem)
{
    struct bridge third;

    r->armed = msg->armed;
    r->third = (struct bytes){0};
    if (ulid_is_zero(&msg->third))
        return;
    if (bridge_rows_find_cluster(t, &msg->third, &third, mem))
        r->third = third.name;
    else
        r->why = bytes_str("the voting cluster has no bridge to this one: create one");
}

void realm_force_active(struct realm_row *r, const struct turn *t)
{
    int64_t now_ms = t->wall_us / KITH_MS;

    if (!r->active) {
        r->as_of_ms = r->equal ? now_ms - AGREEMENT_LAG / KITH_MS : r->since_ms;
        r->epoch++;
        r->fence += REALMS_FENCE;
    }
    r->active = true;
    r->wants = r->waits = r->equal = r->lapsed = false;
    r->why = (struct bytes){0};
    r->since_ms = now_ms;
}

/* The active cluster defines the realm's contents. */
static void copy_contents(struct realm_row *r, const struct bridge_realm *msg)
{
    r->services = msg->services;
    r->services_n = msg->services_n;
    r->keys = msg->keys;
    r->keys_n = msg->keys_n;
    r->queues = msg->queues;
    r->queues_n = msg->queues_n;
    r->roles = msg->roles;
    r->roles_n = msg->roles_n;
}

/* The other cluster has a higher epoch: it became active, or handed over to this cluster. */
static void adopt_epoch(struct realm_work *w, struct context *c, struct turn *t,
                        struct realm *realm, const struct bridge *bridge,
                        const struct bridge_realm *msg)
{
    struct realm_row *r = &realm->row;
    bool first = r->epoch == 0;

    copy_contents(r, msg);
    if (first && has_local_rows(w, c, t, realm, bridge)) {
        r->services_n = r->keys_n = r->queues_n = r->roles_n = 0;
        r->why = bytes_str(
            "this cluster already has services, keys or roles with these names: rename or remove them first");
        return;
    }
    r->epoch = msg->epoch;
    r->active = r->waits = !msg->active;
    r->fence = (msg->fence > r->fence ? msg->fence : r->fence) + (r->active ? REALMS_FENCE : 0);
    r->wants = r->yields = r->equal = false;
    r->as_of_ms = first || r->active ? 0 : msg->as_of_ms;
    r->since_ms = t->wall_us / KITH_MS;
    r->why = (struct bytes){0};
    effect_log(t->out, LOG_INFO_, "realm " BYTES_FMT ": %s", BYTES_ARG(realm->name),
               r->active ? "this cluster takes over as soon as it has everything"
                         : "the other cluster is the active one");
}

/* Merges the other cluster's state into the realm's row. The flags: `wants`, the standby requests a takeover;
 * `yields`, the active cluster is handing over; `waits`, the new active cluster is still fetching rows; `kept`, a
 * residency rule withholds part of the realm. */
static void apply_remote_state(struct realm_work *w, struct context *c, struct turn *t,
                               struct realm *realm, const struct bridge *bridge,
                               const struct bridge_realm *msg, struct arena *mem)
{
    struct realm_row *r = &realm->row;

    if (msg->epoch > r->epoch) {
        adopt_epoch(w, c, t, realm, bridge, msg);
        if (r->epoch == msg->epoch)
            update_third_voter(t, r, msg, mem);
    } else if (msg->epoch == r->epoch && r->active && msg->active) {
        r->why = bytes_str(
            "both clusters are configured as active: remove the realm in the cluster that should be the standby, and recreate it there as standby");
    } else if (msg->epoch == r->epoch && r->active && !r->waits) {
        r->yields = r->yields || (msg->wants && !r->kept);
        w->takeover_asked_us = msg->wants ? t->now_us : w->takeover_asked_us;
    } else if (msg->epoch == r->epoch && msg->active) {
        copy_contents(r, msg);
        r->fence = msg->fence > r->fence ? msg->fence : r->fence;
        update_third_voter(t, r, msg, mem);
    }
}

void realms_on_state(struct realms *r, struct context *c, struct turn *t,
                     const struct bridge_link *from, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_realm msg;
    struct wire_error err;
    struct bridge bridge;
    struct realm realm;

    if (!bridge_realm_decode(&msg, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(from->name), &bridge, &mem) &&
        realm_rows_find(t->state, msg.name, &realm, &mem) &&
        bytes_equal(realm.row.bridge, bridge.name)) {
        struct realm_work *w = ensure_work(r, realm.name);

        apply_remote_state(w, c, t, &realm, &bridge, &msg, &mem);
        (void)realms_put(c, t, &realm); /* usually unchanged */
        w->received = true;
        w->received_us = t->now_us;
        w->active = msg.active;
        w->fetching = msg.waits;
        w->withheld = msg.kept;
        w->epoch = msg.epoch;
        w->digest = msg.digest;
    }
    arena_deinit(&mem);
}

static bool has_running_instance(const struct context *c, const struct realm_row *r)
{
    struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        if (s->known && realm_has_service(r, s->row.name) && service_count_running(&c->catalog, s))
            return true;
    }
    return false;
}

/* Completes a planned handover REALMS_QUIESCE after the realm's last instance has stopped. */
static kith_time finish_handover(struct realm_work *w, struct context *c, struct turn *t,
                                 struct realm *realm)
{
    if (has_running_instance(c, &realm->row)) {
        w->stopped_us = 0;
        return KITH_NEVER;
    }
    if (!w->stopped_us)
        w->stopped_us = t->now_us;
    if (t->now_us < w->stopped_us + REALMS_QUIESCE)
        return w->stopped_us + REALMS_QUIESCE;
    realm->row.epoch++;
    realm->row.active = realm->row.yields = false;
    realm->row.as_of_ms = t->wall_us / KITH_MS;
    w->stopped_us = 0;
    effect_log(t->out, LOG_INFO_, "realm " BYTES_FMT ": handed over to the other cluster",
               BYTES_ARG(realm->name));
    return KITH_NEVER;
}

void realms_on_rows(struct realms *r, struct context *c, struct turn *t,
                    const struct bridge_link *from, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_copy_told msg;
    struct wire_error err;
    struct bridge bridge;
    struct realm realm;

    if (!bridge_copy_told_decode(&msg, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(from->name), &bridge, &mem) &&
        realm_rows_find(t->state, msg.realm, &realm, &mem) &&
        bytes_equal(realm.row.bridge, bridge.name) &&
        realm_work_is_follower(ensure_work(r, realm.name), &realm.row))
        realm_work_on_rows(ensure_work(r, realm.name), c, t, &realm, &bridge, &msg);
    arena_deinit(&mem);
}

/* ---- periodic work ---- */

/* Updates the row's `equal` flag, and `whole` (the copies were equal at least once). A difference is reported only
 * if it lasts for AGREEMENT_LAG. */
static kith_time update_equal(struct realm_work *w, const struct turn *t, struct realm *realm,
                              bool up)
{
    bool equal = up && w->received && w->epoch == realm->row.epoch && !realm->row.kept &&
                 agreement_has(&w->agreement, w->digest, t->now_us);
    kith_time since_us = up || !w->received ? t->now_us : w->received_us, at_us;

    if (agreement_update(&w->agreement, equal, realm->row.equal, since_us, t->now_us, &at_us)) {
        realm->row.equal = equal;
        realm->row.whole = realm->row.whole || equal;
        realm->row.since_ms =
            (t->wall_us - (equal ? 0 : t->now_us - w->agreement.diverged_us)) / KITH_MS;
    }
    return at_us;
}

static void send_state(struct realm_work *w, struct turn *t, const struct realm *realm,
                       const struct bridge_link *up)
{
    struct bridge_realm msg = {.name = realm->name,
                               .epoch = realm->row.epoch,
                               .active = realm->row.active,
                               .wants = realm->row.wants,
                               .waits = realm->row.waits,
                               .as_of_ms = realm->row.as_of_ms,
                               .fence = realm->row.fence,
                               .services = realm->row.services,
                               .services_n = realm->row.services_n,
                               .keys = realm->row.keys,
                               .keys_n = realm->row.keys_n,
                               .queues = realm->row.queues,
                               .queues_n = realm->row.queues_n,
                               .roles = realm->row.roles,
                               .roles_n = realm->row.roles_n,
                               .digest = w->copies.digest,
                               .count = w->copies.count,
                               .kept = w->copies.withheld,
                               .armed = realm->row.armed};
    struct arena mem = {0};
    struct buf out = {0};
    struct bridge third;

    if (realm->row.third.len && bridge_rows_find(t, realm->row.third, &third, &mem))
        msg.third = third.row.cluster;

    bridge_realm_encode(&out, &msg);
    uint64_t hash = hash64(buf_bytes(&out));

    if (hash != w->sent_hash || t->now_us >= w->sent_us + REALMS_HEARTBEAT) {
        bridge_link_send(t, up, WIRE_BRIDGE_REALM, &out);
        w->sent_hash = hash;
        w->sent_us = t->now_us;
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* Cancels the handover if the other cluster stops repeating its request. */
static kith_time expire_handover(struct realm_work *w, const struct turn *t, struct realm *realm)
{
    if (!realm->row.yields) {
        w->takeover_asked_us = 0;
        return KITH_NEVER;
    }
    if (!w->takeover_asked_us) /* another gateway received the request */
        w->takeover_asked_us = t->now_us;
    realm->row.yields = t->now_us < w->takeover_asked_us + REALMS_SILENCE_TIMEOUT;
    return realm->row.yields ? w->takeover_asked_us + REALMS_SILENCE_TIMEOUT : KITH_NEVER;
}

/* Aborts a requested takeover that makes no progress. Otherwise it would start unexpectedly whenever the clusters
 * reconnect. */
static void expire_takeover(const struct turn *t, struct realm *realm, bool silent)
{
    if (!realm->row.wants ||
        (!silent && t->wall_us <= realm->row.asked_ms * KITH_MS + REALMS_TAKEOVER_TIMEOUT))
        return;
    realm->row.wants = false;
    realm->row.why =
        bytes_str(silent ? "the takeover was aborted: the other cluster stopped responding"
                         : "the takeover was aborted: the other cluster did not stop");
}

static kith_time reconcile_realm(struct realm_work *w, struct bridges *b, struct context *c,
                                 struct turn *t, struct realm *realm, const struct bridge *bridge,
                                 const struct bridge_link *up)
{
    bool is_first_gateway = gateways_rank(c->catalog.members, bridge->name, &c->self) == 0;

    bool handed_over =
        realm->row.active && w->received && !w->active && w->epoch == realm->row.epoch;
    kith_time at_us = is_first_gateway ? drills_reconcile(c, t, realm) : KITH_NEVER;

    if (is_first_gateway)
        at_us =
            kith_time_min(at_us, ballot_reconcile(&w->ballot, b, c, t, realm, bridge, handed_over));

    /* Connected hosts do the rest. If no host is connected, the top-ranked gateway handles the timeouts. */
    if (!up && (!is_first_gateway || bridge_state_is_up(t, c->catalog.members, bridge->name)))
        return at_us;
    at_us = kith_time_min(at_us, expire_handover(w, t, realm));

    expire_takeover(t, realm, /* silent= */ !up);
    if (!up)
        return kith_time_min(at_us, update_equal(w, t, realm, /* up= */ false));
    w->stale = w->stale || t->now_us >= w->scanned_us + REALMS_RESCAN_INTERVAL;
    if (w->stale && t->now_us >= realm_work_scan_at(w))
        realm_work_scan(w, c, t, realm, bridge,
                        is_first_gateway && realm->row.active && !realm->row.waits ? up : NULL);
    else if (w->stale)
        at_us = kith_time_min(at_us, realm_work_scan_at(w));
    if (!w->stale && w->received)
        realm->row.kept = w->copies.withheld || w->withheld;
    if (realm->row.yields)
        at_us = kith_time_min(at_us, finish_handover(w, c, t, realm));
    if (!w->stale && realm_work_is_follower(w, &realm->row))
        at_us = kith_time_min(at_us, realm_work_catch_up(w, t, realm, up));
    if (!w->stale)
        at_us = kith_time_min(at_us, update_equal(w, t, realm, /* up= */ true));
    send_state(w, t, realm, up);
    return kith_time_min(at_us, w->sent_us + REALMS_HEARTBEAT);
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
        at_us = kith_time_min(
            at_us, reconcile_realm(ensure_work(r, list[i].name), b, c, t, &list[i], bridge, up));
        (void)realms_put(c, t, &list[i]); /* usually unchanged */
    }
    arena_deinit(&mem);
    return at_us;
}
