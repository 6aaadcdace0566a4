#include "client/connection/exec_session.h"

#include "client/connection/suggest.h"
#include "core/wire/frame.h"
#include "lib/base/mem.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/time.h>
#include <termios.h>
#include <unistd.h>

/* Long-poll times. New input cannot be sent during a poll, so while input is open the wait backs off only from
 * WAIT_SHORT_MS to WAIT_INPUT_MAX_MS. */
#define WAIT_SHORT_MS     10u
#define WAIT_INPUT_MAX_MS 100u
#define WAIT_LONG_MS      5000u
#define ATTACH_PAUSE_US   50000
#define KEEPALIVE_S       1               /* while output is blocked */
#define RETRY_PERIOD_US   (20 * KITH_SEC) /* for a host that does not respond */

static volatile sig_atomic_t interrupted;

static void on_interrupt(int number)
{
    interrupted = number;
}

/* Returns the previous handler. An ignored signal, as in a background job, stays ignored. */
static sighandler_t catch_signal(int number)
{
    sighandler_t previous = signal(number, on_interrupt);

    if (previous == SIG_IGN)
        signal(number, SIG_IGN);
    return previous;
}

struct exec_client {
    struct connection *conn;
    struct exec request;
    uint8_t input[EXEC_INPUT_MAX]; /* not yet acknowledged by the host */
    size_t input_len;
    int in_fd, out_fd;
    enum exec_terminal terminal_wanted;
    bool terminal;
    uint32_t wait_ms;
    bool input_drained; /* the host accepted all input, so more can follow immediately */
};

/* ---- the terminal ---- */

static struct termios saved_termios;

static void restore_terminal(void)
{
    tcsetattr(STDIN_FILENO, TCSADRAIN, &saved_termios);
}

static void update_window_size(struct exec_client *c)
{
    struct winsize size = {0};

    if (!c->terminal)
        return;
    ioctl(STDIN_FILENO, TIOCGWINSZ, &size);
    c->request.rows = size.ws_row ? size.ws_row : 24;
    c->request.columns = size.ws_col ? size.ws_col : 80;
}

static void detect_terminal(struct exec_client *c)
{
    c->terminal = c->terminal_wanted != EXEC_TERMINAL_NEVER &&
                  (c->terminal_wanted == EXEC_TERMINAL_ALWAYS || isatty(STDOUT_FILENO)) &&
                  tcgetattr(STDIN_FILENO, &saved_termios) == 0;
    update_window_size(c);
}

/* Passes every key to the program, including Ctrl-C. */
static void enter_raw_mode(struct exec_client *c)
{
    struct termios raw;

    detect_terminal(c);
    if (!c->terminal)
        return;
    raw = saved_termios;
    cfmakeraw(&raw);
    tcsetattr(STDIN_FILENO, TCSADRAIN, &raw);
}

/* ---- input ---- */

static void read_input(struct exec_client *c)
{
    struct pollfd in = {.fd = c->in_fd, .events = POLLIN};

    while (!c->request.input_eof && c->input_len < sizeof(c->input) && poll(&in, 1, 0) > 0) {
        ssize_t got = read(c->in_fd, c->input + c->input_len, sizeof(c->input) - c->input_len);

        if (got > 0) {
            c->input_len += (size_t)got;
            c->wait_ms = WAIT_SHORT_MS;
        } else if (got == 0 || errno != EINTR) {
            c->request.input_eof = true;
        }
    }
    c->request.input = bytes_of(c->input, c->input_len);
}

static void drop_input(struct exec_client *c, uint64_t acked)
{
    uint64_t len = acked - c->request.input_offset;

    if (acked < c->request.input_offset || len > c->input_len)
        return;
    c->input_len -= (size_t)len;
    memmove(c->input, c->input + len, c->input_len);
    c->request.input_offset = acked;
}

/* ---- output ---- */

static void on_alarm(int number)
{
    (void)number;
}

/* A write() that a timer interrupts. O_NONBLOCK would also affect the other processes that share the descriptor, and
 * poll() does not say how much a terminal accepts. */
