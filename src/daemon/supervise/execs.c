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
#define LOOK_US      (20 * KITH_MS) /* poll interval for a program's exit */

struct source { /* the program's stdout or stderr */
    int fd;     /* -1: closed */
    struct pollset_item item;
    struct buf held;
    uint64_t from; /* stream offset of the first buffered byte */
};

struct session {
    struct session *next;
    struct execs *all;
    struct ulid id, node;
    struct ulid instance;   /* zero if the program exits with the instance anyway */
    struct process process; /* kith-run */
    struct source out[2];   /* a terminal uses only the first */
    int in_fd;              /* -1: closed */
    struct pollset_item in_item;
    struct buf in;
    uint64_t in_taken;
    bool in_ends, is_terminal, has_ended;
    bool is_told;
    bool is_orphaned; /* its instance exited first */
    bool is_reported; /* its exit status has been sent */
    int64_t status;
    uint64_t asked; /* the poll that awaits a response; 0: none */
    kith_time answer_us, asked_us;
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

static void close_source(struct source *o)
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
        close_source(&x->out[i]);
        buf_deinit(&x->out[i].held);
    }
    process_close(&x->process);
    buf_deinit(&x->in);
    mem_free(x);
}

/* Asks kith-run to kill the program and all its descendants. */
static void end_program(struct session *x)
{
    process_signal(&x->process, SIGRTMIN, SIGKILL);
    x->is_told = true;
}

void execs_free(struct execs *s)
{
    while (s != NULL && s->first != NULL) {
        struct session *x = s->first;
        s->first = x->next;
        if (!x->has_ended)
            end_program(x);
        session_free(x);
    }
    mem_free(s);
}

/* ---- responses ---- */

static void fail(struct execs *s, uint64_t request, const char *why)
{
    struct report *r = report_new(EVENT_EXEC_SAID);
    r->event.exec_said =
        (struct event_exec_said){.request = request, .why = arena_bytes(&r->mem, bytes_str(why))};
    mail_send(s->c.pipe, r);
}

static struct bytes part(const struct source *o)
{
    size_t len = o->held.len < EXEC_SAID_OUTPUT_MAX ? o->held.len : EXEC_SAID_OUTPUT_MAX;
    return bytes_of(o->held.data, len);
}

static bool is_over(const struct session *x)
{
    return x->has_ended && x->out[0].fd < 0 && x->out[1].fd < 0;
}

static void answer(struct session *x)
{
    struct report *r = report_new(EVENT_EXEC_SAID);
    struct exec_said said = {.input_taken = x->in_taken,
                             .output = part(&x->out[0]),
                             .errors = part(&x->out[1]),
                             .node = x->node};
    struct buf text = {0};
    said.ended = is_over(x) && said.output.len == x->out[0].held.len &&
                 said.errors.len == x->out[1].held.len;
    said.status = said.ended ? x->status : 0;
    x->is_reported = said.ended;
    exec_said_encode(&text, &said);
    r->event.exec_said = (struct event_exec_said){.request = x->asked,
                                                  .answer = arena_bytes(&r->mem, buf_bytes(&text))};
    buf_deinit(&text);
    mail_send(x->all->c.pipe, r);
    x->asked = 0;
}

/* ---- input and output ---- */

static void read_source(struct session *x, struct source *o)
{
    uint8_t chunk[32 << 10];
    ssize_t got = read(o->fd, chunk, sizeof chunk);
    if (got > 0)
        buf_append(&o->held, chunk, (size_t)got);
    else if (got == 0 || (errno != EAGAIN && errno != EINTR)) /* a closed terminal gives EIO */
        close_source(o);
    pollset_want(&o->item, o->held.len < EXECS_KEPT ? ZMQ_POLLIN : 0);
    if (x->asked != 0 && o->held.len > 0)
        answer(x);
}

static void on_output(void *arg)
{
    struct session *x = arg;
    read_source(x, &x->out[0]);
}

static void on_errors(void *arg)
{
    struct session *x = arg;
    read_source(x, &x->out[1]);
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
    if (x->in.len == 0 && x->in_ends && !x->is_terminal)
        close_input(x);
}

