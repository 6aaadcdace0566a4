#include "daemon/mesh/mesh_actor.h"

#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_stat.h"
#include "core/mesh/haproxy_steps.h"
#include "core/mesh/haproxy_tls.h"
#include "core/mesh/mesh_status.h"
#include "core/mesh/refusals.h"
#include "core/mesh/reloads.h"
#include "core/mesh/steering.h"
#include "daemon/acme/pem.h"
#include "daemon/actor_message.h"
#include "daemon/mesh/access_logs.h"
#include "daemon/mesh/flow_poller.h"
#include "daemon/mesh/ingress_certs.h"
#include "daemon/mesh/ingress_ports.h"
#include "daemon/mesh/load_poller.h"
#include "daemon/mesh/proxy.h"
#include "daemon/mesh/proxy_abort.h"
#include "daemon/telemetry/telemetry.h"
#include "lib/base/default_ports.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"
#include "lib/os/log.h"
#include "lib/os/tcp.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#define SECOND_US (1 * KITH_SEC)
/* How long an inherited HAProxy may keep serving services that this daemon does not know yet. */
#define KEEP_INHERITED_US    (6 * KITH_SEC)
#define INHERITED_CONFIG_MAX ((size_t)64 << 20)
/* Half of the log socket's minimum queue length (net.unix.max_dgram_qlen). A full queue drops lines. */
#define QUEUE_HALF   5
#define REFUSALS_MAX 10u /* refusals logged individually per window */

struct mesh_actor {
    const struct mesh_actor_config *config;
    struct telemetry *telemetry;
    zsock_t *pipe;
    struct pollset set;
    struct pollset_item jobs;
    struct proxy *proxy;
    bool leaving; /* the host is leaving the cluster, so HAProxy must not start again */
    struct mesh mesh;
    struct buf replay;         /* commands sent to the old worker during a reload */
    bool used;                 /* the cluster state requires the mesh on this host */
    bool has_update, complete; /* a lookup update has arrived; all services are known */
    enum proxy_state state;
    /* The configuration of an inherited HAProxy; empty once this daemon takes over. */
    struct buf inherited;
    /* Until then, `inherited` is kept if it has services that this daemon does not know. */
    kith_time keep_until_us;
    /* no load before this: other hosts are still learning this host's CA */
    kith_time earliest_load_us;
    kith_time loaded_us, load_took_us;
    struct reloads reloads;
    kith_time read_us;       /* next read of the request log; 0: as soon as lines arrive */
    kith_time reweighted_us; /* last update of the weights */
    bool needs_reweight;     /* the weights may need an update */
    kith_time periodic_us;   /* next run of run_periodic_tasks() */
    kith_time window_start_us;
    uint32_t refusals; /* in the current window */
    struct load_poller poller;
    struct flow_poller flows;
    struct access_logs access_logs;
    struct ingress_certs certs;
    struct ingress_ports ports;
    struct buf binds;      /* the ingress `bind` lines of the last loaded configuration */
    const char *cert_path; /* its certificates of --ingress-cert, or NULL */
    struct buf last_report;
};

static uint32_t now_ms(kith_time now_us)
{
    return (uint32_t)(now_us / KITH_MS);
}

/* ---- commands and configuration ---- */

/* Whether a response line indicates success. Most successful commands print nothing. */
static bool is_success_line(const char *line)
{
    static const char *const prefixes[] = {
        "New ", "Transaction ", "transaction ", "Committing ", "Inserting ", "Success!", "Entry "};
    size_t i = 0;
    while (i < sizeof prefixes / sizeof *prefixes &&
           strncmp(line, prefixes[i], strlen(prefixes[i])) != 0)
        i++;
    return *line == '\0' || i < sizeof prefixes / sizeof *prefixes ||
           strstr(line, " deleted!") != NULL;
}

/* A rejected command means that HAProxy's state differs from this actor's model of it. */
static bool all_succeeded(char *responses)
{
    for (char *line; (line = strsep(&responses, "\n")) != NULL;)
        if (!is_success_line(line)) {
            log_line(LOG_DEBUG_, "mesh: HAProxy reports: %s", line);
            return false;
        }
    return true;
}

