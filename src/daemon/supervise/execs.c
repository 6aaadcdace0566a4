#include "daemon/supervise/execs.h"

#include "daemon/actor_message.h"
#include "daemon/supervise/launcher.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "workload/runtime/exec_plan.h"

#include <errno.h>
#include <fcntl.h>
#include <pty.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define SESSIONS_MAX 256            /* running or exited */
#define EXIT_POLL_US (20 * KITH_MS) /* poll interval for a program's exit */

struct output_stream { /* the program's stdout or stderr */
    int fd;            /* -1: closed */
    struct pollset_item item;
    struct buf buffered;
    uint64_t offset; /* stream offset of the first buffered byte */
};

struct session {
    struct session *next;
    struct execs *execs;
    struct ulid id, node;
    struct ulid instance;        /* zero if the program exits with the instance anyway */
    struct process process;      /* kith-run */
    struct output_stream out[2]; /* a terminal uses only the first */
    int in_fd;                   /* -1: closed */
    struct pollset_item in_item;
    struct buf in;
    uint64_t in_received;
    bool in_eof, is_terminal, has_exited;
    bool kill_sent;
    bool is_orphaned; /* its instance exited first */
    bool is_reported; /* its exit status has been sent */
    int64_t status;
    uint64_t pending_request; /* the poll that awaits a response; 0: none */
    kith_time respond_by_us, last_poll_us;
};

struct execs {
    struct execs_config c;
    struct session *first;
};

struct execs *execs_new(const struct execs_config *c)
{
    struct execs *s = mem_alloc(sizeof *s);
    s->c = *c;
    return s;
}

/* ---- closing a session ---- */

static void close_output(struct output_stream *o)
{
    pollset_remove(&o->item);
    if (o->fd >= 0)
        close(o->fd);
    o->fd = -1;
}

static void close_input(struct session *x)
{
    pollset_remove(&x->in_item);
    if (x->in_fd >= 0)
        close(x->in_fd);
    x->in_fd = -1;
    buf_reset(&x->in);
}

static void session_free(struct session *x)
{
    close_input(x);
    for (int i = 0; i < 2; i++) {
        close_output(&x->out[i]);
        buf_deinit(&x->out[i].buffered);
    }
    process_close(&x->process);
    buf_deinit(&x->in);
    mem_free(x);
}

/* Asks kith-run to kill the program and all its descendants. */
static void kill_program(struct session *x)
{
    process_signal(&x->process, SIGRTMIN, SIGKILL);
    x->kill_sent = true;
}

void execs_free(struct execs *s)
{
    while (s != NULL && s->first != NULL) {
        struct session *x = s->first;
        s->first = x->next;
        if (!x->has_exited)
            kill_program(x);
        session_free(x);
    }
    mem_free(s);
}

/* ---- responses ---- */

static void send_error(struct execs *s, uint64_t request, const char *why)
{
    struct report *r = report_new(EVENT_EXEC_SAID);
    r->event.exec_said =
        (struct event_exec_said){.request = request, .why = arena_bytes(&r->mem, bytes_str(why))};
    actor_msg_send(s->c.pipe, r);
}

static struct bytes next_chunk(const struct output_stream *o)
{
    size_t len = o->buffered.len < EXEC_SAID_OUTPUT_MAX ? o->buffered.len : EXEC_SAID_OUTPUT_MAX;
    return bytes_of(o->buffered.data, len);
}

static bool is_finished(const struct session *x)
{
    return x->has_exited && x->out[0].fd < 0 && x->out[1].fd < 0;
}

/* Responds to the pending poll with the message `exec_said`: the buffered output, and at the end the exit status. */
static void send_response(struct session *x)
{
    struct report *r = report_new(EVENT_EXEC_SAID);
    struct exec_said response = {.input_taken = x->in_received,
                                 .output = next_chunk(&x->out[0]),
                                 .errors = next_chunk(&x->out[1]),
                                 .node = x->node};
    struct buf text = {0};
    response.ended = is_finished(x) && response.output.len == x->out[0].buffered.len &&
                     response.errors.len == x->out[1].buffered.len;
    response.status = response.ended ? x->status : 0;
    x->is_reported = response.ended;
    exec_said_encode(&text, &response);
    r->event.exec_said = (struct event_exec_said){.request = x->pending_request,
                                                  .answer = arena_bytes(&r->mem, buf_bytes(&text))};
    buf_deinit(&text);
    actor_msg_send(x->execs->c.pipe, r);
    x->pending_request = 0;
}

