#include "daemon/mesh/access_logs.h"

#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"
#include "workload/runtime/outlog.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <inttypes.h>

#define FLUSH_INTERVAL (100 * KITH_MS)
#define PENDING_MAX    ((size_t)4 << 20)

struct access_batch {
    struct access_batch *next;
    struct ulid log;
    struct buf source; /* an encoded struct run_source */
    struct buf lines;
    bool starts;
    uint64_t lost;
};

/* ---- the writer ---- */

static struct outlog *open_log(const char *data, const struct access_batch *b, int64_t wall_ms,
                               struct arena *mem)
{
    const char *run = arena_printf(mem, "%s/run", data);
    const char *dir = arena_printf(mem, "%s/%s", run, ulid_text(&b->log).s);
    struct bytes encoded = buf_bytes(&b->source);
    struct run_source source;
    struct wire_error err;

    if (run_source_decode(&source, encoded, mem, &err) != 0 || !rundir_make(run, 0700) ||
        !rundir_make(dir, 0700))
        return NULL;
    if (!bytes_equal(rundir_read(dir, "source", mem), encoded) &&
        rundir_write(dir, "source", encoded, /* sync= */ false) != 0)
        return NULL;
    return outlog_open(dir, &source.logs, wall_ms);
}

/* Returns 0, or an errno. */
static int write_batch(const char *data, const struct access_batch *b)
{
    int64_t wall_ms = clock_wall_us() / KITH_MS;
    struct arena mem = {0};
    struct outlog *log = open_log(data, b, wall_ms, &mem);
    int error = log ? 0 : errno;

    if (log && b->starts)
        outlog_write(log, LOG_STREAM_KITH,
                     bytes_str("kithd: requests are logged from now on, while kithd runs\n"),
                     wall_ms);
    if (log)
        outlog_write(log, LOG_STREAM_STDOUT, buf_bytes(&b->lines), wall_ms);
    if (log && b->lost)
        outlog_write(
            log, LOG_STREAM_KITH,
            bytes_str(arena_printf(&mem,
                                   "kithd: up to %" PRIu64
                                   " requests were not logged, because the host was busy\n",
                                   b->lost)),
            wall_ms);
    outlog_close(log);
    arena_deinit(&mem);
    return error;
}

/* Frees the list. Returns 0, or the last errno. */
static int write_batches(const char *data, struct access_batch *list)
{
    int last_error = 0;

    for (struct access_batch *b; (b = list) != NULL; mem_free(b)) {
        int error = write_batch(data, b);

        last_error = error ? error : last_error;
        list = b->next;
        buf_deinit(&b->source);
        buf_deinit(&b->lines);
    }
    return last_error;
}

static void run_writer(zsock_t *pipe, void *arg)
{
    struct access_logs *l = arg;
    kith_time warn_us = 0;
    bool end = false;

    zsock_signal(pipe, 0);
    while (!end) {
        zmq_poll(&(zmq_pollitem_t){.socket = zsock_resolve(pipe), .events = ZMQ_POLLIN}, 1, -1);
        for (struct access_batch *list; (list = actor_msg_receive(pipe, &end)) != NULL;) {
            int error = write_batches(l->data, list);

            atomic_store(&l->is_writing, false);
            if (!error || clock_now_us() < warn_us)
                continue;
            log_line(LOG_WARN_, "cannot write an access log in %s/run: %s", l->data,
                     strerror(error));
            warn_us = clock_now_us() + KITH_MIN;
        }
    }
    actor_msg_send_exit(pipe);
}

/* ---- the mesh's thread ---- */

void access_logs_deinit(struct access_logs *l)
{
    if (l->writer)
        actor_msg_stop(&l->writer);
    (void)write_batches(l->data, l->pending);
}

static struct access_batch *get_batch(struct access_logs *l, const struct mesh_service *s)
{
    struct access_batch *b = l->pending;

    while (b && !ulid_equal(&b->log, &s->access_log))
        b = b->next;
    if (b)
        return b;
    b = mem_alloc(sizeof(*b));
    *b = (struct access_batch){.next = l->pending, .log = s->access_log};
    buf_append(&b->source, s->log_source.data, s->log_source.len);
    l->pending = b;
    return b;
}

void access_logs_add(struct access_logs *l, const struct mesh *m, const struct access_line *line)
{
    const struct mesh_service *s = mesh_find(m, line->service);

    if (!s || ulid_is_zero(&s->access_log))
        return;
    struct access_batch *b = get_batch(l, s);
    size_t before = b->lines.len;

    if (l->pending_bytes < PENDING_MAX)
        access_line_print(&b->lines, line);
    else
        b->lost++;
    l->pending_bytes += b->lines.len - before;
    l->has_traffic = true;
}

/* HAProxy drops a line if the socket's queue is full. Each worker counts from zero. */
static uint64_t poll_dropped(struct access_logs *l, struct proxy *proxy)
{
    static const char key[] = "\nDroppedLogs: ";
    struct buf info = {0};
    uint64_t before = l->dropped;
    const char *found = proxy_query(proxy, bytes_str("show info\n"), &info) == 0
                            ? strstr(buf_cstr(&info), key)
                            : NULL;

    if (found)
        l->dropped = strtoull(found + strlen(key), NULL, 10);
    buf_deinit(&info);
    return l->dropped >= before ? l->dropped - before : l->dropped;
}

void access_logs_tick(struct access_logs *l, struct mesh *m, struct proxy *proxy)
{
    uint64_t lost = l->has_traffic ? poll_dropped(l, proxy) : 0;
    struct mesh_service *s;

    l->has_traffic = false;
    TREE_FOREACH (s, mesh_services, &m->services) {
        if (ulid_is_zero(&s->access_log) || !m->ingress.configured || (s->log_started && !lost))
            continue;
        struct access_batch *b = get_batch(l, s);

        b->starts |= !s->log_started;
        b->lost += lost;
        s->log_started = true;
    }
}

void access_logs_flush(struct access_logs *l, kith_time now_us)
{
    if (!l->pending || now_us < l->flush_us)
        return;
    l->flush_us = now_us + FLUSH_INTERVAL;
    if (!l->writer)
        l->writer = zactor_new(run_writer, l);
    if (!l->writer || atomic_exchange(&l->is_writing, true))
        return;
    actor_msg_send(zactor_sock(l->writer), l->pending);
    l->pending = NULL;
    l->pending_bytes = 0;
}

kith_time access_logs_deadline(const struct access_logs *l)
{
    return l->pending ? l->flush_us : KITH_NEVER;
}