static void send_commands(struct mesh_actor *a, struct bytes commands)
{
    struct buf responses = {0};
    if (commands.len == 0)
        return;
    bool loading = a->state == PROXY_LOADING;
    if (loading && a->replay.len == 0)
        a->periodic_us = 0; /* report `stale_reload` now */
    if (loading)
        buf_append(&a->replay, commands.data, commands.len);
    /* During a reload, errors are no reason to reload again: the old worker does not know all services. */
    if (proxy_query(a->proxy, commands, &responses) == 0) {
        buf_byte(&responses, '\0');
        if (!all_succeeded((char *)responses.data) && !loading)
            a->mesh.needs_reload = true;
    } else if (!loading) {
        a->mesh.needs_reload = true;
    }
    buf_deinit(&responses);
}

static void send_runtime_updates(struct mesh_actor *a)
{
    struct buf commands = {0};
    if (a->state == PROXY_LOADING)
        haproxy_steps_distrust_weights(&a->mesh);
    haproxy_steps_write(&commands, &a->mesh);
    /* A worker that is starting would lack a certificate that its predecessor serves already. */
    if (a->state == PROXY_UP)
        haproxy_https_write_commands(&commands, &a->mesh.https);
    (void)haproxy_tls_write_commands(&commands, &a->mesh, clock_wall_us() / KITH_SEC);
    send_commands(a, buf_bytes(&commands));
    keys_wipe(commands.data, commands.len);
    buf_deinit(&commands);
}

/* Sends endpoint changes while a reload is pending, because the reload can be seconds away and instances stop
 * meanwhile. */
static void update_before_reload(struct mesh_actor *a)
{
    struct buf commands = {0};
    if (!a->mesh.needs_reload || !proxy_is_running(a->proxy))
        return;
    haproxy_steps_write_pre_reload(&commands, &a->mesh);
    send_commands(a, buf_bytes(&commands));
    buf_deinit(&commands);
}

/* Deletes the draining servers that have no connections left. */
static void delete_servers(struct mesh_actor *a)
{
    struct haproxy_drain_cursor at = {0};
    struct buf command = {0}, response = {0};
    while (haproxy_delete_next_draining(&command, &a->mesh, &at)) {
        if (proxy_query(a->proxy, buf_bytes(&command), &response) != 0)
            break;
        if (strstr(buf_cstr(&response), "deleted") != NULL ||
            strstr(buf_cstr(&response), "No such") != NULL)
            mesh_server_deleted(at.service, &at.server);
        buf_reset(&command);
        buf_reset(&response);
    }
    buf_deinit(&command);
    buf_deinit(&response);
}

static bool has_tls_frontend(struct mesh_actor *a)
{
    struct buf response = {0};
    bool has =
        proxy_is_running(a->proxy) &&
        proxy_query(a->proxy, bytes_str("show stat " HAPROXY_INBOUND " 1 -1\n"), &response) == 0 &&
        strstr(buf_cstr(&response), "FRONTEND") != NULL;
    buf_deinit(&response);
    return has;
}

/* Checks whether another program has the mesh TLS port. If HAProxy cannot bind a port, it fails to start, or stops
 * listening on all ports for two seconds while it retries. */
static void check_tls_port(struct mesh_actor *a)
{
    struct mesh_tls *tls = &a->mesh.tls;
    bool taken = tls->on && !has_tls_frontend(a) &&
                 tcp_try_port(buf_bytes(&tls->bind), PORT_MESH_TLS) != 0 && errno == EADDRINUSE;
    if (taken && !tls->port_in_use)
        log_line(LOG_ERROR_, "mesh: another program uses port %d of " BYTES_FMT, PORT_MESH_TLS,
                 BYTES_ARG(buf_bytes(&tls->bind)));
    a->mesh.needs_reload = a->mesh.needs_reload || taken != tls->port_in_use;
    tls->port_in_use = taken;
}

struct rendering { /* HAProxy's configuration and the files that it names */
    struct buf config;
    const struct haproxy_file *files;
    uint32_t files_n;
    struct arena mem;
};

