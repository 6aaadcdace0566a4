#include "sim/site.h"

#include "core/pki/token.h"
#include "core/state/hash.h"
#include "core/wire/trace.h"
#include "lib/base/default_ports.h"
#include "lib/base/mem.h"
#include "sim/churn.h"
#include "sim/disturb.h"
#include "sim/moves.h"
#include "sim/sim_alerts.h"
#include "sim/sim_data_dirs.h"
#include "sim/sim_jobs.h"
#include "sim/sim_leases.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

struct site {
    struct site_world *w;
    uint32_t index;
    char name[16];
    char host[24];
    char uris[3 * NET_TRANSPORTS][48]; /* by transport, then role */
    struct ulid node;
    struct sign_pair sign;
    struct curve_pair curve;
    bool founder;
    struct buf token;
    struct ulid_source ulids;
    struct disk *disk;
    struct sim_procs *procs;
    struct peer *peer;
    uint32_t generation;
    struct ulid boot; /* boot id of the current run */
    bool paused;
    kith_time paused_until_us;
    kith_time mono_offset_us; /* chosen at each start of the daemon */
    kith_time wall_offset_us;
    int64_t drift_ppm;   /* rate error of its monotonic clocks */
    kith_time booted_us; /* boot time of the host, not of its daemon */
    kith_time wake_us;   /* the earliest SIM_WAKE that is scheduled */
    kith_time sampled_us;
};

/* The addresses and seeds of a start event. */
struct start_lists {
    struct member_addr addrs[3 * NET_TRANSPORTS];
    struct bytes seeds[3];
};

/* ---- clocks ---- */

#define MILLION 1000000

kith_time site_wall_us(const struct site *s, kith_time now_us)
{
    return SITE_WALL_START + now_us + s->wall_offset_us;
}

void site_step_clock(struct site *s, kith_time by_us)
{
    s->wall_offset_us += by_us;
}

/* Converts a simulated duration to the duration on this host's drifting clock. */
static kith_time apply_drift(const struct site *s, kith_time us)
{
    return us + us * s->drift_ppm / MILLION;
}

/* The inverse of apply_drift(), rounded up slightly. */
static kith_time remove_drift(const struct site *s, kith_time us)
{
    return s->drift_ppm ? us - us * s->drift_ppm / (MILLION + s->drift_ppm) + 2 : us;
}

/* Convert between simulated time and the daemon's monotonic clock. */
static kith_time to_monotonic(const struct site *s, kith_time now_us)
{
    return apply_drift(s, now_us) + s->mono_offset_us;
}

static kith_time from_monotonic(const struct site *s, kith_time at_us)
{
    return remove_drift(s, at_us - s->mono_offset_us);
}

/* The same for the host's boot-time clock. It starts at one second, because 0 means no time in an event. */
static kith_time to_boot_time(const struct site *s, kith_time now_us)
{
    return apply_drift(s, now_us - s->booted_us) + KITH_SEC;
}

static kith_time from_boot_time(const struct site *s, kith_time boot_us)
{
    return s->booted_us + remove_drift(s, boot_us - KITH_SEC);
}

/* ---- daemon start ---- */

static void site_make_token(struct site *s)
{
    struct site_world *w = s->w;
    struct key32 seed = {0};
    rng_bytes(w->rng, seed.b, sizeof(seed.b));
    struct bytes seeds[3];
    uint32_t seeds_n = 0;
    struct token_request request = {
        .issuer = &w->issuer,
        .cluster = w->cluster,
        .seed = seed,
        .kind = PRINCIPAL_KIND_NODE,
        .issued_ms = SITE_WALL_START / KITH_MS,
        .expires_ms = (SITE_WALL_START + 24 * KITH_HOUR) / KITH_MS,
        .ring_public = w->ring.public_key,
        .seeds = seeds,
        .seeds_n = seeds_n,
    };
    if (s->founder)
        request.ring_secret = w->ring.secret;
    ulid_next(&s->ulids, &request.id, SITE_WALL_START, w->rng);
    buf_reset(&s->token);
    token_make(&s->token, &request);
}

