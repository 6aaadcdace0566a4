#include "api/http/http.h"

#include "api/http/access_log.h"
#include "api/http/allowed_hosts.h"
#include "api/http/ask.h"
#include "api/http/issuer_cache.h"
#include "api/http/messages.h"
#include "api/http/server.h"
#include "api/http/tls.h"
#include "api/model/event_feed.h"
#include "client/libkith/held.h"
#include "daemon/actor_message.h"
#include "daemon/store/lookup_read.h"
#include "lib/base/hlc.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"

#include <signal.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <unistd.h>

#define HTTP_SPACE    "default" /* the only namespace */
#define NEVER_TOLD_US KITH_HOUR /* reported while the lookup file is unreadable */

struct http {
    const struct http_config *config;
    zsock_t *feed_in, *feed; /* sending and receiving end for lookup jobs */
    zsock_t *keys_in, *keys; /* the same for key jobs */
    zactor_t *actor;
    void *context;
    struct hub hub;
    struct held *held;
    struct access_log *log;
    struct tls *tls;
    struct allowed_hosts_config hosts_config;
    struct allowed_hosts *hosts;
    struct ask *ask;
    struct feed topic;
    struct messages messages;
    struct happenings happenings;
    struct server_config server_config;
    struct server *server;
};

/* ---- setup and teardown ---- */

static kith_time age_us(void *arg)
{
    struct http *h = arg;
    struct held_use use;

    if (held_enter(h->held, /* hash= */ 0, &use) != 0)
        return NEVER_TOLD_US;
    held_leave(h->held, &use);
    return use.age_us;
}

/* The log may have been rotated, or the certificate renewed. */
static int reload(void *arg, struct buf *why)
{
    struct http *h = arg;

    access_log_reopen(h->log);
    return h->tls ? tls_reload(h->tls, why) : 0;
}

static void tell(void *arg, enum wire_kind kind, struct bytes payload)
{
    struct http *h = arg;

    (void)ask_send(h->ask, kind, payload, /* within_us= */ 0);
}

static void woken(void *arg, struct watcher *w)
{
    struct http *h = arg;

    server_woken(h->server, w);
}

static int read_service(void *arg, struct bytes name, struct arena *mem, struct lookup_service *ret)
{
    struct http *h = arg;
    struct held_use use;
    int problem = held_enter(h->held, /* hash= */ 0, &use);

    if (problem)
        return problem;
    problem = lookup_read_service(use.map, bytes_str(HTTP_SPACE), name, mem, ret);
    held_leave(h->held, &use);
    return problem;
}

/* No high-water mark, because a dropped update would have to be resent. */
static zsock_t *feed_end(void)
{
    zsock_t *end = zsock_new(ZMQ_PAIR);

    zsock_set_sndhwm(end, 0);
    zsock_set_rcvhwm(end, 0);
    return end;
}

static void open_feed(const struct http *h, const char *what, zsock_t **ret_in, zsock_t **ret)
{
    char name[64];

    snprintf(name, sizeof(name), "inproc://http-%s-%p", what, (const void *)h);
    *ret = feed_end();
    *ret_in = feed_end();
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
    return bad;
}

struct http *http_open(const struct http_config *config, struct buf *why)
{
    struct http *h = mem_alloc(sizeof(*h));
    struct buf path = {0};

    h->config = config;
    buf_printf(&path, "%s/" LOOKUP_FILE_NAME, config->lookups);
    h->held = held_new(buf_cstr(&path));
    buf_deinit(&path);
    h->hub = (struct hub){.held = h->held,
                          .self = config->self,
                          .name = config->name,
                          .address = server_address(config->addresses[0]),
                          .version = config->version,
                          .datacenter = config->datacenter,
                          .token = config->token,
                          .now_us = clock_now_us(),
                          .age_us = age_us,
                          .reload = reload,
                          .tell = tell,
                          .rolebook_due = true,
                          .issuers = issuer_cache_new(config->data),
                          .arg = h,
                          .more_metrics = config->more_metrics,
                          .more_arg = config->more_arg};
    directory_init(&h->hub.directory, hlc_index(hlc_from_wall(clock_wall_us())),
                   &(struct directory_host){.woken = woken, .read = read_service, .arg = h});
    key_cache_init(&h->hub.key_cache, &h->hub.directory);
    h->messages.hub = &h->hub;
    h->hub.messages = &h->messages;
    happenings_init(&h->happenings, &h->hub);
    h->hub.happenings = &h->happenings;
    event_list_init(&h->hub.events, &h->hub.directory);
    open_feed(h, "feed", &h->feed_in, &h->feed);
    open_feed(h, "keys", &h->keys_in, &h->keys);
    if (open_log(h, why) == 0 && open_tls(h, why) == 0 && open_server(h, why) == 0)
        return h;
    http_stop(h);
    return NULL;
}

zsock_t *http_feed(struct http *h)
{
    return h->feed_in;
}

zsock_t *http_keys(struct http *h)
{
    return h->keys_in;
}

static void drain(zsock_t *feed)
{
    bool end = false;

    for (struct job *j; (j = mail_receive(feed, &end)) != NULL;)
        job_free(j);
}

uint64_t http_answered(const struct http *h)
{
    return __atomic_load_n(&h->hub.answered, __ATOMIC_RELAXED);
}

