#include "core/control/placement/vacancy.h"

#include "core/control/catalog/stopping.h"
#include "core/control/placement/hold.h"
#include "lib/base/hlc.h"
#include "lib/base/mem.h"

static void again_at(struct place *p, kith_time at_us)
{
    p->at_us = kith_time_min(p->at_us, at_us);
}

void vacancy_joined(struct place *p, const struct turn *t)
{
    if (t->now_us >= p->joined_us + PLACE_HOLD)
        p->joining_from_us = t->now_us;
    p->joined_us = t->now_us;
    p->joined_ms = t->wall_us / KITH_MS;
    p->contests_n = 0;
}

/* Just after a join, this host may lack rows that others have. Services created since the join are exempt. */
static bool on_hold(struct place *p, const struct turn *t, const struct vacancy *v)
{
    kith_time until_us =
        kith_time_min(p->joined_us + PLACE_HOLD, p->joining_from_us + PLACE_HOLD_MAX);

    if (t->now_us >= until_us || ulid_ms(&v->service->id) > p->joined_ms)
        return false;
    again_at(p, until_us);
    return true;
}

/* ---- conflicts between coordinators ---- */

static struct contest *find_contest(const struct place *p, const struct vacancy *v)
{
    for (size_t k = 0; k < p->contests_n; k++) {
        struct contest *c = &p->contests[k];

        if (ulid_equal(&c->service, &v->service->id) && slot_compare(&c->slot, &v->slot) == 0)
            return c;
    }
    return NULL;
}

void vacancy_contest(struct place *p, const struct vacancy *v)
{
    struct contest *c = find_contest(p, v);

    if (!c && p->contests_n < CONTESTS_MAX) {
        p->contests = mem_grow(p->contests, p->contests_n + 1, sizeof(*p->contests));
        c = &p->contests[p->contests_n++];
        *c = (struct contest){.service = v->service->id, .slot = v->slot};
    }
    if (c && c->times < CONTEST_MAX)
        c->times++;
}

static kith_time decided_us(const struct placement *p)
{
    struct row row;

    content_read(p->content, &row);
    return hlc_wall_us(row.version.minor);
}

/* Whether another coordinator decided too recently to be overridden. Without this delay, two coordinators that
 * disagree would overwrite each other as fast as rows replicate. */
static bool is_contested(struct place *p, const struct catalog *c, const struct turn *t,
                         const struct vacancy *v, unsigned doublings)
{
    const struct placement *former = v->former;
    kith_time wait_us = PLACE_CONTEST << doublings;

    if (!former || ulid_is_zero(&former->row.node) ||
        ulid_equal(&former->row.coordinator, &c->self))
        return false;
    kith_time age_us = t->wall_us - decided_us(former);

    if (age_us < 0 || age_us >= wait_us)
        return false;
    again_at(p, t->now_us + wait_us - age_us);
    return true;
}

/* ---- slots without a running instance ---- */

/* Probes a lost host, and then the instance's port if it has one. *ret_sure is set if a refusal proves that the
 * instance is gone. It does not if the host announced a restart and the service has no health check, since the
 * instance may never have listened. */
static enum answer ask(struct place *p, struct turn *t, const struct member *host,
                       const struct instance *i, bool checked, bool *ret_sure)
{
    enum answer answer = lost_ask(&p->lost, t, host, (struct bytes){0}, /* port= */ 0, &p->at_us);
    const struct lost_host *lost = lost_find(&p->lost, &host->id);
    struct arena mem = {0};

    /* There is no process yet, or another machine has replaced the host. */
    *ret_sure = !i || i->state == INSTANCE_STATE_PENDING || (lost && lost->replaced);
    if ((answer != ANSWER_ACCEPTS && answer != ANSWER_REFUSES) || !i || !i->ports_n ||
        i->state != INSTANCE_STATE_RUNNING)
        return answer;
    const struct instance_row *says = instance_says(i, &mem);
    enum answer own = lost_ask(&p->lost, t, host, says->addr, says->ports[0].port, &p->at_us);

    arena_deinit(&mem);
    *ret_sure = own == ANSWER_REFUSES && (checked || !host->restarting);
    return own == ANSWER_SILENCE ? ANSWER_REFUSES : own; /* a firewall may block that port */
}

/* For a slot on a lost host: returns true once the slot may be placed elsewhere. */
static bool is_silent_for_good(struct place *p, const struct catalog *c, struct turn *t,
                               const struct member *host, const struct instance *i,
                               struct vacancy *v)
{
    const struct lost_host *lost = lost_find(&p->lost, &host->id);
    const struct service_spec *spec = service_spec(c, v->service);
    kith_time lost_us = lost ? lost->lost_us : t->now_us, until_us;
    bool sure, checked = spec && spec->check.kind != CHECK_KIND_NONE;