/* Buffers and writes the request's input, skipping retransmitted bytes. */
static void take_input(struct session *x, const struct exec *q)
{
    uint64_t known = x->in_taken - q->input_from;
    if (q->input_from <= x->in_taken && known < q->input.len && x->in.len < EXEC_INPUT_MAX) {
        size_t len = q->input.len - (size_t)known;
        x->in_taken += len;
        if (x->in_fd >= 0)
            buf_append(&x->in, q->input.data + known, len);
    }
    x->in_ends = x->in_ends || (q->input_ends && x->in_taken == q->input_from + q->input.len);
    if (x->in_fd >= 0)
        write_input(x);
}

/* Discards the output before the offset `until`, which the client has acknowledged. */
static void drop_output(struct source *o, uint64_t until)
{
    if (until <= o->from || until - o->from > o->held.len)
        return;
    size_t len = (size_t)(until - o->from);
    o->from = until;
    o->held.len -= len;
    memmove(o->held.data, o->held.data + len, o->held.len);
    pollset_want(&o->item, o->held.len < EXECS_KEPT ? ZMQ_POLLIN : 0);
}

/* ---- start ---- */

struct ends { /* both ends of the program's stdin, stdout and stderr */
    int here[3], there[3];
};

static void close_all(const int fds[3])
{
    for (int i = 0; i < 3; i++)
        if (fds[i] >= 0)
            close(fds[i]);
}

static int open_terminal(struct ends *e, const struct exec *q)
{
    struct winsize size = {.ws_row = q->rows, .ws_col = q->columns};
    int master, slave;
    if (openpty(&master, &slave, /* name= */ NULL, /* termp= */ NULL, &size) != 0)
        return 1;
    e->here[0] = master;
    e->here[1] = fcntl(master, F_DUPFD_CLOEXEC, 3);
    e->here[2] = -1;
    for (int i = 0; i < 3; i++)
        e->there[i] = fcntl(slave, F_DUPFD_CLOEXEC, 3);
    close(slave);
    return 0;
}

static int open_pipes(struct ends *e)
{
    for (int i = 0; i < 3; i++) {
        int fds[2];
        if (pipe2(fds, O_CLOEXEC) != 0)
            return 1;
        e->here[i] = fds[i == 0];
        e->there[i] = fds[i != 0];
    }
    return 0;
}

static void join(struct session *x, const struct ends *e)
{
    static pollset_told *const tell[2] = {on_output, on_errors};
    for (int i = 0; i < 3; i++) {
        if (e->here[i] >= 0) {
            fcntl(e->here[i], F_SETFD, FD_CLOEXEC);
            fcntl(e->here[i], F_SETFL, O_NONBLOCK);
        }
    }
    x->in_fd = e->here[0];
    pollset_add_fd(x->all->c.set, &x->in_item, x->in_fd, write_input, x);
    pollset_want(&x->in_item, 0);
    for (int i = 0; i < 2; i++) {
        x->out[i].fd = e->here[1 + i];
        if (x->out[i].fd >= 0)
            pollset_add_fd(x->all->c.set, &x->out[i].item, x->out[i].fd, tell[i], x);
    }
}

/* Returns NULL, or an error message. */
static const char *start(struct session *x, const struct effect_exec *e, const struct exec *q,
                         struct arena *mem)
{
    struct exec_plan plan = {.data = x->all->c.data,
                             .kith_run = x->all->c.kith_run,
                             .instance = e->instance,
                             .argv = q->argv,
                             .argv_n = q->argv_n,
                             .open_files = x->all->c.open_files};
    struct ends ends = {{-1, -1, -1}, {-1, -1, -1}};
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
        rc = launcher_joined(&launched, argv, env, ends.there);
    int why = errno;
    close_all(ends.there);
    if (rc != 0) {
        close_all(ends.here);
        return arena_printf(mem, "cannot run %s: %s", q->profile_ms ? argv[0] : "it",
                            strerror(why));
    }
    x->process = launched.process;
    if (q->argv_n > 0)
        x->instance = e->instance;
    join(x, &ends);
    return NULL;
}

static struct session *find(const struct execs *s, const struct ulid *id)
{
    struct session *x = s->first;
    while (x != NULL && !ulid_equal(&x->id, id))
        x = x->next;
    return x;
}

