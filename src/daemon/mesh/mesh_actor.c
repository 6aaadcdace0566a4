#include "daemon/mesh/mesh_actor.h"

#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_stat.h"
#include "core/mesh/haproxy_steps.h"
#include "core/mesh/haproxy_tls.h"
#include "core/mesh/mesh_status.h"
#include "core/mesh/refusals.h"
#include "core/mesh/reloads.h"
#include "core/mesh/steering.h"
#include "daemon/actor_message.h"
#include "daemon/mesh/ingress_certs.h"
#include "daemon/mesh/ingress_ports.h"
#include "daemon/mesh/load_poller.h"
#include "daemon/mesh/proxy.h"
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
/* What a former daemon left, and this one has not heard of yet, goes on for so long. */
#define HOLD_US    (6 * KITH_SEC)
#define FORMER_MAX ((size_t)64 << 20)
#define QUEUE_HALF                                                                                 \
    5 /* of what such a socket holds at least (net.unix.max_dgram_qlen); more is lost */
#define REFUSALS_MAX 10u /* are named in a window */

struct mesh_actor {
    const struct mesh_actor_config *config;
    struct telemetry *telemetry;
    zsock_t *pipe;
    struct pollset set;
    struct pollset_item jobs;
    struct proxy *proxy;
    bool leaving; /* the host is leaving the cluster, so HAProxy must not start again */
    struct mesh mesh;
    struct buf replay; /* what was said to the former worker since the file was written */
    bool used;         /* as the registry says */
    bool heard, whole; /* something was said of services; all of them are known */
    enum proxy_state state;
    struct buf
        former; /* the file of a former daemon, whose HAProxy runs; empty once it is read again */
    kith_time held_us;  /* and until then it is left alone while it has more than this one knows */
    kith_time start_us; /* no load before: other hosts are learning this host's authority */
    kith_time loaded_us, load_took_us;
    struct reloads reloads;
    kith_time read_us;    /* lines are read then; 0: when there are some */
    kith_time settled_us; /* weights were */
    bool active;          /* they may change */
    kith_time second_us;  /* what is done once a second is done then */
    kith_time window_us;
    uint32_t refusals; /* since then */
    struct load_poller poller;
    struct entry_certs papers;
    struct ingress_ports ports;
    struct buf binds; /* of the ingress, in the configuration that was loaded last */
    bool https;       /* the file that HAProxy has lets others in by it */
    struct buf told;  /* the last report */
};

static uint32_t now_ms(kith_time now_us)
{
    return (uint32_t)(now_us / KITH_MS);
}

/* ---- what HAProxy is told ---- */

/* What it says to commands that it has done; most it does without a word. */
static bool is_done(const char *line)
{
    static const char *const begins[] = {
        "New ", "Transaction ", "transaction ", "Committing ", "Inserting ", "Success!", "Entry "};
    size_t i = 0;
    while (i < sizeof begins / sizeof *begins && strncmp(line, begins[i], strlen(begins[i])) != 0)
        i++;
    return *line == '\0' || i < sizeof begins / sizeof *begins || strstr(line, " deleted!") != NULL;
}

/* What it refuses means that it has not what it is believed to have. */
static bool all_is_well(char *answers)
{
    for (char *line; (line = strsep(&answers, "\n")) != NULL;)
        if (!is_done(line)) {
            log_line(LOG_DEBUG_, "mesh: HAProxy reports: %s", line);
            return false;
        }
    return true;
}

static void say(struct mesh_actor *a, struct bytes commands)
{
    struct buf answers = {0};
    if (commands.len == 0)
        return;
    bool loading = a->state == PROXY_LOADING;
    if (loading)
        buf_append(&a->replay, commands.data, commands.len);
    /* A former worker does not know all services: that is no reason to read the file once more. */
    if (proxy_ask(a->proxy, commands, &answers) == 0) {
        buf_byte(&answers, '\0');
        if (!all_is_well((char *)answers.data) && !loading)
            a->mesh.renewed = true;
    } else if (!loading) {
        a->mesh.renewed = true;
    }
    buf_deinit(&answers);
}

