#include "daemon/supervise/execs.h"

#include "daemon/actor_message.h"
#include "daemon/mesh/proxy_socket.h"
#include "daemon/supervise/launcher.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "workload/runtime/exec_plan.h"

#include <errno.h>
#include <fcntl.h>
#include <pty.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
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
    char target[EXEC_INSTANCE_MAX + 1]; /* as the first request has named it */
    bool targets_daemon, is_dashboard;
};

struct execs {
    struct execs_config config;
    struct session *first;
};

struct execs *execs_new(const struct execs_config *c)
{
    struct execs *ex = mem_alloc(sizeof *ex);
    ex->config = *c;
    return ex;
}

/* ---- closing a session ---- */

static void close_output(struct output_stream *o)
{
    pollset_remove(&o->item);
    if (o->fd >= 0)
        close(o->fd);
    o->fd = -1;
}

static void close_input(struct session *ses)
{
    pollset_remove(&ses->in_item);
    if (ses->in_fd >= 0 && ses->is_dashboard) /* the output keeps the socket open */
        shutdown(ses->in_fd, SHUT_WR);
    if (ses->in_fd >= 0)
        close(ses->in_fd);
    ses->in_fd = -1;
    buf_reset(&ses->in);
}

static void session_free(struct session *ses)
{
    close_input(ses);
    for (int i = 0; i < 2; i++) {
        close_output(&ses->out[i]);
        buf_deinit(&ses->out[i].buffered);
    }
    process_close(&ses->process);
    buf_deinit(&ses->in);
    mem_free(ses);
}

/* Asks kith-run to kill the program and all its descendants. */
static void kill_program(struct session *ses)
{
    process_signal(&ses->process, SIGRTMIN, SIGKILL);
    ses->kill_sent = true;
}

void execs_free(struct execs *ex)
{
    while (ex != NULL && ex->first != NULL) {
        struct session *ses = ex->first;
        ex->first = ses->next;
        if (!ses->has_exited)
            kill_program(ses);
        session_free(ses);
    }
    mem_free(ex);
}

/* ---- responses ---- */

static void send_error(struct execs *ex, uint64_t request, const char *why)
{
    struct report *r = report_new(EVENT_EXEC_RESPONSE);
    r->event.exec_response = (struct event_exec_response){
        .request = request, .why = arena_bytes(&r->mem, bytes_str(why))};
    actor_msg_send(ex->config.pipe, r);
}

static struct bytes next_chunk(const struct output_stream *o)
{
    size_t len =
        o->buffered.len < EXEC_RESPONSE_OUTPUT_MAX ? o->buffered.len : EXEC_RESPONSE_OUTPUT_MAX;
    return bytes_of(o->buffered.data, len);
}

static bool is_finished(const struct session *ses)
{
    return ses->has_exited && ses->out[0].fd < 0 && ses->out[1].fd < 0;
}

/* Responds to the pending poll with the message `exec_response`: the buffered output, and at the end the exit
 * status. */
static void send_response(struct session *ses)
{
    struct report *r = report_new(EVENT_EXEC_RESPONSE);
    struct exec_response response = {.input_accepted = ses->in_received,
                                     .output = next_chunk(&ses->out[0]),
                                     .stderr_data = next_chunk(&ses->out[1]),
                                     .node = ses->node};
    struct buf text = {0};
    response.exited = is_finished(ses) && response.output.len == ses->out[0].buffered.len &&
                      response.stderr_data.len == ses->out[1].buffered.len;
    response.status = response.exited ? ses->status : 0;
    ses->is_reported = response.exited;
    exec_response_encode(&text, &response);
    r->event.exec_response = (struct event_exec_response){
        .request = ses->pending_request, .response = arena_bytes(&r->mem, buf_bytes(&text))};
    buf_deinit(&text);
    actor_msg_send(ses->execs->config.pipe, r);
    ses->pending_request = 0;
}

/* ---- input and output ---- */

