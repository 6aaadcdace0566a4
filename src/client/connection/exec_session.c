#include "client/connection/exec_session.h"

#include "client/connection/suggest.h"
#include "core/wire/frame.h"
#include "lib/base/mem.h"
#include "lib/os/file.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

/* Long-poll times. New input cannot be sent during a poll, so while input is open the wait backs off only from
 * WAIT_SHORT_MS to WAIT_INPUT_MAX_MS. */
#define WAIT_SHORT_MS   10u
#define WAIT_TYPED_MS   100u
#define WAIT_LONG_MS    5000u
#define ATTACH_PAUSE_US 50000
#define PATIENCE_US     (20 * KITH_SEC) /* for a host that does not respond */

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

struct conversation {
    struct connection *conn;
    struct exec question;
    uint8_t input[EXEC_INPUT_MAX]; /* not yet acknowledged by the host */
    size_t input_len;
    int in_fd, out_fd;
    bool terminal;
    uint32_t wait_ms;
    bool flows; /* the host accepted all input, so more can follow immediately */
};

/* ---- the terminal ---- */

static struct termios before;

static void leave_terminal(void)
{
    tcsetattr(STDIN_FILENO, TCSADRAIN, &before);
}

static void look_at_size(struct conversation *c)
{
    struct winsize size = {0};

    if (!c->terminal)
        return;
    ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
    c->question.rows = size.ws_row ? size.ws_row : 24;
    c->question.columns = size.ws_col ? size.ws_col : 80;
}

static void find_terminal(struct conversation *c)
{
    c->terminal =
        isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && tcgetattr(STDIN_FILENO, &before) == 0;
    look_at_size(c);
}

/* Passes every key to the program, including Ctrl-C. */
static void enter_terminal(struct conversation *c)
{
    struct termios raw;

    find_terminal(c);
    if (!c->terminal)
        return;
    raw = before;
    cfmakeraw(&raw);
    tcsetattr(STDIN_FILENO, TCSADRAIN, &raw);
}

/* ---- input ---- */

static void read_input(struct conversation *c)
{
    struct pollfd in = {.fd = c->in_fd, .events = POLLIN};

    while (!c->question.input_ends && c->input_len < sizeof(c->input) && poll(&in, 1, 0) > 0) {
        ssize_t got = read(c->in_fd, c->input + c->input_len, sizeof(c->input) - c->input_len);

        if (got > 0) {
            c->input_len += (size_t)got;
            c->wait_ms = WAIT_SHORT_MS;
        } else if (got == 0 || errno != EINTR) {
            c->question.input_ends = true;
        }
    }
    c->question.input = bytes_of(c->input, c->input_len);
}

static void drop_input(struct conversation *c, uint64_t taken)
{
    uint64_t len = taken - c->question.input_from;

    if (taken < c->question.input_from || len > c->input_len)
        return;
    c->input_len -= (size_t)len;
    memmove(c->input, c->input + len, c->input_len);
    c->question.input_from = taken;
}

/* ---- requests ---- */

/* Retries carry the same session id and offsets, so they are idempotent. */
static const struct exec_said *ask_on(struct conversation *c, int *ret_status)
{
    kith_time until_us = clock_now_us() + PATIENCE_US;
    struct ask a;

    do {
        a = connection_try(c->conn, WIRE_EXEC, &c->question, (int)(WAIT_LONG_MS + ASK_TIMEOUT_MS));
        if (a.result == KITH_CLIENT_OK && a.kind == WIRE_EXEC_SAID)
            return a.answer;
        if (a.result == KITH_CLIENT_OK)
            break;
        ask_pause();
    } while (!interrupted && clock_now_us() < until_us);
    const struct failed *failed =
        a.result == KITH_CLIENT_OK && a.kind == WIRE_FAILED ? a.answer : NULL;

    *ret_status = failed ? kith_failed(BYTES_FMT, BYTES_ARG(failed->text))
                         : kith_failed("the host does not respond");
    if (failed && failed->code == FAIL_CODE_NOT_FOUND && c->question.argv_n)
        suggest_service(c->conn, arena_str(c->conn->mem, c->question.instance));
    return NULL;
}

/* Does one round trip. Returns false when the session is over, with its exit status in *ret_status. */
static bool go_on(struct conversation *c, int *ret_status)
{
    arena_reset(c->conn->mem);
    look_at_size(c);
    read_input(c);
    c->question.end = interrupted != 0;
    c->question.wait_ms = c->question.input_ends && !c->input_len ? WAIT_LONG_MS : c->wait_ms;
    if (c->flows && c->input_len == sizeof(c->input))
        c->question.wait_ms = 0;
    const struct exec_said *said = ask_on(c, ret_status);

    if (!said)
        return false;
    c->question.argv_n = 0;
    c->question.connect = 0;
    c->question.node = said->node;
    drop_input(c, said->input_taken);
    c->flows = !c->input_len;
    c->question.output_from += said->output.len;
    c->question.errors_from += said->errors.len;
    c->wait_ms = said->output.len || said->errors.len ? WAIT_SHORT_MS : c->wait_ms * 2;
    if (c->wait_ms > WAIT_TYPED_MS)
        c->wait_ms = WAIT_TYPED_MS;
    *ret_status = said->status < 0 ? 128 - (int)said->status : (int)said->status;
    if (file_write_all(c->out_fd, said->output) != 0 ||
        file_write_all(STDERR_FILENO, said->errors) != 0)
        interrupted = SIGPIPE;
    if (c->question.end)
        *ret_status = 128 + interrupted;
    return !said->ended && !c->question.end;
}

