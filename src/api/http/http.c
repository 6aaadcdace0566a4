#include "api/http/http.h"

#include "api/http/access_log.h"
#include "api/http/allowed_hosts.h"
#include "api/http/issuer_cache.h"
#include "api/http/messages.h"
#include "api/http/peer_rpc.h"
#include "api/http/server.h"
#include "api/http/tls.h"
#include "api/model/event_feed.h"
#include "client/libkith/mapper.h"
#include "daemon/actor_message.h"
#include "daemon/store/lookup_read.h"
#include "daemon/supervise/execs.h"
#include "lib/base/hlc.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"

#include <signal.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <unistd.h>

#define HTTP_SPACE     "default" /* the only namespace */
#define UNKNOWN_AGE_US KITH_HOUR /* reported while the lookup file is unreadable */

struct http {
    const struct http_config *config;
    zsock_t *feed_in, *feed;     /* sending and receiving end for lookup jobs */
    zsock_t *keys_in, *keys;     /* the same for key jobs */
    zsock_t *blocks_in, *blocks; /* the same for http_serve_containers() */
    zactor_t *actor;
    void *context;
    struct hub hub;
    struct mapper *lookup_file;
    struct access_log *log;
    struct tls *tls;
    struct allowed_hosts_config hosts_config;
    struct allowed_hosts *hosts;
    struct peer_rpc *rpc;
    struct feed topic;
    struct messages messages;
    struct event_feed event_feed;
    struct server_config server_config;
    struct server *server;
    bool containers_failed; /* logged already */
};

/* ---- setup and teardown ---- */

static kith_time lookup_file_age_us(void *arg)
{
    struct http *h = arg;
    struct mapper_ref ref;

    if (mapper_enter(h->lookup_file, /* hash= */ 0, &ref) != 0)
        return UNKNOWN_AGE_US;
    mapper_leave(h->lookup_file, &ref);
    return ref.age_us;
}

/* The log may have been rotated, or the certificate renewed. */
static int reload_files(void *arg, struct buf *why)
{
    struct http *h = arg;

    access_log_reopen(h->log);
    return h->tls ? tls_reload(h->tls, why) : 0;
}

static void send_one_way(void *arg, enum wire_kind kind, struct bytes payload)
{
    struct http *h = arg;

    (void)peer_rpc_send(h->rpc, kind, payload, /* timeout_us= */ 0);
}

static void on_watcher_woken(void *arg, struct watcher *w)
{
    struct http *h = arg;

    server_on_watcher_woken(h->server, w);
}

static int read_service(void *arg, struct bytes name, struct arena *mem, struct lookup_service *ret)
{
    struct http *h = arg;
    struct mapper_ref ref;
    int problem = mapper_enter(h->lookup_file, /* hash= */ 0, &ref);

    if (problem)
        return problem;
    problem = lookup_read_service(ref.map, bytes_str(HTTP_SPACE), name, mem, ret);
    mapper_leave(h->lookup_file, &ref);
    return problem;
}

/* No high-water mark, because a dropped update would have to be resent. */
static zsock_t *new_feed_socket(void)
{
    zsock_t *end = zsock_new(ZMQ_PAIR);

    zsock_set_sndhwm(end, 0);
    zsock_set_rcvhwm(end, 0);
    return end;
}

static void open_socket_pair(const struct http *h, const char *what, zsock_t **ret_in,
                             zsock_t **ret)
{
    char name[64];

    snprintf(name, sizeof(name), "inproc://http-%s-%p", what, (const void *)h);
    *ret = new_feed_socket();
    *ret_in = new_feed_socket();
    zsock_bind(*ret, "%s", name);
    zsock_connect(*ret_in, "%s", name);
}

static int open_log(struct http *h, struct buf *why)
{
    if (h->config->access_log)
        h->log = access_log_open(h->config->access_log, why);
    return h->config->access_log && !h->log;
}

static int open_tls(struct http *h, struct buf *why)
{
    if (h->config->certificate)
        h->tls = tls_open(h->config->certificate, h->config->key, why);
    return h->config->certificate && !h->tls;
}

static int open_server(struct http *h, struct buf *why)
{
    int bad = 0;

    h->hosts_config = (struct allowed_hosts_config){.names = h->config->names,
                                                    .names_n = h->config->names_n,
                                                    .domains = h->config->domains,
                                                    .domains_n = h->config->domains_n,
                                                    .tls = h->tls};
    h->hosts = allowed_hosts_new(&h->hosts_config);
    h->server_config = (struct server_config){.hub = &h->hub,
                                              .routes = h->config->routes,
                                              .log = h->log,
                                              .tls = h->tls,
                                              .hosts = h->hosts};
    h->server = server_new(&h->server_config);
    for (size_t i = 0; i < h->config->addresses_n && !bad; i++)
        bad = server_listen(h->server, h->config->addresses[i], why);
    /* Without a token, every stream would be an administrator's. */
    if (!bad && h->config->token.len)
        bad = server_listen_for_tunnels(h->server, h->config->data, EXECS_HTTP_SOCKET, why);
    return bad;
}

