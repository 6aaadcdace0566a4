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

kith_time realms_touch(struct realms *r)
{
    kith_time at_us = KITH_NEVER;

    for (uint32_t i = 0; i < r->count; i++) {
        r->works[i].stale = true;
        at_us = kith_time_min(at_us, realm_work_look_at(&r->works[i]));
    }
    return at_us;
}

static struct realm_work *work_of(struct realms *r, struct bytes name)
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

struct ballots *realms_ballot(struct realms *r, struct bytes name)
{
    return &work_of(r, name)->ballot;
}

int realms_put(struct context *c, struct turn *t, const struct realm *realm)
{
    uint64_t held = state_major(t->state, TABLE_ID_REALM, realm->name);
    struct buf value = {0};

    realm_row_encode(&value, &realm->row);
    int result = context_put(c, t, TABLE_ID_REALM, realm->name, buf_bytes(&value),
                             realm->row.epoch > held ? realm->row.epoch : held);

    buf_deinit(&value);
    return result;
}

/* ---- active and standby roles ---- */

/* Whether local services, keys or roles already match the realm. They must not be mistaken for replicas. */
static bool is_taken(struct realm_work *w, const struct context *c, const struct turn *t,
                     const struct realm *of, const struct bridge *with)
{
    copies_make(&w->copies, c, t, of, with);
    w->stale = true;
    return w->copies.count > 0;
}

/* The active cluster chooses the third voting cluster, whose bridge may have another name here. */
static void learn_third(struct turn *t, struct realm_row *r, const struct bridge_realm *says,
                        struct arena *mem)
{
    struct bridge third;

    r->armed = says->armed;
    r->third = (struct bytes){0};
    if (ulid_is_zero(&says->third))
        return;
    if (bridge_rows_of_cluster(t, &says->third, &third, mem))
        r->third = third.name;
    else
        r->why = bytes_str("the voting cluster has no bridge to this one: create one");
}

void realm_seize(struct realm_row *r, const struct turn *t)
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
static void take_contents(struct realm_row *r, const struct bridge_realm *says)
{
    r->services = says->services;
    r->services_n = says->services_n;
    r->keys = says->keys;
    r->keys_n = says->keys_n;
    r->queues = says->queues;
    r->queues_n = says->queues_n;
    r->roles = says->roles;
    r->roles_n = says->roles_n;
}

/* The other cluster has a higher epoch: it became active, or handed over to this cluster. */
static void follow(struct realm_work *w, struct context *c, struct turn *t, struct realm *of,
                   const struct bridge *with, const struct bridge_realm *says)
{
    struct realm_row *r = &of->row;
    bool first = r->epoch == 0;

    take_contents(r, says);
    if (first && is_taken(w, c, t, of, with)) {
        r->services_n = r->keys_n = r->queues_n = r->roles_n = 0;
        r->why = bytes_str(
            "this cluster already has services, keys or roles with these names: rename or remove them first");
        return;
    }
    r->epoch = says->epoch;
    r->active = r->waits = !says->active;
    r->fence = (says->fence > r->fence ? says->fence : r->fence) + (r->active ? REALMS_FENCE : 0);
    r->wants = r->yields = r->equal = false;
    r->as_of_ms = first || r->active ? 0 : says->as_of_ms;
    r->since_ms = t->wall_us / KITH_MS;
    r->why = (struct bytes){0};
    effect_log(t->out, LOG_INFO_, "realm " BYTES_FMT ": %s", BYTES_ARG(of->name),
               r->active ? "this cluster takes over as soon as it has everything"
                         : "the other cluster is the active one");
}

static void hear(struct realm_work *w, struct context *c, struct turn *t, struct realm *of,
                 const struct bridge *with, const struct bridge_realm *says, struct arena *mem)
{
    struct realm_row *r = &of->row;

    if (says->epoch > r->epoch) {
        follow(w, c, t, of, with, says);
        if (r->epoch == says->epoch)
            learn_third(t, r, says, mem);
    } else if (says->epoch == r->epoch && r->active && says->active) {
        r->why = bytes_str(
            "both clusters are configured as active: remove the realm in the cluster that should be the standby, and recreate it there as standby");
    } else if (says->epoch == r->epoch && r->active && !r->waits) {
        r->yields = r->yields || (says->wants && !r->kept);
        w->wanted_us = says->wants ? t->now_us : w->wanted_us;
    } else if (says->epoch == r->epoch && says->active) {
        take_contents(r, says);
        r->fence = says->fence > r->fence ? says->fence : r->fence;
        learn_third(t, r, says, mem);
    }
}