/* ---- input and output ---- */

static void read_output(struct session *x, struct output_stream *o)
{
    uint8_t chunk[32 << 10];
    ssize_t got = read(o->fd, chunk, sizeof chunk);
    if (got > 0)
        buf_append(&o->buffered, chunk, (size_t)got);
    else if (got == 0 || (errno != EAGAIN && errno != EINTR)) /* a closed terminal gives EIO */
        close_output(o);
    pollset_want(&o->item, o->buffered.len < EXECS_BUFFER_MAX ? ZMQ_POLLIN : 0);
    if (x->pending_request != 0 && o->buffered.len > 0)
        send_response(x);
}

static void on_stdout(void *arg)
{
    struct session *x = arg;
    read_output(x, &x->out[0]);
}

static void on_stderr(void *arg)
{
    struct session *x = arg;
    read_output(x, &x->out[1]);
}

static void write_input(void *arg)
{
    struct session *x = arg;
    ssize_t wrote = x->in.len > 0 ? write(x->in_fd, x->in.data, x->in.len) : 0;
    if (wrote < 0 && errno != EAGAIN && errno != EINTR) {
        close_input(x); /* the program accepts no more input */
        return;
    }
    if (wrote > 0) {
        x->in.len -= (size_t)wrote;
        memmove(x->in.data, x->in.data + wrote, x->in.len);
    }
    pollset_want(&x->in_item, x->in.len > 0 ? ZMQ_POLLOUT : 0);
    if (x->in.len == 0 && x->in_eof && !x->is_terminal)
        close_input(x);
}

/* Buffers and writes the request's input, skipping retransmitted bytes. */
static void accept_input(struct session *x, const struct exec *q)
{
    uint64_t known = x->in_received - q->input_from;
    if (q->input_from <= x->in_received && known < q->input.len && x->in.len < EXEC_INPUT_MAX) {
        size_t len = q->input.len - (size_t)known;
        x->in_received += len;
        if (x->in_fd >= 0)
            buf_append(&x->in, q->input.data + known, len);
    }
    x->in_eof = x->in_eof || (q->input_ends && x->in_received == q->input_from + q->input.len);
    if (x->in_fd >= 0)
        write_input(x);
}

/* Discards the output before the offset `until`, which the client has acknowledged. */
static void drop_output(struct output_stream *o, uint64_t until)
{
    if (until <= o->offset || until - o->offset > o->buffered.len)
        return;
    size_t len = (size_t)(until - o->offset);
    o->offset = until;
    o->buffered.len -= len;
    memmove(o->buffered.data, o->buffered.data + len, o->buffered.len);
    pollset_want(&o->item, o->buffered.len < EXECS_BUFFER_MAX ? ZMQ_POLLIN : 0);
}

/* ---- start ---- */

struct stdio_ends { /* both ends of the program's stdin, stdout and stderr */
    int parent[3], child[3];
};

static void close_all(const int fds[3])
{
    for (int i = 0; i < 3; i++)
        if (fds[i] >= 0)
            close(fds[i]);
}

static int open_terminal(struct stdio_ends *e, const struct exec *q)
{
    struct winsize size = {.ws_row = q->rows, .ws_col = q->columns};
    int master, slave;
    if (openpty(&master, &slave, /* name= */ NULL, /* termp= */ NULL, &size) != 0)
        return 1;
    e->parent[0] = master;
    e->parent[1] = fcntl(master, F_DUPFD_CLOEXEC, 3);
    e->parent[2] = -1;
    for (int i = 0; i < 3; i++)
        e->child[i] = fcntl(slave, F_DUPFD_CLOEXEC, 3);
    close(slave);
    return 0;
}

