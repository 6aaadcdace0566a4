#include "daemon/writer.h"
#include "daemon/actor_message.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/log.h"
#include <sys/stat.h>

#define BATCH_MAX        256            /* jobs in one commit */
#define BATCH_BYTES      (4u << 20)     /* approximate limit on the bytes in one commit */
#define CHECKPOINT_RETRY (1 * KITH_SEC) /* delay after a failed checkpoint */

enum checkpointer_command { DO_CHECKPOINT = 1, DO_CHECKPOINT_AND_BACKUP };

struct checkpointer_args {
    struct store *store;
    struct bytes path; /* of the backup; owned by the writer, and constant during a backup */
};

struct writer {
    zsock_t *pipe;
    struct store *store;
    zactor_t *checkpointer;
    struct checkpointer_args args;
    struct job *backup; /* the pending backup, or NULL */
    bool backing_up;    /* the running checkpoint is followed by the backup */
    bool checkpointing;
    kith_time checkpoint_after_us; /* earliest retry after a failure */
    bool checkpoint_error_logged;  /* reset when a checkpoint succeeds */
    bool failed;                   /* batches are dropped until the marker from writer_resume() */
    bool write_error_logged;       /* reset when a commit succeeds */
    struct job *jobs[BATCH_MAX];
    size_t count, bytes;
};

/* ---- the checkpointer: a separate thread, so that no response waits for a checkpoint ---- */

/* Each one-byte message is a command. The reply has the error codes of the checkpoint and the backup, then the error
 * text. Any other message stops the thread. */
static void run_checkpointer(zsock_t *pipe, void *arg)
{
    struct checkpointer_args *args = arg;
    struct buf why = {0};
    uint8_t command;
    zsock_signal(pipe, 0);
    for (;;) {
        int rc = zmq_recv(zsock_resolve(pipe), &command, sizeof command, 0);
        if (rc < 0 && errno == EINTR)
            continue;
        if (rc != (int)sizeof command)
            break;
        buf_reset(&why);
        int errors[2] = {store_checkpoint(args->store, &why), 0};
        if (command == DO_CHECKPOINT_AND_BACKUP && errors[0] == 0) {
            char *path = bytes_to_str(args->path);
            errors[1] = store_copy(args->store, path, &why);
            mem_free(path);
        }
        zmq_send(zsock_resolve(pipe), errors, sizeof errors, ZMQ_SNDMORE);
        zmq_send(zsock_resolve(pipe), buf_cstr(&why), why.len + 1, 0);
    }
    buf_deinit(&why);
}

static void start_checkpoint(struct writer *w)
{
    bool wanted = store_needs_checkpoint(w->store) || w->backup != NULL;
    if (w->checkpointing || !wanted ||
        (w->backup == NULL && clock_now_us() < w->checkpoint_after_us))
        return;
    /* A backup needs all writes so far, so a log that an earlier attempt left sealed is checkpointed first. */
    uint8_t command =
        w->backup != NULL && !store_has_sealed(w->store) ? DO_CHECKPOINT_AND_BACKUP : DO_CHECKPOINT;
    w->backing_up = command == DO_CHECKPOINT_AND_BACKUP;
    store_checkpoint_begin(w->store);
    w->checkpointing = true;
    zmq_send(zsock_resolve(w->checkpointer), &command, sizeof command, 0);
}

static uint64_t get_file_size(struct bytes path)
{
    char *text = bytes_to_str(path);
    struct stat st;
    uint64_t bytes = stat(text, &st) == 0 ? (uint64_t)st.st_size : 0;
    mem_free(text);
    return bytes;
}

static void finish_backup(struct writer *w, bool ok, const char *why)
{
    const struct effect_backup *b = &w->backup->effects.items[0].backup;
    struct report *r = report_new(EVENT_BACKED_UP);
    r->event.backed_up = (struct event_backed_up){.number = b->number};
    if (ok)
        r->event.backed_up.bytes = get_file_size(b->path);
    else
        r->event.backed_up.why = arena_bytes(&r->mem, bytes_str(why));
    actor_msg_send(w->pipe, r);
    job_free(w->backup);
    w->backup = NULL;
}

static void finish_checkpoint(struct writer *w)
{
    char why[1024] = "";
    int errors[2] = {0};
    zmq_recv(zsock_resolve(w->checkpointer), errors, sizeof errors, 0);
    int len = zmq_recv(zsock_resolve(w->checkpointer), why, sizeof why - 1, 0);
    why[len < 0 ? 0 : len < (int)sizeof why - 1 ? len : (int)sizeof why - 1] = '\0';
    store_checkpoint_end(w->store, errors[0]);
    w->checkpointing = false;
    if (errors[0] != 0 && !w->checkpoint_error_logged)
        log_line(LOG_WARN_, "changes stay in the write-ahead log until the disk accepts them: %s",
                 why);
    w->checkpoint_error_logged = errors[0] != 0;
    w->checkpoint_after_us = errors[0] != 0 ? clock_now_us() + CHECKPOINT_RETRY : 0;
    if (w->backup != NULL && (w->backing_up || errors[0] != 0))
        finish_backup(w, errors[0] == 0 && errors[1] == 0, why);
    start_checkpoint(w);
}