static void site_make_start(struct site *s, struct event *ret, struct start_lists *lists)
{
    static const enum addr_role roles[] = {ADDR_ROLE_PROBE, ADDR_ROLE_PUB, ADDR_ROLE_BULK};
    struct site_world *w = s->w;
    uint32_t seeds_n = 0;
    for (size_t i = 0; i < 3 * (size_t)w->transports; i++)
        lists->addrs[i] = (struct member_addr){.role = roles[i % 3], .uri = bytes_str(s->uris[i])};
    for (uint32_t i = 0; i < w->sites_n && i < 3; i++)
        lists->seeds[seeds_n++] = bytes_str(w->sites[i]->uris[0]);
    *ret = (struct event){.kind = EVENT_START};
    ret->start = (struct event_start){
        .node = s->node,
        .boot = s->boot,
        .name = bytes_str(s->name),
        .host = bytes_str(s->host),
        .addrs = lists->addrs,
        .addrs_n = 3 * w->transports,
        .seeds = lists->seeds,
        .seeds_n = seeds_n,
        .capacity = {.cpu_millis = 64000, .memory_bytes = 64ull << 30, .disk_bytes = 1ull << 40},
        .port_low = 20000,
        .port_high = 20200,
        .sign_public = s->sign.public_key,
        .version = bytes_str("sim"),
        .tombstone_gc_us = w->warm ? 0 : SITE_TOMBSTONE_GC,
        .voter_timeout_us = w->replaces || w->churn ? SITE_VOTE_AWAY : 0,
    };
    memcpy(ret->start.sign_secret, s->sign.secret, sizeof(ret->start.sign_secret));
    if (w->warm) {
        ret->start.insecure = true;
        ret->start.cluster = w->cluster;
    } else {
        ret->start.token = buf_bytes(&s->token);
    }
}

/* Loads the initial rows of a warm world, except this host's own row, which it is about to write. */
static void site_load_base(struct site *s, struct event_start *ret, struct arena *mem)
{
    const struct disk_base *base = s->w->base;
    struct bytes *records = arena_array(mem, base->count, sizeof(*records));
    for (size_t i = 0; i < base->count; i++) {
        struct bytes key = base->records[i].key;
        if (memcmp(key.data + key.len - sizeof(s->node.b), s->node.b, sizeof(s->node.b)) != 0)
            records[ret->records_n++] = base->records[i].value;
    }
    ret->records = records;
}

void site_initial_member_row(struct site *s, struct buf *ret_key, struct buf *ret_value)
{
    struct event event;
    struct start_lists lists;
    struct effects effects = {0};
    struct peer *peer = peer_new(s->w->contents);
    ulid_next(&s->ulids, &s->boot, site_wall_us(s, 0), s->w->rng);
    site_make_start(s, &event, &lists);
    event.wall_us = site_wall_us(s, 0);
    struct event active = {.kind = EVENT_TIME, .wall_us = event.wall_us};
    if (peer_step(peer, &event, &effects) != 0 || peer_step(peer, &active, &effects) != 0)
        check_violation(s->w->check, s->index, 0, "peer_step failed");
    for (size_t i = 0; i < effects.count; i++) {
        const struct effect *e = &effects.items[i];
        for (uint32_t k = 0; e->kind == EFFECT_STORE && k < e->store.writes_n; k++) {
            const struct store_write *w = &e->store.writes[k];
            if (w->local || w->key.data[0] != TABLE_ID_MEMBER)
                continue;
            buf_append(ret_key, w->key.data, w->key.len);
            buf_append(ret_value, w->value.data, w->value.len);
        }
    }
    effects_deinit(&effects);
    peer_free(peer);
}

/* ---- reachability ---- */

/* The address of the host's services. */
static const char *site_addr(const struct site *s)
{
    return s->host;
}

bool site_can_reach(const struct site_world *w, uint32_t a, uint32_t b)
{
    const struct net_host *x = net_host(w->net, a), *y = net_host(w->net, b);

    return x->power && y->power &&
           (a == b || (!net_is_partitioned(w->net, a, b) && !x->rx_blocked && !x->tx_blocked &&
                       !y->rx_blocked && !y->tx_blocked));
}

static uint32_t find_host_by_addr(const struct site_world *w, struct bytes addr)
{
    uint32_t i = 0;

    while (i < w->sites_n && !bytes_equal_str(addr, site_addr(w->sites[i])))
        i++;
    return i;
}

