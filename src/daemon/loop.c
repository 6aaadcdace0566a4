#include "daemon/loop.h"

#include "core/peer/peer.h"
#include "daemon/acme/acme_actor.h"
#include "daemon/actor_message.h"
#include "daemon/alerts/alert_sender.h"
#include "daemon/archivist.h"
#include "daemon/counts.h"
#include "daemon/logs/log_actor.h"
#include "daemon/net/process_id.h"
#include "daemon/pid1.h"
#include "daemon/shell_host.h"
#include "daemon/shell_lookups.h"
#include "daemon/systemd.h"
#include "daemon/telemetry/telemetry.h"
#include "daemon/text_pages.h"
#include "daemon/writer.h"
#include "lib/base/bytes.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"
#include "lib/os/log.h"
#include "workload/runtime/resolv_conf.h"

#include <malloc.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <unistd.h>

struct loop {
    const struct loop_parts *parts;
    struct transport *transport;
    struct peer *peer;
    struct effects effects;
    struct host_sampler sampler;
    kith_time sample_us; /* time of the next sample */
    struct pollset_item signal, writer, procs, checks, lookups, recorder, streams_item, alerts_item,
        mesh_item, network_item, acme_item, archivist_item, logs_item;
    struct gossip_metrics gossip;
    zactor_t *streams, *alerts, *mesh, *network, *acme, *logs,
        *archivist; /* each is NULL until its first use */
    struct telemetry *telemetry;
    struct ulid self, boot;
    kith_time due_us;          /* since when a backlog has delayed EVENT_TIME, or KITH_NEVER */
    kith_time beat_us;         /* the next heartbeat in the lookup file */
    bool interrupted;          /* a first SIGINT was received */
    bool stays;                /* services keep running after the daemon exits */
    bool more;                 /* the last event was a frame with `more` set */
    uint64_t given;            /* of the last batch sent to the writer */
    uint64_t written;          /* of the last batch that the writer finished */
    uint64_t rows;             /* stored since the heap was last trimmed */
    uint64_t quiet;            /* `submitted_token` at the previous sample */
    unsigned still;            /* consecutive samples without a write */
    kith_time text_pages_us;   /* code pages are not released again before this */
    uint64_t most_connections; /* since the heap was trimmed */
    bool counts_wanted;        /* an EFFECT_COUNT awaits its response */
    bool ended;
    int exit_code;
};

/* ---- effects ---- */

static void give(zactor_t *actor, struct pollset_item *item, const struct effect *e)
{
    mail_send(zactor_sock(actor), job_new(e));
    pollset_touch(item);
}

static void fail(struct loop *l)
{
    l->ended = true;
    l->exit_code = 1;
}

/* Adds a newly started actor to the poll set, and returns it. */
static zactor_t *wait_for(struct loop *l, struct pollset_item *item, zactor_t *actor)
{
    pollset_add(transport_set(l->transport), item, zsock_resolve(actor), /* tell= */ NULL,
                /* arg= */ NULL);
    return actor;
}

/* Starts the actor on first use, as the functions for the other optional actors do. */
static void give_stream_actor(struct loop *l, const struct effect *e)
{
    const struct loop_parts *parts = l->parts;
    if (l->streams == NULL)
        l->streams = wait_for(l, &l->streams_item,
                              stream_actor_new(parts->streams, transport_context(l->transport),
                                               transport_keys(l->transport), &l->self, &l->boot));
    give(l->streams, &l->streams_item, e);
}

static void stream(struct loop *l, const struct effect *e)
{
    if (e->stream.on ? transport_let_past(l->transport, &e->stream) : l->streams != NULL)
        give_stream_actor(l, e);
}

static void notify(struct loop *l, const struct effect *e)
{
    if (l->alerts == NULL)
        l->alerts = wait_for(l, &l->alerts_item, alert_sender_new(l->parts->mender));
    give(l->alerts, &l->alerts_item, e);
}

static void give_archivist(struct loop *l, const struct effect *e)
{
    if (l->archivist == NULL)
        l->archivist = wait_for(l, &l->archivist_item, archivist_new(l->parts->data));
    give(l->archivist, &l->archivist_item, e);
}

