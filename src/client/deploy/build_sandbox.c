#include "client/deploy/build_sandbox.h"

#include "formats/view/diagnostics.h"
#include "lib/os/disk_usage.h"
#include "lib/os/file.h"
#include "lib/os/spawn.h"
#include "workload/runtime/cgroup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <sched.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define DIRECTORY_PREFIX "build-"
#define WATCH_MS         200
#define BUILD_NICENESS   10

/* Offsets in the file `locks`. */
enum { LOCK_DIRECTORIES, LOCK_BUILDER, LOCK_FIRST_STACK };

uint64_t build_sandbox_default_memory(void)
{
    static const char key[] = "MemAvailable:";
    struct buf text = {0};

    (void)file_read(&text, "/proc/meminfo", UINT16_MAX);
    const char *line = strstr(buf_cstr(&text), key);
    uint64_t available = line ? strtoull(line + strlen(key), NULL, 10) << 10 : UINT64_C(1) << 30;
    uint64_t limit = cgroup_limits("").memory_bytes;

    buf_deinit(&text);
    return (available < limit ? available : limit) / 4 * 3;
}

/* ---- locks and directories ---- */

/* The lock belongs to the open file, so the supervisor keeps that of a dead worker until it has cleaned up. */
static bool set_lock(const struct build_sandbox *s, int command, short type, off_t offset)
{
    return fcntl(s->locks_fd, command,
                 &(struct flock){.l_type = type, .l_start = offset, .l_len = 1}) == 0;
}

/* The lock of an open file has no pid, so its holder creates the file MARKER.PID. */
static const char *describe_holder(const struct build_sandbox *s, const char *marker)
{
    const char *text = "";
    glob_t found;

    if (glob(arena_printf(s->mem, "%s/" DIRECTORY_PREFIX "*/%s.*", s->base, marker), 0, NULL,
             &found) == 0)
        text = arena_printf(s->mem, ". If its client is gone, run `kill %s` on this host",
                            strrchr(found.gl_pathv[0], '.') + 1);
    globfree(&found);
    return text;
}

int build_sandbox_lock_stack(const struct build_sandbox *s, const char *stack)
{
    uint64_t hash[crypto_hash_sha256_BYTES / sizeof(uint64_t)];

    crypto_hash_sha256((uint8_t *)hash, (const uint8_t *)stack, strlen(stack));
    const char *marker = arena_printf(s->mem, "stack-%" PRIx64, *hash);

    if (!set_lock(s, F_OFD_SETLK, F_WRLCK, LOCK_FIRST_STACK + (off_t)(*hash >> 2)))
        return kith_failed(
            "another deploy of the stack %s is running on this host: wait for it, or use another host%s",
            stack, describe_holder(s, marker));
    (void)file_write(arena_printf(s->mem, "%s/%s.%d", s->directory, marker, s->supervisor_pid),
                     bytes_str(""), 0600);
    return KITH_DONE;
}

/* Removes the directories of supervisors that were killed. */
static void sweep_directories(const struct build_sandbox *s)
{
    DIR *all = opendir(s->base);

    for (const struct dirent *e; all && (e = readdir(all)) != NULL;) {
        int fd = bytes_starts(bytes_str(e->d_name), bytes_str(DIRECTORY_PREFIX))
                     ? openat(dirfd(all), e->d_name, O_RDONLY | O_CLOEXEC)
                     : -1;

        if (fd < 0)
            continue;
        if (flock(fd, LOCK_EX | LOCK_NB) == 0) {
            confine_sweep("", e->d_name);
            build_cache_remove_tree(arena_printf(s->mem, "%s/%s", s->base, e->d_name));
        }
        close(fd);
    }
    if (all)
        closedir(all);
}