static ssize_t write_with_timeout(int fd, struct bytes data)
{
    const struct timeval period = {.tv_sec = KEEPALIVE_S};
    struct sigaction previous;

    sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm}, &previous);
    setitimer(ITIMER_REAL, &(struct itimerval){.it_interval = period, .it_value = period}, NULL);
    ssize_t wrote = write(fd, data.data, data.len);
    int error = errno;

    setitimer(ITIMER_REAL, &(struct itimerval){0}, NULL);
    sigaction(SIGALRM, &previous, NULL);
    errno = error;
    return wrote;
}

/* The host ends a session that is not polled. This poll acknowledges nothing, so its response can be discarded. */
static void send_keepalive(struct exec_client *c)
{
    struct exec request = {
        .instance = c->request.instance, .session = c->request.session, .node = c->request.node};

    arena_reset(c->conn->mem);
    (void)connection_try(c->conn, WIRE_EXEC, &request, CONN_TIMEOUT_MS);
}

/* Waits for the reader as long as it takes. Returns false, with `interrupted` set, if it has to give up. */
static bool write_stream(struct exec_client *c, int fd, struct bytes data)
{
    while (data.len) {
        ssize_t wrote = write_with_timeout(fd, data);

        if (wrote > 0)
            data = bytes_of(data.data + wrote, data.len - (size_t)wrote);
        else if (wrote == 0 || errno != EINTR)
            interrupted = SIGPIPE;
        if (data.len && interrupted)
            return false;
        if (data.len)
            send_keepalive(c);
    }
    return true;
}

/* Invalidates `response`, because a keepalive reuses its memory. */
static bool write_output(struct exec_client *c, const struct exec_response *response)
{
    struct arena mem = {0};
    struct bytes output = arena_bytes(&mem, response->output);
    struct bytes errors = arena_bytes(&mem, response->stderr_data);
    bool ok = write_stream(c, c->out_fd, output) && write_stream(c, STDERR_FILENO, errors);

    arena_deinit(&mem);
    return ok;
}

/* ---- requests ---- */

/* Returns the host's response, or NULL after reporting an error. Retries carry the same session id and offsets, so they
 * are idempotent. */
static const struct exec_response *request_with_retry(struct exec_client *c, int *ret_status)
{
    kith_time until_us = clock_now_us() + RETRY_PERIOD_US;
    struct conn_result res;

    do {
        res =
            connection_try(c->conn, WIRE_EXEC, &c->request, (int)(WAIT_LONG_MS + CONN_TIMEOUT_MS));
        if (res.result == KITH_CLIENT_OK && res.kind == WIRE_EXEC_RESPONSE)
            return res.response;
        if (res.result == KITH_CLIENT_OK)
            break;
        connection_pause();
    } while (!interrupted && clock_now_us() < until_us);
    const struct failed *failed =
        res.result == KITH_CLIENT_OK && res.kind == WIRE_FAILED ? res.response : NULL;

    /* Release 0.3.0 takes a request without `argv` for the continuation of a session. */
    if (failed && c->request.command && bytes_equal_str(failed->text, "that program has ended")) {
        *ret_status = kith_failed("the instance's host is too old for -u, -e and -w: upgrade it");
        return NULL;
    }
    *ret_status = failed ? kith_failed(BYTES_FMT, BYTES_ARG(failed->text))
                         : kith_failed("the host does not respond");
    if (failed && failed->code == FAIL_CODE_NOT_FOUND && (c->request.argv_n || c->request.command))
        suggest_service(c->conn, arena_str(c->conn->mem, c->request.instance));
    return NULL;
}

