/* The lanes of the replicator, and the dispatch of its events (replicator.h). */
#include "addons/bus/replicator/replicator_internal.h"
#include "core/state/hash.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

#define PLAN_INTERVAL_US (1 * KITH_SEC)
#define UNANSWERED_MAX   10u
#define IDLE_US          (20 * KITH_SEC)
#define LANES_MAX        (2 * REPLICATION_PLAN_LANES_MAX_ITEMS)
#define BACKOFF_US       (4 * KITH_SEC)

/* ---- lanes ---- */

void lane_set_name(char ret[LANE_NAME_SIZE], struct bytes name)
{
    size_t len = 0;

    for (; len < name.len && len < LANE_NAME_SIZE - 1; len++)
        ret[len] = (char)name.data[len];
    ret[len] = '\0';
}

struct lane *replicator_find_lane(struct replicator *r, enum replication_lane kind, bool home,
                                  struct bytes bridge, struct bytes name, bool make)
{
    struct lane *l = r->lanes;

    while (l && !(l->kind == kind && l->home == home && bytes_equal_str(bridge, l->bridge) &&
                  bytes_equal_str(name, l->name)))
        l = l->next;
    if (l || !make)
        return l;
    l = mem_alloc(sizeof(*l));
    *l = (struct lane){
        .next = r->lanes, .kind = kind, .home = home, .received_us = replicator_now(r)};
    lane_set_name(l->bridge, bridge);
    lane_set_name(l->name, name);
    if (home || kind == REPLICATION_LANE_HANDOVER)
        lane_set_name(l->stream, bytes_str(l->name));
    else
        lane_set_name(l->stream,
                      bytes_str(arena_printf(&r->mem, "%s@%s%s", l->name, l->bridge,
                                             kind == REPLICATION_LANE_STANDBY ? BUS_STANDBY : "")));
    r->lanes = l;
    return l;
}

static unsigned count_lanes(const struct replicator *r)
{
    unsigned n = 0;

    for (const struct lane *l = r->lanes; l; l = l->next)
        n++;
    return n;
}

static void free_lanes(struct replicator *r, bool all)
{
    for (struct lane **at = &r->lanes, *l; (l = *at);) {
        if (!all && !l->finished) {
            at = &l->next;
            continue;
        }
        *at = l->next;
        mem_free(l->copying.pairs);
        mem_free(l);
    }
}

static bool is_sender(const struct lane *l)
{
    return l->home == (l->kind == REPLICATION_LANE_STREAM || l->kind == REPLICATION_LANE_STANDBY);
}

static void send_to_daemon(struct replicator *r, struct bytes bridge, const struct ulid *cluster,
                           const struct bridge_batch *batch)
{
    struct buf out = {0};

    bridge_batch_encode(&out, batch);
    r->io.send_batch(r->io.context, &(struct local_bridge_batch){.bridge = bridge,
                                                                 .cluster = *cluster,
                                                                 .batch = buf_bytes(&out)});
    buf_deinit(&out);
}

void replicator_post(struct replicator *r, const struct lane *l, struct bridge_batch batch)
{
    batch.lane = l->kind;
    batch.name = bytes_str(l->name);
    batch.home = l->home;
    send_to_daemon(r, bytes_str(l->bridge), &l->cluster, &batch);
}

void replicator_log(struct replicator *r, const char *format, ...)
{
    struct buf line = {0};
    va_list args;

    va_start(args, format);
    buf_vprintf(&line, format, args);
    va_end(args);
    r->io.log(r->io.context, buf_cstr(&line));
    buf_deinit(&line);
}

void replicator_set_error(struct replicator *r, struct lane *l, const char *why)
{
    uint64_t hash = why ? hash64(bytes_str(why)) : 0;

    if (hash != l->error_hash)
        replicator_log(r, "%s: %s", l->stream, why ? why : "replication has resumed");
    l->error_hash = hash;
}

/* The cluster with a copy keeps requesting it, and so learns when the export is withdrawn. */
static void request_copy(struct replicator *r, struct lane *l)
{
    struct stream_info info;
    int status = replicator_get_info(r, l->stream, &info);

    l->due_us = replicator_now(r) + HEARTBEAT_US;
    l->finished = status == LOOKUP_ABSENT && !l->planned &&
                  replicator_now(r) >= l->received_us + HEARTBEAT_US;
    if (status == 0)
        replicator_post(r, l, (struct bridge_batch){0});
}

