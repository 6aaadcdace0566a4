/*
 * kithd: the daemon of one host. This file only wires: it reads flags, opens the data folder, makes
 * the parts of src/daemon and the start event, runs the loop, and takes everything apart again.
 */
#include "api/consul/consul_event.h"
#include "api/consul/consul_routes.h"
#include "api/dns/dns.h"
#include "api/http/api_token.h"
#include "api/http/http.h"
#include "api/http/tls.h"
#include "api/ui/web.h"
#include "api/v1/native_routes.h"
#include "cmd/kithd/kithd_flags.h"
#include "cmd/kithd/kithd_pages.h"
#include "cmd/kithd/kithd_start.h"
#include "core/gossip/membership/joiner.h"
#include "core/network/network_range.h"
#include "core/pki/keys.h"
#include "core/pki/token.h"
#include "daemon/actor_message.h"
#include "daemon/loop.h"
#include "daemon/mesh/ingress_certs.h"
#include "daemon/pid1.h"
#include "daemon/probe/checks.h"
#include "daemon/shell_host.h"
#include "daemon/shell_lookups.h"
#include "daemon/store/identity.h"
#include "daemon/store/store.h"
#include "daemon/store/store_backup.h"
#include "daemon/supervise/procs.h"
#include "daemon/writer.h"
#include "formats/spec/spec_load.h"
#include "lib/base/default_ports.h"
#include "lib/base/mem.h"
#include "lib/base/version.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"
#include "workload/runtime/storage_layout.h"
#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#define SOCKET_PATH_MAX 107 /* bytes the kernel takes for a socket's path */

/* ---- opening ---- */

/* kith-run stands beside kithd, or where an installation has the programs that nobody calls by hand. */
static char *find_kith_run(struct arena *mem)
{
    char self[4096];
    ssize_t len = readlink("/proc/self/exe", self, sizeof self - 1);
    self[len > 0 ? len : 0] = '\0';
    char *slash = strrchr(self, '/');
    if (slash != NULL)
        *slash = '\0';
    char *beside = arena_printf(mem, "%s/kith-run", self);
    return access(beside, X_OK) == 0 ? beside
                                     : arena_printf(mem, "%s/../libexec/kith/kith-run", self);
}

/* Every connection costs a few descriptors: take what the system allows. Services get what was before. */
static void raise_limits(struct daemon *d)
{
    if (getrlimit(RLIMIT_NOFILE, &d->files) == 0) {
        struct rlimit most = {.rlim_cur = d->files.rlim_max, .rlim_max = d->files.rlim_max};
        setrlimit(RLIMIT_NOFILE, &most);
    }
}

static int open_signals(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGHUP);            /* HTTP's thread takes it */
    sigprocmask(SIG_BLOCK, &set, NULL); /* before any thread: they all inherit it */
    sigdelset(&set, SIGHUP);
    signal(SIGPIPE, SIG_IGN);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static int complain(const char *what, struct buf *why)
{
    log_line(LOG_ERROR_, "%s: %s", what, buf_cstr(why));
    buf_deinit(why);
    return 1;
}

static void warn_of_remote(const char *dir)
{
    const char *kind = shell_host_remote_filesystem(dir);
    if (kind != NULL)
        log_line(LOG_WARN_,
                 "%s is on %s, where memory-mapped files can be damaged and a stalled server "
                 "stops this host: choose a directory on a local disk",
                 dir, kind);
}

/* The default is for a first look, by one host alone. */
static void warn_of_loopback(const struct flags *f)
{
    if (!f->insecure && f->bind_by_default)
        log_line(LOG_WARN_,
                 "listening only on %s, which other hosts cannot reach: for a cluster of several "
                 "hosts, pass --bind ADDR with an address of this host",
                 f->bind);
}

