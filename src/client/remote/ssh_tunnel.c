#include "client/remote/ssh_tunnel.h"

#include "lib/base/mem.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define READY "kith-tunnel-1"

struct flow {
    int from, to;
    size_t at, len;
    char data[65536];
};

/* Does one read or write. Returns false when either side has closed. */
static bool advance_flow(struct flow *f)
{
    bool writing = f->at < f->len;
    ssize_t n = writing ? write(f->to, f->data + f->at, f->len - f->at)
                        : read(f->from, f->data, sizeof(f->data));

    if (n <= 0)
        return n < 0 && (errno == EAGAIN || errno == EINTR);
    f->len = writing ? f->len : (size_t)n;
    f->at = writing ? f->at + (size_t)n : 0;
    return true;
}

/* Writes are non-blocking, because both ends may be sending at the same time. */
static void relay_data(int socket, int input, int output)
{
    struct flow flows[2] = {{.from = socket, .to = output}, {.from = input, .to = socket}};
    struct pollfd p[2];

    for (int i = 0; i < 2; i++)
        fcntl(flows[i].to, F_SETFL, fcntl(flows[i].to, F_GETFL) | O_NONBLOCK);
    for (;;) {
        for (int i = 0; i < 2; i++)
            p[i] = flows[i].at < flows[i].len ? (struct pollfd){flows[i].to, POLLOUT, 0}
                                              : (struct pollfd){flows[i].from, POLLIN, 0};
        if (poll(p, 2, -1) < 0 && errno != EINTR)
            return;
        for (int i = 0; i < 2; i++) {
            if (p[i].revents && !advance_flow(&flows[i]))
                return;
        }
    }
}

int ssh_tunnel_serve(const char *socket_path)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};

    if (strlen(socket_path) >= sizeof(at.sun_path))
        return ENAMETOOLONG;
    memcpy(at.sun_path, socket_path, strlen(socket_path) + 1);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return errno;
    int error = connect(fd, (struct sockaddr *)&at, sizeof(at)) == 0 ? 0 : errno;

    if (!error && dprintf(STDOUT_FILENO, READY "\n") > 0)
        relay_data(fd, STDIN_FILENO, STDOUT_FILENO);
    close(fd);
    return error;
}

/* The kernel chooses the name: five hexadecimal digits. Returns -1 and sets errno on failure. */
static int listen_abstract(struct ssh_tunnel *t)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd >= 0 && (bind(fd, (struct sockaddr *)&at, sizeof(sa_family_t)) || listen(fd, 8) ||
                    getsockname(fd, (struct sockaddr *)&at, &(socklen_t){sizeof(at)}))) {
        close(fd);
        return -1;
    }
    snprintf(t->uri, sizeof(t->uri), "ipc://@%.5s", at.sun_path + 1);
    return fd;
}

[[noreturn]] static void run_relay_child(int listener, int ssh, pid_t parent)
{
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    dup2(listener, STDIN_FILENO);
    dup2(ssh, STDOUT_FILENO);
    closefrom(STDERR_FILENO); /* a copy of a pipe would keep its reader waiting */
    while (getppid() == parent) {
        struct ucred peer = {0};
        int fd = accept(STDIN_FILENO, NULL, NULL);

        if (fd < 0)
            break;
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof(peer)});
        if (peer.pid == parent) {
            close(STDIN_FILENO);
            relay_data(fd, STDOUT_FILENO, STDOUT_FILENO);
            shutdown(STDOUT_FILENO, SHUT_WR);
            break;
        }
        close(fd);
    }
    _exit(0);
}

static bool start_relay(struct ssh_tunnel *t)
{
    int listener = listen_abstract(t);
    pid_t parent = getpid();

    if (listener < 0)
        return false;
    t->relay = spawn_fork(SIGKILL);
    if (t->relay == 0)
        run_relay_child(listener, t->session.fd, parent);
    close(listener);
    return t->relay > 0;
}

static void explain_failure(struct ssh_session *s, const struct ssh_target *target, struct buf *why)
{
    struct buf errors = {0};
    int status = ssh_abort(s, &errors);

    buf_printf(why, "%s: %s", target->address, errors.len ? buf_cstr(&errors) : "no response");
    if (status == SSH_NO_PROGRAM || strstr(buf_cstr(&errors), "no verb 'remote'"))
        buf_printf(why, ". Install or upgrade Kith there: kith setup %s", target->address);
    else if (strstr(buf_cstr(&errors), "sudo"))
        buf_str(why, ". Log in as root, or as a user who may run sudo without a password");
    buf_deinit(&errors);
}

struct ssh_tunnel *ssh_tunnel_open(struct ssh_target *target, struct buf *why)
{
    struct ssh_tunnel *t = mem_alloc(sizeof(*t));

    t->session = ssh_start(target, "kith remote dial", -1);
    if (!ssh_read_until(&t->session, READY, SSH_LOGIN_US))
        explain_failure(&t->session, target, why);
    else if (start_relay(t))
        return t;
    else
        buf_printf(why, "%s: cannot start the relay: %s", target->address, strerror(errno));
    ssh_tunnel_close(t);
    return NULL;
}

void ssh_tunnel_close(struct ssh_tunnel *t)
{
    if (t->relay > 0 && waitpid(t->relay, NULL, WNOHANG) == 0) {
        kill(t->relay, SIGKILL);
        waitpid(t->relay, NULL, 0);
    }
    ssh_abort(&t->session, NULL);
    mem_free(t);
}