static int open_pipes(struct stdio_ends *e)
{
    for (int i = 0; i < 3; i++) {
        int fds[2];
        if (pipe2(fds, O_CLOEXEC) != 0)
            return 1;
        e->parent[i] = fds[i == 0];
        e->child[i] = fds[i != 0];
    }
    return 0;
}

static void watch_stdio(struct session *x, const struct stdio_ends *e)
{
    static pollset_callback *const callbacks[2] = {on_stdout, on_stderr};
    for (int i = 0; i < 3; i++) {
        if (e->parent[i] >= 0) {
            fcntl(e->parent[i], F_SETFD, FD_CLOEXEC);
            fcntl(e->parent[i], F_SETFL, O_NONBLOCK);
        }
    }
    x->in_fd = e->parent[0];
    pollset_add_fd(x->execs->c.set, &x->in_item, x->in_fd, write_input, x);
    pollset_want(&x->in_item, 0);
    for (int i = 0; i < 2; i++) {
        x->out[i].fd = e->parent[1 + i];
        if (x->out[i].fd >= 0)
            pollset_add_fd(x->execs->c.set, &x->out[i].item, x->out[i].fd, callbacks[i], x);
    }
}

/* Returns NULL, or an error message. */
static const char *start_program(struct session *x, const struct effect_exec *e,
                                 const struct exec *q, struct arena *mem)
{
    struct exec_plan plan = {.data = x->execs->c.data,
                             .kith_run = x->execs->c.kith_run,
                             .instance = e->instance,
                             .argv = q->argv,
                             .argv_n = q->argv_n,
                             .open_files = x->execs->c.open_files};
    struct stdio_ends ends = {{-1, -1, -1}, {-1, -1, -1}};
    struct launched launched;
    char **argv, **env;
    if (!(q->profile_ms ? exec_plan_profile(&plan, q->profile_ms, &argv, &env, mem)
          : q->connect  ? exec_plan_connect(&plan, q->connect, &argv, &env, mem)
          : q->attach   ? exec_plan_attach(&plan, &argv, &env, mem)
                        : exec_plan(&plan, &argv, &env, mem)))
        return "the instance is not running: `kith why` shows the reason";
    x->is_terminal = q->rows > 0;
    int rc = x->is_terminal ? open_terminal(&ends, q) : open_pipes(&ends);
    if (rc == 0)
        rc = launcher_start_with_stdio(&launched, argv, env, ends.child);
    int why = errno;
    close_all(ends.child);
    if (rc != 0) {
        close_all(ends.parent);
        return arena_printf(mem, "cannot run %s: %s", q->profile_ms ? argv[0] : "it",
                            strerror(why));
    }
    x->process = launched.process;
    if (q->argv_n > 0)
        x->instance = e->instance;
    watch_stdio(x, &ends);
    return NULL;
}

static struct session *find_session(const struct execs *s, const struct ulid *id)
{
    struct session *x = s->first;
    while (x != NULL && !ulid_equal(&x->id, id))
        x = x->next;
    return x;
}

/* Returns true if another session may start. A session is kept after its exit status was sent, in case that response
 * is lost. At SESSIONS_MAX, the oldest such session is evicted. */
static bool reserve_session(struct execs *s)
{
    struct session **oldest = NULL;
    unsigned running = 0, all = 0;
    for (struct session **at = &s->first; *at != NULL; at = &(*at)->next, all++) {
        running += !(*at)->has_exited;
        oldest = (*at)->is_reported ? at : oldest;
    }
    if (running >= EXECS_MAX || all < SESSIONS_MAX || oldest == NULL)
        return running < EXECS_MAX && all < SESSIONS_MAX;
    struct session *x = *oldest;
    *oldest = x->next;
    session_free(x);
    return true;
}