static int open_folder(struct daemon *d)
{
    struct buf why = {0};
    const char *data = d->flags.data;
    if (mkdir(data, 0711) < 0 && errno != EEXIST) {
        log_line(LOG_ERROR_, "cannot create the data directory %s: %s", data, strerror(errno));
        return 1;
    }
    warn_of_remote(data);
    chmod(data, 0711); /* services pass through to their own folders; all files here are private */
    if (strcmp(d->flags.socket, FLAGS_SOCKET) == 0)
        mkdir("/run/kith", 0711);
    if (strlen(d->flags.socket) > SOCKET_PATH_MAX) {
        log_line(LOG_ERROR_, "%s is too long for a socket: choose a shorter --data",
                 d->flags.socket);
        return 1;
    }
    if (store_open(&d->store, data, &why) != 0 ||
        identity_open(&d->identity, data, clock_wall_us() / KITH_MS, &why) != 0)
        return complain(data, &why);
    storage_restrict(data);
    if (d->flags.fold_bytes > 0)
        store_fold_at(d->store, d->flags.fold_bytes);
    struct lookup_file_config lookups = {.folder = d->flags.lookups,
                                         .group = d->flags.lookup_group};
    if (lookup_file_open(&d->lookups, &lookups, &why) != 0)
        return complain("lookups", &why);
    keys_sign_pair(&d->sign, &d->identity.seed);
    return 0;
}

/* 0; or 1, and *why says what is wrong with it. */
static int read_token(struct daemon *d, struct buf *why)
{
    struct buf text = {0};
    struct spec_errors errors;
    struct grant grant;
    if (spec_load(d->flags.token, &text, &d->mem, &errors) != 0) {
        spec_errors_print(&errors, why);
        return 1;
    }
    int rc = token_from_text(&d->token, buf_bytes(&text));
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    if (rc == 0) /* whether it has expired is for the machine to say */
        rc = token_open(&d->opened, &grant, buf_bytes(&d->token), /* wall_ms= */ 0, &d->mem);
    if (rc != 0)
        buf_printf(why, "%s: %s", d->flags.token, token_problem_text(rc));
    return rc != 0;
}

/* Whoever has joined needs it no more: then it may have expired, or be gone. */
static int open_token(struct daemon *d, struct event_start *s)
{
    struct buf why = {0};
    if (d->flags.token != NULL && !d->flags.insecure && read_token(d, &why) != 0 &&
        !joiner_is_in(s))
        return complain("cannot join", &why);
    buf_deinit(&why);
    s->token = buf_bytes(&d->token);
    return 0;
}

static int open_transport(struct daemon *d)
{
    struct curve_pair own;
    keys_curve_pair(&own, &d->sign);
    struct transport_config c = {
        .ways = d->flags.binds.bases,
        .ways_n = d->flags.binds.n,
        .ipc = d->flags.socket,
        .node = d->identity.id,
        .keys = {.insecure = d->flags.insecure,
                 .own_public = own.public_key,
                 .own_secret = own.secret,
                 .ring_public = d->opened.ring_public},
    };
    identity_random(&c.nonce, sizeof c.nonce);
    d->parts.transport = transport_new(&c);
    keys_wipe(&own, sizeof own);
    keys_wipe(&c.keys, sizeof c.keys);
    return transport_start(d->parts.transport);
}

/* The address that ns.DOMAIN has: where others reach this host. */
static void fill_own_address(struct zone_config *zone, const char *address)
{
    zone->family = inet_pton(AF_INET, address, zone->addr) == 1    ? AF_INET
                   : inet_pton(AF_INET6, address, zone->addr) == 1 ? AF_INET6
                                                                   : AF_UNSPEC;
}

static void stop_container_dns(struct kithd_network *n)
{
    dns_stop(n->dns);
    n->dns = NULL;
}

static int serve_names(void *arg, const struct network_plan *plan, struct buf *why)
{
    struct kithd_network *n = arg;

    if (n->block != plan->block)
        stop_container_dns(n);
    n->block = plan->block;
    if (!plan->block)
        return 0;
    bool fresh = n->dns == NULL;

    if (fresh) {
        snprintf(n->address, sizeof n->address, "%s:%d", ipv4_text(block_gateway(plan->block)).s,
                 PORT_RESOLVER);
        n->dns = dns_open(&n->dns_config, why);
    }
    if (n->dns == NULL)
        return 1;
    dns_set_plan(n->dns, plan);
    if (fresh)
        dns_start(n->dns);
    return 0;
}

/* Wires the actor of the private networks to a DNS server for containers, with the settings of `dns`. */
static void init_network(struct kithd_network *n, const struct dns_config *dns, const char *data,
                         const struct ulid *node, uint32_t mtu)
{
    *n = (struct kithd_network){
        .actor = {.data = data, .node = *node, .mtu = mtu, .serve_names = serve_names, .arg = n},
        .dns_config = *dns,
        .addresses = {n->address},
    };
    n->dns_config.addresses = n->addresses;
    n->dns_config.addresses_n = 1;
    n->dns_config.rate = 0;
    n->dns_config.for_containers = true;
}