/* Simulates a TCP probe of a port on another host. EVENT_CHECKED follows after a round trip, or at the timeout. */
static void probe_port(struct site_world *w, uint32_t from, const struct effect_check *check,
                       uint32_t run, kith_time now_us)
{
    static const struct ulid no_instance;
    uint32_t to = find_host_by_addr(w, check->addr);
    struct sim_item item = {.at_us = now_us + check->timeout_ms * KITH_MS,
                            .kind = SIM_CHECKED,
                            .host = from,
                            .run = run,
                            .a = check->number,
                            .b = PROCS_TIMEOUT,
                            .data = ulid_bytes(&no_instance)};

    if (to < w->sites_n && site_can_reach(w, from, to)) {
        bool listens = check->port == PORT_CLIENT
                           ? net_host(w->net, to)->listens
                           : sim_procs_is_listening(site_procs(w->sites[to]), check->port, now_us);

        item.at_us = now_us + 2 * net_one_way_us(w->net, from, to);
        item.b = listens ? PROCS_GOOD : PROCS_REFUSED;
    }
    sim_queue_add(w->queue, &item);
}

/* ---- lifecycle, events and effects ---- */

/* Gives a new host its identity, disk, process table, clocks and join token. */
static void provision_host(struct site *s)
{
    struct site_world *w = s->w;
    struct key32 seed;
    ulid_next(&s->ulids, &s->node, SITE_WALL_START, w->rng);
    rng_bytes(w->rng, seed.b, sizeof(seed.b));
    keys_make_sign_pair(&s->sign, &seed);
    keys_make_curve_pair(&s->curve, &s->sign);
    s->disk = disk_new(s->index, w->disks, w->rng, w->queue, w->counts);
    s->procs = sim_procs_new(s->index, w->rng, w->queue, w->counts);
    s->wall_offset_us = rng_between(w->rng, -300 * KITH_MS, 300 * KITH_MS);
    if (w->leases)
        s->drift_ppm = rng_between(w->rng, -SITE_DRIFT_PPM, SITE_DRIFT_PPM);
    site_make_token(s);
}

void site_replace(struct site *s, kith_time now_us)
{
    struct site_world *w = s->w;
    w->gone = mem_grow(w->gone, w->gone_n + 1, sizeof(*w->gone));
    w->gone[w->gone_n++] = s->node;
    disk_free(s->disk);
    sim_procs_free(s->procs);
    check_on_data_dropped(w->check, s->index, now_us, /* gone= */ true);
    provision_host(s);
    check_set_node(w->check, s->index, &s->node);
    measure_set_node(w->measure, s->index, &s->node);
}

void site_set_founder(struct site *s, bool founder)
{
    s->founder = founder;
}

struct site *site_new(struct site_world *w, uint32_t index)
{
    static const char ports[] = {'4', '5', '8'};
    static const char *const schemes[NET_TRANSPORTS] = {"tcp", "ws", "ipc"};
    struct site *s = mem_alloc(sizeof(*s));
    s->w = w;
    s->index = index;
    s->founder = index == 0 || w->all_founders;
    snprintf(s->name, sizeof(s->name), "h%u", index + 1);
    snprintf(s->host, sizeof(s->host), "10.0.%u.%u", index / 250, index % 250 + 1);
    for (size_t i = 0; i < 3 * (size_t)w->transports; i++)
        snprintf(s->uris[i], sizeof(s->uris[i]), "%s://%s:548%c", schemes[i / 3], s->host,
                 ports[i % 3]);
    net_set_address(w->net, index, bytes_str(s->host));
    provision_host(s);
    check_set_node(w->check, index, &s->node);
    measure_set_node(w->measure, index, &s->node);
    return s;
}

void site_free(struct site *s)
{
    if (s->peer)
        peer_free(s->peer);
    disk_free(s->disk);
    sim_procs_free(s->procs);
    buf_deinit(&s->token);
    mem_free(s);
}

bool site_is_running(const struct site *s)
{
    return s->peer != NULL;
}

bool site_is_working(const struct site *s)
{
    return s->peer && !s->paused;
}

bool site_is_paused(const struct site *s, kith_time *ret_until_us)
{
    *ret_until_us = s->paused_until_us;
    return s->paused;
}

uint32_t site_generation(const struct site *s)
{
    return s->generation;
}

struct disk *site_disk(struct site *s)
{
    return s->disk;
}

struct sim_procs *site_procs(struct site *s)
{
    return s->procs;
}

const struct peer *site_peer(const struct site *s)
{
    return s->peer;
}

const struct ulid *site_node(const struct site *s)
{
    return &s->node;
}