/* Returns false with errno. */
static bool create_directory(struct build_sandbox *s)
{
    errno = -file_make_directory(s->base, 0700);
    const char *base = errno ? NULL : realpath(s->base, arena_alloc(s->mem, PATH_MAX));

    if (!base)
        return false;
    s->base = base;
    s->locks_fd = open(arena_printf(s->mem, "%s/locks", base), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (s->locks_fd < 0 || !set_lock(s, F_OFD_SETLKW, F_WRLCK, LOCK_DIRECTORIES))
        return false;
    sweep_directories(s);
    s->directory = mkdtemp(arena_printf(s->mem, "%s/" DIRECTORY_PREFIX "XXXXXX", base));
    s->directory_fd = s->directory ? open(s->directory, O_RDONLY | O_CLOEXEC) : -1;
    return s->directory_fd >= 0 && flock(s->directory_fd, LOCK_EX) == 0 &&
           set_lock(s, F_OFD_SETLK, F_UNLCK, LOCK_DIRECTORIES);
}

/* ---- the builder ---- */

/* The file exists while this sandbox has the builder. */
static const char *storage_conf_path(const struct build_sandbox *s)
{
    return arena_printf(s->mem, "%s/storage.conf", s->directory);
}

/* A buildah without CNI, such as Debian 13's, looks for netavark whenever it opens a container, although it never runs
 * it for a chroot. Debian only recommends that program, so a placeholder stands in. Returns false with errno. */
static bool replace_network_backend(const struct build_sandbox *s)
{
    const char *conf = arena_printf(s->mem, "%s/containers.conf", s->directory);
    const char *text =
        arena_printf(s->mem, "[engine]\nhelper_binaries_dir = ['%s']\n", s->directory);

    errno = -file_write(arena_printf(s->mem, "%s/netavark", s->directory),
                        bytes_str("#!/bin/sh\nexit 1\n"), 0700);
    if (!errno)
        errno = -file_write(conf, bytes_str(text), 0600);
    return !errno && setenv("CONTAINERS_CONF_OVERRIDE", conf, /* overwrite= */ 0) == 0;
}

/* If the whole host runs out of memory, the kernel then kills the build before any service. */
static void lower_priority(void)
{
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

    if (fd >= 0) {
        (void)file_write_all(fd, bytes_str("1000"));
        close(fd);
    }
    (void)setpriority(PRIO_PROCESS, 0, BUILD_NICENESS);
}

int build_sandbox_acquire_builder(const struct build_sandbox *s, const char *stack)
{
    const struct build_cache cache = {s->base, s->directory, s->mem};
    char program[PATH_MAX];

    if (!spawn_find_program(program, sizeof(program), "buildah"))
        return kith_failed(
            "the host cannot build images: run `apt install --no-install-recommends buildah` there");
    if (*s->group_error)
        return kith_failed(
            "%s. To build without a limit, add --build-memory 0 to --builder host or --archive",
            s->group_error);
    if (!set_lock(s, F_OFD_SETLK, F_WRLCK, LOCK_BUILDER))
        kith_progress("waiting for another build on this host");
    if (!set_lock(s, F_OFD_SETLKW, F_WRLCK, LOCK_BUILDER) || confine_enter(&s->group))
        return kith_failed("cannot prepare the build: %s", strerror(errno));
    lower_priority();
    int error = build_cache_write_storage_conf(&cache, storage_conf_path(s), BUILD_CACHE_STORE);

    if (!error)
        error = build_cache_attach_mounts(&cache, stack);
    return error ? kith_failed("cannot write in %s: %s", s->base, strerror(error)) : KITH_DONE;
}

void build_sandbox_release_builder(const struct build_sandbox *s)
{
    if (access(storage_conf_path(s), F_OK) != 0)
        return;
    build_cache_trim(&(struct build_cache){s->base, s->directory, s->mem}, s->cache_bytes);
    unlink(storage_conf_path(s));
    (void)set_lock(s, F_OFD_SETLK, F_UNLCK, LOCK_BUILDER);
}

/* ---- the worker ---- */

static int exit_status_of(int wait_status)
{
    return WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : 128 + WTERMSIG(wait_status);
}

/* Runs the first process of the namespace, which reaps the orphans of builds. Returns only in the worker. */
static void run_init(void)
{
    bool is_ready = prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && unshare(CLONE_NEWNS) == 0 &&
                    mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
                    mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) == 0;
    pid_t worker = is_ready ? spawn_fork(0) : -1;
    int status = 0;

    if (worker < 0)
        _exit(kith_failed("cannot create a mount namespace: %s", strerror(errno)));
    if (worker == 0)
        return;
    while (wait(&status) != worker)
        ;
    _exit(exit_status_of(status));
}