void realms_hear(struct realms *r, struct context *c, struct turn *t,
                 const struct bridge_link *from, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_realm says;
    struct wire_error err;
    struct bridge with;
    struct realm of;

    if (!bridge_realm_decode(&says, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(from->name), &with, &mem) &&
        realm_rows_find(t->state, says.name, &of, &mem) && bytes_equal(of.row.bridge, with.name)) {
        struct realm_work *w = work_of(r, of.name);

        hear(w, c, t, &of, &with, &says, &mem);
        (void)realms_put(c, t, &of); /* usually unchanged */
        w->heard = true;
        w->heard_us = t->now_us;
        w->active = says.active;
        w->waits = says.waits;
        w->kept = says.kept;
        w->epoch = says.epoch;
        w->digest = says.digest;
    }
    arena_deinit(&mem);
}

static bool anything_runs(const struct context *c, const struct realm_row *r)
{
    struct service *s;

    SERVICES_FOREACH(s, &c->catalog)
    {
        if (s->known && realm_has(r, s->row.name) && service_running(&c->catalog, s))
            return true;
    }
    return false;
}

/* Completes a planned handover REALMS_QUIESCE after the realm's last instance has stopped. */
static kith_time yield(struct realm_work *w, struct context *c, struct turn *t, struct realm *of)
{
    if (anything_runs(c, &of->row)) {
        w->still_us = 0;
        return KITH_NEVER;
    }
    if (!w->still_us)
        w->still_us = t->now_us;
    if (t->now_us < w->still_us + REALMS_STILL)
        return w->still_us + REALMS_STILL;
    of->row.epoch++;
    of->row.active = of->row.yields = false;
    of->row.as_of_ms = t->wall_us / KITH_MS;
    w->still_us = 0;
    effect_log(t->out, LOG_INFO_, "realm " BYTES_FMT ": handed over to the other cluster",
               BYTES_ARG(of->name));
    return KITH_NEVER;
}

void realms_told(struct realms *r, struct context *c, struct turn *t,
                 const struct bridge_link *from, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_copy_told says;
    struct wire_error err;
    struct bridge with;
    struct realm of;

    if (!bridge_copy_told_decode(&says, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(from->name), &with, &mem) &&
        realm_rows_find(t->state, says.realm, &of, &mem) && bytes_equal(of.row.bridge, with.name) &&
        realm_work_takes(work_of(r, of.name), &of.row))
        realm_work_told(work_of(r, of.name), c, t, &of, &with, &says);
    arena_deinit(&mem);
}

/* ---- periodic work ---- */

/* Updates the row's `equal` flag. A difference is reported only if it lasts for AGREEMENT_LAG. */
static kith_time note_equal(struct realm_work *w, const struct turn *t, struct realm *of, bool up)
{
    bool equal = up && w->heard && w->epoch == of->row.epoch && !of->row.kept &&
                 agreement_has(&w->agreement, w->digest, t->now_us);
    kith_time since_us = up || !w->heard ? t->now_us : w->heard_us, at_us;

    if (agreement_changes(&w->agreement, equal, of->row.equal, since_us, t->now_us, &at_us)) {
        of->row.equal = equal;
        of->row.whole = of->row.whole || equal;
        of->row.since_ms =
            (t->wall_us - (equal ? 0 : t->now_us - w->agreement.broken_us)) / KITH_MS;
    }
    return at_us;
}