void site_repair(struct site *s)
{
    s->wall_offset_us = rng_between(s->w->rng, -300 * KITH_MS, 300 * KITH_MS);
    disk_set_faults(s->disk, false, false);
}

void site_set_paused(struct site *s, bool on, kith_time now_us, kith_time until_us)
{
    if (on != s->paused)
        measure_set_paused(s->w->measure, s->index, on, now_us);
    s->paused = on;
    s->paused_until_us = until_us;
    net_host(s->w->net, s->index)->paused = on;
}

void site_set_power(struct site *s, bool on)
{
    net_host(s->w->net, s->index)->power = on;
}

/* Most effects carry a frame, so hash those directly instead of encoding the effect. */
static uint64_t hash_of_effect(const struct effect *e)
{
    struct buf bytes = {0};
    switch (e->kind) {
    case EFFECT_SEND:
        return hash64_pair(e->send.uri, e->send.frame);
    case EFFECT_REPLY:
        return hash64_pair(bytes_of(&e->reply.route, sizeof(e->reply.route)), e->reply.frame);
    case EFFECT_PUBLISH:
        return hash64(e->publish);
    default:
        break;
    }
    effect_encode(&bytes, e);
    uint64_t hash = hash64(buf_bytes(&bytes));
    buf_deinit(&bytes);
    return hash;
}

static void trace_effect(struct site_world *w, const struct effect *e)
{
    uint64_t all[4] = {w->hash, e->kind, e->wait, hash_of_effect(e)};
    w->hash = hash64(bytes_of(all, sizeof(all)));
    if (w->trace) {
        buf_str(w->trace, "    ");
        effect_print(w->trace, e);
        buf_str(w->trace, "\n");
    }
}

static void start_listening(struct site *s, kith_time now_us)
{
    struct net_host *h = net_host(s->w->net, s->index);
    h->listens = true;
    net_on_change(s->w->net, now_us);
}

static void stop_daemon(struct site *s, kith_time now_us)
{
    check_on_crash(s->w->check, s->index, disk_crash(s->disk, false));
    net_host(s->w->net, s->index)->listens = false;
    net_drop_host(s->w->net, s->index, false, now_us);
    peer_free(s->peer);
    s->peer = NULL;
    s->generation++;
    measure_set_running(s->w->measure, s->index, false, now_us);
}

static void execute_reply(struct site *s, const struct effect_reply *reply, kith_time now_us)
{
    if (reply->route & SITE_OPERATOR)
        s->w->on_reply(s->w->reply_arg, s->index, reply->route, reply->frame, now_us);
    else
        net_reply(s->w->net, s->index, reply->route, reply->frame, now_us);
}

static void execute_log_read(struct site *s, const struct effect_read_log *read, kith_time now_us)
{
    struct sim_item item = {.at_us = now_us + 1000,
                            .kind = SIM_LOG_READ,
                            .host = s->index,
                            .run = s->generation,
                            .a = read->request};
    sim_queue_add(s->w->queue, &item);
}

static void execute_start(struct site *s, const struct effect_start *e, kith_time now_us)
{
    struct event_started data = {0};
    const char *violation = sim_data_dirs_on_start(s->w->data_dirs, s->index, e, &data);
    if (violation)
        check_violation(s->w->check, s->index, now_us, "%s: " BYTES_FMT "/" BYTES_FMT, violation,
                        BYTES_ARG(e->service), BYTES_ARG(e->slot));
    violation = sim_procs_start(s->procs, e, &data, s->generation, now_us, site_wall_us(s, now_us));
    if (violation)
        check_violation(s->w->check, s->index, now_us, "%s", violation);
    sim_jobs_on_start(s->w, s->index, e, now_us);
    sim_leases_on_start(s->w, s->index, e, now_us);
    if (e->lease_us)
        sim_procs_set_lease(s->procs, &e->instance, from_boot_time(s, e->lease_us));
}

static void execute_move(struct site *s, const struct effect_move_data *e, kith_time now_us)
{
    uint32_t from = 0;
    /* A pass first removes an earlier copy from the slot's directory, as lineage_reuse() does. */
    if (e->pass != DATA_PASS_PROBE && e->pass != DATA_PASS_GIVE_UP)
        sim_data_dirs_remove(s->w->data_dirs, s->index, e);
    if (e->pass == DATA_PASS_REMOVE)
        return;
    const struct ulid *source = e->pass == DATA_PASS_PROBE ? &s->node : &e->from;

    while (from < s->w->sites_n && !ulid_equal(&s->w->sites[from]->node, source))
        from++;
    moves_begin(s->w->queue, e, from < s->w->sites_n ? from : NET_NO_HOST, s->index, s->generation,
                now_us);
}

