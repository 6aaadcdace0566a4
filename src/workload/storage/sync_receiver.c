#include "workload/storage/sync_receiver.h"

#include "core/network/network_range.h"
#include "core/wire/gen/run.h"
#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "lib/os/spawn.h"
#include "workload/runtime/postgres_config.h"
#include "workload/runtime/program_fd.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define NOBODY            65534
#define CONNECT_TIMEOUT_S 10
#define TRIM_INTERVAL_S   2
#define RELAY_BYTES       ((size_t)256 << 10)
/* How long a dead standby stalls commits, at most. */
#define SENDER_TIMEOUT "3s"

/* These are in the working directory, which is the session's. */
#define SOCKETS     "sockets"
#define SOCKET_NAME SOCKETS "/.s.PGSQL.5432"
#define VIEW        "view"

static int report_error(const char *what)
{
    fprintf(stderr, "cannot %s: %s\n", what, strerror(errno));
    return 1;
}

/* Returns the directory that the receiver writes to. Without overlayfs, it flushes. */
static const char *mount_view(void)
{
    bool is_mounted = mkdir("empty", 0700) == 0 && mkdir("work", 0700) == 0 &&
                      mkdir(VIEW, 0700) == 0 && unshare(CLONE_NEWNS) == 0 &&
                      mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
                      mount("kith", VIEW, "overlay", MS_NOSUID | MS_NODEV,
                            "volatile,lowerdir=empty,upperdir=" RECEIVED_WAL ",workdir=work") == 0;

    return is_mounted ? VIEW : RECEIVED_WAL;
}

/* ---- the relay ---- */

static int connect_to_server(const struct sync_offer *offer)
{
    struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(offer->port), .sin_addr = {htonl(offer->address)}};
    struct timeval limit = {.tv_sec = CONNECT_TIMEOUT_S}, none = {0};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;

    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) != 0 ||
        connect(fd, (struct sockaddr *)&to, sizeof(to)) != 0) {
        errno = errno == EINPROGRESS ? ETIMEDOUT : errno;
        return -1;
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &none, sizeof(none));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    return fd;
}

static int listen_for_receiver(void)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX, .sun_path = SOCKET_NAME};
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

    return fd >= 0 && mkdir(SOCKETS, 0700) == 0 && chmod(SOCKETS, 0755) == 0 &&
                   bind(fd, (struct sockaddr *)&at, sizeof(at)) == 0 &&
                   chmod(SOCKET_NAME, 0666) == 0 && listen(fd, 1) == 0
               ? fd
               : -1;
}

static void relay_bytes(int from, int to)
{
    static uint8_t chunk[RELAY_BYTES];
    ssize_t got;

    while ((got = read(from, chunk, sizeof(chunk))) > 0 &&
           file_write_all(to, bytes_of(chunk, (size_t)got)) == 0)
        continue;
    shutdown(to, SHUT_RDWR);
}

/* It accepts one connection, because a second one could leave a gap in the WAL. A process for each direction needs no
 * poll(), which is one system call less in every commit. */
static bool start_relay(int listener, int server)
{
    pid_t pid = spawn_fork(SIGKILL);

    if (pid != 0)
        return pid > 0;
    int receiver = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

    close(listener);
    pid = spawn_fork(SIGKILL);
    if (pid >= 0)
        relay_bytes(pid ? server : receiver, pid ? receiver : server);
    _exit(0);
}

/* ---- the container ---- */

static struct mount_spec make_mount(const struct received *r, const char *name, const char *target)
{
    return (struct mount_spec){
        .kind = MOUNT_KIND_HOST,
        .target = bytes_str(target),
        .host = bytes_str(arena_printf(&r->job->mem, "%s/%s", r->directory, name)),
        .must_exist = true};
}