int exec_interactive(struct connection *conn, const char *instance, const char *const *words,
                     size_t words_n)
{
    struct conversation *c = mem_alloc(sizeof(*c));
    struct bytes argv[EXEC_ARGV_MAX_ITEMS];
    int status = KITH_DONE;

    *c = (struct conversation){.conn = conn, .out_fd = STDOUT_FILENO, .wait_ms = WAIT_SHORT_MS};
    c->question.instance = bytes_str(instance);
    c->question.session = ask_fresh_id();
    for (size_t i = 0; i < words_n; i++) {
        if (c->question.argv_n == EXEC_ARGV_MAX_ITEMS || strlen(words[i]) > EXEC_ARGV_MAX) {
            mem_free(c);
            return kith_misused("the program's arguments are too many or too long");
        }
        argv[c->question.argv_n++] = bytes_str(words[i]);
    }
    c->question.argv = argv;
    struct wire_error err;

    if (wire_check(frame_kind(WIRE_EXEC)->type, &c->question, &err)) {
        mem_free(c);
        return kith_misused("%s: %s", err.field, err.why);
    }
    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    enter_terminal(c);
    while (go_on(c, &status))
        ;
    if (c->terminal)
        leave_terminal();
    mem_free(c);
    return status;
}

/* Sends no input and does not advance the offsets, so the next response repeats any output of this one. */
static bool try_attach(struct conversation *c)
{
    arena_reset(c->conn->mem);
    struct ask a = connection_try(c->conn, WIRE_EXEC, &c->question, ASK_TIMEOUT_MS);

    return a.result == KITH_CLIENT_OK && a.kind == WIRE_EXEC_SAID;
}

int exec_attach(struct connection *conn, const char *instance, exec_waiting *waiting, void *arg)
{
    struct conversation *c = mem_alloc(sizeof(*c));
    int status = KITH_DONE;

    *c = (struct conversation){.conn = conn, .out_fd = STDOUT_FILENO, .wait_ms = WAIT_SHORT_MS};
    c->question =
        (struct exec){.instance = bytes_str(instance), .session = ask_fresh_id(), .attach = true};
    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    signal(SIGHUP, on_interrupt);
    find_terminal(c);
    while (status == KITH_DONE && !try_attach(c)) {
        usleep(ATTACH_PAUSE_US);
        status = interrupted ? 128 + interrupted : waiting(arg);
    }
    c->question.attach = false;
    if (status == KITH_DONE) {
        enter_terminal(c);
        while (go_on(c, &status))
            ;
        if (c->terminal)
            leave_terminal();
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
    struct conversation *c = mem_alloc(sizeof(*c));
    struct bytes words[EXEC_ARGV_MAX_ITEMS];
    struct wire_error err;
    int status = KITH_DONE;

    *c = (struct conversation){
        .conn = conn, .in_fd = in_fd, .out_fd = out_fd, .wait_ms = WAIT_SHORT_MS};
    c->question = (struct exec){.instance = bytes_str(instance),
                                .session = ask_fresh_id(),
                                .argv = words,
                                .input_ends = in_fd < 0};
    for (; argv[c->question.argv_n]; c->question.argv_n++)
        words[c->question.argv_n] = bytes_str(argv[c->question.argv_n]);
    if (wire_check(frame_kind(WIRE_EXEC)->type, &c->question, &err))
        status = kith_misused("%s: %s", err.field, err.why);
    sighandler_t on_int = catch_signal(SIGINT), on_term = catch_signal(SIGTERM);

    for (bool more = status == KITH_DONE; more;)
        more = go_on(c, &status);
    mem_free(c);
    signal(SIGINT, on_int);
    signal(SIGTERM, on_term);
    if (interrupted == SIGINT || interrupted == SIGTERM)
        /* The signal was deferred only to close the session, since hosts limit their number. */
        raise(interrupted);
    return status;
}

int exec_connect(struct connection *conn, const char *instance, uint16_t port)
{
    struct conversation *c = mem_alloc(sizeof(*c));
    int status = KITH_DONE;

    *c = (struct conversation){.conn = conn, .out_fd = STDOUT_FILENO, .wait_ms = WAIT_SHORT_MS};
    c->question =
        (struct exec){.instance = bytes_str(instance), .session = ask_fresh_id(), .connect = port};
    signal(SIGINT, on_interrupt);
    signal(SIGTERM, on_interrupt);
    while (go_on(c, &status))
        ;
    c->question.connect = 0;
    /* Hosts limit the number of sessions, and would otherwise keep this one for half a minute. */
    c->question.end = true;
    (void)connection_try(conn, WIRE_EXEC, &c->question, ASK_TIMEOUT_MS);
    mem_free(c);
    return status;
}