static void give_logs(struct loop *l, const struct effect *e)
{
    if (l->logs == NULL)
        l->logs = wait_for(l, &l->logs_item, log_actor_new(l->parts->data));
    give(l->logs, &l->logs_item, e);
}

static void give_network(struct loop *l, const struct effect *e)
{
    if (l->network == NULL)
        l->network = wait_for(l, &l->network_item, network_actor_new(l->parts->network));
    give(l->network, &l->network_item, e);
}

static void start_acme(struct loop *l)
{
    if (l->acme == NULL)
        l->acme = wait_for(l, &l->acme_item, acme_actor_new(l->parts->data));
}

/* EFFECT_EXPORT: saves the rows in DATA/unsent-TIME.txt for the operator. If that fails, they are lost. */
static void unsent_write(const char *data, struct bytes text)
{
    struct buf path = {0};

    buf_printf(&path, "%s/unsent-%lld.txt", data, (long long)(clock_wall_us() / KITH_SEC));
    int r = file_write(buf_cstr(&path), text, 0600);
    if (r == 0)
        log_line(LOG_WARN_, "the rows that this host wrote before it was forgotten are saved in %s",
                 buf_cstr(&path));
    else
        log_line(LOG_ERROR_, "cannot write %s: %s", buf_cstr(&path), strerror(-r));
    buf_deinit(&path);
}

static void give_on_demand(struct loop *l, const struct effect *e)
{
    if (e->kind == EFFECT_TELEMETRY || e->kind == EFFECT_PUSH_METRICS) {
        telemetry_give(l->telemetry, e);
    } else if (e->kind == EFFECT_ACME) {
        start_acme(l);
        give(l->acme, &l->acme_item, e);
    } else if (e->kind == EFFECT_AUDIT) {
        give_archivist(l, e);
    } else if (e->kind == EFFECT_READ_LOG) {
        give_logs(l, e);
    } else if (e->kind == EFFECT_NETWORK) {
        give_network(l, e);
    } else {
        notify(l, e);
    }
}

static void start_mesh(struct loop *l)
{
    if (l->mesh == NULL)
        l->mesh = wait_for(l, &l->mesh_item, mesh_actor_new(l->parts->mesh, l->telemetry));
}

/* Once it runs, the mesh actor gets every lookup update. The first use of the mesh triggers a full update
 * (mesh_use.h). */
static void tell_lookup(struct loop *l, const struct effect *e)
{
    if (e->kind == EFFECT_LOOKUP) {
        bool alone = l->mesh == NULL && !e->lookup.mesh_used;
        shell_lookups_give(l->parts->lookups, alone ? job_of_step(&l->effects, e) : job_new(e));
        pollset_touch(&l->lookups);
        if (alone)
            return;
    }
    start_mesh(l);
    give(l->mesh, &l->mesh_item, e);
}

static void give_figures(struct loop *l, const struct effect *e, kith_time now_us)
{
    struct arena mem = {0};
    struct effect all = gossip_metrics_add(&l->gossip, e, l->transport, now_us, &mem);
    give(l->parts->recorder, &l->recorder, &all);
    arena_deinit(&mem);
}

static void ring(struct loop *l, const struct effect *e)
{
    if (transport_ring(l->transport, &e->ring) != 0)
        fail(l);
    if (l->streams != NULL)
        give_stream_actor(l, e);
}

static void store(struct loop *l, const struct effect *e)
{
    l->given = e->store.token;
    l->rows += e->store.writes_n;
    give(l->parts->writer, &l->writer, e);
}

static void give_keys(struct loop *l, const struct effect *e)
{
    if (l->parts->keys != NULL)
        mail_send(l->parts->keys, job_new(e));
}

static void finish(struct loop *l, bool again)
{
    l->ended = true;
    l->exit_code = again ? LOOP_AGAIN : l->exit_code;
}

static void transfer(struct loop *l, const struct effect *e)
{
    if (e->kind == EFFECT_STREAM)
        stream(l, e);
    else
        give_stream_actor(l, e);
}