/* Returns true if another session may start. A session is kept after its exit status was sent, in case that response
 * is lost. At SESSIONS_MAX, the oldest such session is evicted. */
static bool make_room(struct execs *s)
{
    struct session **oldest = NULL;
    unsigned running = 0, all = 0;
    for (struct session **at = &s->first; *at != NULL; at = &(*at)->next, all++) {
        running += !(*at)->has_ended;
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
    struct session *x = find(s, &q->session);
    const char *why = q->argv_n == 0 && q->profile_ms == 0 && q->connect == 0 && !q->attach
                          ? "that program has ended"
                          : NULL;
    if (x != NULL)
        return x;
    if (why == NULL && !make_room(s))
        why = "too many exec and profile sessions on this host";
    if (why == NULL) {
        x = mem_alloc(sizeof *x);
        *x = (struct session){.all = s, .id = q->session, .node = e->node, .in_fd = -1};
        x->out[0].fd = x->out[1].fd = -1;
        why = start(x, e, q, mem);
    }
    if (why != NULL) {
        fail(s, e->request, why);
        mem_free(x);
        return NULL;
    }
    x->next = s->first;
    s->first = x;
    return x;
}

void execs_ask(struct execs *s, const struct effect_exec *e)
{
    struct arena mem = {0};
    struct wire_error err;
    struct exec q;
    struct session *x =
        exec_decode(&q, e->question, &mem, &err) == 0 ? open_session(s, e, &q, &mem) : NULL;
    if (x != NULL) {
        if (x->asked != 0)
            answer(x); /* the client is no longer waiting for the previous poll */
        x->asked = e->request;
        x->asked_us = clock_now_us();
        x->answer_us = x->asked_us + kith_time_min(q.wait_ms * KITH_MS, EXECS_WAIT_US);
        if (q.end)
            x->asked_us = x->answer_us = 0;
        drop_output(&x->out[0], q.output_from);
        drop_output(&x->out[1], q.errors_from);
        take_input(x, &q);
        if (q.rows > 0 && x->is_terminal && x->in_fd >= 0)
            ioctl(x->in_fd, TIOCSWINSZ, &(struct winsize){.ws_row = q.rows, .ws_col = q.columns});
        if (x->out[0].held.len > 0 || x->out[1].held.len > 0 || is_over(x))
            answer(x);
    }
    arena_deinit(&mem);
}

void execs_instance_exited(struct execs *s, const struct ulid *instance)
{
    for (struct session *x = s->first; x != NULL; x = x->next) {
        if (x->has_ended || x->is_told || !ulid_equal(&x->instance, instance))
            continue;
        x->is_orphaned = true;
        end_program(x);
    }
}

/* ---- exits and timeouts ---- */

static void look_for_end(struct session *x)
{
    int status;
    if (x->has_ended || waitpid(x->process.pid, &status, WNOHANG) != x->process.pid)
        return;
    x->has_ended = true;
    x->status = WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
    if (x->is_orphaned && x->status != 0)
        buf_printf(&x->out[1].held, "kith: the instance has stopped%s",
                   x->is_terminal ? "\r\n" : "\n");
    if (x->is_terminal) { /* drain and close the terminal, which has no writer any more */
        while (x->out[0].fd >= 0 && x->out[0].held.len < EXECS_KEPT) {
            size_t before = x->out[0].held.len;
            read_source(x, &x->out[0]);
            if (x->out[0].held.len == before)
                close_source(&x->out[0]);
        }
    }
}

void execs_time(struct execs *s, kith_time now_us)
{
    for (struct session **at = &s->first; *at != NULL;) {
        struct session *x = *at;
        look_for_end(x);
        if (x->asked != 0 && (now_us >= x->answer_us || is_over(x)))
            answer(x);
        if (x->asked != 0 || now_us < x->asked_us + EXECS_SILENT_US) {
            at = &x->next;
            continue;
        }
        if (!x->has_ended) {
            if (!x->is_told)
                end_program(x);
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
        at_us = kith_time_min(at_us, x->asked != 0 ? x->answer_us : x->asked_us + EXECS_SILENT_US);
        if (!x->has_ended)
            at_us = kith_time_min(at_us, clock_now_us() + LOOK_US);
    }
    return at_us;
}
