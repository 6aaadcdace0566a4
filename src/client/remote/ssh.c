#include "client/remote/ssh.h"

#include "lib/base/ipaddr.h"
#include "lib/base/url.h"
#include "lib/os/clock.h"
#include "lib/os/listen.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define NAME_BYTES   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define ADDRESS_MAX  400
#define ARGV_MAX     40
#define LINE_MAX_LEN ((size_t)1 << 20)
#define OUTPUT_MAX   ((size_t)64 << 20)
#define ERRORS_MAX   2000
#define EXIT_MS      300

/* ---- addresses ---- */

bool ssh_is_address(const char *text)
{
    return strncmp(text, SSH_SCHEME, strlen(SSH_SCHEME)) == 0;
}

static bool is_name(const char *text, const char *allowed)
{
    return *text && *text != '-' && text[strspn(text, allowed)] == '\0';
}

static bool is_port(const char *text)
{
    return is_name(text, "0123456789") && *text != '0' && strtoul(text, NULL, 10) <= UINT16_MAX;
}

bool ssh_parse(struct ssh_target *ret, const char *text, struct arena *mem)
{
    text += ssh_is_address(text) ? strlen(SSH_SCHEME) : 0;
    if (strlen(text) > ADDRESS_MAX)
        return false;
    char *host = arena_str(mem, bytes_str(text)), *at = strrchr(host, '@');

    *ret = (struct ssh_target){.address = arena_printf(mem, SSH_SCHEME "%s", text)};
    if (at) {
        *at = '\0';
        ret->user = host;
        host = at + 1;
    }
    bool bracketed = *host == '[';
    char *rest = host + strcspn(host, bracketed ? "]" : ":");

    if (bracketed && *rest != ']')
        return false;
    if (bracketed)
        *rest++ = '\0';
    if (*rest && *rest != ':')
        return false;
    ret->port = *rest ? rest + 1 : NULL;
    *rest = '\0';
    ret->host = host + bracketed;
    return (!ret->user || is_name(ret->user, NAME_BYTES "@")) &&
           (!ret->port || is_port(ret->port)) &&
           (bracketed ? ipaddr_scope(bytes_str(ret->host)) != IPADDR_INVALID
                      : is_name(ret->host, NAME_BYTES));
}

/* ---- the process ---- */

struct command_line {
    const char *argv[ARGV_MAX];
    size_t n;
};

static void add_option(struct command_line *c, const char *option, const char *value)
{
    c->argv[c->n++] = option;
    if (value)
        c->argv[c->n++] = value;
}

static void report_missing_ssh(const void *arg)
{
    (void)arg;
    dprintf(STDERR_FILENO, "cannot run ssh (%s): install openssh-client\n", strerror(errno));
    _exit(SSH_FAILED);
}

/* Blocks Ctrl-C in ssh, because kith handles it and may still need the connection. ssh exits when kith does. Returns
 * 0 or an errno. */
static int start_ssh(pid_t *ret, const struct command_line *c, int input, int output, int errors)
{
    struct spawn_plan plan = {
        .argv = c->argv,
        .program = "ssh",
        .fds = {input, output, errors},
        .fds_n = 3,
        .sets_mask = true,
        .blocked = SPAWN_SIGNAL(SIGINT) | SPAWN_SIGNAL(SIGQUIT),
        .reset_signals = SPAWN_SIGNAL(SIGCHLD) | SPAWN_SIGNAL(SIGTERM),
        .death_signal = SIGTERM,
        .exec_failed = report_missing_ssh,
    };

    return spawn_start(ret, &plan);
}

/* Completes the command line with the target. */
static void add_destination(struct command_line *c, const struct ssh_target *t, const char *command)
{
    if (t->user)
        add_option(c, "-l", t->user);
    if (t->port)
        add_option(c, "-p", t->port);
    if (t->control_path)
        add_option(c, "-S", t->control_path);
    add_option(c, "--", t->host);
    add_option(c, command, NULL);
}

static struct ssh_session spawn_session(struct command_line *c, const struct ssh_target *t,
                                        const char *command, int input)
{
    struct ssh_session s = {.pid = -1, .fd = -1, .errors = memfd_create("ssh", MFD_CLOEXEC)};
    int pair[2];

    add_destination(c, t, command);
    if (s.errors >= 0 && socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0) {
        errno = start_ssh(&s.pid, c, input >= 0 ? input : pair[1], pair[1], s.errors);
        s.fd = pair[0];
        close(pair[1]);
    }
    if (s.pid < 0 && s.errors >= 0)
        dprintf(s.errors, "cannot start ssh: %s\n", strerror(errno));
    return s;
}