/* As fork(). The parent's later children are in its own namespace again. */
static pid_t fork_into_namespace(void)
{
    int own = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);

    if (own < 0)
        return -1;
    pid_t pid = unshare(CLONE_NEWPID) == 0 ? spawn_fork(0) : -1;
    int error = errno;

    if (pid != 0)
        (void)setns(own, CLONE_NEWPID);
    close(own);
    errno = error;
    return pid;
}

/* ---- the supervisor ---- */

/* Returns why the worker must be stopped, or NULL after it has exited or has run out of memory. */
static const char *watch_worker(const struct build_sandbox *s, pid_t init, int signals)
{
    /* Without a terminal, sshd sends no signal when the connection ends. It only closes the pipes. */
    struct pollfd fds[] = {{.fd = signals, .events = POLLIN}, {.fd = STDERR_FILENO}};
    struct signalfd_siginfo received;

    for (;;) {
        siginfo_t child = {0};

        (void)poll(fds, 2, WATCH_MS);
        if (fds[1].revents ||
            (read(signals, &received, sizeof(received)) > 0 && received.ssi_signo != SIGCHLD))
            return "interrupted. A release that has already started continues: see `kith releases`";
        if (waitid(P_PID, (id_t)init, &child, WEXITED | WNOHANG | WNOWAIT) != 0 || child.si_pid ||
            confine_was_oom_killed(&s->group))
            return NULL;
        if (!disk_has_space(disk_measure(s->base), 1))
            return arena_printf(
                s->mem, "the disk of %s is nearly full: free some space, or use another host",
                s->base);
    }
}

static int supervise_worker(const struct build_sandbox *s, pid_t init, int signals)
{
    const char *why = watch_worker(s, init, signals);

    kill(init, SIGKILL);
    int status = exit_status_of(spawn_wait(init));

    if (status != KITH_DONE && confine_was_oom_killed(&s->group))
        return kith_failed("the build ran out of memory at its limit of %" PRIu64
                           " MiB: raise --build-memory, or use a larger host",
                           s->memory_bytes >> 20);
    return why && status != KITH_DONE ? kith_failed("%s", why) : status;
}

/* Returns a signalfd. A signal that the caller ignores, as nohup does, stays ignored. */
static int block_signals(sigset_t *ret_before)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGCHLD};
    struct sigaction action;
    sigset_t set;

    signal(SIGCHLD, SIG_DFL);
    sigemptyset(&set);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++) {
        if (sigaction(numbers[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            sigaddset(&set, numbers[i]);
    }
    sigprocmask(SIG_BLOCK, &set, ret_before);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

bool build_sandbox_enter(struct build_sandbox *s, int *ret_status)
{
    sigset_t before;

    if (!create_directory(s) || !replace_network_backend(s)) {
        *ret_status = kith_failed("cannot create a directory in %s: %s", s->base, strerror(errno));
        return false;
    }
    int signals = block_signals(&before);

    s->supervisor_pid = getpid();
    setenv("TMPDIR", s->directory, /* overwrite= */ 1);
    setenv("CONTAINERS_STORAGE_CONF", storage_conf_path(s), /* overwrite= */ 1);
    /* An OCI runtime would move the steps out of the cgroup, and add a network to the host. */
    setenv("BUILDAH_ISOLATION", "chroot", /* overwrite= */ 1);
    /* A failure matters only to a project with builds. */
    (void)confine_make(&s->group, "", &(struct usage_limits){.memory_bytes = s->memory_bytes},
                       strrchr(s->directory, '/') + 1, s->group_error, sizeof(s->group_error));
    pid_t init = signals < 0 ? -1 : fork_into_namespace();

    if (init == 0) {
        close(signals);
        sigprocmask(SIG_SETMASK, &before, NULL);
        run_init();
        return true;
    }
    *ret_status = init < 0 ? kith_failed("cannot create a PID namespace: %s", strerror(errno))
                           : supervise_worker(s, init, signals);
    confine_remove(&s->group);
    build_sandbox_release_builder(s);
    /* A killed deploy may still have been exiting during the first sweep. */
    if (set_lock(s, F_OFD_SETLKW, F_WRLCK, LOCK_DIRECTORIES))
        sweep_directories(s);
    close(s->locks_fd);
    build_cache_remove_tree(s->directory);
    close(s->directory_fd);
    if (signals >= 0)
        close(signals);
    return false;
}
