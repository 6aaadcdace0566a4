#include "workload/runner/enter.h"

#include "lib/os/file.h"
#include "lib/os/procfs.h"
#include "workload/runner/call.h"
#include "workload/runner/secrets.h"
#include "workload/runner/tool.h"
#include "workload/runtime/container.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/runsecrets.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define EXIT_TIMEOUT_S   5 /* for kith-init, which the container can stop */
#define CONFIG_MAX_BYTES (16 << 20)

struct entry {
    const char *bundle;
    struct run_intent intent;
    struct run_state state;
    struct run_secrets secrets;
    int process_file, listener, control;
    struct buf why;
    struct arena mem;
};

static volatile sig_atomic_t call_fd = -1;

static bool fail_entry(struct entry *e, const char *what)
{
    buf_printf(&e->why, "%s: %s", what, strerror(errno));
    return false;
}

static bool read_instance(struct entry *e, const char *dir)
{
    if (rundir_read_intent(dir, &e->intent, &e->mem) &&
        rundir_read_state(dir, &e->state, &e->mem) && e->state.pid != 0 &&
        procfs_start_time((pid_t)e->state.pid) == e->state.start &&
        (!e->intent.secrets ||
         runsecrets_get(&e->secrets, (pid_t)e->state.runner_pid, &e->intent.instance, &e->mem)))
        return true;
    buf_str(&e->why, "the container is not running");
    return false;
}

static bool find_user(struct entry *e, const char *name, struct container_user *ret)
{
    const struct container_spec *spec = &e->intent.container;
    const char *root = arena_printf(&e->mem, "/proc/%" PRIu32 "/root", e->state.pid);
    int rc = container_find_user(ret, root, name, &e->why);
    for (uint32_t i = 0; rc == 0 && i < spec->groups_n; i++)
        rc = container_add_group(ret, root, arena_str(&e->mem, spec->groups[i]), &e->why);
    return rc == 0;
}

static bool write_process_file(struct entry *e, const char *user)
{
    struct container_user who;
    struct buf config = {0}, text = {0};
    if (*user && !find_user(e, user, &who))
        return false;
    const char *path = arena_printf(&e->mem, "%s/config.json", e->bundle);
    int rc = file_read(&config, path, CONFIG_MAX_BYTES);
    if (rc == 0 && !container_write_process(&text, buf_cstr(&config), *user ? &who : NULL,
                                            getenv(RUNDIR_WORKDIR)))
        rc = -EBADMSG;
    if (rc == 0) {
        e->process_file = memfd_create("process", MFD_CLOEXEC);
        rc = e->process_file < 0 ? -errno : file_write_all(e->process_file, buf_bytes(&text));
    }
    buf_deinit(&config);
    buf_deinit(&text);
    errno = -rc;
    return rc == 0 || fail_entry(e, path);
}

/* Makes both connections in advance, so that the socket's name can be removed at once. */
static bool open_sockets(struct entry *e)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int dir = open(e->bundle, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0)
        return fail_entry(e, e->bundle);
    e->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    e->control = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    call_fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/enter-%d", dir, (int)getpid());
    bool ok = bind(e->listener, (struct sockaddr *)&at, sizeof at) == 0 &&
              listen(e->listener, 2) == 0 &&
              connect(e->control, (struct sockaddr *)&at, sizeof at) == 0 &&
              connect(call_fd, (struct sockaddr *)&at, sizeof at) == 0;
    if (!ok)
        fail_entry(e, "cannot create a socket");
    unlink(at.sun_path);
    close(dir);
    return ok;
}

/* runc prints its own errors. It also gives the standard streams to the user, who can then open /dev/stdout. */
static bool start_init(struct entry *e)
{
    struct ulid_text id = ulid_text(&e->intent.instance);
    char *root = arena_printf(&e->mem, "--root=%s/runc", e->bundle);
    char *process =
        arena_printf(&e->mem, "--process=/proc/%d/fd/%d", (int)getpid(), e->process_file);
    char *argv[] = {"runc", root, "exec", "--detach", "--preserve-fds=1", process, id.s, NULL};
    int status = tool_run_and_wait(argv, (int[]){-1, -1, -1, e->listener}, 4);
    close(e->listener);
    if (status != 0)
        buf_str(&e->why, "runc cannot start a process in the container");
    return status == 0;
}

static bool send_variables(struct entry *e, char **env)
{
    char why[256];
    if (secrets_send_to_container(&e->secrets, e->control, why, sizeof why) != 0) {
        buf_str(&e->why, why);
        return false;
    }
    for (char **variable = root_env_of_service(env, &e->mem); *variable != NULL; variable++) {
        const char *packet = arena_printf(&e->mem, "%c%s", INIT_CALL_SET, *variable);
        if (send(e->control, packet, strlen(packet), MSG_NOSIGNAL) < 0)
            return fail_entry(e, "cannot set the variables");
    }
    return true;
}

/* kith-init kills the program only if the call ends before the first connection, which an exit does not ensure. */
static void on_cancel(int number)
{
    (void)number;
    shutdown(call_fd, SHUT_WR);
    alarm(EXIT_TIMEOUT_S);
}

/* Lets each process be reaped by its parent, because process 1 of the container may never reap orphans. */
static void stop_init(const struct entry *e)
{
    char byte;
    alarm(EXIT_TIMEOUT_S);
    while (recv(call_fd, &byte, 1, 0) > 0)
        continue;
    close(e->control);
    wait(NULL);
}

static int enter_container(const char *data, const char *instance, const char *user, char **env,
                           char **argv)
{
    struct entry e = {0};
    int status = 127, number = 0;
    sigset_t none;
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    prctl(PR_SET_PDEATHSIG, SIGRTMIN);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    e.bundle = arena_printf(&e.mem, "%s/boxes/%s", data, instance);
    if (read_instance(&e, arena_printf(&e.mem, "%s/run/%s", data, instance)) &&
        write_process_file(&e, user) && open_sockets(&e) && start_init(&e) &&
        send_variables(&e, env)) {
        signal(SIGRTMIN, on_cancel);
        status = call_run_over(call_fd, argv, &number);
        if (status == 127) /* the call may not have been sent */
            shutdown(call_fd, SHUT_WR);
        stop_init(&e);
    } else {
        fprintf(stderr, "kith-run: %s\n", buf_cstr(&e.why));
    }
    buf_deinit(&e.why);
    arena_deinit(&e.mem);
    return call_mirror_exit(number, status);
}

int enter_run(const char *data, const char *instance, const char *user, char **argv)
{
    return enter_container(data, instance, user, environ, argv);
}

int enter_call(const char *bundle, char **argv)
{
    struct arena mem = {0};
    int status = call_run(bundle, argv);
    if (status == CALL_NO_SERVER) /* the bundle is DATA/boxes/INSTANCE */
        status = enter_container(arena_printf(&mem, "%s/../..", bundle), basename(bundle),
                                 /* user= */ "", /* env= */ (char *[]){NULL}, argv);
    arena_deinit(&mem);
    return status;
}