static void render_config(struct mesh_actor *a, struct rendering *r)
{
    (void)proxy_make_dir(a->proxy); /* on failure, proxy_load() fails too and is retried */
    struct haproxy_setup setup = {.socket_number = proxy_next_socket(a->proxy),
                                  .worker_id = proxy_worker_id(),
                                  .log = proxy_log_path(a->proxy),
                                  .dir = proxy_dir(a->proxy),
                                  .ingress = {.addresses = a->ports.usable,
                                              .addresses_n = a->ports.usable_n,
                                              .certificates = a->cert_path,
                                              .managed = haproxy_https_has_cert(&a->mesh.https),
                                              .v6only = a->ports.v6only}};
    haproxy_write_config(&r->config, &a->mesh, &setup);
    r->files_n = haproxy_tls_build_files(&r->files, &a->mesh, clock_wall_us() / KITH_SEC, &r->mem);
}

static void rendering_deinit(struct rendering *r)
{
    buf_deinit(&r->config);
    arena_deinit(&r->mem);
}

static void copy_binds(struct buf *ret, const struct buf *config)
{
    struct bytes binds = haproxy_ingress_find_binds(buf_bytes(config));
    buf_reset(ret);
    buf_append(ret, binds.data, binds.len);
}

static bool try_ports(struct mesh_actor *a)
{
    bool https =
        a->config->listeners.certificates != NULL || haproxy_https_has_cert(&a->mesh.https);
    return ingress_ports_probe(&a->ports, proxy_is_running(a->proxy), https, clock_now_us());
}

static void load_config(struct mesh_actor *a, kith_time now_us)
{
    struct rendering r = {0};
    if (a->state == PROXY_UP)
        send_runtime_updates(a); /* the current worker serves until the reload completes */
    check_tls_port(a);
    a->cert_path = ingress_certs_select(&a->certs);
    (void)try_ports(a);
    render_config(a, &r);
    copy_binds(&a->binds, &r.config);
    buf_reset(&a->replay);
    a->loaded_us = now_us;
    reloads_record(&a->reloads, now_us);
    a->state = proxy_load(a->proxy, buf_bytes(&r.config), r.files, r.files_n, now_us);
    if (a->state != PROXY_LOADING) /* for example on a full disk; retry */
        a->mesh.needs_reload = true;
    rendering_deinit(&r);
}

static bool may_load(const struct mesh_actor *a, kith_time now_us)
{
    return proxy_may_load(a->proxy, now_us) && now_us >= a->earliest_load_us &&
           now_us >= a->loaded_us + 3 * a->load_took_us;
}

static bool is_needed(const struct mesh_actor *a)
{
    return a->used &&
           (!TREE_EMPTY(&a->mesh.services) || !TREE_EMPTY(&a->mesh.excluded) || a->mesh.relay.on);
}

/* Whether to keep the inherited configuration for now. A daemon that lost some or all of its rows must first get
 * them from other hosts. */
static bool should_keep_inherited(const struct mesh_actor *a, kith_time now_us)
{
    return a->inherited.len > 0 && now_us < a->keep_until_us && proxy_is_running(a->proxy) &&
           !(is_needed(a) && haproxy_config_covers(&a->mesh, buf_bytes(&a->inherited)));
}

static void reconcile_proxy(struct mesh_actor *a, kith_time now_us)
{
    if (a->leaving) {
        proxy_stop(a->proxy);
        return;
    }
    update_before_reload(a);
    if (!a->complete || should_keep_inherited(a, now_us))
        return;
    buf_deinit(&a->inherited);
    if (!is_needed(a)) {
        proxy_stop(a->proxy);
        return;
    }
    bool due = a->mesh.needs_reload || a->state == PROXY_OFF ||
               (a->mesh.tls.cas_need_reload && reloads_is_allowed(&a->reloads, now_us));
    if (due && may_load(a, now_us))
        load_config(a, now_us);
    else if (a->state != PROXY_OFF)
        send_runtime_updates(a);
}

static enum exclusion_verdict check_config(void *arg, struct buf *message)
{
    struct mesh_actor *a = arg;
    struct rendering r = {0};
    render_config(a, &r);
    enum exclusion_verdict verdict =
        proxy_check(a->proxy, buf_bytes(&r.config), r.files, r.files_n, message);
    rendering_deinit(&r);
    return verdict;
}

