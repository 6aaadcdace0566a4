#include "daemon/transfer/pool_relay.h"

#include "core/wire/gen/backup.h"
#include "core/wire/gen/copy.h"
#include "lib/base/mem.h"

#include <unistd.h>

/* One end of a snapshot transfer. It lives until its task has exited and its stream has closed. */
struct pass {
    struct helper_tasks *helpers;
    struct helper_task *task; /* NULL once the sending task has exited */
    struct stream *stream;    /* NULL once closed */
    uint64_t bytes;
    struct buf why; /* the stream's error, unless the task's exit caused it */
};

static void free_pass(struct pass *p)
{
    buf_deinit(&p->why);
    mem_free(p);
}

/* ---- sending, on the volume's host ---- */

/* The stream stays open until all of the task's output is sent. */
static void on_sent(void *arg, const struct event_data_moved *e)
{
    struct pass *p = arg;

    p->task = NULL;
    stream_finish(p->stream,
                  e && !e->why.len ? NULL : "the volume's host has not sent all of the snapshot");
}

static void on_outgoing_ended(void *arg, const struct stream_result *result)
{
    struct pass *p = arg;

    (void)result;
    if (p->task)
        helper_tasks_kill(p->task);
    free_pass(p);
}

int pool_relay_accept(void *arg, struct stream *s, const struct stream_call *call,
                      struct stream_user *ret, struct buf *why)
{
    struct pool_relay *r = arg;
    struct helper_plan plan = r->plan;
    struct copy_wanted wanted;
    struct wire_error err;
    struct arena mem = {0};
    struct buf order = {0};
    int bad = copy_wanted_decode(&wanted, call->header, &mem, &err);

    arena_deinit(&mem);
    buf_str(why, "the volume's host: ");
    if (bad) {
        buf_str(why, "the request names no snapshot");
        return 1;
    }
    struct pass *p = mem_alloc(sizeof(*p));
    struct helper_ends ends;

    backup_order_encode(&order, &(struct backup_order){.task = BACKUP_TASK_POOL,
                                                       .pool = {.task = POOL_TASK_SEND,
                                                                .set = wanted.set,
                                                                .snapshot.id = wanted.snapshot}});
    plan.order = buf_bytes(&order);
    plan.done = on_sent;
    plan.arg = p;
    p->stream = s;
    p->task = helper_tasks_start_piped(r->helpers, &plan, &ends, why);
    buf_deinit(&order);
    if (!p->task) {
        free_pass(p);
        return 1;
    }
    *ret = (struct stream_user){ends.from_fd, ends.to_fd, on_outgoing_ended, p};
    return 0;
}

/* ---- receiving, on the standby ---- */

/* The task gets EOF on its input, and decides whether the snapshot is complete. */
static void on_incoming_ended(void *arg, const struct stream_result *result)
{
    struct pass *p = arg;

    p->stream = NULL;
    p->bytes = result->received;
    if (result->why && (result->retryable || !result->received))
        buf_str(&p->why, result->why);
}

static void on_received(void *arg, const struct event_data_moved *e)
{
    struct pass *p = arg;
    bool stream_failed = p->why.len > 0;

    if (p->stream)
        stream_abort(p->stream, "the standby has ended the pass");
    if (e) {
        struct event_data_moved outcome = *e;

        outcome.bytes = p->bytes;
        if (e->why.len && stream_failed)
            outcome.why = buf_bytes(&p->why);
        p->helpers->done(p->helpers->arg, &outcome);
    }
    free_pass(p);
}

void pool_relay_receive(struct pool_relay *r, struct helper_plan plan,
                        const struct effect_data_backup *e)
{
    struct pass *p = mem_alloc(sizeof(*p));
    struct helper_ends ends;
    struct stream_call call = {
        .node = e->from, .purpose = bytes_str(POOL_RELAY_PURPOSE), .header = e->header};

    plan.done = on_received;
    plan.arg = p;
    p->helpers = r->helpers;
    p->task = helper_tasks_start_piped(r->helpers, &plan, &ends, &p->why);
    if (p->task)
        p->stream =
            stream_set_open(r->streams, &call, e->uri, &e->cluster,
                            &(struct stream_user){ends.from_fd, ends.to_fd, on_incoming_ended, p});
    if (p->stream)
        return;
    if (p->task) {
        helper_tasks_kill(p->task);
        close(ends.from_fd);
        close(ends.to_fd);
        buf_str(&p->why, "this host has too many streams");
    }
    on_received(p, &(struct event_data_moved){.number = plan.number, .why = buf_bytes(&p->why)});
}
