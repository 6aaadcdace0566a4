#include "addons/bus/server/bus_meter.h"

#include "addons/bus/nats/bus_link.h"
#include "addons/bus/nats/nats_socket.h"
#include "addons/bus/rpc/daemon/shared_cache.h"
#include "addons/bus/server/bus_metrics.h"
#include "core/control/bus/bus_service.h"
#include "core/control/services/bus.h"
#include "core/control/services/bus_series.h"
#include "core/pki/keys.h"
#include "lib/os/file.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define STEP_MS    10000 /* Interval of the metrics history, aligned to the wall clock. */
#define AHEAD_MS   2000  /* Sample this long before an interval ends. */
#define REQUEST_MS 3000
#define PAGE_MAX   (32u << 20) /* Each consumer adds about 1 KiB. */
#define READ_BYTES 65536u
#define KEY_MAX    65536u
#define WATCH_MS   500 /* Interval of looking for new accounts. */
#define ACCOUNTS   "accounts.conf"

/* ---- queries ---- */

/* Reads until the server closes the connection. */
static bool read_response(struct buf *ret, int fd)
{
    kith_time until_us = clock_now_us() + REQUEST_MS * KITH_MS;

    for (kith_time left_us; ret->len < PAGE_MAX && (left_us = until_us - clock_now_us()) > 0;) {
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)(left_us / KITH_MS)) <= 0)
            return false;
        buf_reserve(ret, READ_BYTES);
        ssize_t n = recv(fd, ret->data + ret->len, READ_BYTES, 0);

        if (n <= 0)
            return n == 0;
        ret->len += (size_t)n;
    }
    return false;
}

/* Appends the secret path that the monitor's pages are below: the quoted value of BUS_MONITOR_FILE, if there is one. */
static void add_monitor_path(struct buf *out)
{
    struct buf conf = {0};
    const char *quote =
        file_read(&conf, BUS_MONITOR_FILE, KEY_MAX) == 0 ? strchr(buf_cstr(&conf), '"') : NULL;

    if (quote)
        buf_append(out, quote + 1, strcspn(quote + 1, "\""));
    buf_deinit(&conf);
}

/* Uses HTTP/1.0 to avoid chunked encoding. Returns NULL without a response, or if it is not JSON, as with error
 * pages. */
static json_t *get_page(const char *host, const char *port, const char *path)
{
    struct buf request = {0}, response = {0};
    int fd = -1;

    buf_str(&request, "GET ");
    add_monitor_path(&request);
    buf_printf(&request, "%s HTTP/1.0\r\n\r\n", path);
    bool complete = !nats_socket_connect(&fd, host, port, REQUEST_MS) &&
                    send(fd, request.data, request.len, MSG_NOSIGNAL) == (ssize_t)request.len &&
                    read_response(&response, fd);
    const char *body = complete ? strstr(buf_cstr(&response), "\r\n\r\n") : NULL;
    json_t *page = body ? bus_metrics_parse_page(body) : NULL;

    if (fd >= 0)
        close(fd);
    buf_deinit(&request);
    buf_deinit(&response);
    return page;
}

/* Connects with the service's own key. Returns NULL if there is no key or the connection fails. */
static struct nats *open_server(const char *host, const json_t *varz, kith_time until_us)
{
    struct buf key = {0}, authority = {0}, server = {0}, why = {0};
    struct nats *ret = NULL;

    buf_printf(&server, strchr(host, ':') ? "[%s]:%d" : "%s:%d", host,
               (int)json_number_value(json_object_get(varz, "port")));
    struct bytes address = buf_bytes(&server);

    if (!file_read(&key, BUS_METER_KEY, KEY_MAX) &&
        !file_read(&authority, "authority.pem", KEY_MAX))
        ret = nats_open(&(struct nats_config){.servers = &address,
                                              .servers_n = 1,
                                              .key = buf_bytes(&key),
                                              .ca_pem = buf_bytes(&authority),
                                              .name = bytes_str(BUS_SERVICE)},
                        until_us, &why);
    keys_wipe(key.data, key.len);
    buf_deinit(&key);
    buf_deinit(&authority);
    buf_deinit(&server);
    buf_deinit(&why);
    return ret;
}

struct jetstream_queries {
    struct bus_metrics *metrics;
    struct bus_workers workers[BUS_METRICS_WORKERS];
    size_t workers_n;
    bool counts_dead; /* The next request does that. Any other counts the delayed messages. */
};

static void on_reply(void *arg, size_t i, const struct nats_frame *response)
{
    struct jetstream_queries *q = arg;
    struct bus_refusal refusal;
    json_t *info = bus_parse_response(response->payload, &refusal);

    if (i < q->workers_n)
        bus_metrics_set_inflight(&q->workers[i], info);
    else if (i == q->workers_n && q->counts_dead)
        bus_metrics_count_dead(q->metrics, info);
    else
        bus_metrics_count_delayed(q->metrics, info);
    json_decref(info);
}