static void read_output(struct session *ses, struct output_stream *o)
{
    uint8_t chunk[32 << 10];
    ssize_t got = read(o->fd, chunk, sizeof chunk);
    if (got > 0)
        buf_append(&o->buffered, chunk, (size_t)got);
    else if (got == 0 || (errno != EAGAIN && errno != EINTR)) /* a closed terminal gives EIO */
        close_output(o);
    pollset_want(&o->item, o->buffered.len < EXECS_BUFFER_MAX ? ZMQ_POLLIN : 0);
    if (ses->pending_request != 0 && o->buffered.len > 0)
        send_response(ses);
}

static void on_stdout(void *arg)
{
    struct session *ses = arg;
    read_output(ses, &ses->out[0]);
}

static void on_stderr(void *arg)
{
    struct session *ses = arg;
    read_output(ses, &ses->out[1]);
}

static void write_input(void *arg)
{
    struct session *ses = arg;
    ssize_t wrote = ses->in.len > 0 ? write(ses->in_fd, ses->in.data, ses->in.len) : 0;
    if (wrote < 0 && errno != EAGAIN && errno != EINTR) {
        close_input(ses); /* the program accepts no more input */
        return;
    }
    if (wrote > 0) {
        ses->in.len -= (size_t)wrote;
        memmove(ses->in.data, ses->in.data + wrote, ses->in.len);
    }
    pollset_want(&ses->in_item, ses->in.len > 0 ? ZMQ_POLLOUT : 0);
    if (ses->in.len == 0 && ses->in_eof && !ses->is_terminal)
        close_input(ses);
}