/* Finds or starts the request's session. Returns NULL after sending an error response. */
static struct session *open_session(struct execs *s, const struct effect_exec *e,
                                    const struct exec *q, struct arena *mem)
{
    struct session *x = find_session(s, &q->session);
    const char *why = q->argv_n == 0 && q->profile_ms == 0 && q->connect == 0 && !q->attach
                          ? "that program has ended"
                          : NULL;
    if (x != NULL)
        return x;
    if (why == NULL && !reserve_session(s))
        why = "too many exec and profile sessions on this host";
    if (why == NULL) {
        x = mem_alloc(sizeof *x);
        *x = (struct session){.execs = s, .id = q->session, .node = e->node, .in_fd = -1};
        x->out[0].fd = x->out[1].fd = -1;
        why = start_program(x, e, q, mem);
    }
    if (why != NULL) {
        send_error(s, e->request, why);
        mem_free(x);
        return NULL;
    }
    x->next = s->first;
    s->first = x;
    return x;
}

void execs_handle_request(struct execs *s, const struct effect_exec *e)
{
    struct arena mem = {0};
    struct wire_error err;
    struct exec q;
    struct session *x =
        exec_decode(&q, e->question, &mem, &err) == 0 ? open_session(s, e, &q, &mem) : NULL;
    if (x != NULL) {
        if (x->pending_request != 0)
            send_response(x); /* the client is no longer waiting for the previous poll */
        x->pending_request = e->request;
        x->last_poll_us = clock_now_us();
        x->respond_by_us = x->last_poll_us + kith_time_min(q.wait_ms * KITH_MS, EXECS_WAIT_US);
        if (q.end)
            x->last_poll_us = x->respond_by_us = 0;
        drop_output(&x->out[0], q.output_from);
        drop_output(&x->out[1], q.errors_from);
        accept_input(x, &q);
        if (q.rows > 0 && x->is_terminal && x->in_fd >= 0)
            ioctl(x->in_fd, TIOCSWINSZ, &(struct winsize){.ws_row = q.rows, .ws_col = q.columns});
        if (x->out[0].buffered.len > 0 || x->out[1].buffered.len > 0 || is_finished(x))
            send_response(x);
    }
    arena_deinit(&mem);
}

void execs_instance_exited(struct execs *s, const struct ulid *instance)
{
    for (struct session *x = s->first; x != NULL; x = x->next) {
        if (x->has_exited || x->kill_sent || !ulid_equal(&x->instance, instance))
            continue;
        x->is_orphaned = true;
        kill_program(x);
    }
}

/* ---- exits and timeouts ---- */

static void poll_exit(struct session *x)
{
    int status;
    if (x->has_exited || waitpid(x->process.pid, &status, WNOHANG) != x->process.pid)
        return;
    x->has_exited = true;
    x->status = WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
    if (x->is_orphaned && x->status != 0)
        buf_printf(&x->out[1].buffered, "kith: the instance has stopped%s",
                   x->is_terminal ? "\r\n" : "\n");
    if (x->is_terminal) { /* drain and close the terminal, which has no writer any more */
        while (x->out[0].fd >= 0 && x->out[0].buffered.len < EXECS_BUFFER_MAX) {
            size_t before = x->out[0].buffered.len;
            read_output(x, &x->out[0]);
            if (x->out[0].buffered.len == before)
                close_output(&x->out[0]);
        }
    }
}

void execs_tick(struct execs *s, kith_time now_us)
{
    for (struct session **at = &s->first; *at != NULL;) {
        struct session *x = *at;
        poll_exit(x);
        if (x->pending_request != 0 && (now_us >= x->respond_by_us || is_finished(x)))
            send_response(x);
        if (x->pending_request != 0 || now_us < x->last_poll_us + EXECS_IDLE_US) {
            at = &x->next;
            continue;
        }
        if (!x->has_exited) {
            if (!x->kill_sent)
                kill_program(x);
            at = &x->next;
            continue;
        }
        *at = x->next;
        session_free(x);
    }
}

kith_time execs_deadline(const struct execs *s)
{
    kith_time at_us = KITH_NEVER;
    for (const struct session *x = s->first; x != NULL; x = x->next) {
        at_us = kith_time_min(at_us, x->pending_request != 0 ? x->respond_by_us
                                                             : x->last_poll_us + EXECS_IDLE_US);
        if (!x->has_exited)
            at_us = kith_time_min(at_us, clock_now_us() + EXIT_POLL_US);
    }
    return at_us;
}