static void give_writer(struct loop *l, const struct effect *e)
{
    if (e->kind == EFFECT_STORE) {
        store(l, e);
        return;
    }
    struct arena mem = {0};
    struct effect backup = *e;

    if (e->backup.path.data[0] != '/')
        backup.backup.path = bytes_str(
            arena_printf(&mem, "%s/" BYTES_FMT, l->parts->data, BYTES_ARG(e->backup.path)));
    give(l->parts->writer, &l->writer, &backup);
    arena_deinit(&mem);
}

static void give_recorder(struct loop *l, const struct effect *e, kith_time now_us)
{
    if (e->kind == EFFECT_METRICS)
        give_figures(l, e, now_us);
    else
        give(l->parts->recorder, &l->recorder, e);
}

static void give_transport(struct loop *l, const struct effect *e, kith_time now_us)
{
    if (e->kind == EFFECT_ADMIT)
        transport_admit(l->transport, &e->admit, now_us);
    else
        transport_carry(l->transport, e, now_us);
}

static void execute(struct loop *l, const struct effect *e, kith_time now_us)
{
    switch (e->kind) {
    case EFFECT_SEND:
    case EFFECT_REPLY:
    case EFFECT_PUBLISH:
    case EFFECT_SUBSCRIBE:
    case EFFECT_GATEWAY:
    case EFFECT_ADMIT:
        give_transport(l, e, now_us);
        break;
    case EFFECT_RING:
        ring(l, e);
        break;
    case EFFECT_STORE:
    case EFFECT_BACKUP:
        give_writer(l, e);
        break;
    case EFFECT_CHECK:
        give(l->parts->checks, &l->checks, e);
        break;
    case EFFECT_CLAIM:
    case EFFECT_START:
    case EFFECT_FILES:
    case EFFECT_SIZE:
    case EFFECT_SIGNAL:
    case EFFECT_LEASE:
    case EFFECT_CLEAN:
    case EFFECT_DISCARD:
    case EFFECT_LOG_SOURCE:
    case EFFECT_READ_ZONE:
    case EFFECT_EXEC:
        give(l->parts->procs, &l->procs, e);
        break;
    case EFFECT_METRICS:
    case EFFECT_READ_HISTORY:
        give_recorder(l, e, now_us);
        break;
    case EFFECT_ACME:
    case EFFECT_AUDIT:
    case EFFECT_READ_LOG:
    case EFFECT_NETWORK:
    case EFFECT_NOTIFY:
    case EFFECT_REMEDIATE:
    case EFFECT_TELEMETRY:
    case EFFECT_PUSH_METRICS:
        give_on_demand(l, e);
        break;
    case EFFECT_LOOKUP:
    case EFFECT_MESH_TRUST:
    case EFFECT_MESH_RELAY:
    case EFFECT_INGRESS:
    case EFFECT_CERTIFICATES:
        tell_lookup(l, e);
        break;
    case EFFECT_KEYS:
        give_keys(l, e);
        break;
    case EFFECT_STREAM:
    case EFFECT_MOVE_DATA:
    case EFFECT_BLOB:
    case EFFECT_IMAGES:
    case EFFECT_DATA_BACKUP:
        transfer(l, e);
        break;
    case EFFECT_LOG:
        log_bytes(e->log.level, e->log.text);
        break;
    case EFFECT_COUNT:
        l->counts_wanted = true;
        break;
    case EFFECT_EXPORT:
        unsent_write(l->parts->data, e->export_text);
        break;
    case EFFECT_EXIT:
        finish(l, e->again);
        break;
    }
}

/* Executes the effects in order, except that stores go first. The next write then overlaps with sending the
 * responses that waited for the previous write, which takes about as long. */
static void execute_all(struct loop *l, kith_time now_us)
{
    const struct effects *e = &l->effects;
    for (size_t i = 0; i < e->count; i++)
        if (e->items[i].kind == EFFECT_STORE)
            execute(l, &e->items[i], now_us);
    for (size_t i = 0; i < e->count; i++)
        if (e->items[i].kind != EFFECT_STORE)
            execute(l, &e->items[i], now_us);
}

/* Whether the writer has a batch that it has not reported yet. */
static bool is_writing(const struct loop *l)
{
    return l->written < l->given;
}