static void respond_now(struct site *s, enum sim_kind kind, kith_time now_us)
{
    struct sim_item item = {.at_us = now_us, .kind = kind, .host = s->index, .run = s->generation};
    sim_queue_add(s->w->queue, &item);
}

static void schedule_restart(struct site *s, kith_time now_us)
{
    struct sim_item item = {.at_us = now_us + KITH_SEC, .kind = SIM_BOOT, .host = s->index};
    sim_queue_add(s->w->queue, &item);
}

static bool exit_daemon(struct site *s, bool restart, kith_time now_us)
{
    stop_daemon(s, now_us);
    if (restart)
        schedule_restart(s, now_us);
    return true;
}

static void execute_check(struct site *s, const struct effect_check *e, kith_time now_us)
{
    if (e->requests.ports_n)
        disturb_on_drain(s->w, s->index, &e->instance, now_us);
    if (ulid_is_zero(&e->instance))
        probe_port(s->w, s->index, e, s->generation, now_us);
    else
        sim_procs_check(s->procs, e, s->generation, now_us);
}

static void execute_signal(struct site *s, const struct effect_signal *e, kith_time now_us)
{
    if (!s->w->churn) /* the churn operator stops healthy instances on purpose */
        disturb_check(s->w, s->index, e, now_us);
    sim_procs_signal(s->procs, e, now_us);
}

static void execute_pubsub(struct site *s, const struct effect *e, kith_time now_us)
{
    if (e->kind == EFFECT_PUBLISH)
        net_publish(s->w->net, s->index, e->publish, now_us);
    else
        net_subscribe(s->w->net, s->index, e->subscribe.uri, e->subscribe.on, now_us);
}

static void execute_process_effect(struct site *s, const struct effect *e, kith_time now_us)
{
    if (e->kind == EFFECT_PROBE_PORTS)
        sim_procs_reserve_ports(s->procs, &e->probe_ports, s->generation, now_us);
    else if (e->kind == EFFECT_START)
        execute_start(s, &e->start, now_us);
    else if (e->kind == EFFECT_SIGNAL)
        execute_signal(s, &e->signal, now_us);
    else if (e->kind == EFFECT_LEASE)
        sim_procs_set_lease(s->procs, &e->lease.instance, from_boot_time(s, e->lease.until_us));
    else
        sim_procs_clean(s->procs, &e->clean);
}

static void execute_message(struct site *s, const struct effect *e, kith_time now_us)
{
    if (e->kind == EFFECT_SEND)
        net_send(s->w->net, s->index, e->send.uri, e->send.frame, now_us);
    else if (e->kind == EFFECT_REPLY)
        execute_reply(s, &e->reply, now_us);
    else
        execute_pubsub(s, e, now_us);
}