static bool exclude_services(struct mesh_actor *a)
{
    struct mesh_service *s;
    if (exclusion_search(&a->mesh, check_config, a) == 0)
        return false;
    TREE_FOREACH (s, mesh_services, &a->mesh.excluded)
        log_line(LOG_ERROR_, "mesh: " BYTES_FMT " is excluded: " BYTES_FMT, BYTES_ARG(s->name),
                 BYTES_ARG(s->refusal));
    return true;
}

/* After a failed load, disables the certificates or services that HAProxy rejects, so that they do not block the
 * rest. */
static void isolate_load_failure(struct mesh_actor *a)
{
    const char *problem = proxy_problem(a->proxy);
    if (problem == NULL)
        return;
    if (haproxy_https_exclude_refused(&a->mesh.https, problem) ||
        ingress_certs_blame(&a->certs, problem) || exclude_services(a))
        proxy_clear_backoff(a->proxy);
    a->mesh.needs_reload = true; /* if no cause was found, the retry comes after a delay */
}

static void update_proxy_state(struct mesh_actor *a, kith_time now_us)
{
    enum proxy_state before = a->state;
    a->state = proxy_poll(a->proxy, now_us);
    if (before == PROXY_LOADING && a->state != PROXY_LOADING)
        isolate_load_failure(a);
    if (before != PROXY_OFF && a->state == PROXY_OFF && !mesh_actor_has_files(a->config->data))
        ingress_certs_remove_copy(&a->certs); /* an unused mesh keeps no private keys */
    if (before != PROXY_LOADING || a->state != PROXY_UP)
        return;
    a->load_took_us = kith_time_min(now_us - a->loaded_us, PROXY_LOAD_TIMEOUT);
    a->periodic_us = now_us; /* report now: the state machine may be waiting for this load */
    struct mesh_service *s;
    TREE_FOREACH (s, mesh_services, &a->mesh.services)
        s->loaded = s->loaded || (s->configured && proxy_problem(a->proxy) == NULL);
    if (proxy_problem(a->proxy) == NULL) {
        ingress_certs_on_loaded(&a->certs);
        buf_reset(&a->ports.active_binds);
        buf_append(&a->ports.active_binds, a->binds.data, a->binds.len);
    }
    struct buf replay = a->replay;
    a->replay = (struct buf){0};
    send_commands(a, buf_bytes(&replay));
    buf_deinit(&replay);
}

/* ---- request log and effects ---- */

/* Rate-limited, because unauthorized clients can connect arbitrarily often. */
static void log_refusal(struct mesh_actor *a, struct bytes line)
{
    struct buf text = {0};
    if (refusal_print(&text, line) && a->refusals++ < REFUSALS_MAX)
        log_line(LOG_WARN_, "mesh: %s", buf_cstr(&text));
    buf_deinit(&text);
}

static void handle_request_line(struct mesh_actor *a, struct bytes line, kith_time now_us)
{
    struct request r;
    struct access_line access;
    if (access_line_read(&access, line)) {
        access_logs_add(&a->access_logs, &a->mesh, &access);
        if (access.answered)
            return;
    }
    int result = request_read(&r, line);
    if (result != REQUEST_BAD && r.span.len > 0)
        telemetry_queue_span(a->telemetry, line);
    if (result != 0)
        return;
    steering_record(&a->mesh, &r, now_ms(now_us));
    a->needs_reweight = true;
}

static void read_request_log(struct mesh_actor *a, kith_time now_us)
{
    struct buf lines = {0};
    if (now_us < a->read_us)
        return;
    unsigned count = proxy_read_requests(a->proxy, &lines);
    a->read_us = count == 0           ? 0
                 : count < QUEUE_HALF ? now_us + MESH_ACTOR_READ_US
                                      : now_us + MESH_ACTOR_BUSY_READ_US;
    if (count == 0)
        proxy_watch_requests(a->proxy);
    struct bytes rest = buf_bytes(&lines);
    while (rest.len > 0) {
        const uint8_t *end = memchr(rest.data, '\n', rest.len);
        size_t len = end != NULL ? (size_t)(end - rest.data) : rest.len;
        if (rest.data[0] == REFUSAL_MARK[0])
            log_refusal(a, bytes_of(rest.data, len));
        else
            handle_request_line(a, bytes_of(rest.data, len), now_us);
        len += end != NULL;
        rest = bytes_of(rest.data + len, rest.len - len);
    }
    buf_deinit(&lines);
}