static int open_dns(struct daemon *d)
{
    struct buf why = {0};
    const struct flags_dns *f = &d->flags.dns;
    d->dns_config = (struct dns_config){
        .addresses = f->addresses,
        .addresses_n = f->addresses_n,
        .forwards = f->forwards,
        .forwards_n = f->forwards_n,
        .rate = f->rate,
        .rate_own = f->rate_own,
        .respond = {.zone = {.domains_n = f->domains_n,
                             .ttl_s = f->ttl_s,
                             .negative_ttl_s = f->ttl_s,
                             .near = f->near},
                    .lookups = d->flags.lookups},
    };
    memcpy(d->dns_config.respond.zone.domains, f->domains, sizeof f->domains);
    for (unsigned i = 0; i < f->domains_n; i++)
        d->dns_config.respond.zone.domains[i].datacenter = d->flags.http.datacenter;
    fill_own_address(&d->dns_config.respond.zone, d->flags.advertise);
    init_network(&d->network, &d->dns_config, d->flags.data, &d->identity.id, d->flags.network_mtu);
    d->parts.network = &d->network.actor;
    if (f->addresses_n == 0)
        return 0;
    d->dns = dns_open(&d->dns_config, &why);
    if (d->dns != NULL || !f->by_default)
        return d->dns != NULL ? 0 : complain("DNS", &why);
    log_line(LOG_WARN_, "DNS is disabled: %s (choose an address with --dns, or pass --dns none)",
             buf_cstr(&why));
    buf_deinit(&why);
    return 0;
}

/* All that HTTP answers. */
static const struct route_table *const http_routes[] = {&consul_routes, &native_routes, &web_routes,
                                                        NULL};

/* Insecure without loopback would let whoever reaches the port change everything: flags_read() has looked at that. */
static int open_http(struct daemon *d)
{
    struct buf why = {0};
    const struct flags *all = &d->flags;
    const struct flags_http *f = &all->http;
    if (f->addresses_n == 0)
        return 0;
    if (!all->insecure && api_token_open(all->data, &d->pass, &why) != 0)
        return complain("HTTP", &why);
    d->http_config = (struct http_config){
        .routes = http_routes,
        .topic = CONSUL_EVENTS,
        .topic_taken = consul_event_taken,
        .addresses = f->addresses,
        .addresses_n = f->addresses_n,
        .access_log = f->log,
        .certificate = f->cert,
        .key = f->key,
        .names = f->names,
        .names_n = f->names_n,
        .domains = all->dns.names,
        .domains_n = all->dns.domains_n,
        .data = all->data,
        .lookups = all->lookups,
        .token = buf_bytes(&d->pass),
        .self = d->identity.id,
        .name = all->name,
        .version = kith_version,
        .datacenter = f->datacenter,
        .more_metrics = d->dns != NULL ? dns_metrics : NULL,
        .more_arg = d->dns,
    };
    d->http = http_open(&d->http_config, &why);
    for (size_t i = 0; d->http != NULL && i < f->addresses_n; i++)
        log_line(LOG_INFO_, "HTTP on %s", f->addresses[i]);
    if (d->http != NULL || !f->by_default)
        return d->http != NULL ? 0 : complain("HTTP", &why);
    log_line(LOG_WARN_, "HTTP is disabled: %s (choose an address with --http, or pass --http none)",
             buf_cstr(&why));
    buf_deinit(&why);
    return 0;
}

/* The requests that HTTP and DNS have served, for the recorder. */
static uint64_t count_lookups(void *arg)
{
    const struct kithd_history *h = arg;
    return (h->http != NULL ? http_answered(h->http) : 0) +
           (h->dns != NULL ? dns_answered(h->dns) : 0);
}

static void open_history(struct daemon *d)
{
    d->history.config.file = d->flags.history ? history_file_open(d->flags.data) : NULL;
    if (d->history.config.file == NULL)
        return;
    d->history.config.certificate_ends_s = tls_ends_s;
    d->history.http = d->http;
    d->history.dns = d->dns;
    d->history.config.data = d->flags.data;
    d->history.config.node = d->identity.id;
    d->history.config.name = d->flags.name;
    d->history.config.lookups = count_lookups;
    d->history.config.arg = &d->history;
    d->parts.recorder = recorder_new(&d->history.config);
}