/* Returns true if the daemon has exited. */
static bool execute_effect(struct site *s, const struct effect *e, kith_time now_us)
{
    switch (e->kind) {
    case EFFECT_SEND:
    case EFFECT_REPLY:
    case EFFECT_PUBLISH:
    case EFFECT_SUBSCRIBE:
        execute_message(s, e, now_us);
        break;
    case EFFECT_RING:
        start_listening(s, now_us);
        break;
    case EFFECT_STORE:
        disk_store(s->disk, &e->store, s->generation, now_us);
        break;
    case EFFECT_PROBE_PORTS:
    case EFFECT_START:
    case EFFECT_SIGNAL:
    case EFFECT_LEASE:
    case EFFECT_CLEAN:
        execute_process_effect(s, e, now_us);
        break;
    case EFFECT_CHECK:
        execute_check(s, &e->check, now_us);
        break;
    case EFFECT_READ_LOG:
        execute_log_read(s, &e->read_log, now_us);
        break;
    case EFFECT_MOVE_DATA:
        execute_move(s, &e->move_data, now_us);
        break;
    case EFFECT_READ_ZONE: /* simulated jobs use UTC */
    case EFFECT_BACKUP:
    case EFFECT_READ_COUNTERS:
        respond_now(s, e->kind == EFFECT_BACKUP ? SIM_BACKED_UP : SIM_COUNTED, now_us);
        break;
    case EFFECT_EXIT:
        return exit_daemon(s, e->restart, now_us);
    case EFFECT_EXPORT: /* only counted */
        s->w->counts->n[FAULT_REJOIN]++;
        break;
    case EFFECT_NOTIFY:
        sim_alerts_on_notify(s->w, s->index, s->generation, &e->notify, now_us);
        break;
    case EFFECT_REMEDIATE:    /* no hooks or logs */
    case EFFECT_ADMIT:        /* the virtual PUB socket admits every peer */
    case EFFECT_METRICS:      /* no metrics history */
    case EFFECT_RANK_MEMORY:  /* no OOM killer */
    case EFFECT_FILES:        /* simulated processes read no files */
    case EFFECT_MEASURE_DISK: /* simulated processes write no data */
    case EFFECT_LOG_SOURCE:
    case EFFECT_READ_HISTORY:
    case EFFECT_AUDIT:
    case EFFECT_EXEC:
    case EFFECT_LOOKUP: /* no local applications */
    case EFFECT_MESH_TRUST:
    case EFFECT_DISCARD:     /* simulated processes have no writable layer */
    case EFFECT_IMAGES:      /* simulated services have no images */
    case EFFECT_DATA_BACKUP: /* simulated services have no backups */
    case EFFECT_BLOB:        /* simulated clients upload no blobs */
    case EFFECT_NETWORK:
    case EFFECT_PORT_FILTER:
    case EFFECT_KNOCK:
    case EFFECT_MESH_RELAY:
    case EFFECT_SILENT_HOST:
    case EFFECT_INGRESS:
    case EFFECT_CERTIFICATES:
    case EFFECT_ACME:
    case EFFECT_DNS_TASK:
    case EFFECT_REBOOT:
    case EFFECT_TELEMETRY:
    case EFFECT_PUSH_METRICS:
    case EFFECT_KEYS:
    case EFFECT_STREAM:  /* stream contents are not simulated */
    case EFFECT_GATEWAY: /* virtual hosts need no extra listener */
    case EFFECT_LOG:
        break;
    }
    return false;
}

static void schedule_wake(struct site *s, kith_time now_us)
{
    kith_time at = peer_deadline(s->peer);
    if (at == KITH_NEVER)
        return;
    at = from_monotonic(s, at);
    if (at <= now_us)
        at = now_us + 1;
    if (s->wake_us > now_us && s->wake_us <= at)
        return;
    s->wake_us = at;
    struct sim_item item = {.at_us = at, .kind = SIM_WAKE, .host = s->index, .run = s->generation};
    sim_queue_add(s->w->queue, &item);
}

bool site_wake_is_due(struct site *s, kith_time now_us)
{
    if (!s->peer || peer_deadline(s->peer) <= to_monotonic(s, now_us))
        return true;
    schedule_wake(s, now_us);
    return false;
}

static void trace_step(struct site *s, const struct event *event, kith_time now_us)
{
    struct site_world *w = s->w;
    w->steps++;
    uint64_t head[4] = {w->hash, (uint64_t)now_us, s->index, event->kind};
    w->hash = hash64(bytes_of(head, sizeof(head)));
    if (w->trace) {
        buf_printf(w->trace, "%lld.%06lld %s: ", (long long)(now_us / KITH_SEC),
                   (long long)(now_us % KITH_SEC), s->name);
        event_print(w->trace, event);
        buf_str(w->trace, "\n");
    }
}

/* Samples the host about once a second. Like kithd, it does so only when the daemon is awake anyway. */
static void sample_host(struct site *s, kith_time now_us)
{
    struct event event = {.kind = EVENT_SAMPLE};
    uint32_t busy = (uint32_t)(now_us / KITH_SEC) * 7 + s->index * 13;
    s->sampled_us = now_us;
    event.sample = (struct event_sample){.cpu_permille = (uint16_t)(busy % 1000),
                                         .memory_permille = (uint16_t)(busy % 700)};
    site_deliver_event(s, &event, now_us);
    if (s->peer && sim_alerts_measure(s->w->alerts, s->index, now_us, &event))
        site_deliver_event(s, &event, now_us);
    if (s->peer)
        measure_sample_loads(s->w->measure, s->index, peer_loads(s->peer), peer_state(s->peer),
                             now_us, to_monotonic(s, now_us));
}