static void poll_retries(struct mesh_actor *a, kith_time now_us)
{
    struct buf command = {0}, response = {0};
    struct mesh_service *s = NULL;
    while ((s = retries_query_next(&command, &a->mesh, s)) != NULL) {
        if (proxy_query(a->proxy, buf_bytes(&command), &response) == 0)
            retries_apply_stats(s, buf_bytes(&response), now_ms(now_us));
        buf_reset(&command);
        buf_reset(&response);
    }
    buf_deinit(&command);
    buf_deinit(&response);
}

static void update_weights(struct mesh_actor *a, kith_time now_us)
{
    if (!a->needs_reweight || now_us < a->reweighted_us + STEERING_EVERY_MS * KITH_MS)
        return;
    if (a->state == PROXY_UP)
        poll_retries(a, now_us);
    a->needs_reweight =
        steering_update(&a->mesh, now_ms(now_us), now_ms(now_us) - now_ms(a->reweighted_us));
    a->reweighted_us = now_us;
}

static void apply_lookup(struct mesh_actor *a, const struct effect_lookup *e)
{
    mesh_apply_lookup(&a->mesh, e);
    if (a->mesh.needs_reload && mesh_awaits_any_switch(&a->mesh))
        a->periodic_us = 0; /* report `stale_reload` now */
    a->used = e->mesh_used;
    /* The daemon's initial full update arrives in parts: `full_begin` marks the first, and `full_end` the last. Later
     * updates are incremental. */
    a->complete = a->complete || e->full_end || (!a->has_update && !e->full_begin);
    a->has_update = true;
    a->needs_reweight = true;
}

static void apply_ingress(struct mesh_actor *a, const struct effect_ingress *e)
{
    if (haproxy_ingress_update(&a->mesh.ingress, e, clock_wall_us() / KITH_SEC))
        a->mesh.needs_reload = true;
    if (ingress_ports_set_wanted(&a->ports, &a->config->listeners, e))
        a->mesh.needs_reload = true;
}

static void apply_certificates(struct mesh_actor *a, const struct effect_certificates *e)
{
    if (e->self_signed_n > 0 && a->mesh.https.self_signed.len == 0) {
        struct acme_result made = {0};
        struct arena mem = {0};
        pem_new_self_signed(&made, clock_wall_us() / KITH_SEC, &mem);
        if (made.error.len > 0)
            log_line(LOG_ERROR_, "mesh: " BYTES_FMT, BYTES_ARG(made.error));
        buf_append(&a->mesh.https.self_signed, made.pem.data, made.pem.len);
        arena_deinit(&mem);
    }
    if (haproxy_https_update(&a->mesh.https, e))
        a->mesh.needs_reload = true;
}

static void apply_trust(struct mesh_actor *a, const struct effect_mesh_trust *e)
{
    mesh_apply_trust(&a->mesh, e);
    if (e->start_delay_ms > 0)
        a->earliest_load_us = clock_now_us() + e->start_delay_ms * KITH_MS;
}

static void update_tracing(struct mesh_actor *a)
{
    struct mesh_tracing now;
    now.on = telemetry_get_sample_rate(a->telemetry, &now.sample_ppm);
    if (now.on != a->mesh.tracing.on || now.sample_ppm != a->mesh.tracing.sample_ppm)
        a->mesh.needs_reload = true;
    a->mesh.tracing = now;
}

static void abort_connections(struct mesh_actor *a, const struct effect_silent_host *host)
{
    reconcile_proxy(a, clock_now_us()); /* so that the retries go to other hosts */
    if (ulid_is_zero(&host->instance))
        log_line(LOG_INFO_, "mesh: node %s is silent, so connections to it are aborted",
                 ulid_text(&host->node).s);
    else
        log_line(LOG_INFO_, "mesh: instance %s was replaced, so connections to it are aborted",
                 ulid_text(&host->instance).s);
    proxy_abort_connections(a->proxy, host);
}