static void step(struct mesh_actor *a)
{
    struct buf commands = {0};
    haproxy_steps(&commands, &a->mesh);
    /* A worker that is starting would lack a certificate that its predecessor serves already. */
    if (a->state == PROXY_UP)
        haproxy_https_steps(&commands, &a->mesh.https);
    (void)haproxy_tls_steps(&commands, &a->mesh, clock_wall_us() / KITH_SEC);
    say(a, buf_bytes(&commands));
    keys_wipe(commands.data, commands.len);
    buf_deinit(&commands);
}

/* A reload can be seconds away, and instances stop meanwhile. */
static void step_before_reload(struct mesh_actor *a)
{
    struct buf commands = {0};
    if (!a->mesh.renewed || !proxy_runs(a->proxy))
        return;
    haproxy_steps_before_reload(&commands, &a->mesh);
    say(a, buf_bytes(&commands));
    buf_deinit(&commands);
}

/* Those that nobody is connected to any more. */
static void delete_servers(struct mesh_actor *a)
{
    struct haproxy_leaving at = {0};
    struct buf command = {0}, answer = {0};
    while (haproxy_next_leaving(&command, &a->mesh, &at)) {
        if (proxy_ask(a->proxy, buf_bytes(&command), &answer) != 0)
            break;
        if (strstr(buf_cstr(&answer), "deleted") != NULL ||
            strstr(buf_cstr(&answer), "No such") != NULL)
            mesh_left(at.service, &at.server);
        buf_reset(&command);
        buf_reset(&answer);
    }
    buf_deinit(&command);
    buf_deinit(&answer);
}

static bool has_entry(struct mesh_actor *a)
{
    struct buf answer = {0};
    bool has = proxy_runs(a->proxy) &&
               proxy_ask(a->proxy, bytes_str("show stat " HAPROXY_ENTRY " 1 -1\n"), &answer) == 0 &&
               strstr(buf_cstr(&answer), "FRONTEND") != NULL;
    buf_deinit(&answer);
    return has;
}

/* With a port that it cannot have HAProxy does not start, or listens nowhere for two seconds while it tries. */
static void look_at_entry(struct mesh_actor *a)
{
    struct mesh_tls *tls = &a->mesh.tls;
    bool taken = tls->on && !has_entry(a) &&
                 tcp_try_port(buf_bytes(&tls->bind), PORT_MESH_TLS) != 0 && errno == EADDRINUSE;
    if (taken && !tls->taken)
        log_line(LOG_ERROR_, "mesh: another program uses port %d of " BYTES_FMT, PORT_MESH_TLS,
                 BYTES_ARG(buf_bytes(&tls->bind)));
    a->mesh.renewed = a->mesh.renewed || taken != tls->taken;
    tls->taken = taken;
}

struct rendering { /* HAProxy's configuration and the files that it names */
    struct buf config;
    const struct haproxy_file *files;
    uint32_t files_n;
    struct arena mem;
};

static void render(struct mesh_actor *a, struct rendering *r)
{
    struct haproxy_setup setup = {
        .socket = proxy_next_socket(a->proxy),
        .user = geteuid() == 0 ? a->config->user : NULL,
        .log = proxy_log(a->proxy),
        .entry = {.addresses = a->ports.open,
                  .addresses_n = a->ports.open_n,
                  .certificates = a->https ? a->config->entry.certificates : NULL,
                  .managed = haproxy_https_any(&a->mesh.https),
                  .v6only = a->ports.v6only}};
    haproxy_config(&r->config, &a->mesh, &setup);
    r->files_n = haproxy_tls_files(&r->files, &a->mesh, clock_wall_us() / KITH_SEC, &r->mem);
}

static void rendering_deinit(struct rendering *r)
{
    buf_deinit(&r->config);
    arena_deinit(&r->mem);
}