void site_deliver_event(struct site *s, struct event *event, kith_time now_us)
{
    struct site_world *w = s->w;
    if (s->peer && event->kind == EVENT_TIME && now_us - s->sampled_us >= KITH_SEC)
        sample_host(s, now_us);
    if (!s->peer)
        return;
    event->now_us = to_monotonic(s, now_us);
    event->boot_us = to_boot_time(s, now_us);
    event->wall_us = site_wall_us(s, now_us);
    effects_reset(&w->effects);
    trace_step(s, event, now_us);
    if (peer_step(s->peer, event, &w->effects) != 0)
        check_violation(w->check, s->index, now_us, "peer_step failed");
    if (state_merge_count(peer_state(s->peer), STATE_FORGED) > 0)
        check_violation(w->check, s->index, now_us, "takes an honest row for a forgery");
    check_step(w->check, s->index, now_us, &w->effects, peer_state(s->peer), peer_members(s->peer),
               s->disk);
    if (w->churn)
        churn_on_step(w->churn, s->index, &w->effects, now_us);
    measure_on_step(w->measure, s->index, &w->effects, peer_members(s->peer), now_us);
    for (size_t i = 0; i < w->effects.count; i++) {
        trace_effect(w, &w->effects.items[i]);
        if (execute_effect(s, &w->effects.items[i], now_us))
            return;
    }
    schedule_wake(s, now_us);
}

void site_deliver_frame(struct site *s, const struct net_arrival *a, struct bytes frame,
                        kith_time now_us)
{
    static const enum socket_role sockets[] = {SOCKET_PROBE, SOCKET_BULK, SOCKET_SUB};
    struct event event = {.kind = EVENT_FRAME};
    event.frame = (struct event_frame){
        .socket = sockets[a->role], .route = a->route, .from = a->uri, .frame = frame};
    if (!a->is_reply) {
        event.frame.key = s->w->sites[a->sender]->curve.public_key;
        event.frame.from = bytes_str(s->w->sites[a->sender]->host);
    }
    if (s->peer)
        measure_on_receive(s->w->measure, s->index, frame, now_us);
    site_deliver_event(s, &event, now_us);
}

void site_deliver_request(struct site *s, uint64_t route, struct bytes frame, kith_time now_us)
{
    struct event event = {.kind = EVENT_FRAME};
    event.frame = (struct event_frame){.socket = SOCKET_LOCAL,
                                       .route = route | SITE_OPERATOR,
                                       .from = bytes_str("local"),
                                       .frame = frame};
    site_deliver_event(s, &event, now_us);
}

void site_boot(struct site *s, kith_time now_us)
{
    struct site_world *w = s->w;
    struct start_lists lists;
    struct event event;
    bool first = s->generation == 0;
    assert(!s->peer);
    s->generation++;
    s->mono_offset_us = rng_between(w->rng, 0, 1000) * KITH_SEC;
    s->wake_us = 0;
    s->peer = peer_new(w->contents);
    check_on_boot(w->check, s->index);
    uint64_t seed = rng_u64(w->rng);
    if (!w->warm || !first)
        ulid_next(&s->ulids, &s->boot, site_wall_us(s, now_us), w->rng);
    site_make_start(s, &event, &lists);
    event.start.seed = seed;
    arena_reset(&w->mem);
    if (w->warm && first)
        site_load_base(s, &event.start, &w->mem);
    else
        disk_load(s->disk, &event.start, &w->mem);
    if (w->warm) {
        disk_set_base(s->disk, w->base);
        start_listening(s, now_us);
    }
    sim_procs_list_found(s->procs, &event.start, &w->mem);
    measure_set_running(w->measure, s->index, true, now_us);
    site_deliver_event(s, &event, now_us);
    measure_record_view(w->measure, s->index, peer_members(s->peer), now_us);
}

void site_kill(struct site *s, bool power, kith_time now_us)
{
    struct net_host *h = net_host(s->w->net, s->index);
    if (s->peer) {
        peer_free(s->peer);
        s->peer = NULL;
        s->generation++;
        measure_set_running(s->w->measure, s->index, false, now_us);
    }
    check_on_crash(s->w->check, s->index, disk_crash(s->disk, power));
    h->listens = false;
    net_drop_host(s->w->net, s->index, power, now_us);
    if (power) {
        sim_procs_power_off(s->procs, now_us);
        h->power = false;
        s->booted_us = now_us;
    }
    site_set_paused(s, false, now_us, 0);
}