static void apply_effect(struct mesh_actor *a, const struct effect *e)
{
    if (e->kind == EFFECT_MESH_TRUST)
        apply_trust(a, &e->mesh_trust);
    else if (e->kind == EFFECT_MESH_RELAY)
        a->mesh.needs_reload =
            mesh_relay_update(&a->mesh.relay, &e->mesh_relay) || a->mesh.needs_reload;
    else if (e->kind == EFFECT_CERTIFICATES)
        apply_certificates(a, &e->certificates);
    else if (e->kind == EFFECT_SILENT_HOST)
        abort_connections(a, &e->silent_host);
    else if (e->kind == EFFECT_INGRESS)
        apply_ingress(a, &e->ingress);
    else
        apply_lookup(a, &e->lookup);
}

/* ---- once a second ---- */

static void report_status(struct mesh_actor *a, kith_time now_us)
{
    struct buf status = {0};
    struct mesh_problems trouble = {
        .problem = proxy_problem(a->proxy),
        .still_running = a->state != PROXY_OFF,
        .starting = a->state != PROXY_UP,
        .stale_reload = (a->state == PROXY_LOADING && a->replay.len > 0) ||
                        (a->state != PROXY_OFF && mesh_awaits_any_switch(&a->mesh)),
        .certificates = buf_bytes(&a->certs.error),
        .https = a->cert_path != NULL && a->state != PROXY_OFF,
        .ingress = a->ports.problem.len > 0 ? buf_bytes(&a->ports.problem)
                                            : haproxy_https_refusal(&a->mesh.https)};
    mesh_status_write(&status, &a->mesh, &trouble, now_ms(now_us));
    if (!bytes_equal(buf_bytes(&status), buf_bytes(&a->last_report))) {
        struct report *r = report_new(EVENT_MESH);
        r->event.mesh = arena_bytes(&r->mem, buf_bytes(&status));
        actor_msg_send(a->pipe, r);
    }
    buf_deinit(&a->last_report);
    a->last_report = status;
}

static void report_traffic(struct mesh_actor *a)
{
    struct buf flows = {0};
    if (a->state == PROXY_UP)
        flow_poller_poll(&a->flows, a->proxy, clock_now_us(), &flows);
    if (flows.len > 0) {
        struct report *r = report_new(EVENT_TRAFFIC);

        r->event.traffic = flow_counters_to_sample(&flows, &r->mem);
        actor_msg_send(a->pipe, r);
    }
    buf_deinit(&flows);
}

/* Unusable new certificates cause no reload, because HAProxy already has the last good ones. */
static void poll_certs(struct mesh_actor *a)
{
    if (!ingress_certs_poll(&a->certs))
        return;
    if (ingress_certs_are_usable(&a->certs) || proxy_problem(a->proxy) != NULL) {
        a->mesh.needs_reload = true;
        proxy_clear_backoff(a->proxy);
    }
}

static void run_periodic_tasks(struct mesh_actor *a, kith_time now_us)
{
    if (now_us < a->periodic_us)
        return;
    a->periodic_us = now_us + SECOND_US;
    if (now_us >= a->window_start_us + MESH_WINDOW_MS * KITH_MS) {
        mesh_status_end_window(&a->mesh);
        if (a->refusals > REFUSALS_MAX)
            log_line(LOG_WARN_, "mesh: %u more were refused", a->refusals - REFUSALS_MAX);
        a->refusals = 0;
        a->window_start_us = now_us;
        bool outdated = proxy_is_outdated(a->proxy);
        if (outdated)
            exclusion_clear(&a->mesh);
        a->mesh.needs_reload = a->mesh.needs_reload || outdated ||
                               mesh_relay_needs_renewal(&a->mesh.relay, clock_wall_us() / KITH_SEC);
    }
    if (a->state == PROXY_UP)
        delete_servers(a);
    if (a->mesh.tls.port_in_use)
        check_tls_port(a);
    if (a->ports.problem.len > 0 && a->state != PROXY_LOADING && try_ports(a))
        a->mesh.needs_reload = true;
    poll_certs(a);
    access_logs_tick(&a->access_logs, &a->mesh, a->proxy);
    report_status(a, now_us);
    report_traffic(a);
}

/* ---- the actor ---- */

