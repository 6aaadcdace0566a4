/* `kith messages bridge`: the loop of the service BUS_BRIDGE, and its lanes (bus_shovel.h). */
#include "base/mem.h"
#include "bus/replicator/bus_shovel.h"
#include "cmd/kith/ask.h"
#include "control/catalog/bus.h"
#include "state/hash.h"
#include "wire/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PLAN_US     (1 * KITH_SEC)
#define UNHEARD_MAX 10u /* plans that were asked for in vain: the daemon is another one by now */
#define IDLE_US     (20 * KITH_SEC) /* with nothing to do, after which the service removes itself */
#define LANES_MAX   (2 * PARCEL_PLAN_LANES_MAX_ITEMS)
#define REST_US     (4 * KITH_SEC)
#define TAKE_MAX    64 /* parcels in a row, before the lanes have their turn */

struct serving {
    struct shovel shovel;
    struct arena plan_mem;
    struct parcel_plan plan; /* in plan_mem */
    json_t *names;      /* of all streams, as the plan was asked for; NULL: none has come yet */
    json_t *looked;     /* of shovel_tidy(), */
    uint64_t looked_at; /* for the plan and names of this hash */
    bool tidy;
    kith_time plan_us, busy_us;
    unsigned unheard;
};

/* ---- lanes ---- */

struct lane *shovel_lane(struct shovel *s, enum parcel_lane kind, bool home, struct bytes bridge,
                         struct bytes name, bool make)
{
    struct lane *l = s->lanes;

    while (l && !(l->kind == kind && l->home == home && bytes_equal_str(bridge, l->bridge) &&
                  bytes_equal_str(name, l->name)))
        l = l->next;
    if (l || !make)
        return l;
    l = mem_alloc(sizeof(*l));
    *l = (struct lane){.next = s->lanes, .kind = kind, .home = home, .heard_us = ask_now()};
    snprintf(l->bridge, sizeof(l->bridge), BYTES_FMT, BYTES_ARG(bridge));
    snprintf(l->name, sizeof(l->name), BYTES_FMT, BYTES_ARG(name));
    if (home || kind == PARCEL_LANE_HANDOVER)
        snprintf(l->stream, sizeof(l->stream), "%s", l->name);
    else
        snprintf(l->stream, sizeof(l->stream), BYTES_FMT "@" BYTES_FMT "%s", BYTES_ARG(name),
                 BYTES_ARG(bridge), kind == PARCEL_LANE_STANDBY ? BUS_STANDBY : "");
    s->lanes = l;
    return l;
}

static unsigned count_lanes(const struct shovel *s)
{
    unsigned n = 0;

    for (const struct lane *l = s->lanes; l; l = l->next)
        n++;
    return n;
}

static void forget_lanes(struct shovel *s, bool all)
{
    for (struct lane **at = &s->lanes, *l; (l = *at);) {
        if (!all && !l->over) {
            at = &l->next;
            continue;
        }
        *at = l->next;
        mem_free(l->copying.twins);
        mem_free(l);
    }
}

static bool has_messages(const struct lane *l)
{
    return l->home == (l->kind == PARCEL_LANE_STREAM || l->kind == PARCEL_LANE_STANDBY);
}

static void carry(struct shovel *s, struct bytes bridge, const struct ulid *cluster,
                  const struct bridge_parcel *parcel)
{
    struct buf out = {0};

    bridge_parcel_encode(&out, parcel);
    ask_tell(
        s->k, WIRE_CARRY_PARCEL,
        &(struct carry_parcel){.bridge = bridge, .cluster = *cluster, .parcel = buf_bytes(&out)});
    buf_deinit(&out);
}

void shovel_post(struct shovel *s, const struct lane *l, struct bridge_parcel parcel)
{
    parcel.lane = l->kind;
    parcel.name = bytes_str(l->name);
    parcel.home = l->home;
    carry(s, bytes_str(l->bridge), &l->cluster, &parcel);
}

void shovel_trouble(struct lane *l, const char *why)
{
    uint64_t hash = why ? hash64(bytes_str(why)) : 0;

    if (hash != l->trouble)
        kith_tell("%s: %s", l->stream, why ? why : "replication has resumed");
    l->trouble = hash;
}

/* Who has a copy keeps asking for it, and so hears when it is withdrawn. */
static void ask_for_copy(struct shovel *s, struct lane *l)
{
    struct stream_info is;
    int r = shovel_info(s, l->stream, &is);

    l->due_us = ask_now() + SHOVEL_BEAT;
    l->over = r == BUS_NONE && !l->planned && ask_now() >= l->heard_us + SHOVEL_BEAT;
    if (r == 0)
        shovel_post(s, l, (struct bridge_parcel){0});
}