struct http *http_open(const struct http_config *config, struct buf *why)
{
    struct http *h = mem_alloc(sizeof(*h));
    struct buf path = {0};

    h->config = config;
    buf_printf(&path, "%s/" LOOKUP_FILE_NAME, config->lookups);
    h->lookup_file = mapper_new(buf_cstr(&path));
    buf_deinit(&path);
    h->hub = (struct hub){.lookup_file = h->lookup_file,
                          .self = config->self,
                          .name = config->name,
                          .address = server_strip_scheme(config->addresses[0]),
                          .version = config->version,
                          .datacenter = config->datacenter,
                          .token = config->token,
                          .now_us = clock_now_us(),
                          .age_us = lookup_file_age_us,
                          .reload = reload_files,
                          .notify_peer = send_one_way,
                          .rolebook_loading = true,
                          .issuers = issuer_cache_new(config->data),
                          .arg = h,
                          .more_metrics = config->more_metrics,
                          .more_arg = config->more_arg};
    directory_init(
        &h->hub.directory, hlc_index(hlc_from_wall(clock_wall_us())),
        &(struct directory_host){.woken = on_watcher_woken, .read = read_service, .arg = h});
    key_cache_init(&h->hub.key_cache, &h->hub.directory);
    h->messages.hub = &h->hub;
    h->hub.messages = &h->messages;
    event_feed_init(&h->event_feed, &h->hub);
    h->hub.event_feed = &h->event_feed;
    event_list_init(&h->hub.events, &h->hub.directory);
    open_socket_pair(h, "feed", &h->feed_in, &h->feed);
    open_socket_pair(h, "keys", &h->keys_in, &h->keys);
    open_socket_pair(h, "blocks", &h->blocks_in, &h->blocks);
    if (open_log(h, why) == 0 && open_tls(h, why) == 0 && open_server(h, why) == 0)
        return h;
    http_stop(h);
    return NULL;
}

zsock_t *http_lookup_socket(struct http *h)
{
    return h->feed_in;
}

zsock_t *http_key_socket(struct http *h)
{
    return h->keys_in;
}

void http_serve_containers(struct http *h, uint32_t block)
{
    if (h->config->token.len)
        actor_msg_send(h->blocks_in, job_new(&(struct effect){.kind = EFFECT_NETWORK,
                                                              .network = {.block = block}}));
}

static void discard_jobs(zsock_t *feed)
{
    bool end = false;

    for (struct job *j; (j = actor_msg_receive(feed, &end)) != NULL;)
        job_free(j);
}

uint64_t http_request_count(const struct http *h)
{
    return __atomic_load_n(&h->hub.completed, __ATOMIC_RELAXED);
}

void http_stop(struct http *h)
{
    if (!h)
        return;
    actor_msg_stop(&h->actor);
    if (h->server)
        server_free(h->server);
    peer_rpc_free(h->rpc);
    discard_jobs(h->feed);
    discard_jobs(h->keys);
    discard_jobs(h->blocks);
    zsock_destroy(&h->feed_in);
    zsock_destroy(&h->feed);
    zsock_destroy(&h->keys_in);
    zsock_destroy(&h->keys);
    zsock_destroy(&h->blocks_in);
    zsock_destroy(&h->blocks);
    event_feed_deinit(&h->event_feed);
    event_list_deinit(&h->hub.events);
    key_cache_deinit(&h->hub.key_cache);
    directory_deinit(&h->hub.directory);
    cache_deinit(&h->hub.cache);
    rolebook_deinit(&h->hub.rolebook);
    issuer_cache_free(h->hub.issuers);
    allowed_hosts_free(h->hosts);
    access_log_close(h->log);
    tls_close(h->tls);
    mapper_free(h->lookup_file);
    mem_free(h);
}

/* ---- the thread ---- */

static void update_rolebook(struct hub *hub, const struct effect_keys *e)
{
    hub->cluster = e->cluster;
    for (uint32_t i = 0; i < e->access_n; i++) {
        rolebook_apply_row(&hub->rolebook, (enum table_id)e->access[i].table, e->access[i].key,
                           e->access[i].value);
        if (e->access[i].table == TABLE_ID_LOGIN && !e->access[i].value.len)
            issuer_cache_forget(hub->issuers, e->access[i].key);
    }
    if (e->access_n || !hub->roles.index)
        directory_bump_index(&hub->directory, &hub->roles);
    if (e->full_end || e->keys_n || e->sessions_n)
        hub->rolebook_loading = false;
}

static void listen_for_containers(struct http *h, uint32_t block)
{
    struct buf why = {0};
    bool failed = server_listen_for_containers(h->server, block, &why) != 0;

    if (failed && !h->containers_failed)
        log_line(LOG_WARN_, "containers cannot reach the HTTP API: %s", buf_cstr(&why));
    h->containers_failed = failed;
    buf_deinit(&why);
}