static int describe_container(const struct received *r, struct run_intent intent, const char *view)
{
    struct arena *mem = &r->job->mem;
    const char *connection = arena_printf(mem,
                                          "host=/sockets port=5432 user=" POSTGRES_ROLE
                                          " application_name=" POSTGRES_RECEIVER_PREFIX
                                          "%s options=-cwal_sender_timeout=" SENDER_TIMEOUT,
                                          ulid_text(&r->offer.session).s);
    struct bytes argv[] = {bytes_str("pg_receivewal"), bytes_str("--synchronous"),
                           bytes_str("--no-loop"),     bytes_str("--no-password"),
                           bytes_str("-D/wal"),        bytes_str("--dbname"),
                           bytes_str(connection)};
    struct mount_spec mounts[] = {make_mount(r, view, "/wal"), make_mount(r, SOCKETS, "/sockets")};
    struct pair env[] = {{bytes_str("PGPASSWORD"), r->offer.password},
                         {bytes_str("LC_ALL"), bytes_str("C")}};
    struct bytes all = bytes_str("ALL");
    struct buf encoded = {0};

    intent.instance = r->offer.session;
    intent.argv = argv;
    intent.argv_n = sizeof(argv) / sizeof(*argv);
    intent.env = env;
    intent.env_n = sizeof(env) / sizeof(*env);
    intent.user = bytes_str(arena_printf(mem, "%d:%d", NOBODY, NOBODY));
    intent.network = (struct network_start){.mode = NETWORK_MODE_NONE};
    intent.container = (struct container_spec){.image = intent.container.image,
                                               .digest = intent.container.digest,
                                               .login = intent.container.login,
                                               .mounts = mounts,
                                               .mounts_n = sizeof(mounts) / sizeof(*mounts),
                                               .init = CONTAINER_INIT_YES,
                                               .read_only = true,
                                               .cap_drop = &all,
                                               .cap_drop_n = 1,
                                               .no_new_privileges = true,
                                               .hardened = intent.container.hardened,
                                               .no_apparmor = intent.container.no_apparmor};
    run_intent_encode(&encoded, &intent);
    int fd = spawn_create_memfd(buf_bytes(&encoded));

    buf_deinit(&encoded);
    return fd;
}

static bool has_disk_space(void)
{
    struct disk_space disk = disk_measure(".");

    return disk.error || disk.free >= disk.reserve / 2;
}

/* Its children end with this process. */
static int supervise_receiver(const struct received *r, const struct run_intent *intent)
{
    const char *view = mount_view();
    int listener = listen_for_receiver();
    int server = listener >= 0 ? connect_to_server(&r->offer) : -1;
    sigset_t exits;
    pid_t pid;

    if (server < 0 || !start_relay(listener, server))
        return report_error(arena_printf(&r->job->mem, "connect to the database at %s:%u",
                                         ipv4_text(r->offer.address).s, r->offer.port));
    close(listener);
    close(server);
    sigemptyset(&exits);
    sigaddset(&exits, SIGCHLD);
    sigprocmask(SIG_BLOCK, &exits, NULL);
    errno = spawn_start(
        &pid,
        &(struct spawn_plan){
            .argv = (const char *[]){r->job->kith_run, "once", r->job->data, NULL},
            .cwd = "/",
            .fds = {SPAWN_NULL, SPAWN_NULL, SPAWN_INHERIT, describe_container(r, *intent, view)},
            .fds_n = PROGRAM_FD + 1,
            .death_signal = SIGTERM});
    if (errno)
        return report_error("start the receiver");
    while (waitpid(pid, NULL, WNOHANG) == 0) {
        sync_received_trim(r, view);
        errno = ENOSPC;
        if (!has_disk_space())
            return report_error("store the WAL");
        (void)sigtimedwait(&exits, NULL, &(struct timespec){.tv_sec = TRIM_INTERVAL_S});
    }
    return 0;
}

/* kithd kills a task's process group, and reads its standard error. */
static bool detach_from_daemon(const struct received *r)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int errors = chdir(r->directory) == 0
                     ? open(RECEIVED_ERRORS, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)
                     : -1;

    (void)prctl(PR_SET_NAME, "kith-receiver", 0, 0, 0);
    signal(SIGPIPE, SIG_IGN);
    close(PROGRAM_FD);
    return setsid() > 0 && dup2(null, STDIN_FILENO) >= 0 && dup2(null, STDOUT_FILENO) >= 0 &&
           dup2(errors, STDERR_FILENO) >= 0 && sync_received_record_process(r);
}

bool sync_receiver_start(const struct received *r, struct bytes intent)
{
    const char *wal = arena_printf(&r->job->mem, "%s/" RECEIVED_WAL, r->directory);
    struct run_intent decoded;
    struct wire_error err;

    if (run_intent_decode(&decoded, intent, &r->job->mem, &err) != 0)
        return backup_job_fail(r->job, "the description of the receiver is malformed");
    pid_t pid = chown(wal, NOBODY, NOBODY) == 0 ? spawn_fork(/* death_signal= */ 0) : -1;

    if (pid == 0)
        _exit(detach_from_daemon(r) ? supervise_receiver(r, &decoded)
                                    : report_error("detach the receiver"));
    return pid > 0 || backup_job_fail(r->job, "cannot start the receiver: %s", strerror(errno));
}