/* Does one round trip. Returns false when the session is over, with its exit status in *ret_status. */
static bool relay_once(struct exec_client *c, int *ret_status)
{
    arena_reset(c->conn->mem);
    update_window_size(c);
    read_input(c);
    c->request.cancel = interrupted != 0;
    c->request.wait_ms = c->request.input_eof && !c->input_len ? WAIT_LONG_MS : c->wait_ms;
    if (c->input_drained && c->input_len == sizeof(c->input))
        c->request.wait_ms = 0;
    const struct exec_response *response = request_with_retry(c, ret_status);

    if (!response)
        return false;
    c->request.argv_n = 0;
    c->request.command = NULL;
    c->request.connect = 0;
    c->request.node = response->node;
    drop_input(c, response->input_accepted);
    c->input_drained = !c->input_len;
    c->request.output_offset += response->output.len;
    c->request.stderr_offset += response->stderr_data.len;
    c->wait_ms = response->output.len || response->stderr_data.len ? WAIT_SHORT_MS : c->wait_ms * 2;
    if (c->wait_ms > WAIT_INPUT_MAX_MS)
        c->wait_ms = WAIT_INPUT_MAX_MS;
    *ret_status = response->status < 0 ? 128 - (int)response->status : (int)response->status;
    bool exited = response->exited;

    if (!write_output(c, response) || c->request.cancel)
        *ret_status = 128 + interrupted;
    return !exited && !c->request.cancel;
}

static bool is_running(const struct instance_info *i)
{
    return i->state == INSTANCE_STATE_RUNNING && i->node_state == MEMBER_STATE_ALIVE;
}

/* Slots are numbers, or ids of equal length. */
static bool is_preferred(const struct instance_info *a, const struct instance_info *b)
{
    if (is_running(a) != is_running(b))
        return is_running(a);
    return a->slot.len == b->slot.len ? bytes_compare(a->slot, b->slot) < 0
                                      : a->slot.len < b->slot.len;
}

const char *exec_choose_replica(struct connection *conn, const char *instance, struct arena *mem)
{
    struct get_instances request = {.service = bytes_str(instance)};
    const struct instance_info *first = NULL;
    struct wire_error err;

    if (!*instance || strchr(instance, '/') || wire_check(&get_instances_struct, &request, &err))
        return instance;
    const struct instances *all =
        connection_query(conn, WIRE_GET_INSTANCES, &request, WIRE_INSTANCES, CONN_TIMEOUT_MS);

    for (uint32_t i = 0; all && all->instances_n > 1 && i < all->instances_n; i++) {
        const struct instance_info *one = &all->instances[i];

        if (one->pid && (!first || is_preferred(one, first)))
            first = one;
    }
    if (!first)
        return instance;
    const char *slot = arena_printf(mem, "%s/" BYTES_FMT, instance, BYTES_ARG(first->slot));

    return strlen(slot) <= EXEC_INSTANCE_MAX ? slot : instance;
}

int exec_interactive(struct connection *conn, const char *instance,
                     const struct exec_command *command, enum exec_terminal terminal)
{
    struct exec_client *c = mem_alloc(sizeof(*c));
    int status = KITH_DONE;

    *c = (struct exec_client){.conn = conn, .out_fd = STDOUT_FILENO, .wait_ms = WAIT_SHORT_MS};
    c->request.instance = bytes_str(instance);
    c->request.session = connection_new_id();
    c->terminal_wanted = terminal;
    if (command->user.len || command->workdir.len || command->env_n) {
        c->request.command = command;
    } else {
        c->request.argv = command->argv;
        c->request.argv_n = command->argv_n;
    }
    struct wire_error err;

    if (wire_check(frame_kind(WIRE_EXEC)->type, &c->request, &err)) {
        mem_free(c);
        return kith_usage_error("%s: %s", err.field, err.why);
    }
    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    enter_raw_mode(c);
    while (relay_once(c, &status))
        ;
    if (c->terminal)
        restore_terminal();
    mem_free(c);
    return status;
}

/* Sends no input and does not advance the offsets, so the next response repeats any output of this one. */
static bool try_attach(struct exec_client *c)
{
    arena_reset(c->conn->mem);
    struct conn_result res = connection_try(c->conn, WIRE_EXEC, &c->request, CONN_TIMEOUT_MS);

    return res.result == KITH_CLIENT_OK && res.kind == WIRE_EXEC_RESPONSE;
}

