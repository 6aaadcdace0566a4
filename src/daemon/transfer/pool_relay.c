#include "daemon/transfer/pool_relay.h"

#include "core/wire/gen/backup.h"
#include "core/wire/gen/copy.h"
#include "lib/base/mem.h"
#include "lib/os/log.h"

#include <unistd.h>

/* One end of a snapshot transfer. It lives until its task has exited and its stream has closed. */
struct transfer {
    struct helper_tasks *helpers;
    struct helper_task *task; /* NULL once the sending task has exited */
    struct stream *stream;    /* NULL once closed */
    uint64_t bytes;
    struct buf why; /* the stream's error, unless the task's exit caused it */
};

static void free_transfer(struct transfer *t)
{
    buf_deinit(&t->why);
    mem_free(t);
}

/* ---- sending, on the volume's host ---- */

/* The stream stays open until all of the task's output is sent. */
static void on_sent(void *arg, const struct event_data_moved *e)
{
    struct transfer *t = arg;

    t->task = NULL;
    if (e && e->why.len)
        log_line(LOG_WARN_, "cannot send a snapshot to a standby: " BYTES_FMT, BYTES_ARG(e->why));
    stream_finish(t->stream,
                  e && !e->why.len ? NULL : "the volume's host has not sent all of the snapshot");
}

static void on_outgoing_ended(void *arg, const struct stream_result *result)
{
    struct transfer *t = arg;

    (void)result;
    if (t->task)
        helper_tasks_kill(t->task);
    free_transfer(t);
}

int pool_relay_accept(void *arg, struct stream *s, const struct stream_call *call,
                      struct stream_user *ret, struct buf *why)
{
    struct pool_relay *r = arg;
    struct helper_plan plan = r->plan;
    struct copy_stream_header wanted;
    struct wire_error err;
    struct arena mem = {0};
    struct buf order = {0};
    int bad = copy_stream_header_decode(&wanted, call->header, &mem, &err);

    arena_deinit(&mem);
    buf_str(why, "the volume's host: ");
    if (bad) {
        buf_str(why, "the request names no snapshot");
        return 1;
    }
    struct transfer *t = mem_alloc(sizeof(*t));
    struct helper_fds ends;

    backup_order_encode(&order, &(struct backup_order){.task = BACKUP_TASK_POOL,
                                                       .pool = {.task = POOL_TASK_SEND,
                                                                .set = wanted.set,
                                                                .snapshot.id = wanted.snapshot,
                                                                .saved = wanted.saved,
                                                                .for_realm = wanted.for_realm}});
    plan.order = buf_bytes(&order);
    plan.done = on_sent;
    plan.arg = t;
    t->stream = s;
    t->task = helper_tasks_start_piped(r->helpers, &plan, &ends, why);
    buf_deinit(&order);
    if (!t->task) {
        free_transfer(t);
        return 1;
    }
    *ret = (struct stream_user){ends.from_fd, ends.to_fd, on_outgoing_ended, t};
    return 0;
}

/* ---- receiving, on the standby ---- */

/* The task gets EOF on its input, and decides whether the snapshot is complete. */
static void on_incoming_ended(void *arg, const struct stream_result *result)
{
    struct transfer *t = arg;

    t->stream = NULL;
    t->bytes = result->received;
    if (result->why && (result->retryable || !result->received))
        buf_str(&t->why, result->why);
}

static void on_received(void *arg, const struct event_data_moved *e)
{
    struct transfer *t = arg;
    bool stream_failed = t->why.len > 0;

    if (t->stream)
        stream_abort(t->stream, "the standby has ended the pass");
    if (e) {
        struct event_data_moved outcome = *e;

        outcome.bytes = t->bytes;
        if (e->why.len && stream_failed)
            outcome.why = buf_bytes(&t->why);
        t->helpers->done(t->helpers->arg, &outcome);
    }
    free_transfer(t);
}

void pool_relay_receive(struct pool_relay *r, struct helper_plan plan,
                        const struct effect_data_backup *e)
{
    struct transfer *t = mem_alloc(sizeof(*t));
    struct helper_fds ends;
    struct stream_call call = {
        .node = e->from, .purpose = bytes_str(STREAM_PURPOSE_COPY), .header = e->header};

    plan.done = on_received;
    plan.arg = t;
    t->helpers = r->helpers;
    t->task = helper_tasks_start_piped(r->helpers, &plan, &ends, &t->why);
    if (t->task)
        t->stream =
            stream_set_open(r->streams, &call, e->uri, &e->cluster,
                            &(struct stream_user){ends.from_fd, ends.to_fd, on_incoming_ended, t});
    if (t->stream)
        return;
    if (t->task) {
        helper_tasks_kill(t->task);
        close(ends.from_fd);
        close(ends.to_fd);
        buf_str(&t->why, "this host has too many streams");
    }
    on_received(t,
                &(struct event_data_moved){.number = plan.request_id, .why = buf_bytes(&t->why)});
}