/* Queries the values that the monitoring pages lack. Makes no connection while queues are empty and the dead letters
 * and delayed messages are unchanged. */
static void query_jetstream(struct bus_metrics *metrics, const char *host, json_t *jsz,
                            const json_t *varz, struct arena *mem)
{
    struct jetstream_queries q = {.metrics = metrics};
    struct nats_message requests[BUS_METRICS_WORKERS + 2];
    kith_time until_us = clock_now_us() + REQUEST_MS * KITH_MS;
    size_t count = q.workers_n = bus_metrics_list_remote(q.workers, jsz, varz, mem);

    for (size_t i = 0; i < count; i++)
        requests[i] = (struct nats_message){.subject = bytes_str(q.workers[i].subject)};
    q.counts_dead = bus_metrics_need_dead_count(metrics, jsz);
    if (q.counts_dead)
        requests[count++] =
            (struct nats_message){.subject = bytes_str("$JS.API.STREAM.INFO." BUS_DEAD),
                                  .payload = bytes_str("{\"subjects_filter\": \">\"}")};
    if (bus_metrics_need_delayed_count(metrics, jsz))
        requests[count++] =
            (struct nats_message){.subject = bytes_str("$JS.API.STREAM.INFO." BUS_LATER),
                                  .payload = bytes_str("{\"subjects_filter\": \"later.*\"}")};
    struct nats *n = count ? open_server(host, varz, until_us) : NULL;

    if (n) /* A missing response leaves a gap. */
        (void)nats_request_all(n, requests, count, on_reply, &q, until_us);
    nats_close(n);
}

/* ---- the cache ---- */

struct cache_watch {
    struct timespec accounts_time;
    bool is_used;
};

/* Returns true if the accounts have changed, and let a service use the cache. */
static bool read_new_accounts(struct cache_watch *w)
{
    struct buf text = {0};
    struct stat st;

    if (stat(ACCOUNTS, &st) || memcmp(&st.st_mtim, &w->accounts_time, sizeof(st.st_mtim)) == 0)
        return false;
    w->accounts_time = st.st_mtim;
    w->is_used = file_read(&text, ACCOUNTS, 2 * FILE_SPEC_TEXT_MAX) == 0 &&
                 strstr(buf_cstr(&text), "\"" BUS_CACHE_GET);
    buf_deinit(&text);
    return w->is_used;
}

/* After a failure, the next sample tries again. */
static void ensure_cache(const char *host, const json_t *jsz, const json_t *varz)
{
    kith_time until_us = clock_now_us() + REQUEST_MS * KITH_MS;
    struct nats *n =
        bus_metrics_has_stream(jsz, BUS_CACHE) ? NULL : open_server(host, varz, until_us);
    struct nats_frame response;

    if (n)
        (void)nats_request(n, shared_cache_create(n), &response, until_us);
    nats_close(n);
}

/* ---- output ---- */

/* Replaces the file atomically, without fsync, because it is useful only for seconds. A full disk causes a gap. */
static void write_sample(const struct history_values *sample)
{
    struct buf out = {0};
    int fd = open(BUS_SERIES_FILE ".new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    history_values_encode(&out, sample);
    bool written = fd >= 0 && write(fd, out.data, out.len) == (ssize_t)out.len;

    if (fd >= 0 && close(fd) == 0 && written)
        rename(BUS_SERIES_FILE ".new", BUS_SERIES_FILE);
    buf_deinit(&out);
}

/* Without `metrics`, it only looks after the cache. */
static void visit_server(struct bus_metrics *metrics, bool needs_cache, const char *host,
                         const char *port)
{
    struct arena mem = {0};
    json_t *jsz = get_page(host, port, BUS_METRICS_JSZ);
    kith_time now_us = clock_now_us();
    json_t *varz = jsz ? get_page(host, port, BUS_METRICS_VARZ) : NULL;

    if (varz && metrics) {
        query_jetstream(metrics, host, jsz, varz, &mem);
        struct history_values sample = bus_metrics_sample(metrics, jsz, varz, now_us, &mem);

        sample.from_ms = clock_wall_us() / KITH_MS;
        write_sample(&sample);
    }
    if (varz && needs_cache)
        ensure_cache(host, jsz, varz);
    json_decref(jsz);
    json_decref(varz);
    arena_deinit(&mem);
}

void bus_meter_run(const char *host, const char *port, int pidfd)
{
    struct bus_metrics metrics = {0};
    struct pollfd server = {.fd = pidfd, .events = POLLIN};
    struct cache_watch cache = {0};

    for (;;) {
        int left_ms = (int)(STEP_MS - (clock_wall_us() / KITH_MS + AHEAD_MS) % STEP_MS);
        bool is_due = left_ms <= 2 * WATCH_MS;

        if (poll(&server, 1, is_due ? left_ms : WATCH_MS) > 0)
            break;
        if (read_new_accounts(&cache) || is_due)
            visit_server(is_due ? &metrics : NULL, cache.is_used, host, port);
    }
    bus_metrics_deinit(&metrics);
}