/* ---- commits ---- */

static void send_report(struct writer *w, int problem, uint64_t token)
{
    struct report *r = report_new(problem ? EVENT_STORE_FAILED : EVENT_STORED);
    r->event.token = token;
    r->event.is_io_error = problem && problem != STORE_FULL;
    actor_msg_send(w->pipe, r);
}

static void commit_batches(struct writer *w)
{
    const struct effect_store *batches[BATCH_MAX];
    if (w->count == 0)
        return;
    while (store_is_log_full(w->store) && w->checkpointing) /* backpressure from a slow disk */
        finish_checkpoint(w);
    for (size_t i = 0; i < w->count; i++)
        batches[i] = &w->jobs[i]->effects.items[0].store;
    int problem = store_write(w->store, batches, w->count);
    if (problem == 0) {
        send_report(w, problem, batches[w->count - 1]->token);
        w->write_error_logged = false;
    } else {
        if (!w->write_error_logged)
            log_line(LOG_ERROR_, "cannot store: %s", store_last_error(w->store));
        w->failed = w->write_error_logged = true;
        send_report(w, problem, batches[0]->token);
    }
    for (size_t i = 0; i < w->count; i++)
        job_free(w->jobs[i]);
    w->count = w->bytes = 0;
    start_checkpoint(w);
}

static size_t get_job_size(const struct job *j)
{
    const struct effect_store *s = &j->effects.items[0].store;
    size_t bytes = 0;
    for (uint32_t i = 0; i < s->writes_n; i++)
        bytes += s->writes[i].key.len + s->writes[i].value.len;
    return bytes;
}

/* Only one backup runs at a time; a second request fails immediately. */
static void handle_backup(struct writer *w, struct job *j)
{
    struct job *other = w->backup;
    commit_batches(w);
    w->backup = j;
    if (other != NULL) {
        finish_backup(w, false, "another backup is being written");
        w->backup = other;
        return;
    }
    w->args.path = j->effects.items[0].backup.path;
    start_checkpoint(w);
}

static void handle_job(struct writer *w, struct job *j)
{
    if (j->effects.count != 0 && j->effects.items[0].kind == EFFECT_BACKUP) {
        handle_backup(w, j);
        return;
    }
    if (j->effects.count == 0) { /* the marker from writer_resume() */
        commit_batches(w);
        w->failed = false;
        job_free(j);
    } else if (w->failed) {
        job_free(j);
    } else {
        w->jobs[w->count++] = j;
        w->bytes += get_job_size(j);
        if (w->count == BATCH_MAX || w->bytes >= BATCH_BYTES)
            commit_batches(w);
    }
}

/* ---- the thread ---- */

static void wait_for_work(struct writer *w)
{
    zmq_pollitem_t items[] = {{.socket = zsock_resolve(w->pipe), .events = ZMQ_POLLIN},
                              {.socket = zsock_resolve(w->checkpointer), .events = ZMQ_POLLIN}};
    bool retry = !w->checkpointing && store_needs_checkpoint(w->store);
    zmq_poll(items, 2, retry ? CHECKPOINT_RETRY / KITH_MS : -1);
    if (items[1].revents != 0)
        finish_checkpoint(w);
    if (retry)
        start_checkpoint(w);
}

static void run_actor(zsock_t *pipe, void *arg)
{
    struct writer *w = mem_alloc(sizeof *w);
    bool end = false;
    w->pipe = pipe;
    w->store = arg;
    w->args.store = arg;
    w->checkpointer = zactor_new(run_checkpointer, &w->args);
    zsock_signal(pipe, 0);
    start_checkpoint(w); /* for any log left by the previous run */
    while (!end) {
        wait_for_work(w);
        for (struct job *j; (j = actor_msg_receive(pipe, &end)) != NULL;)
            handle_job(w, j);
        commit_batches(w);
    }
    while (w->checkpointing)
        finish_checkpoint(w);
    if (w->backup != NULL)
        finish_backup(w, false, "kithd is shutting down");
    zactor_destroy(&w->checkpointer);
    actor_msg_send_exit(pipe);
    mem_free(w);
}

zactor_t *writer_new(struct store *store)
{
    return zactor_new(run_actor, store);
}

void writer_resume(zactor_t *writer)
{
    actor_msg_send(zactor_sock(writer), mem_alloc(sizeof(struct job)));
}