/* Returns the earliest deadline of any lane. */
static kith_time run_lanes(struct replicator *r)
{
    kith_time at_us = KITH_NEVER;

    for (struct lane *l = r->lanes; l; l = l->next) {
        uint64_t timeouts = replicator_timeouts(r);

        if (replicator_now(r) < l->due_us || replicator_now(r) < l->backoff_until_us)
            ; /* not yet */
        else if (is_sender(l))
            replicator_send(r, l);
        else if (!l->home)
            request_copy(r, l);
        else if (l->kind == REPLICATION_LANE_QUEUE)
            replicator_send_offer(r, l);
        else
            replicator_take_over(r, l);
        if (replicator_timeouts(r) != timeouts)
            l->backoff_until_us = replicator_now(r) + BACKOFF_US;
        at_us =
            kith_time_min(at_us, l->due_us > l->backoff_until_us ? l->due_us : l->backoff_until_us);
        arena_reset(&r->mem);
    }
    free_lanes(r, /* all= */ false);
    return at_us;
}

/* ---- the plan ---- */

/* Without a response the previous list stays. */
static void list_streams(struct replicator *r)
{
    struct stream_list list = {.known = true};

    if (r->io.list_streams(r->io.context, &list.names, &list.n, &list.mem)) {
        arena_deinit(&r->streams.mem);
        r->streams = list;
    } else {
        arena_deinit(&list.mem);
    }
}

static void send_plan_request(struct replicator *r)
{
    struct bytes *list = arena_array(&r->mem, GET_REPLICATION_PLAN_NAMES_MAX_ITEMS, sizeof(*list));
    struct get_replication_plan request = {.names = list};

    list_streams(r);
    r->next_plan_us = replicator_now(r) + PLAN_INTERVAL_US;
    for (size_t i = 0; i < r->streams.n; i++) {
        struct bytes name = r->streams.names[i];

        if (name.len <= GET_REPLICATION_PLAN_NAMES_MAX && wire_text_ok(name) &&
            request.names_n < GET_REPLICATION_PLAN_NAMES_MAX_ITEMS)
            list[request.names_n++] = name;
    }
    r->io.request_plan(r->io.context, &request);
    r->unanswered++;
    arena_reset(&r->mem);
}

static void follow_plan(struct replicator *r, const struct replication_plan *plan)
{
    for (struct lane *l = r->lanes; l; l = l->next)
        l->finished = l->finished || l->planned;
    for (uint32_t i = 0; i < plan->lanes_n; i++) {
        const struct planned_lane *p = &plan->lanes[i];
        struct lane *l =
            replicator_find_lane(r, p->lane, p->home, p->bridge, p->name, /* make= */ true);
        uint32_t k = 0;

        while (k < plan->bridges_n && !bytes_equal(plan->bridges[k].name, p->bridge))
            k++;
        l->planned = true;
        l->finished = false;
        l->cluster = k < plan->bridges_n ? plan->bridges[k].cluster : (struct ulid){{0}};
        l->bridge_up = k < plan->bridges_n && plan->bridges[k].up;
        lane_set_name(l->realm, p->realm);
    }
    free_lanes(r, /* all= */ false);
}

/* The cleanup starts again when the plan or the list of streams has changed. */
static void restart_cleanup(struct replicator *r, struct bytes encoded_plan)
{
    struct cleanup *cleanup = &r->cleanup;
    struct buf names = {0};

    for (size_t i = 0; i < r->streams.n; i++)
        buf_printf(&names, BYTES_FMT " ", BYTES_ARG(r->streams.names[i]));
    uint64_t hash = hash64_pair(encoded_plan, buf_bytes(&names));

    if (hash != cleanup->hash || cleanup->n != r->streams.n) {
        mem_free(cleanup->due_us);
        *cleanup = (struct cleanup){.hash = hash,
                                    .due_us = mem_alloc(r->streams.n * sizeof(*cleanup->due_us)),
                                    .n = r->streams.n};
    }
    buf_deinit(&names);
}

void replicator_on_plan(struct replicator *r, const struct replication_plan *plan)
{
    struct buf encoded = {0};
    struct wire_error err;
    bool was_incomplete = r->plan.truncated;

    r->unanswered = 0;
    replication_plan_encode(&encoded, plan);
    arena_reset(&r->plan_mem);
    (void)replication_plan_decode(&r->plan, arena_bytes(&r->plan_mem, buf_bytes(&encoded)),
                                  &r->plan_mem, &err);
    if (r->plan.truncated && !was_incomplete)
        replicator_log(
            r,
            "more than %d streams and queues are to be replicated over bridges: the rest are "
            "skipped",
            REPLICATION_PLAN_LANES_MAX_ITEMS);
    follow_plan(r, &r->plan);
    restart_cleanup(r, buf_bytes(&encoded));
    r->cleanup.done = r->streams.known && !r->plan.truncated && replicator_clean_up(r);
    buf_deinit(&encoded);
    arena_reset(&r->mem);
}