void http_stop(struct http *h)
{
    if (!h)
        return;
    mail_stop(&h->actor);
    if (h->server)
        server_free(h->server);
    ask_free(h->ask);
    drain(h->feed);
    drain(h->keys);
    zsock_destroy(&h->feed_in);
    zsock_destroy(&h->feed);
    zsock_destroy(&h->keys_in);
    zsock_destroy(&h->keys);
    happenings_deinit(&h->happenings);
    event_list_deinit(&h->hub.events);
    key_cache_deinit(&h->hub.key_cache);
    directory_deinit(&h->hub.directory);
    cache_deinit(&h->hub.cache);
    rolebook_deinit(&h->hub.rolebook);
    issuer_cache_free(h->hub.issuers);
    allowed_hosts_free(h->hosts);
    access_log_close(h->log);
    tls_close(h->tls);
    held_free(h->held);
    mem_free(h);
}

/* ---- the thread ---- */

static void take_rolebook(struct hub *hub, const struct effect_keys *e)
{
    hub->cluster = e->cluster;
    for (uint32_t i = 0; i < e->access_n; i++) {
        rolebook_take(&hub->rolebook, (enum table_id)e->access[i].table, e->access[i].key,
                      e->access[i].value);
        if (e->access[i].table == TABLE_ID_LOGIN && !e->access[i].value.len)
            issuer_cache_forget(hub->issuers, e->access[i].key);
    }
    if (e->access_n || !hub->roles.index)
        directory_change(&hub->directory, &hub->roles);
    if (e->whole || e->keys_n || e->sessions_n)
        hub->rolebook_due = false;
}

static void take(struct http *h, const struct effect *e)
{
    if (e->kind == EFFECT_LOOKUP) {
        held_look(h->held); /* the lookup file may have been replaced */
        directory_tell(&h->hub.directory, &e->lookup);
    } else if (e->kind == EFFECT_KEYS) {
        take_rolebook(&h->hub, &e->keys);
        key_cache_tell(&h->hub.key_cache, &e->keys);
    }
}

static void take_feed(struct http *h, zsock_t *feed)
{
    bool end = false;

    for (int i = 0; i < HTTP_FEED_AT_ONCE; i++) {
        struct job *j = mail_receive(feed, &end);

        if (!j)
            return;
        for (size_t k = 0; k < j->effects.count; k++)
            take(h, &j->effects.items[k]);
        job_free(j);
    }
}

static void take_answers(struct http *h)
{
    struct ask_answer answer;

    while (ask_receive(h->ask, &answer)) {
        if (!feed_take(&h->topic, answer.kind, answer.payload) &&
            !messages_take(&h->messages, answer.kind, answer.payload) &&
            !happenings_take(&h->happenings, answer.number, answer.kind, answer.payload))
            server_answered(h->server, answer.number, answer.kind, answer.payload);
    }
}

static int hangups(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGHUP);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static void take_hangup(struct http *h, int hangup_fd)
{
    struct signalfd_siginfo one;
    struct buf why = {0};

    while (read(hangup_fd, &one, sizeof(one)) == (ssize_t)sizeof(one))
        ;
    if (reload(h, &why) != 0)
        log_line(LOG_ERROR_, "HTTP keeps its previous certificate: %s", buf_cstr(&why));
    else
        log_line(LOG_INFO_, "HTTP has reopened its files");
    buf_deinit(&why);
}

static kith_time deadline(const struct http *h)
{
    kith_time at_us = kith_time_min(server_deadline(h->server), h->topic.next_us);

    at_us = kith_time_min(at_us, happenings_deadline(&h->happenings));
    return kith_time_min(at_us, messages_deadline(&h->messages));
}

static void actor(zsock_t *pipe, void *arg)
{
    struct http *h = arg;
    struct pollset set;
    struct pollset_item end_item = {0}, feed = {0}, keys = {0}, answers = {0}, hangup = {0};
    int hangup_fd = hangups();
    bool end = false;

    pollset_init(&set);
    pollset_add(&set, &end_item, zsock_resolve(pipe), /* tell= */ NULL, /* arg= */ NULL);
    pollset_add(&set, &feed, zsock_resolve(h->feed), /* tell= */ NULL, /* arg= */ NULL);
    pollset_add(&set, &keys, zsock_resolve(h->keys), /* tell= */ NULL, /* arg= */ NULL);
    pollset_add(&set, &answers, ask_socket(h->ask), /* tell= */ NULL, /* arg= */ NULL);
    pollset_add_fd(&set, &hangup, hangup_fd, /* tell= */ NULL, /* arg= */ NULL);
    server_join(h->server, &set);
    zsock_signal(pipe, 0);
    while (!end) {
        pollset_wait(&set, deadline(h));
        h->hub.now_us = clock_now_us();
        if (pollset_ready(&end_item))
            (void)mail_receive(pipe, &end);
        if (pollset_ready(&feed))
            take_feed(h, h->feed);
        if (pollset_ready(&keys))
            take_feed(h, h->keys);
        if (pollset_ready(&answers))
            take_answers(h);
        if (pollset_ready(&hangup))
            take_hangup(h, hangup_fd);
        server_run(h->server);
        feed_run(&h->topic);
        messages_run(&h->messages);
        happenings_run(&h->happenings);
        if (ask_sent(h->ask))
            pollset_touch(&answers);
        access_log_flush(h->log);
    }
    server_leave(h->server);
    pollset_remove(&hangup);
    close(hangup_fd);
    pollset_remove(&answers);
    pollset_remove(&keys);
    pollset_remove(&feed);
    pollset_remove(&end_item);
    pollset_deinit(&set);
    mail_end(pipe);
}

void http_start(struct http *h, void *context)
{
    h->ask = ask_new(context);
    h->server_config.ask = h->ask;
    h->messages.ask = h->ask;
    h->happenings.ask = h->ask;
    h->topic = (struct feed){.hub = &h->hub,
                             .ask = h->ask,
                             .topic = h->config->topic,
                             .taken_by = h->config->topic_taken};
    h->actor = zactor_new(actor, h);
}