/* Buffers and writes the request's input, skipping retransmitted bytes. */
static void accept_input(struct session *ses, const struct exec *req)
{
    uint64_t duplicate = ses->in_received - req->input_offset;
    if (req->input_offset <= ses->in_received && duplicate < req->input.len &&
        ses->in.len < EXEC_INPUT_MAX) {
        size_t len = req->input.len - (size_t)duplicate;
        ses->in_received += len;
        if (ses->in_fd >= 0)
            buf_append(&ses->in, req->input.data + duplicate, len);
    }
    ses->in_eof =
        ses->in_eof || (req->input_eof && ses->in_received == req->input_offset + req->input.len);
    if (ses->in_fd >= 0)
        write_input(ses);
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

static int open_terminal(struct stdio_ends *e, const struct exec *req)
{
    struct winsize size = {.ws_row = req->rows, .ws_col = req->columns};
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

static void watch_stdio(struct session *ses, const struct stdio_ends *e)
{
    static pollset_callback *const callbacks[2] = {on_stdout, on_stderr};
    for (int i = 0; i < 3; i++) {
        if (e->parent[i] >= 0) {
            fcntl(e->parent[i], F_SETFD, FD_CLOEXEC);
            fcntl(e->parent[i], F_SETFL, O_NONBLOCK);
        }
    }
    ses->in_fd = e->parent[0];
    pollset_add_fd(ses->execs->config.set, &ses->in_item, ses->in_fd, write_input, ses);
    pollset_want(&ses->in_item, 0);
    for (int i = 0; i < 2; i++) {
        ses->out[i].fd = e->parent[1 + i];
        if (ses->out[i].fd >= 0)
            pollset_add_fd(ses->execs->config.set, &ses->out[i].item, ses->out[i].fd, callbacks[i],
                           ses);
    }
}

/* Returns NULL, or an error message. */
static const char *start_program(struct session *ses, const struct effect_exec *e,
                                 const struct exec *req, struct arena *mem)
{
    struct exec_plan plan = {.data = ses->execs->config.data,
                             .kith_run = ses->execs->config.kith_run,
                             .instance = e->instance,
                             .argv = req->argv,
                             .argv_n = req->argv_n,
                             .open_files = ses->execs->config.open_files};
    struct stdio_ends ends = {{-1, -1, -1}, {-1, -1, -1}};
    struct launched launched;
    char **argv, **env;
    if (!(req->profile_ms ? exec_plan_profile(&plan, req->profile_ms, &argv, &env, mem)
          : req->connect  ? exec_plan_connect(&plan, req->connect, &argv, &env, mem)
          : req->command  ? exec_plan_command(&plan, req->command, &argv, &env, mem)
          : req->attach   ? exec_plan_attach(&plan, &argv, &env, mem)
                          : exec_plan_build(&plan, &argv, &env, mem)))
        return "the instance is not running: `kith why` shows the reason";
    ses->is_terminal = req->rows > 0;
    int rc = ses->is_terminal ? open_terminal(&ends, req) : open_pipes(&ends);
    if (rc == 0)
        rc = launcher_start_with_stdio(&launched, argv, env, ends.child);
    int why = errno;
    close_all(ends.child);
    if (rc != 0) {
        close_all(ends.parent);
        return arena_printf(mem, "cannot run %s: %s", req->profile_ms ? argv[0] : "it",
                            strerror(why));
    }
    ses->process = launched.process;
    if (req->argv_n > 0 || req->command != NULL)
        ses->instance = e->instance;
    watch_stdio(ses, &ends);
    return NULL;
}

/* Returns NULL, or an error message. */
static const char *connect_to_http(struct session *ses)
{
    unsigned count = 0;

    for (const struct session *other = ses->execs->first; other != NULL; other = other->next)
        count += other->is_dashboard && !other->is_reported;
    if (count >= EXECS_DASHBOARD_MAX)
        return "too many connections of `kith dashboard` to this host";
    int fd = proxy_socket_open(ses->execs->config.data, EXECS_HTTP_SOCKET);
    struct stdio_ends ends = {.parent = {fd, fd < 0 ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, 3), -1}};

    if (ends.parent[1] < 0) {
        close_all(ends.parent);
        return "this host serves no HTTP, or runs with --insecure";
    }
    ses->process.pidfd = -1;
    ses->has_exited = true; /* so the session ends with its output */
    watch_stdio(ses, &ends);
    return NULL;
}

static bool starts_session(const struct exec *req)
{
    return req->argv_n > 0 || req->command != NULL || req->profile_ms != 0 || req->connect != 0 ||
           req->attach || (req->dashboard && ulid_is_zero(&req->node));
}

static struct session *find_session(const struct execs *ex, const struct ulid *id)
{
    struct session *ses = ex->first;
    while (ses != NULL && !ulid_equal(&ses->id, id))
        ses = ses->next;
    return ses;
}

/* Returns true if another session may start. A session is kept after its exit status was sent, in case that response
 * is lost. At SESSIONS_MAX, the oldest such session is evicted. */
static bool reserve_session(struct execs *ex)
{
    struct session **oldest = NULL;
    unsigned running = 0, all = 0;
    for (struct session **at = &ex->first; *at != NULL; at = &(*at)->next, all++) {
        running += !(*at)->has_exited;
        oldest = (*at)->is_reported ? at : oldest;
    }
    if (running >= EXECS_MAX || all < SESSIONS_MAX || oldest == NULL)
        return running < EXECS_MAX && all < SESSIONS_MAX;
    struct session *ses = *oldest;
    *oldest = ses->next;
    session_free(ses);
    return true;
}

/* Finds or starts the request's session. Returns NULL after sending an error response. */
static struct session *open_session(struct execs *ex, const struct effect_exec *e,
                                    const struct exec *req, struct arena *mem)
{
    struct session *ses = find_session(ex, &req->session);
    const char *why = starts_session(req) ? NULL : "that program has ended";
    /* Permissions are checked for the target that a request names, so the id alone must not suffice. */
    if (ses != NULL &&
        (!bytes_equal_str(req->instance, ses->target) || req->daemon != ses->targets_daemon ||
         req->dashboard != ses->is_dashboard)) {
        send_error(ex, e->request, "name the instance as the session's first request did");
        return NULL;
    }
    if (ses != NULL)
        return ses;
    if (why == NULL && !reserve_session(ex))
        why = "too many exec and profile sessions on this host";
    if (why == NULL) {
        ses = mem_alloc(sizeof *ses);
        *ses = (struct session){.execs = ex, .id = req->session, .node = e->node, .in_fd = -1};
        ses->out[0].fd = ses->out[1].fd = -1;
        snprintf(ses->target, sizeof ses->target, BYTES_FMT, BYTES_ARG(req->instance));
        ses->targets_daemon = req->daemon;
        ses->is_dashboard = req->dashboard;
        why = req->dashboard ? connect_to_http(ses) : start_program(ses, e, req, mem);
    }
    if (why != NULL) {
        send_error(ex, e->request, why);
        mem_free(ses);
        return NULL;
    }
    ses->next = ex->first;
    ex->first = ses;
    return ses;
}

void execs_handle_request(struct execs *ex, const struct effect_exec *e)
{
    struct arena mem = {0};
    struct wire_error err;
    struct exec req;
    struct session *ses =
        exec_decode(&req, e->payload, &mem, &err) == 0 ? open_session(ex, e, &req, &mem) : NULL;
    if (ses != NULL) {
        if (ses->pending_request != 0)
            send_response(ses); /* the client is no longer waiting for the previous poll */
        ses->pending_request = e->request;
        ses->last_poll_us = clock_now_us();
        ses->respond_by_us =
            ses->last_poll_us + kith_time_min(req.wait_ms * KITH_MS, EXECS_WAIT_US);
        if (req.cancel)
            ses->last_poll_us = ses->respond_by_us = 0;
        drop_output(&ses->out[0], req.output_offset);
        drop_output(&ses->out[1], req.stderr_offset);
        accept_input(ses, &req);
        if (req.rows > 0 && ses->is_terminal && ses->in_fd >= 0)
            ioctl(ses->in_fd, TIOCSWINSZ,
                  &(struct winsize){.ws_row = req.rows, .ws_col = req.columns});
        if (ses->out[0].buffered.len > 0 || ses->out[1].buffered.len > 0 || is_finished(ses))
            send_response(ses);
    }
    arena_deinit(&mem);
}

void execs_on_instance_exit(struct execs *ex, const struct ulid *instance)
{
    for (struct session *ses = ex->first; ses != NULL; ses = ses->next) {
        if (ses->has_exited || ses->kill_sent || !ulid_equal(&ses->instance, instance))
            continue;
        ses->is_orphaned = true;
        kill_program(ses);
    }
}

/* ---- exits and timeouts ---- */

static void poll_exit(struct session *ses)
{
    int status;
    if (ses->has_exited || waitpid(ses->process.pid, &status, WNOHANG) != ses->process.pid)
        return;
    ses->has_exited = true;
    ses->status = WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
    if (ses->is_orphaned && ses->status != 0)
        buf_printf(&ses->out[1].buffered, "kith: the instance has stopped%s",
                   ses->is_terminal ? "\r\n" : "\n");
    if (ses->is_terminal) { /* drain and close the terminal, which has no writer any more */
        while (ses->out[0].fd >= 0 && ses->out[0].buffered.len < EXECS_BUFFER_MAX) {
            size_t before = ses->out[0].buffered.len;
            read_output(ses, &ses->out[0]);
            if (ses->out[0].buffered.len == before)
                close_output(&ses->out[0]);
        }
    }
}

void execs_tick(struct execs *ex, kith_time now_us)
{
    for (struct session **at = &ex->first; *at != NULL;) {
        struct session *ses = *at;
        poll_exit(ses);
        if (ses->pending_request != 0 && (now_us >= ses->respond_by_us || is_finished(ses)))
            send_response(ses);
        if (ses->pending_request != 0 || now_us < ses->last_poll_us + EXECS_IDLE_US) {
            at = &ses->next;
            continue;
        }
        if (!ses->has_exited) {
            if (!ses->kill_sent)
                kill_program(ses);
            at = &ses->next;
            continue;
        }
        *at = ses->next;
        session_free(ses);
    }
}

kith_time execs_deadline(const struct execs *ex)
{
    kith_time at_us = KITH_NEVER;
    for (const struct session *ses = ex->first; ses != NULL; ses = ses->next) {
        if (ses->pending_request != 0)
            at_us = kith_time_min(at_us, ses->respond_by_us);
        else if (ses->has_exited || !ses->kill_sent) /* a killed program must be reaped first */
            at_us = kith_time_min(at_us, ses->last_poll_us + EXECS_IDLE_US);
        if (!ses->has_exited)
            at_us = kith_time_min(at_us, clock_now_us() + EXIT_POLL_US);
    }
    return at_us;
}