/* Finds out which timeouts the user's ssh configuration sets, because a command-line option would override them. */
static void read_config(struct ssh_target *t)
{
    struct ssh_session s = spawn_session(&(struct command_line){{"ssh", "-G"}, 2}, t, NULL, -1);
    struct buf config = {0};

    ssh_finish(&s, &config, NULL);
    t->has_config = true;
    t->has_timeout = !strstr(buf_cstr(&config), "\nconnecttimeout none\n");
    t->has_keepalive = !strstr(buf_cstr(&config), "\nserveraliveinterval 0\n");
    const char *line = strstr(buf_cstr(&config), "\nhostname ");

    if (line)
        (void)sscanf(line, " hostname %255s", t->hostname);
    buf_deinit(&config);
}

const char *ssh_resolve_ipv4(const struct ssh_target *t, struct arena *mem)
{
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found;
    char text[INET6_ADDRSTRLEN] = "";

    if (getaddrinfo(t->hostname, /* service= */ NULL, &hints, &found) != 0)
        return NULL;
    listen_format_address(text, sizeof(text), found->ai_addr);
    freeaddrinfo(found);
    return ipaddr_scope(bytes_str(text)) >= IPADDR_PRIVATE ? arena_str(mem, bytes_str(text)) : NULL;
}

static struct command_line session_options(struct ssh_target *t, bool listens)
{
    struct command_line c = {{"ssh", "-T", "-x"}, 3};

    if (!t->has_config)
        read_config(t);
    add_option(&c, "-o", "RemoteCommand=none");
    add_option(&c, "-o", listens ? "ClearAllForwardings=no" : "ClearAllForwardings=yes");
    if (!t->has_timeout)
        add_option(&c, "-o", "ConnectTimeout=5");
    if (!t->has_keepalive)
        add_option(&c, "-o", "ServerAliveInterval=10");
    if (t->control_path) {
        add_option(&c, "-o", "ControlMaster=auto");
        add_option(&c, "-o", "ControlPersist=300"); /* so that it exits even if kith is killed */
    }
    return c;
}

struct ssh_session ssh_start(struct ssh_target *t, const char *command, int input)
{
    struct command_line c = session_options(t, /* listens= */ false);

    return spawn_session(&c, t, command, input);
}

int ssh_run_attached(struct ssh_target *t, const char *command, struct bytes input)
{
    struct command_line c = session_options(t, /* listens= */ false);
    int fd = spawn_create_memfd(input), status = -1;
    pid_t pid;

    add_destination(&c, t, command);
    if (fd >= 0 && start_ssh(&pid, &c, fd, STDOUT_FILENO, STDERR_FILENO) == 0)
        status = spawn_wait(pid);
    if (fd >= 0)
        close(fd);
    return WIFEXITED(status) ? WEXITSTATUS(status) : SSH_FAILED;
}

int ssh_forward(struct ssh_target *t, const char *host, const char *port)
{
    struct command_line c = session_options(t, /* listens= */ false);
    struct buf address = {0};

    hostport_print(&address, bytes_str(host), (uint32_t)strtoul(port, NULL, 10));
    add_option(&c, "-W", buf_cstr(&address));
    struct ssh_session s = spawn_session(&c, t, NULL, -1);

    buf_deinit(&address);
    if (s.errors >= 0)
        close(s.errors);
    if (s.fd >= 0)
        fcntl(s.fd, F_SETFL, O_NONBLOCK);
    return s.fd;
}

bool ssh_listen(struct ssh_session *ret, struct ssh_target *t, uint16_t local, uint16_t remote,
                struct buf *why)
{
    struct command_line c = session_options(t, /* listens= */ true);
    char ports[sizeof("127.0.0.1:65535:127.0.0.1:65535")];

    snprintf(ports, sizeof(ports), "127.0.0.1:%u:127.0.0.1:%u", local, remote);
    add_option(&c, "-L", ports);
    add_option(&c, "-o", "ExitOnForwardFailure=yes");
    add_option(&c, "-S", "none"); /* a shared connection would keep listening afterwards */
    struct ssh_session s = spawn_session(&c, t, "echo kith-listening; read line", -1);