/* The mesh looks at them, too, but begins with the first service that has it, and that may be in weeks. */
static void look_at_certificates(const struct mesh_actor_config *mesh)
{
    struct entry_certs papers;
    entry_certs_init(&papers, &mesh->entry, mesh->check_certificates);
    (void)entry_certs_look(&papers);
    entry_certs_deinit(&papers);
}

static void open_actors(struct daemon *d)
{
    struct checks_config checks = {.data = d->flags.data,
                                   .kith_run = d->kith_run,
                                   .open_files = d->files.rlim_cur,
                                   .user = d->flags.user};
    d->parts.store = d->store;
    d->parts.writer = writer_new(d->store);
    d->told = (struct shell_lookups){.file = d->lookups,
                                     .onward = d->http != NULL ? http_feed(d->http) : NULL};
    shell_lookups_begin(&d->told);
    d->parts.lookups = &d->told;
    d->parts.checks = checks_new(&checks);
    d->streams = (struct stream_actor_config){.data = d->flags.data,
                                              .kith_run = d->kith_run,
                                              .default_user = d->flags.user,
                                              .image_bytes = d->flags.image_bytes,
                                              .rate = d->flags.stream_rate};
    d->parts.streams = &d->streams;
    d->mender = (struct remediator_config){d->flags.data, d->kith_run, d->flags.hook};
    if (d->flags.hook != NULL && access(d->flags.hook, X_OK) != 0)
        log_line(LOG_WARN_, "--hook %s: %s; remediation workflows that use it will fail",
                 d->flags.hook, strerror(errno));
    d->parts.mender = &d->mender;
    d->mesh = (struct mesh_actor_config){.data = d->flags.data,
                                         .kith_run = d->kith_run,
                                         .user = d->flags.user,
                                         .open_files = d->files.rlim_cur,
                                         .entry = {.addresses = d->flags.http.entries,
                                                   .addresses_n = d->flags.http.entries_n,
                                                   .certificates = d->flags.http.entry_cert},
                                         .check_certificates = tls_check};
    d->parts.mesh = &d->mesh;
    if (listener_watch_init(&d->listeners, d->flags.bind, d->flags.port_low, d->flags.port_high))
        d->parts.listeners = &d->listeners;
    look_at_certificates(&d->mesh);
    d->parts.procs = procs_start(d->procs);
    d->procs = NULL;
    if (d->http != NULL) {
        d->parts.keys = http_keys(d->http);
        http_start(d->http, transport_context(d->parts.transport));
    }
    if (d->dns != NULL)
        dns_start(d->dns);
}

/* ---- running ---- */

static void close_all(struct daemon *d)
{
    mail_stop(&d->parts.checks);
    mail_stop(&d->parts.procs);
    mail_stop(&d->parts.writer);   /* writes what it was given first */
    mail_stop(&d->told.actor);     /* it passes on to HTTP */
    mail_stop(&d->parts.recorder); /* it counts what HTTP and DNS answer */
    history_file_close(d->history.config.file);
    http_stop(d->http); /* it shows DNS's metrics */
    dns_stop(d->dns);
    listener_watch_deinit(&d->listeners);
    transport_free(d->parts.transport);
    procs_free(d->procs);
    lookup_file_close(d->lookups);
    if (d->store != NULL)
        store_close(d->store);
    if (d->signal_fd >= 0)
        close(d->signal_fd);
    notify_close(&d->notify);
    keys_wipe(&d->sign, sizeof d->sign);
    keys_wipe(&d->identity, sizeof d->identity);
    buf_deinit(&d->token);
    buf_deinit(&d->pass);
    arena_deinit(&d->loaded);
    arena_deinit(&d->mem);
    zsys_shutdown();
}