/* Returns when the next one is due. */
static kith_time run_lanes(struct shovel *s)
{
    kith_time at_us = KITH_NEVER;

    for (struct lane *l = s->lanes; l; l = l->next) {
        uint64_t silences = s->silences;

        if (ask_now() < l->due_us || ask_now() < l->rest_us)
            ; /* not yet */
        else if (has_messages(l))
            shovel_send(s, l);
        else if (!l->home)
            ask_for_copy(s, l);
        else if (l->kind == PARCEL_LANE_QUEUE)
            shovel_offer(s, l);
        else
            shovel_take_over(s, l);
        if (s->silences != silences)
            l->rest_us = ask_now() + REST_US;
        at_us = kith_time_min(at_us, l->due_us > l->rest_us ? l->due_us : l->rest_us);
        arena_reset(&s->mem);
    }
    forget_lanes(s, /* all= */ false);
    return at_us;
}

/* ---- the plan ---- */

static json_t *list_streams(struct shovel *s)
{
    json_t *names = json_array();

    for (bool more = true; more;) {
        struct bus_refusal refusal;
        json_t *page =
            shovel_try(s, "STREAM.NAMES", /* name= */ NULL,
                       json_pack("{s:I}", "offset", (json_int_t)json_array_size(names)), &refusal);

        if (!page) {
            json_decref(names);
            return NULL;
        }
        more =
            json_array_extend(names, json_object_get(page, "streams")) == 0 &&
            json_array_size(json_object_get(page, "streams")) &&
            (json_int_t)json_array_size(names) < json_integer_value(json_object_get(page, "total"));
        json_decref(page);
    }
    return names;
}

static void ask_for_plan(struct serving *v)
{
    struct shovel *s = &v->shovel;
    struct bytes *list = arena_array(&s->mem, PLAN_PARCELS_NAMES_MAX_ITEMS, sizeof(*list));
    struct plan_parcels request = {.names = list};
    json_t *names = list_streams(s);
    const json_t *one;
    size_t i;

    v->plan_us = ask_now() + PLAN_US;
    if (names) {
        json_decref(v->names);
        v->names = names;
    }
    json_array_foreach(v->names, i, one)
    {
        struct bytes name = bytes_of(json_string_value(one), json_string_length(one));

        if (name.len <= PLAN_PARCELS_NAMES_MAX && wire_text_ok(name) &&
            request.names_n < PLAN_PARCELS_NAMES_MAX_ITEMS)
            list[request.names_n++] = name;
    }
    ask_tell(s->k, WIRE_PLAN_PARCELS, &request);
    v->unheard++;
}

static void follow_plan(struct shovel *s, const struct parcel_plan *plan)
{
    for (struct lane *l = s->lanes; l; l = l->next)
        l->over = l->over || l->planned;
    for (uint32_t i = 0; i < plan->lanes_n; i++) {
        const struct planned_lane *p = &plan->lanes[i];
        struct lane *l = shovel_lane(s, p->lane, p->home, p->bridge, p->name, /* make= */ true);
        uint32_t k = 0;

        while (k < plan->bridges_n && !bytes_equal(plan->bridges[k].name, p->bridge))
            k++;
        l->planned = true;
        l->over = false;
        l->cluster = k < plan->bridges_n ? plan->bridges[k].cluster : (struct ulid){{0}};
        l->up = k < plan->bridges_n && plan->bridges[k].up;
        snprintf(l->realm, sizeof(l->realm), BYTES_FMT, BYTES_ARG(p->realm));
    }
    forget_lanes(s, /* all= */ false);
}

static void take_plan(struct serving *v, const struct parcel_plan *plan)
{
    struct buf all = {0};
    struct wire_error err;
    char *names = json_dumps(v->names, JSON_COMPACT);

    if (plan->more && !v->plan.more)
        kith_tell("more than %d streams and queues are to be replicated over bridges: the rest are "
                  "skipped",
                  PARCEL_PLAN_LANES_MAX_ITEMS);
    v->unheard = 0;
    parcel_plan_encode(&all, plan); /* a copy: the next request to the daemon takes its memory */
    arena_reset(&v->plan_mem);
    (void)parcel_plan_decode(&v->plan, arena_bytes(&v->plan_mem, buf_bytes(&all)), &v->plan_mem,
                             &err);
    follow_plan(&v->shovel, &v->plan);
    uint64_t hash = hash64_pair(buf_bytes(&all), bytes_str(names ? names : ""));

    if (hash != v->looked_at)
        json_object_clear(v->looked);
    v->looked_at = hash;
    v->tidy = names && !v->plan.more && shovel_tidy(&v->shovel, &v->plan, v->names, v->looked);
    free(names);
    buf_deinit(&all);
}

/* ---- parcels ---- */

/* The daemons know what is exported, but not what there is. */
static bool is_missing(struct shovel *s, const struct bridge_parcel *parcel)
{
    struct stream_info is;

    if (parcel->home || parcel->lane > PARCEL_LANE_QUEUE ||
        (parcel->lane == PARCEL_LANE_STREAM && parcel->number))
        return false;
    int r = shovel_info(s, arena_str(&s->mem, parcel->name), &is);

    return r == BUS_NONE || (r == 0 && is.queue != (parcel->lane == PARCEL_LANE_QUEUE));
}