static void keep_binds(struct buf *ret, const struct buf *config)
{
    struct bytes binds = haproxy_ingress_binds(buf_bytes(config));
    buf_reset(ret);
    buf_append(ret, binds.data, binds.len);
}

static bool try_ports(struct mesh_actor *a)
{
    bool https = a->config->entry.certificates != NULL || haproxy_https_any(&a->mesh.https);
    return ingress_ports_try(&a->ports, proxy_runs(a->proxy), https);
}

static void load(struct mesh_actor *a, kith_time now_us)
{
    struct rendering r = {0};
    if (a->state == PROXY_UP)
        step(a); /* for as long as the present worker goes on */
    look_at_entry(a);
    a->https = a->papers.path != NULL && entry_certs_good(&a->papers);
    (void)try_ports(a);
    render(a, &r);
    keep_binds(&a->binds, &r.config);
    buf_reset(&a->replay);
    a->loaded_us = now_us;
    reloads_note(&a->reloads, now_us);
    a->state = proxy_load(a->proxy, buf_bytes(&r.config), r.files, r.files_n, now_us);
    if (a->state != PROXY_LOADING) /* as on a full disk: it is tried again */
        a->mesh.renewed = true;
    rendering_deinit(&r);
}

static bool may_load(const struct mesh_actor *a, kith_time now_us)
{
    return proxy_may_load(a->proxy, now_us) && now_us >= a->start_us &&
           now_us >= a->loaded_us + 3 * a->load_took_us;
}

static bool is_needed(const struct mesh_actor *a)
{
    return a->used &&
           (!TREE_EMPTY(&a->mesh.services) || !TREE_EMPTY(&a->mesh.excluded) || a->mesh.relay.on);
}

/* A daemon that lost its rows, or the last of them, has to hear of them from others first. */
static bool is_held(const struct mesh_actor *a, kith_time now_us)
{
    return a->former.len > 0 && now_us < a->held_us && proxy_runs(a->proxy) &&
           !(is_needed(a) && haproxy_config_covers(&a->mesh, buf_bytes(&a->former)));
}

static void settle(struct mesh_actor *a, kith_time now_us)
{
    if (a->leaving) {
        proxy_end(a->proxy);
        return;
    }
    step_before_reload(a);
    if (!a->whole || is_held(a, now_us))
        return;
    buf_deinit(&a->former);
    if (!is_needed(a)) {
        proxy_end(a->proxy);
        return;
    }
    bool due = a->mesh.renewed || a->state == PROXY_OFF ||
               (a->mesh.tls.behind && reloads_may(&a->reloads, now_us));
    if (due && may_load(a, now_us))
        load(a, now_us);
    else if (a->state != PROXY_OFF)
        step(a);
}