    if (!ssh_read_until(&s, "kith-listening", SSH_LOGIN_US)) {
        ssh_abort(&s, why);
        return false;
    }
    *ret = s;
    return true;
}

void ssh_disconnect(struct ssh_target *t)
{
    if (!t->control_path || access(t->control_path, F_OK) != 0)
        return;
    struct ssh_session s =
        spawn_session(&(struct command_line){{"ssh", "-O", "exit"}, 3}, t, NULL, -1);

    ssh_finish(&s, NULL, NULL);
    unlink(t->control_path);
}

/* ---- a session ---- */

void ssh_send(const struct ssh_session *s, struct bytes data)
{
    while (data.len) {
        ssize_t n = send(s->fd, data.data, data.len, MSG_NOSIGNAL);

        if (n < 0 && errno != EINTR)
            return; /* ssh has exited; ssh_finish() reports why */
        if (n > 0)
            data = bytes_of(data.data + n, data.len - (size_t)n);
    }
}

void ssh_send_end(const struct ssh_session *s)
{
    shutdown(s->fd, SHUT_WR);
}

bool ssh_read_line(const struct ssh_session *s, struct buf *ret, kith_time timeout_us)
{
    kith_time until_us = clock_now_us() + timeout_us;
    struct pollfd p = {.fd = s->fd, .events = POLLIN};

    buf_reset(ret);
    while (s->fd >= 0 && ret->len < LINE_MAX_LEN) {
        kith_time left_us = until_us - clock_now_us();
        uint8_t c;

        if (left_us <= 0 || poll(&p, 1, (int)(left_us / KITH_MS) + 1) <= 0 ||
            read(s->fd, &c, 1) != 1)
            return false;
        if (c == '\n')
            return true;
        buf_byte(ret, c);
    }
    return false;
}

bool ssh_read_until(const struct ssh_session *s, const char *marker, kith_time timeout_us)
{
    kith_time until_us = clock_now_us() + timeout_us;
    size_t len = strlen(marker);
    struct buf line = {0};
    bool found = false;

    while (!found && ssh_read_line(s, &line, until_us - clock_now_us()))
        found = line.len >= len && memcmp(line.data + line.len - len, marker, len) == 0;
    buf_deinit(&line);
    return found;
}

static void read_stderr_tail(int fd, struct buf *out)
{
    char text[ERRORS_MAX];
    off_t size = lseek(fd, 0, SEEK_END);
    ssize_t n = pread(fd, text, sizeof(text), size > ERRORS_MAX ? size - ERRORS_MAX : 0);

    while (n > 0 && strchr("\r\n .", text[n - 1]))
        n--;
    for (ssize_t i = 0; i < n; i++) {
        if (text[i] != '\r')
            buf_byte(out, (uint8_t)text[i]);
    }
}

static int reap_session(struct ssh_session *s, struct buf *errors)
{
    int status = -1;

    while (s->pid > 0 && waitpid(s->pid, &status, 0) < 0 && errno == EINTR)
        ;
    if (errors)
        read_stderr_tail(s->errors, errors);
    if (s->fd >= 0)
        close(s->fd);
    if (s->errors >= 0)
        close(s->errors);
    *s = (struct ssh_session){.pid = -1, .fd = -1, .errors = -1};
    return WIFEXITED(status) ? WEXITSTATUS(status) : SSH_FAILED;
}

int ssh_finish(struct ssh_session *s, struct buf *output, struct buf *errors)
{
    char chunk[16384];
    size_t total = 0;
    ssize_t n;

    ssh_send_end(s);
    while ((n = read(s->fd, chunk, sizeof(chunk))) > 0) {
        total += (size_t)n;
        if (total > OUTPUT_MAX) {
            dprintf(s->errors, "the output exceeds %zu bytes\n", OUTPUT_MAX);
            ssh_abort(s, errors);
            return SSH_FAILED;
        }
        if (output)
            buf_append(output, chunk, (size_t)n);
    }
    return reap_session(s, errors);
}

static bool is_running(pid_t pid)
{
    siginfo_t info = {0};

    return pid > 0 && waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
           !info.si_pid;
}

int ssh_abort(struct ssh_session *s, struct buf *errors)
{
    ssh_send_end(s);
    for (int ms = 0; ms < EXIT_MS && is_running(s->pid); ms += 2)
        poll(NULL, 0, 2);
    if (is_running(s->pid))
        kill(s->pid, SIGTERM);
    return reap_session(s, errors);
}