/* ---- batches ---- */

/* Whether the batch refers to a local stream or queue that does not exist. The daemons know what is exported, but
 * not which streams exist. */
static bool is_stream_missing(struct replicator *r, const struct bridge_batch *batch)
{
    struct stream_info info;

    if (batch->home || batch->lane > REPLICATION_LANE_QUEUE ||
        (batch->lane == REPLICATION_LANE_STREAM && batch->number))
        return false;
    int status = replicator_get_info(r, arena_str(&r->mem, batch->name), &info);

    return status == LOOKUP_ABSENT ||
           (status == 0 && info.queue != (batch->lane == REPLICATION_LANE_QUEUE));
}

static void dispatch_on_lane(struct replicator *r, struct lane *l, const struct bridge_batch *batch)
{
    l->received_us = replicator_now(r);
    if (batch->not_found) {
        if (!l->home && l->kind != REPLICATION_LANE_HANDOVER)
            (void)replicator_end_lane(r, l); /* on failure, the next query repeats it */
    } else if (l->kind == REPLICATION_LANE_QUEUE && !l->home && batch->config) {
        replicator_on_offer(r, l, batch->config);
    } else if (is_sender(l)) {
        replicator_on_receipt(r, l, batch);
    } else if (!l->home) {
        replicator_on_copy_batch(r, l, batch);
    } else if (l->kind == REPLICATION_LANE_QUEUE) {
        replicator_on_queue_batch(r, l, batch);
    } else {
        replicator_on_handover(r, l, batch);
    }
}

static void handle_batch(struct replicator *r, const struct local_bridge_batch *received)
{
    struct bytes bridge = arena_bytes(&r->mem, received->bridge);
    struct ulid cluster = received->cluster;
    struct bridge_batch batch;
    struct wire_error err;

    if (bridge_batch_decode(&batch, arena_bytes(&r->mem, received->batch), &r->mem, &err))
        return;
    bool offers = batch.home && batch.config && batch.lane <= REPLICATION_LANE_QUEUE;
    struct lane *l = replicator_find_lane(r, batch.lane, !batch.home, bridge, batch.name,
                                          offers && count_lanes(r) < LANES_MAX);
    uint64_t timeouts = replicator_timeouts(r);

    if (l && replicator_now(r) < l->backoff_until_us)
        return;
    if (l && offers)
        l->cluster = cluster;
    if (is_stream_missing(r, &batch))
        send_to_daemon(
            r, bridge, &cluster,
            &(struct bridge_batch){
                .lane = batch.lane, .name = batch.name, .home = true, .not_found = true});
    else if (l && ulid_equal(&l->cluster, &cluster) && replicator_timeouts(r) == timeouts)
        dispatch_on_lane(r, l, &batch);
    if (l && replicator_timeouts(r) != timeouts)
        l->backoff_until_us = replicator_now(r) + BACKOFF_US;
}

void replicator_on_batch(struct replicator *r, const struct local_bridge_batch *carried)
{
    handle_batch(r, carried);
    arena_reset(&r->mem);
}

/* ---- the machine ---- */

struct replicator *replicator_new(const struct replicator_io *io, uint64_t last_number)
{
    struct replicator *r = mem_alloc(sizeof(*r));

    *r = (struct replicator){
        .io = *io, .last_batch = last_number, .last_busy_us = io->now_us(io->context)};
    return r;
}

void replicator_free(struct replicator *r)
{
    free_lanes(r, /* all= */ true);
    mem_free(r->cleanup.due_us);
    arena_deinit(&r->streams.mem);
    arena_deinit(&r->plan_mem);
    arena_deinit(&r->mem);
    mem_free(r);
}

kith_time replicator_run(struct replicator *r)
{
    if (replicator_now(r) >= r->next_plan_us)
        send_plan_request(r);
    return kith_time_min(run_lanes(r), r->next_plan_us);
}

/* Messages that wait in a closed queue need no service. */
bool replicator_poll_idle(struct replicator *r)
{
    bool busy = r->plan.wanted || !r->cleanup.done;

    for (const struct lane *l = r->lanes; l; l = l->next)
        busy = busy || !l->sending.closed_us;
    if (busy)
        r->last_busy_us = replicator_now(r);
    if (replicator_now(r) < r->last_busy_us + IDLE_US)
        return false;
    r->last_busy_us = replicator_now(r);
    return true;
}

bool replicator_is_orphaned(const struct replicator *r)
{
    return r->unanswered > UNANSWERED_MAX;
}