int exec_attach(struct connection *conn, const char *instance, enum exec_terminal terminal,
                exec_wait_fn *waiting, void *arg)
{
    struct exec_client *c = mem_alloc(sizeof(*c));
    int status = KITH_DONE;

    *c = (struct exec_client){.conn = conn, .out_fd = STDOUT_FILENO, .wait_ms = WAIT_SHORT_MS};
    c->request = (struct exec){
        .instance = bytes_str(instance), .session = connection_new_id(), .attach = true};
    c->terminal_wanted = terminal;
    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    signal(SIGHUP, on_interrupt);
    detect_terminal(c);
    while (status == KITH_DONE && !try_attach(c)) {
        usleep(ATTACH_PAUSE_US);
        status = interrupted ? 128 + interrupted : waiting(arg);
    }
    c->request.attach = false;
    if (status == KITH_DONE) {
        enter_raw_mode(c);
        while (relay_once(c, &status))
            ;
        if (c->terminal)
            restore_terminal();
    }
    signal(SIGINT, SIG_DFL);
    signal(SIGTERM, SIG_DFL);
    signal(SIGHUP, SIG_DFL);
    mem_free(c);
    return status;
}

int exec_piped(struct connection *conn, const char *instance, const char *const argv[], int in_fd,
               int out_fd)
{
    struct exec_client *c = mem_alloc(sizeof(*c));
    struct bytes words[EXEC_ARGV_MAX_ITEMS];
    struct wire_error err;
    int status = KITH_DONE;

    *c = (struct exec_client){
        .conn = conn, .in_fd = in_fd, .out_fd = out_fd, .wait_ms = WAIT_SHORT_MS};
    c->request = (struct exec){.instance = bytes_str(instance),
                               .session = connection_new_id(),
                               .argv = words,
                               .input_eof = in_fd < 0};
    for (; argv[c->request.argv_n]; c->request.argv_n++)
        words[c->request.argv_n] = bytes_str(argv[c->request.argv_n]);
    if (wire_check(frame_kind(WIRE_EXEC)->type, &c->request, &err))
        status = kith_usage_error("%s: %s", err.field, err.why);
    sighandler_t on_int = catch_signal(SIGINT), on_term = catch_signal(SIGTERM);

    for (bool more = status == KITH_DONE; more;)
        more = relay_once(c, &status);
    mem_free(c);
    signal(SIGINT, on_int);
    signal(SIGTERM, on_term);
    if (interrupted == SIGINT || interrupted == SIGTERM)
        /* The signal was deferred only to close the session, since hosts limit their number. */
        raise(interrupted);
    return status;
}

static struct exec make_http_request(void)
{
    return (struct exec){.instance = bytes_str("kithd"),
                         .session = connection_new_id(),
                         .daemon = true,
                         .dashboard = true};
}

int exec_check_http(struct connection *conn)
{
    struct exec request = make_http_request();
    int status;

    request.cancel = true;
    if (!connection_request(conn, WIRE_EXEC, &request, WIRE_EXEC_RESPONSE, &status))
        kith_progress("a host of version 0.4.0 or older needs -a ssh://HOST, or its https:// URL");
    return status;
}

int exec_connect(struct connection *conn, const char *instance, uint16_t port)
{
    struct exec_client *c = mem_alloc(sizeof(*c));
    int status = KITH_DONE;

    *c = (struct exec_client){.conn = conn, .out_fd = STDOUT_FILENO, .wait_ms = WAIT_SHORT_MS};
    c->request = instance ? (struct exec){.instance = bytes_str(instance),
                                          .session = connection_new_id(),
                                          .connect = port}
                          : make_http_request();
    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    while (relay_once(c, &status))
        ;
    c->request.connect = 0;
    /* Hosts limit the number of sessions, and would otherwise keep this one for half a minute. */
    c->request.cancel = true;
    (void)connection_try(conn, WIRE_EXEC, &c->request, CONN_TIMEOUT_MS);
    mem_free(c);
    return status;
}