static void step(struct loop *l, struct event *event)
{
    /* Read first, so that a lease never starts after its request. */
    event->boot_us = clock_boot_us();
    event->now_us = clock_now_us();
    event->wall_us = clock_wall_us();
    effects_reset(&l->effects);
    if (peer_step(l->peer, event, &l->effects) < 0) {
        log_line(LOG_ERROR_, "kithd failed unexpectedly");
        fail(l);
    }
    if (event->kind == EVENT_STORED)
        l->written = event->token;
    if (event->kind == EVENT_STORE_FAILED) {
        l->written = l->given; /* the writer drops its remaining batches */
        writer_resume(l->parts->writer);
        pollset_touch(&l->writer);
    }
    l->more = event->kind == EVENT_FRAME && event->frame.more;
    execute_all(l, event->now_us);
}

/* ---- events ---- */

/* Returns true if more frames of the class may be waiting. There is also a time budget, because a single snapshot
 * frame can take longer than many other frames. */
static bool take_frames(struct loop *l, enum transport_class class, int max)
{
    struct event event = {.kind = EVENT_FRAME};
    kith_time now_us = clock_now_us(), until_us = now_us + LOOP_CLASS_US;
    for (int i = 0; i < max && now_us < until_us; i++) {
        if (!transport_receive(l->transport, class, now_us, &event.frame))
            return false;
        event.frame.more = class == TRANSPORT_REST;
        step(l, &event);
        now_us = clock_now_us();
    }
    return true;
}

/* Handles client requests and registry frames. Their writes accumulate while the disk is busy, and are then stored
 * and pushed as one batch. Any other event flushes them, including the writer's report. */
static void take_rest(struct loop *l)
{
    struct event event = {.kind = EVENT_FLUSH};
    take_frames(l, TRANSPORT_REST, LOOP_REST_MAX);
    if (l->more && !is_writing(l))
        step(l, &event);
}

static void take_links(struct loop *l)
{
    struct event event = {.kind = EVENT_LINK};
    while (transport_link(l->transport, &event.link))
        step(l, &event);
}

static void take_reports(struct loop *l, zactor_t *actor, const struct pollset_item *item)
{
    if (pollset_ready(item) == 0)
        return;
    bool end = false;
    kith_time until_us = clock_now_us() + LOOP_CLASS_US;
    for (int i = 0; i < LOOP_REPORTS_MAX; i++) {
        struct report *r = mail_receive(zactor_sock(actor), &end);
        if (r == NULL)
            return;
        step(l, &r->event);
        report_free(r);
        if (clock_now_us() >= until_us) /* do not delay probes any longer */
            return;
    }
}

static void take_signals(struct loop *l)
{
    struct signalfd_siginfo s;
    while (read(l->parts->signal_fd, &s, sizeof s) == (ssize_t)sizeof s) {
        bool interrupt = s.ssi_signo == SIGINT;
        struct event event = {.kind = EVENT_STOP,
                              .leave = interrupt || pid1_is_ours() || system_is_going_down(),
                              .back_us = l->parts->back_us};
        if (interrupt && l->interrupted) {
            log_line(LOG_WARN_, "interrupted again: exiting immediately");
            fail(l);
            return;
        }
        l->interrupted = l->interrupted || interrupt;
        l->stays = !event.leave;
        notify_ends(l->parts->notify);
        log_line(LOG_INFO_, event.leave
                                ? "leaving the cluster (send SIGINT again to exit immediately)"
                                : "stopping; services stay up for the next start");
        step(l, &event);
    }
}

static void tell_counts(struct loop *l)
{
    struct arena mem = {0};
    struct event event = {.kind = EVENT_COUNTED};
    if (!l->counts_wanted)
        return;
    l->counts_wanted = false;
    counts_take(&event.counted, l->transport, l->parts->store, &mem);
    step(l, &event);
    arena_deinit(&mem);
}

static void tell_time(struct loop *l, bool backlog)
{
    kith_time now_us = clock_now_us();
    if (now_us < peer_deadline(l->peer)) {
        l->due_us = KITH_NEVER;
        return;
    }
    if (l->due_us == KITH_NEVER)
        l->due_us = now_us;
    if (backlog && now_us - l->due_us < LOOP_DRAIN_US)
        return;
    struct event event = {.kind = EVENT_TIME};
    step(l, &event);
    l->due_us = KITH_NEVER;
}