    switch (ask(p, t, host, i, checked, &sure)) {
    case ANSWER_AWAITED:
        return false;
    case ANSWER_ACCEPTS:
        v->why = "it responds, and only its host's daemon is down";
        if (i && i->state == INSTANCE_STATE_RUNNING && !host->restarting &&
            !placement_answers(c, v->former))
            v->kind = VACANCY_ANSWERS;
        return false;
    case ANSWER_REFUSES:
        v->why = sure ? "it is gone from its host" : "its host's daemon did not come back";
        until_us = sure ? t->now_us : lost_us + VACANCY_BACK;
        if (!sure && host->restarting)
            until_us = KITH_NEVER; /* rechecked when the host is no longer restarting */
        break;
    default:
        v->why = "its host is gone";
        until_us = lost_is_half(&p->lost, t, c->members, &host->id, &p->at_us)
                       ? t->now_us
                       : lost_us + VACANCY_ALONE;
        break;
    }
    if (t->now_us < until_us)
        again_at(p, until_us);
    return t->now_us >= until_us;
}

/* The instance was meant to take over this slot, but serves another slot whose placement also names it. */
static bool is_elsewhere(const struct catalog *c, const struct instance *i, const struct slot *slot)
{
    return i && !instance_is_of(i, slot) && instance_placed(c, i);
}

kith_time vacancy_unheard_wait(const struct place *p, kith_time age_us, kith_time now_us)
{
    if (age_us < VACANCY_UNHEARD)
        return kith_time_min(VACANCY_UNHEARD - age_us, VACANCY_UNHEARD);
    kith_time until_us = p->surge_until_us == 0 ? 0 : p->surge_until_us + VACANCY_UNHEARD;

    if (now_us >= until_us || age_us >= VACANCY_UNHEARD_SURGE)
        return 0;
    return kith_time_min(VACANCY_UNHEARD_SURGE - age_us, until_us - now_us);
}

/* The host is alive but has not reported the instance in time. A stalled disk, for example, blocks all its reports. */
static bool is_unheard(struct place *p, const struct turn *t, struct vacancy *v)
{
    kith_time wait_us = vacancy_unheard_wait(p, t->wall_us - decided_us(v->former), t->now_us);

    if (v->slot.len == SLOT_NODE_LEN || on_hold(p, t, v))
        return false;
    if (wait_us > 0) {
        again_at(p, t->now_us + wait_us);
        return false;
    }
    v->why = "its host does not start it";
    avoid_host(&p->avoids, v->former, AVOID_FAILED, t->now_us);
    return true;
}

/* The placement is so new that the host's last report may predate it. */
static bool is_news(struct place *p, const struct turn *t, const struct placement *former)
{
    kith_time age_us = t->wall_us - decided_us(former);

    if (age_us < 0 || age_us >= VACANCY_NEWS)
        return false;
    again_at(p, t->now_us + VACANCY_NEWS - age_us);
    return true;
}

/* For a slot on a live host: whether that host has released the slot, or failed to run it. */
static bool is_given_back(struct place *p, const struct turn *t, const struct instance *i,
                          struct vacancy *v)
{
    kith_time wait_us = AVOID_FAILED;

    if (!i)
        return is_unheard(p, t, v);
    if (i->renews) {
        v->why = "its replacement starts before it stops";
        return true;
    }
    if (i->given_up && placement_moves(v->former)) {
        v->why = "it was sent to another host";
        /* Its data may bind it to a host that is leaving, which refuses each new instance at once. */
        return i->state != INSTANCE_STATE_REFUSED || !is_news(p, t, v->former);
    }
    if (i->given_up) {
        v->why = "its host is leaving";
        if (is_news(p, t, v->former))
            return false;
    } else if (i->state == INSTANCE_STATE_REFUSED) {
        v->why = "its host refused";
        wait_us = AVOID_REFUSED;
    } else if (i->state == INSTANCE_STATE_FAILED) {
        v->why = "it failed on its host";
    } else {
        return false;
    }
    avoid_host(&p->avoids, v->former, wait_us, t->now_us);
    return true;
}

/* After the lease expires its holder must have stopped, even if the host still responds and only its daemon is
 * stalled. */
static bool has_lapsed(struct place *p, const struct catalog *c, const struct turn *t,
                       struct vacancy *v)
{
    const struct service_spec *spec = service_spec(c, v->service);
    const struct lease_known *lease = leases_find(&c->leases, &v->service->id, &v->slot);
    kith_time over_us = lease_over_us(lease);

    if (!lease || !spec || spec->partition != PARTITION_QUORUM)
        return false;
    if (t->now_us < over_us) {
        again_at(p, over_us);
        return false;
    }
    v->why = "its lease was not renewed";
    return true;
}

/* A standby has taken over the volumes, so an instance still running on the previous host is useless. */
static bool has_failed_over(const struct catalog *c, struct vacancy *v)
{
    const struct volume *volume =
        c->volumes.pooled ? volumes_anchor(c, service_spec(c, v->service)) : NULL;

    if (!volume || !volume_is_pooled(volume) || ulid_equal(&volume->home, &v->former->row.node))
        return false;
    v->why = "its volume has failed over";
    return true;
}