static kith_time next_deadline(const struct mesh_actor *a)
{
    kith_time at_us = kith_time_min(a->periodic_us, proxy_deadline(a->proxy));
    if (a->state == PROXY_OFF && a->keep_until_us > clock_now_us())
        at_us = kith_time_min(at_us, a->keep_until_us);
    if (a->earliest_load_us > clock_now_us())
        at_us = kith_time_min(at_us, a->earliest_load_us);
    if (a->state == PROXY_UP)
        at_us = kith_time_min(at_us, load_poller_deadline(&a->poller));
    at_us = kith_time_min(at_us, access_logs_deadline(&a->access_logs));
    if (a->read_us != 0)
        at_us = kith_time_min(at_us, a->read_us);
    return a->needs_reweight ? kith_time_min(at_us, a->reweighted_us + STEERING_EVERY_MS * KITH_MS)
                             : at_us;
}

static void run_turn(struct mesh_actor *a, bool *ret_end)
{
    pollset_wait(&a->set, next_deadline(a));
    kith_time now_us = clock_now_us();
    update_proxy_state(a, now_us);
    read_request_log(a, now_us);
    for (struct job *j; (j = actor_msg_receive(a->pipe, ret_end)) != NULL;) {
        if (j->effects.count > 0)
            apply_effect(a, &j->effects.items[0]);
        else
            a->leaving = true;
        job_free(j);
    }
    update_tracing(a);
    update_weights(a, now_us);
    reconcile_proxy(a, now_us);
    run_periodic_tasks(a, now_us);
    access_logs_flush(&a->access_logs, now_us);
    if (a->state == PROXY_UP)
        load_poller_sample(&a->poller, &a->mesh, a->proxy, clock_now_us());
}

static void read_inherited_config(struct mesh_actor *a)
{
    char file[RUNDIR_PATH_MAX];
    if (rundir_path(file, a->config->data, "mesh", HAPROXY_FILE))
        (void)file_read(&a->inherited, file, INHERITED_CONFIG_MAX);
    copy_binds(&a->ports.active_binds, &a->inherited);
    a->keep_until_us = clock_now_us() + KEEP_INHERITED_US;
}

static void run_actor(zsock_t *pipe, void *arg)
{
    struct mesh_actor *a = arg;
    const struct mesh_actor_config *c = a->config;
    bool end = false;
    a->pipe = pipe;
    ingress_certs_init(&a->certs, &c->listeners, c->check_certificates);
    (void)ingress_certs_poll(&a->certs);
    pollset_init(&a->set);
    pollset_add_pipe(&a->set, &a->jobs, zsock_resolve(pipe));
    zsock_signal(pipe, 0);
    struct proxy_config proxy = {.name = "mesh",
                                 .logs_requests = true,
                                 .set = &a->set,
                                 .data = c->data,
                                 .kith_run = c->kith_run,
                                 .open_files = c->open_files};
    a->proxy = proxy_new(&proxy);
    ingress_certs_keep_in(&a->certs, proxy_dir(a->proxy));
    a->flows.inherited = proxy_is_running(a->proxy);
    if (proxy_is_running(a->proxy))
        read_inherited_config(a);
    while (!end)
        run_turn(a, &end);
    pollset_remove(&a->jobs);
    proxy_await_exit(a->proxy);
    proxy_free(a->proxy);
    pollset_deinit(&a->set);
    access_logs_deinit(&a->access_logs);
    flow_poller_deinit(&a->flows);
    mesh_deinit(&a->mesh);
    buf_deinit(&a->replay);
    buf_deinit(&a->inherited);
    buf_deinit(&a->last_report);
    ingress_certs_deinit(&a->certs);
    ingress_ports_deinit(&a->ports);
    buf_deinit(&a->binds);
    actor_msg_send_exit(pipe);
    mem_free(a);
}

bool mesh_actor_has_files(const char *data)
{
    char file[RUNDIR_PATH_MAX];
    return rundir_path(file, data, "mesh", HAPROXY_FILE) && access(file, F_OK) == 0;
}

void mesh_actor_leave(zactor_t *mesh)
{
    if (mesh != NULL)
        actor_msg_send(zactor_sock(mesh), mem_alloc(sizeof(struct job)));
}

zactor_t *mesh_actor_new(const struct mesh_actor_config *config, struct telemetry *telemetry)
{
    struct mesh_actor *a = mem_alloc(sizeof *a);
    a->config = config;
    a->access_logs.data = config->data;
    a->telemetry = telemetry;
    return zactor_new(run_actor, a);
}