/* Updates the watchdog and the lookup file's heartbeat. Call after all pending lookup updates have been sent. */
static void beat(struct loop *l)
{
    kith_time now_us = clock_now_us();
    if (now_us < l->beat_us - LOOKUPS_BEAT_EARLY)
        return;
    notify_turns(l->parts->notify, now_us);
    shell_lookups_beat(l->parts->lookups);
    pollset_touch(&l->lookups);
    l->beat_us = now_us + LOOKUPS_BEAT_US;
}

static uint64_t count_connections(const struct loop *l)
{
    struct links_depth lanes[LINKS_LANES];
    uint64_t count = 0;
    transport_depths(l->transport, lanes);
    for (size_t i = 0; i < LINKS_LANES; i++)
        count += lanes[i].connections;
    return count;
}

/* A burst of rows or of connections leaves free memory in all heaps. It is returned once nothing has been stored from
 * one sample to the next. That takes milliseconds, so it is not done for a few rows. */
static void give_back(struct loop *l)
{
    bool quiet = l->quiet == l->given && !is_writing(l);
    l->quiet = l->given;
    l->still = quiet ? l->still + 1 : 0;
    if (l->still == LOOP_STILL && clock_now_us() >= l->text_pages_us) {
        text_pages_give_up();
        l->text_pages_us = clock_now_us() + LOOP_TEXT_PAGES_US;
    }
    uint64_t connections = count_connections(l);
    if (connections > l->most_connections)
        l->most_connections = connections;
    if (!quiet ||
        (l->rows < LOOP_TRIM_ROWS && l->most_connections - connections < LOOP_TRIM_CLOSED))
        return;
    malloc_trim(/* pad= */ 0);
    l->rows = 0;
    l->most_connections = connections;
}

/* Polls for host changes that cause no notification. */
static void watch_host(struct loop *l)
{
    struct event event = {.kind = EVENT_LISTENERS};
    (void)resolv_conf_follow(l->parts->data, /* create= */ false);
    if (l->parts->listeners != NULL && listener_watch_poll(l->parts->listeners, &event.listeners))
        step(l, &event);
}

static void watch_exports(struct loop *l)
{
    struct arena mem = {0};
    struct event event = {.kind = EVENT_TELEMETRY};
    if (telemetry_look(l->telemetry, &event.telemetry, &mem))
        step(l, &event);
    arena_deinit(&mem);
}

/* Samples drive periodic work, so each start picks a random phase. If samples were aligned across hosts, as probes
 * are, all hosts would write shared rows at the same time. */
static kith_time next_sample_us(const struct loop *l, kith_time now_us)
{
    kith_time phase_us = LOOP_SAMPLE_US * l->boot.b[sizeof l->boot.b - 1] / (UINT8_MAX + 1);
    return now_us + LOOP_SAMPLE_US - (now_us + phase_us) % LOOP_SAMPLE_US;
}

static void tell_sample(struct loop *l)
{
    if (clock_now_us() < l->sample_us)
        return;
    give_back(l);
    watch_host(l);
    watch_exports(l);
    struct event event = {.kind = EVENT_SAMPLE, .sample = shell_host_sample(&l->sampler)};
    step(l, &event);
    /* CPU usage cannot be measured over a very short time. */
    l->sample_us = next_sample_us(l, event.now_us + LOOP_SAMPLE_US / 2);
}

/* ---- the thread ---- */

static kith_time deadline(const struct loop *l)
{
    kith_time at_us = kith_time_min(peer_deadline(l->peer), transport_deadline(l->transport));
    at_us = kith_time_min(at_us, l->beat_us);
    return kith_time_min(at_us, l->sample_us);
}