static int run(struct daemon *d)
{
    struct event_start start;
    warn_of_loopback(&d->flags);
    if (open_folder(d) != 0)
        return 1;
    kithd_start_fill(&start, d);
    if (kithd_start_load(&start, d) != 0 || open_token(d, &start) != 0)
        return 1;
    d->kith_run = find_kith_run(&d->mem);
    struct procs_config procs = {.data = d->flags.data,
                                 .kith_run = d->kith_run,
                                 .default_user = d->flags.user,
                                 .open_files = d->files.rlim_cur,
                                 .image_bytes = d->flags.image_bytes};
    d->procs = procs_new(&procs);
    struct procs_found found = procs_find(d->procs, &d->mem);
    start.found = found.items;
    start.found_n = found.count;
    if (open_transport(d) != 0 || open_dns(d) != 0 || open_http(d) != 0)
        return 1;
    start.keys = d->http != NULL;
    open_actors(d);
    open_history(d);
    start.history = d->parts.recorder != NULL;
    log_line(LOG_INFO_, "kithd %s: %s, node %s, on %s", kith_version, d->flags.name,
             ulid_text(&d->identity.id).s, d->flags.bind);
    d->parts.signal_fd = d->signal_fd;
    d->parts.notify = &d->notify;
    d->parts.back_us = d->flags.back_us;
    d->parts.data = d->flags.data;
    d->parts.loaded = &d->loaded;
    int code = loop_run(&d->parts, &start);
    keys_wipe(&start, sizeof start);
    log_line(LOG_INFO_, "ended");
    return code;
}

/* Memory of this size goes back to the system when it is freed. By itself malloc() keeps ever larger pieces on its
 * heaps: after a join to 172,000 instances those held 30 bytes for each. */
#define LARGE_BYTES (128 * 1024)
/* What is free at the heap's end stays up to so much: a burst of changes takes and frees a few hundred KiB many times a
 * second, and each time cost a call, the pages anew and a message to the other processors. */
#define SPARE_BYTES (512 * 1024)

static void shape_heap(void)
{
    mallopt(M_MMAP_THRESHOLD, LARGE_BYTES);
    mallopt(M_TRIM_THRESHOLD, SPARE_BYTES);
    /* Beside a sanitizer's heap the system's is made by the first call, which two threads may not do at once. */
    malloc_trim(/* pad= */ 0);
}

/* What was asked for instead of a daemon. False: nothing. */
static bool tell(const struct flags *flags, struct buf *out)
{
    if (flags->help)
        flags_help(out);
    else if (flags->version)
        buf_printf(out, "kithd %s\n", kith_version);
    else if (flags->sample)
        kithd_sample(out);
    else if (flags->manual)
        kithd_manual(out);
    else if (flags->markdown)
        kithd_markdown(out);
    return out->len > 0;
}

/* No child may inherit the variable: runc would wait for its container to report readiness. */
static void take_notify_socket(char ret[PATH_MAX])
{
    const char *path = getenv("NOTIFY_SOCKET");

    snprintf(ret, PATH_MAX, "%s", path ? path : "");
    unsetenv("NOTIFY_SOCKET");
}

int main(int argc, char **argv)
{
    struct daemon d = {.signal_fd = -1, .notify = {.fd = -1}};
    struct buf text = {0};
    char notify_socket[PATH_MAX] = "";
    int code = 0;
    (void)prctl(PR_SET_NAME, "kithd", 0, 0, 0); /* "exe", where it began anew from /proc/self/exe */
    keys_init();
    if (flags_read(&d.flags, argc, argv, &d.mem, &text) != 0) {
        fprintf(stderr, "kithd: %s", buf_cstr(&text));
        code = 2;
    } else if (tell(&d.flags, &text)) {
        fputs(buf_cstr(&text), stdout);
    } else {
        pid1_divide(argv);
        umask(077); /* of all threads, so before there are any, and never changed */
        log_set_level(d.flags.log_level);
        if (d.flags.twice != NULL)
            log_line(LOG_WARN_, "%s is given more than once: the last value is used",
                     d.flags.twice);
        notify_open(&d.notify);
        take_notify_socket(notify_socket);
        raise_limits(&d);
        shape_heap();
        zsys_handler_set(NULL); /* signals are the loop's */
        zsys_set_io_threads(0); /* czmq's own context joins threads only */
        zsys_set_pipehwm(
            0); /* what the peer's thread gives to others never waits (daemon/actor_message.h) */
        d.signal_fd = open_signals();
        code = run(&d);
    }
    buf_deinit(&text);
    close_all(&d);
    if (code == LOOP_AGAIN && pid1_is_ours())
        return PID1_AGAIN;
    if (code == LOOP_AGAIN) {
        setrlimit(RLIMIT_NOFILE, &d.files);
        if (notify_socket[0])
            setenv("NOTIFY_SOCKET", notify_socket, /* overwrite= */ 1);
        execv("/proc/self/exe", argv);
        perror("kithd: cannot restart");
        code = 1;
    }
    return code;
}