static void apply_effect(struct http *h, const struct effect *e)
{
    if (e->kind == EFFECT_LOOKUP) {
        mapper_force_check(h->lookup_file); /* the lookup file may have been replaced */
        directory_apply(&h->hub.directory, &e->lookup);
    } else if (e->kind == EFFECT_KEYS) {
        update_rolebook(&h->hub, &e->keys);
        key_cache_apply(&h->hub.key_cache, &e->keys);
    } else if (e->kind == EFFECT_NETWORK) {
        listen_for_containers(h, e->network.block);
    }
}

static void receive_jobs(struct http *h, zsock_t *feed)
{
    bool end = false;

    for (int i = 0; i < HTTP_FEED_BATCH; i++) {
        struct job *j = actor_msg_receive(feed, &end);

        if (!j)
            return;
        for (size_t k = 0; k < j->effects.count; k++)
            apply_effect(h, &j->effects.items[k]);
        job_free(j);
    }
}

static void receive_replies(struct http *h)
{
    struct peer_rpc_reply reply;

    while (peer_rpc_receive(h->rpc, &reply)) {
        if (!feed_handle_message(&h->topic, reply.kind, reply.payload) &&
            !messages_handle_delivery(&h->messages, reply.kind, reply.payload) &&
            !event_feed_receive(&h->event_feed, reply.number, reply.kind, reply.payload))
            server_handle_reply(h->server, reply.number, reply.kind, reply.payload);
    }
}

static int open_sighup_fd(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGHUP);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static void handle_sighup(struct http *h, int hangup_fd)
{
    struct signalfd_siginfo info;
    struct buf why = {0};

    while (read(hangup_fd, &info, sizeof(info)) == (ssize_t)sizeof(info))
        ;
    if (reload_files(h, &why) != 0)
        log_line(LOG_ERROR_, "HTTP keeps its previous certificate: %s", buf_cstr(&why));
    else
        log_line(LOG_INFO_, "HTTP has reopened its files");
    buf_deinit(&why);
}

static kith_time next_deadline(const struct http *h)
{
    kith_time at_us = kith_time_min(server_deadline(h->server), h->topic.renew_at_us);

    at_us = kith_time_min(at_us, event_feed_deadline(&h->event_feed));
    return kith_time_min(at_us, messages_deadline(&h->messages));
}

static void run_http_actor(zsock_t *pipe, void *arg)
{
    struct http *h = arg;
    struct pollset set;
    struct pollset_item end_item = {0}, feed = {0}, keys = {0}, blocks = {0}, replies = {0},
                        hangup = {0};
    int hangup_fd = open_sighup_fd();
    bool end = false;

    pollset_init(&set);
    pollset_add(&set, &end_item, zsock_resolve(pipe), /* on_ready= */ NULL, /* arg= */ NULL);
    pollset_add(&set, &feed, zsock_resolve(h->feed), /* on_ready= */ NULL, /* arg= */ NULL);
    pollset_add(&set, &keys, zsock_resolve(h->keys), /* on_ready= */ NULL, /* arg= */ NULL);
    pollset_add(&set, &blocks, zsock_resolve(h->blocks), /* on_ready= */ NULL, /* arg= */ NULL);
    pollset_add(&set, &replies, peer_rpc_socket(h->rpc), /* on_ready= */ NULL, /* arg= */ NULL);
    pollset_add_fd(&set, &hangup, hangup_fd, /* on_ready= */ NULL, /* arg= */ NULL);
    server_add_to_pollset(h->server, &set);
    zsock_signal(pipe, 0);
    while (!end) {
        pollset_wait(&set, next_deadline(h));
        h->hub.now_us = clock_now_us();
        if (pollset_ready(&end_item))
            (void)actor_msg_receive(pipe, &end);
        if (pollset_ready(&feed))
            receive_jobs(h, h->feed);
        if (pollset_ready(&keys))
            receive_jobs(h, h->keys);
        if (pollset_ready(&blocks))
            receive_jobs(h, h->blocks);
        if (pollset_ready(&replies))
            receive_replies(h);
        if (pollset_ready(&hangup))
            handle_sighup(h, hangup_fd);
        server_run(h->server);
        feed_renew_if_due(&h->topic);
        messages_renew_leases(&h->messages);
        event_feed_poll(&h->event_feed);
        if (peer_rpc_take_sent_flag(h->rpc))
            pollset_touch(&replies);
        access_log_flush(h->log);
    }
    server_remove_from_pollset(h->server);
    pollset_remove(&hangup);
    close(hangup_fd);
    pollset_remove(&replies);
    pollset_remove(&blocks);
    pollset_remove(&keys);
    pollset_remove(&feed);
    pollset_remove(&end_item);
    pollset_deinit(&set);
    actor_msg_send_exit(pipe);
}

void http_start(struct http *h, void *context)
{
    h->rpc = peer_rpc_new(context);
    h->server_config.rpc = h->rpc;
    h->messages.rpc = h->rpc;
    h->event_feed.rpc = h->rpc;
    h->topic = (struct feed){.hub = &h->hub,
                             .rpc = h->rpc,
                             .topic = h->config->topic,
                             .on_message = h->config->on_topic_message};
    h->actor = zactor_new(run_http_actor, h);
}