static enum exclusion_verdict check_config(void *arg, struct buf *message)
{
    struct mesh_actor *a = arg;
    struct rendering r = {0};
    render(a, &r);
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

/* Nothing else waits for certificates or services that HAProxy refuses. */
static void look_for_blame(struct mesh_actor *a)
{
    const char *problem = proxy_problem(a->proxy);
    if (problem == NULL)
        return;
    if (haproxy_https_blame(&a->mesh.https, problem) ||
        (entry_certs_good(&a->papers) && entry_certs_blame(&a->papers, problem)) ||
        exclude_services(a))
        proxy_hurry(a->proxy);
    a->mesh.renewed = true; /* without a culprit it is tried again in a while */
}

static void follow_proxy(struct mesh_actor *a, kith_time now_us)
{
    enum proxy_state before = a->state;
    a->state = proxy_turn(a->proxy, now_us);
    if (before == PROXY_LOADING && a->state != PROXY_LOADING)
        look_for_blame(a);
    if (before != PROXY_LOADING || a->state != PROXY_UP)
        return;
    a->load_took_us = now_us - a->loaded_us;
    a->second_us = now_us; /* somebody may wait for it to be told */
    struct mesh_service *s;
    TREE_FOREACH (s, mesh_services, &a->mesh.services)
        s->answers = s->answers || (s->configured && proxy_problem(a->proxy) == NULL);
    if (proxy_problem(a->proxy) == NULL) {
        buf_reset(&a->ports.held);
        buf_append(&a->ports.held, a->binds.data, a->binds.len);
    }
    struct buf replay = a->replay;
    a->replay = (struct buf){0};
    say(a, buf_bytes(&replay));
    buf_deinit(&replay);
}

/* ---- what is heard ---- */

/* Strangers may come as often as they like. */
static void tell_refusal(struct mesh_actor *a, struct bytes line)
{
    struct buf text = {0};
    if (refusal_print(&text, line) && a->refusals++ < REFUSALS_MAX)
        log_line(LOG_WARN_, "mesh: %s", buf_cstr(&text));
    buf_deinit(&text);
}

static void take_request(struct mesh_actor *a, struct bytes line, kith_time now_us)
{
    struct request r;
    int result = request_read(&r, line);
    if (result != REQUEST_BAD && r.span.len > 0)
        telemetry_give_span(a->telemetry, line);
    if (result != 0)
        return;
    steering_note(&a->mesh, &r, now_ms(now_us));
    a->active = true;
}

static void take_requests(struct mesh_actor *a, kith_time now_us)
{
    struct buf lines = {0};
    if (now_us < a->read_us)
        return;
    unsigned count = proxy_requests(a->proxy, &lines);
    a->read_us = count == 0           ? 0
                 : count < QUEUE_HALF ? now_us + MESH_ACTOR_READ_US
                                      : now_us + MESH_ACTOR_SOON_US;
    if (count == 0)
        proxy_listen(a->proxy);
    struct bytes rest = buf_bytes(&lines);
    while (rest.len > 0) {
        const uint8_t *end = memchr(rest.data, '\n', rest.len);
        size_t len = end != NULL ? (size_t)(end - rest.data) : rest.len;
        if (rest.data[0] == REFUSAL_MARK[0])
            tell_refusal(a, bytes_of(rest.data, len));
        else
            take_request(a, bytes_of(rest.data, len), now_us);
        len += end != NULL;
        rest = bytes_of(rest.data + len, rest.len - len);
    }
    buf_deinit(&lines);
}

static void look_at_retries(struct mesh_actor *a, kith_time now_us)
{
    struct buf command = {0}, answer = {0};
    struct mesh_service *s = NULL;
    while ((s = retries_next(&command, &a->mesh, s)) != NULL) {
        if (proxy_ask(a->proxy, buf_bytes(&command), &answer) == 0)
            retries_take(s, buf_bytes(&answer), now_ms(now_us));
        buf_reset(&command);
        buf_reset(&answer);
    }
    buf_deinit(&command);
    buf_deinit(&answer);
}

static void steer(struct mesh_actor *a, kith_time now_us)
{
    if (!a->active || now_us < a->settled_us + STEERING_EVERY_MS * KITH_MS)
        return;
    if (a->state == PROXY_UP)
        look_at_retries(a, now_us);
    a->active = steering_settle(&a->mesh, now_ms(now_us), now_ms(now_us) - now_ms(a->settled_us));
    a->settled_us = now_us;
}

static void take_lookup(struct mesh_actor *a, const struct effect_lookup *e)
{
    mesh_take(&a->mesh, e);
    a->used = e->mesh_used;
    /* The daemon's first word of all comes in parts; later there is only what changed. */
    a->whole = a->whole || e->whole || (!a->heard && !e->anew);
    a->heard = true;
    a->active = true;
}

static void take_ingress(struct mesh_actor *a, const struct effect_ingress *e)
{
    if (haproxy_ingress_take(&a->mesh.ingress, e, clock_wall_us() / KITH_SEC))
        a->mesh.renewed = true;
    if (ingress_ports_want(&a->ports, &a->config->entry, e))
        a->mesh.renewed = true;
}

static void take_trust(struct mesh_actor *a, const struct effect_mesh_trust *e)
{
    mesh_trust(&a->mesh, e);
    if (e->notice_ms > 0)
        a->start_us = clock_now_us() + e->notice_ms * KITH_MS;
}

static void follow_tracing(struct mesh_actor *a)
{
    struct mesh_tracing now;
    now.on = telemetry_sampling(a->telemetry, &now.sample_ppm);
    if (now.on != a->mesh.tracing.on || now.sample_ppm != a->mesh.tracing.sample_ppm)
        a->mesh.renewed = true;
    a->mesh.tracing = now;
}

static void take_effect(struct mesh_actor *a, const struct effect *e)
{
    if (e->kind == EFFECT_MESH_TRUST)
        take_trust(a, &e->mesh_trust);
    else if (e->kind == EFFECT_MESH_RELAY)
        a->mesh.renewed = mesh_relay_take(&a->mesh.relay, &e->mesh_relay) || a->mesh.renewed;
    else if (e->kind == EFFECT_CERTIFICATES)
        a->mesh.renewed = haproxy_https_take(&a->mesh.https, &e->certificates) || a->mesh.renewed;
    else if (e->kind == EFFECT_INGRESS)
        take_ingress(a, &e->ingress);
    else
        take_lookup(a, &e->lookup);
}

/* ---- once a second ---- */

static void report(struct mesh_actor *a, kith_time now_us)
{
    struct buf status = {0};
    struct mesh_trouble trouble = {.problem = proxy_problem(a->proxy),
                                   .goes_on = a->state != PROXY_OFF,
                                   .starting = a->state != PROXY_UP,
                                   .certificates = buf_bytes(&a->papers.wrong),
                                   .https = a->https && a->state != PROXY_OFF,
                                   .ingress = a->ports.problem.len > 0
                                                  ? buf_bytes(&a->ports.problem)
                                                  : haproxy_https_refusal(&a->mesh.https)};
    mesh_status_write(&status, &a->mesh, &trouble, now_ms(now_us));
    if (!bytes_equal(buf_bytes(&status), buf_bytes(&a->told))) {
        struct report *r = report_new(EVENT_MESH);
        r->event.mesh = arena_bytes(&r->mem, buf_bytes(&status));
        mail_send(a->pipe, r);
    }
    buf_deinit(&a->told);
    a->told = status;
}

/* While new ones are no good HAProxy goes on with those that it has read, for as long as it need not read its file. */
static void look_at_papers(struct mesh_actor *a)
{
    if (!entry_certs_look(&a->papers))
        return;
    if (entry_certs_good(&a->papers) || proxy_problem(a->proxy) != NULL) {
        a->mesh.renewed = true;
        proxy_hurry(a->proxy);
    }
}

static void every_second(struct mesh_actor *a, kith_time now_us)
{
    if (now_us < a->second_us)
        return;
    a->second_us = now_us + SECOND_US;
    if (now_us >= a->window_us + MESH_WINDOW_MS * KITH_MS) {
        mesh_status_window(&a->mesh);
        if (a->refusals > REFUSALS_MAX)
            log_line(LOG_WARN_, "mesh: %u more were refused", a->refusals - REFUSALS_MAX);
        a->refusals = 0;
        a->window_us = now_us;
        bool outdated = proxy_is_outdated(a->proxy);
        if (outdated)
            exclusion_clear(&a->mesh);
        a->mesh.renewed = a->mesh.renewed || outdated ||
                          mesh_relay_is_due(&a->mesh.relay, clock_wall_us() / KITH_SEC);
    }
    if (a->state == PROXY_UP)
        delete_servers(a);
    if (a->mesh.tls.taken)
        look_at_entry(a);
    if (a->ports.problem.len > 0 && a->state != PROXY_LOADING && try_ports(a))
        a->mesh.renewed = true;
    look_at_papers(a);
    report(a, now_us);
}

/* ---- the actor ---- */

static kith_time deadline(const struct mesh_actor *a)
{
    kith_time at_us = kith_time_min(a->second_us, proxy_deadline(a->proxy));
    if (a->state == PROXY_OFF && a->held_us > clock_now_us())
        at_us = kith_time_min(at_us, a->held_us);
    if (a->start_us > clock_now_us())
        at_us = kith_time_min(at_us, a->start_us);
    if (a->state == PROXY_UP)
        at_us = kith_time_min(at_us, load_poller_deadline(&a->poller));
    if (a->read_us != 0)
        at_us = kith_time_min(at_us, a->read_us);
    return a->active ? kith_time_min(at_us, a->settled_us + STEERING_EVERY_MS * KITH_MS) : at_us;
}

static void turn(struct mesh_actor *a, bool *ret_end)
{
    pollset_wait(&a->set, deadline(a));
    kith_time now_us = clock_now_us();
    follow_proxy(a, now_us);
    take_requests(a, now_us);
    for (struct job *j; (j = mail_receive(a->pipe, ret_end)) != NULL;) {
        if (j->effects.count > 0)
            take_effect(a, &j->effects.items[0]);
        else
            a->leaving = true;
        job_free(j);
    }
    follow_tracing(a);
    steer(a, now_us);
    settle(a, now_us);
    every_second(a, now_us);
    if (a->state == PROXY_UP)
        load_poller_turn(&a->poller, &a->mesh, a->proxy, clock_now_us());
}

static void read_former(struct mesh_actor *a)
{
    char file[RUNDIR_PATH_MAX];
    if (rundir_path(file, a->config->data, "mesh", HAPROXY_FILE))
        (void)file_read(&a->former, file, FORMER_MAX);
    keep_binds(&a->ports.held, &a->former);
    a->held_us = clock_now_us() + HOLD_US;
}

static void actor(zsock_t *pipe, void *arg)
{
    struct mesh_actor *a = arg;
    const struct mesh_actor_config *c = a->config;
    bool end = false;
    a->pipe = pipe;
    entry_certs_init(&a->papers, &c->entry, c->check_certificates);
    (void)entry_certs_look(&a->papers);
    pollset_init(&a->set);
    pollset_add_pipe(&a->set, &a->jobs, zsock_resolve(pipe));
    zsock_signal(pipe, 0);
    struct proxy_config proxy = {
        .set = &a->set, .data = c->data, .kith_run = c->kith_run, .open_files = c->open_files};
    a->proxy = proxy_new(&proxy);
    if (proxy_runs(a->proxy))
        read_former(a);
    while (!end)
        turn(a, &end);
    pollset_remove(&a->jobs);
    proxy_await_exit(a->proxy);
    proxy_free(a->proxy);
    pollset_deinit(&a->set);
    mesh_deinit(&a->mesh);
    buf_deinit(&a->replay);
    buf_deinit(&a->former);
    buf_deinit(&a->told);
    entry_certs_deinit(&a->papers);
    ingress_ports_deinit(&a->ports);
    buf_deinit(&a->binds);
    mail_end(pipe);
    mem_free(a);
}

bool mesh_actor_was_here(const char *data)
{
    char file[RUNDIR_PATH_MAX];
    return rundir_path(file, data, "mesh", HAPROXY_FILE) && access(file, F_OK) == 0;
}

void mesh_actor_leave(zactor_t *mesh)
{
    if (mesh != NULL)
        mail_send(zactor_sock(mesh), mem_alloc(sizeof(struct job)));
}

zactor_t *mesh_actor_new(const struct mesh_actor_config *config, struct telemetry *telemetry)
{
    struct mesh_actor *a = mem_alloc(sizeof *a);
    a->config = config;
    a->telemetry = telemetry;
    return zactor_new(actor, a);
}