static void say(struct realm_work *w, struct turn *t, const struct realm *of,
                const struct bridge_link *up)
{
    struct bridge_realm says = {.name = of->name,
                                .epoch = of->row.epoch,
                                .active = of->row.active,
                                .wants = of->row.wants,
                                .waits = of->row.waits,
                                .as_of_ms = of->row.as_of_ms,
                                .fence = of->row.fence,
                                .services = of->row.services,
                                .services_n = of->row.services_n,
                                .keys = of->row.keys,
                                .keys_n = of->row.keys_n,
                                .queues = of->row.queues,
                                .queues_n = of->row.queues_n,
                                .roles = of->row.roles,
                                .roles_n = of->row.roles_n,
                                .digest = w->copies.digest,
                                .count = w->copies.count,
                                .kept = w->copies.kept,
                                .armed = of->row.armed};
    struct arena mem = {0};
    struct buf out = {0};
    struct bridge third;

    if (of->row.third.len && bridge_rows_find(t, of->row.third, &third, &mem))
        says.third = third.row.cluster;

    bridge_realm_encode(&out, &says);
    uint64_t hash = hash64(buf_bytes(&out));

    if (hash != w->said || t->now_us >= w->said_us + REALMS_BEAT) {
        bridge_link_send(t, up, WIRE_BRIDGE_REALM, &out);
        w->said = hash;
        w->said_us = t->now_us;
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* Cancels the handover if the other cluster stops repeating its request. */
static kith_time go_on(struct realm_work *w, const struct turn *t, struct realm *of)
{
    if (!of->row.yields) {
        w->wanted_us = 0;
        return KITH_NEVER;
    }
    if (!w->wanted_us) /* another gateway received the request */
        w->wanted_us = t->now_us;
    of->row.yields = t->now_us < w->wanted_us + REALMS_SILENT;
    return of->row.yields ? w->wanted_us + REALMS_SILENT : KITH_NEVER;
}

/* Aborts a requested takeover that makes no progress. Otherwise it would start unexpectedly whenever the clusters
 * reconnect. */
static void give_up(const struct turn *t, struct realm *of, bool silent)
{
    if (!of->row.wants || (!silent && t->wall_us <= of->row.asked_ms * KITH_MS + REALMS_ASKED))
        return;
    of->row.wants = false;
    of->row.why =
        bytes_str(silent ? "the takeover was aborted: the other cluster stopped responding"
                         : "the takeover was aborted: the other cluster did not stop");
}

static kith_time settle(struct realm_work *w, struct bridges *b, struct context *c, struct turn *t,
                        struct realm *of, const struct bridge *with, const struct bridge_link *up)
{
    bool first = gateways_rank(c->catalog.members, with->name, &c->self) == 0;

    bool handed = of->row.active && w->heard && !w->active && w->epoch == of->row.epoch;
    kith_time at_us = first ? drills_settle(c, t, of) : KITH_NEVER;

    if (first)
        at_us = kith_time_min(at_us, ballot_settle(&w->ballot, b, c, t, of, with, handed));

    if (!up && (!first || bridge_state_any(t, c->catalog.members, with->name)))
        return at_us;
    at_us = kith_time_min(at_us, go_on(w, t, of));

    give_up(t, of, /* silent= */ !up);
    if (!up)
        return kith_time_min(at_us, note_equal(w, t, of, /* up= */ false));
    w->stale = w->stale || t->now_us >= w->made_us + REALMS_VERIFY;
    if (w->stale && t->now_us >= realm_work_look_at(w))
        realm_work_look(w, c, t, of, with, first && of->row.active && !of->row.waits ? up : NULL);
    else if (w->stale)
        at_us = kith_time_min(at_us, realm_work_look_at(w));
    if (!w->stale && w->heard)
        of->row.kept = w->copies.kept || w->kept;
    if (of->row.yields)
        at_us = kith_time_min(at_us, yield(w, c, t, of));
    if (!w->stale && realm_work_takes(w, &of->row))
        at_us = kith_time_min(at_us, realm_work_follow(w, t, of, up));
    if (!w->stale)
        at_us = kith_time_min(at_us, note_equal(w, t, of, /* up= */ true));
    say(w, t, of, up);
    return kith_time_min(at_us, w->said_us + REALMS_BEAT);
}

kith_time realms_settle(struct bridges *b, struct context *c, struct turn *t,
                        const struct bridge *with, const struct bridge_link *up)
{
    struct realms *r = &b->realms;
    kith_time at_us = KITH_NEVER;
    struct arena mem = {0};
    struct row row = {0};
    struct realm list[REALMS_MAX]; /* a snapshot, since the loop below writes the rows */
    uint32_t n = 0;

    while (n < REALMS_MAX && realm_rows_next(t->state, &row, &list[n], &mem))
        n += bytes_equal(list[n].row.bridge, with->name);
    for (uint32_t i = 0; i < n; i++) {
        at_us = kith_time_min(at_us, settle(work_of(r, list[i].name), b, c, t, &list[i], with, up));
        (void)realms_put(c, t, &list[i]); /* usually unchanged */
    }
    arena_deinit(&mem);
    return at_us;
}