static bool is_free(struct place *p, const struct catalog *c, struct turn *t, struct vacancy *v)
{
    const struct placement *former = v->former;

    if (!former || ulid_is_zero(&former->row.node)) {
        v->why = "the slot is new";
        return !on_hold(p, t, v);
    }
    const struct member *host = members_get(c->members, &former->row.node);
    const struct instance *i = catalog_placed(c, former);

    if (i && instance_done(i))
        return false;
    const struct volume *anchor =
        p->avoids.count && c->volumes.count ? volumes_anchor(c, service_spec(c, v->service)) : NULL;

    if (anchor && !ulid_equal(&anchor->home, &former->row.node))
        avoid_pardon(&p->avoids, former, &anchor->home);
    v->former_name = node_name(c, &former->row.node);
    v->why = "it serves another slot";
    /* Wait, or coordinator and host could swap two slots forever. */
    if (is_elsewhere(c, i, &v->slot))
        return !is_news(p, t, former);
    if (node_lives(c, &former->row.node))
        return is_given_back(p, t, i, v) &&
               (v->slot.len != SLOT_NODE_LEN || i->state == INSTANCE_STATE_REFUSED);
    if (v->slot.len == SLOT_NODE_LEN || on_hold(p, t, v))
        return false;
    v->why = "its host left";
    return !host || !host->row || host->forgotten || host->state == MEMBER_STATE_LEFT ||
           has_lapsed(p, c, t, v) || has_failed_over(c, v) ||
           is_silent_for_good(p, c, t, host, i, v);
}

/* Whether the slot is bound to a host that is down. */
static bool waits_for_data(struct place *p, const struct catalog *c, const struct turn *t,
                           const struct vacancy *v)
{
    struct ulid holder;

    return hold_binds(c, &p->lost, t, v->service, v->former, &holder, &p->at_us) &&
           !node_lives(c, &holder);
}

/* Finds an instance of the slot that still runs on the target of a move, because the slot has only just left that
 * host. */
static const struct instance *find_there(const struct vacancy *v)
{
    const struct sorted_list *all = service_instances(v->service);
    struct sorted_list_place at = instances_of_slot(all, &v->slot);
    const struct instance *i;

    if (!v->former || !placement_moves(v->former))
        return NULL;
    for (; (i = sorted_list_at(all, at)) != NULL && instance_is_of(i, &v->slot);
         at = sorted_list_next(all, at)) {
        if (i->state == INSTANCE_STATE_RUNNING && !i->renews &&
            ulid_equal(instance_node(i), &v->former->row.to))
            return i;
    }
    return NULL;
}

/* If the slot was withdrawn only briefly, finds its old instance, which has not been signalled to stop yet. */
static const struct instance *find_leaving(struct place *p, const struct catalog *c,
                                           const struct turn *t, struct vacancy *v)
{
    const struct service_spec *spec = service_spec(c, v->service);
    const struct instance *i;
    struct ulid holder;

    if (!spec || !v->former || !ulid_is_zero(&v->former->row.node))
        return NULL;
    kith_time age_us = t->wall_us - decided_us(v->former) + VACANCY_HEARD;

    if (age_us < 0 || age_us >= stopping_policy(spec).after_ms * KITH_MS)
        return NULL;
    i = stopping_find(c, v->service, &v->slot);
    if (!i || (hold_binds(c, &p->lost, t, v->service, v->former, &holder, &p->at_us) &&
               !ulid_equal(&holder, instance_node(i))))
        return NULL;
    v->why = "it keeps running: the slot is wanted again";
    return i;
}

/* The placed instance is stopping or has stopped, so that another host can take over its data (handing.h). */
static bool is_handed_over(const struct catalog *c, const struct placement *former)
{
    const struct instance *i = former && placement_moves(former) ? catalog_placed(c, former) : NULL;

    return i && node_lives(c, instance_node(i)) && !i->given_up &&
           (i->state == INSTANCE_STATE_STOPPING || i->state == INSTANCE_STATE_STOPPED);
}

void vacancy_look(struct place *p, const struct catalog *c, struct turn *t, struct vacancy *v)
{
    const struct instance *runs = slot_first(c, v->service, &v->slot);
    const struct contest *contest;

    v->kind = VACANCY_NONE;
    if (runs && !runs->given_up && !hold_has_moved_on(v->former, runs)) {
        if (is_handed_over(c, v->former) ||
            (v->former && ulid_equal(&v->former->row.instance, instance_id(runs))))
            return;
        contest = find_contest(p, v);
        v->runs = runs;
        v->why = "it runs there, and is healthy or older than the other instances of its slot";
        if (!on_hold(p, t, v) && !is_contested(p, c, t, v, contest ? contest->times : 0))
            v->kind = VACANCY_RUNS;
        return;
    }
    if (!is_free(p, c, t, v) || is_contested(p, c, t, v, 0))
        return;
    if (!waits_for_data(p, c, t, v)) {
        v->kind = VACANCY_FREE;
        v->runs = find_there(v);
        if (!v->runs)
            v->runs = find_leaving(p, c, t, v);
    } else if (v->former && placement_answers(c, v->former) && catalog_placed(c, v->former)) {
        v->kind = VACANCY_SILENT;
    }
}