static void take_on_lane(struct shovel *s, struct lane *l, const struct bridge_parcel *parcel)
{
    l->heard_us = ask_now();
    if (parcel->ended) {
        if (!l->home && l->kind != PARCEL_LANE_HANDOVER)
            (void)shovel_end(s, l); /* else it is said again */
    } else if (l->kind == PARCEL_LANE_QUEUE && !l->home && parcel->shape) {
        shovel_take_offer(s, l, parcel->shape);
    } else if (has_messages(l)) {
        shovel_take_receipt(s, l, parcel);
    } else if (!l->home) {
        shovel_take_copy(s, l, parcel);
    } else if (l->kind == PARCEL_LANE_QUEUE) {
        shovel_take_letters(s, l, parcel);
    } else {
        shovel_take_handover(s, l, parcel);
    }
}

static void take_parcel(struct shovel *s, const struct carry_parcel *came)
{
    struct bytes bridge = arena_bytes(&s->mem, came->bridge);
    struct ulid cluster = came->cluster;
    struct bridge_parcel parcel;
    struct wire_error err;

    if (bridge_parcel_decode(&parcel, arena_bytes(&s->mem, came->parcel), &s->mem, &err))
        return;
    bool offers = parcel.home && parcel.shape && parcel.lane <= PARCEL_LANE_QUEUE;
    struct lane *l = shovel_lane(s, parcel.lane, !parcel.home, bridge, parcel.name,
                                 offers && count_lanes(s) < LANES_MAX);
    uint64_t silences = s->silences;

    if (l && ask_now() < l->rest_us)
        return;
    if (l && offers)
        l->cluster = cluster;
    if (is_missing(s, &parcel))
        carry(s, bridge, &cluster,
              &(struct bridge_parcel){
                  .lane = parcel.lane, .name = parcel.name, .home = true, .ended = true});
    else if (l && ulid_equal(&l->cluster, &cluster) && s->silences == silences)
        take_on_lane(s, l, &parcel);
    if (l && s->silences != silences)
        l->rest_us = ask_now() + REST_US;
}

/* ---- the service ---- */

/* Waits for the first one, and takes those that are there behind it. */
static int take_all(struct serving *v, kith_time until_us)
{
    struct kith *k = v->shovel.k;

    for (int i = 0; i < TAKE_MAX; i++) {
        struct ask a = ask_next(k, i ? 0 : until_us);

        if (a.result == KITH_CLIENT_TIMEOUT)
            break;
        if (a.result != KITH_CLIENT_OK)
            return kith_failed("%s", kith_client_why(k->client));
        if (a.kind == WIRE_FAILED)
            return kith_failed("the daemon of this host reports: " BYTES_FMT,
                               BYTES_ARG(((const struct failed *)a.answer)->text));
        if (a.kind == WIRE_PARCEL_PLAN)
            take_plan(v, a.answer);
        else if (a.kind == WIRE_CARRY_PARCEL)
            take_parcel(&v->shovel, a.answer);
        arena_reset(&k->mem);
        arena_reset(&v->shovel.mem);
    }
    return KITH_DONE;
}

/* Messages that wait in a closed queue need no service. */
static void leave_if_idle(struct serving *v)
{
    bool busy = v->plan.wanted || !v->tidy;

    for (const struct lane *l = v->shovel.lanes; l; l = l->next)
        busy = busy || !l->sending.closed_us;
    if (busy)
        v->busy_us = ask_now();
    if (ask_now() < v->busy_us + IDLE_US)
        return;
    v->busy_us = ask_now();
    kith_tell(
        "no stream or queue is replicated over a bridge any more: this service removes itself");
    (void)ask_once(v->shovel.k, WIRE_CHANGE,
                   &(struct change){.id = ask_fresh_id(),
                                    .kind = COMMAND_KIND_RM,
                                    .service = bytes_str(BUS_BRIDGE)},
                   ASK_TIMEOUT_MS);
}

int bus_shovel_serve(struct kith *k)
{
    /* Numbers go on where those of an earlier run have ended, whose receipts may still come. */
    struct serving v = {.shovel = {.k = k, .number = (uint64_t)ask_wall_ms() * 1000},
                        .looked = json_object(),
                        .busy_us = ask_now()};
    int status = bus_own_peer(k);

    if (status == KITH_DONE)
        status = bus_drop_root(BUS_BRIDGE);
    while (status == KITH_DONE) {
        if (ask_now() >= v.plan_us)
            ask_for_plan(&v);
        status = take_all(&v, kith_time_min(run_lanes(&v.shovel), v.plan_us));
        leave_if_idle(&v);
        if (status == KITH_DONE && v.unheard > UNHEARD_MAX)
            status = kith_failed("the daemon of this host does not answer");
    }
    forget_lanes(&v.shovel, /* all= */ true);
    bus_close(&v.shovel.link);
    json_decref(v.names);
    json_decref(v.looked);
    arena_deinit(&v.plan_mem);
    arena_deinit(&v.shovel.mem);
    return status;
}