static void turn(struct loop *l)
{
    pollset_wait(transport_set(l->transport), deadline(l));
    transport_turn(l->transport, clock_now_us());

    bool backlog = take_frames(l, TRANSPORT_MEMBER, LOOP_MEMBER_MAX);
    take_frames(l, TRANSPORT_TOPIC, LOOP_TOPIC_MAX);
    take_rest(l);
    take_links(l);
    take_reports(l, l->parts->writer, &l->writer);
    take_reports(l, l->parts->procs, &l->procs);
    take_reports(l, l->parts->checks, &l->checks);
    take_reports(l, l->parts->lookups->actor, &l->lookups);
    take_reports(l, l->streams, &l->streams_item);
    take_reports(l, l->parts->recorder, &l->recorder);
    take_reports(l, l->alerts, &l->alerts_item);
    take_reports(l, l->mesh, &l->mesh_item);
    take_reports(l, l->network, &l->network_item);
    take_reports(l, l->acme, &l->acme_item);
    take_reports(l, l->logs, &l->logs_item);
    take_reports(l, l->archivist, &l->archivist_item);
    if (pollset_ready(&l->signal) != 0)
        take_signals(l);
    tell_sample(l);
    tell_time(l, backlog);
    beat(l);
    tell_counts(l);
}

static void wait_for_all(struct loop *l)
{
    const struct loop_parts *parts = l->parts;
    struct pollset *p = transport_set(l->transport);
    pollset_add_fd(p, &l->signal, parts->signal_fd, /* tell= */ NULL, /* arg= */ NULL);
    pollset_add(p, &l->writer, zsock_resolve(parts->writer), /* tell= */ NULL, /* arg= */ NULL);
    pollset_add(p, &l->procs, zsock_resolve(parts->procs), /* tell= */ NULL, /* arg= */ NULL);
    pollset_add(p, &l->checks, zsock_resolve(parts->checks), /* tell= */ NULL, /* arg= */ NULL);
    pollset_add(p, &l->lookups, zsock_resolve(parts->lookups->actor), /* tell= */ NULL,
                /* arg= */ NULL);
    if (parts->recorder != NULL)
        pollset_add(p, &l->recorder, zsock_resolve(parts->recorder), /* tell= */ NULL,
                    /* arg= */ NULL);
}

static void wait_for_none(struct loop *l)
{
    pollset_remove(&l->signal);
    pollset_remove(&l->writer);
    pollset_remove(&l->procs);
    pollset_remove(&l->checks);
    pollset_remove(&l->lookups);
    pollset_remove(&l->streams_item);
    pollset_remove(&l->recorder);
    pollset_remove(&l->alerts_item);
    pollset_remove(&l->mesh_item);
    pollset_remove(&l->network_item);
    pollset_remove(&l->acme_item);
    pollset_remove(&l->archivist_item);
    pollset_remove(&l->logs_item);
}

int loop_run(const struct loop_parts *parts, const struct event_start *start)
{
    struct loop l = {.parts = parts,
                     .transport = parts->transport,
                     .peer = peer_new(/* shared= */ NULL),
                     .telemetry = telemetry_new(parts->data),
                     .self = start->node,
                     .boot = start->boot,
                     .rows = LOOP_TRIM_ROWS};
    struct event event = {.kind = EVENT_START, .start = *start};
    l.due_us = KITH_NEVER;
    process_id_cache();
    wait_for_all(&l);
    if (mesh_actor_was_here(parts->mesh->data))
        start_mesh(&l);
    if (acme_actor_has_files(parts->data))
        start_acme(&l);
    step(&l, &event);
    notify_ready(parts->notify);
    arena_deinit(parts->loaded);
    malloc_trim(/* pad= */ 0); /* loading took a third of all memory */
    while (!l.ended)
        turn(&l);
    wait_for_none(&l);
    mail_stop(&l.streams);
    mail_stop(&l.alerts);
    mail_stop(&l.acme);
    mail_stop(&l.archivist);
    mail_stop(&l.logs);
    if (!l.stays && l.exit_code != LOOP_AGAIN) {
        mesh_actor_leave(l.mesh);
        network_actor_leave(l.network);
    }
    mail_stop(&l.network);
    mail_stop(&l.mesh);
    transport_flush(l.transport, LOOP_FLUSH_US);
    telemetry_free(l.telemetry);
    shell_host_sampler_deinit(&l.sampler);
    peer_free(l.peer);
    effects_deinit(&l.effects);
    return l.exit_code;
}
