#include "daemon/supervise/launcher.h"

#include "lib/base/buf.h"
#include "lib/os/spawn.h"
#include "workload/runtime/rundir.h"
#include "workload/runtime/runsecrets.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static int spawn_child(struct launched *l, struct spawn_plan *plan)
{
    pid_t pid;
    plan->no_search = plan->close_others = plan->sets_mask = true;
    plan->blocked = plan->reset_signals = SPAWN_ALL_SIGNALS;
    plan->group = SPAWN_OWN_SESSION;
    errno = spawn_start(&pid, plan);
    /* An unreaped child still exists, at least as a zombie, so its pid cannot have been reused. */
    return errno != 0 || !process_open(&l->process, pid, /* start_time= */ 0);
}

static int spawn_runner(struct launched *ret, const char *kith_run, const char *dir, int lock_fd,
                        int secrets_fd)
{
    int report[2];
    if (pipe2(report, O_CLOEXEC | O_NONBLOCK | O_DIRECT) < 0)
        return 1;
    struct spawn_plan plan = {
        .argv = (const char *const[]){kith_run, dir, NULL},
        .fds = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL, [RUNDIR_FD_REPORT] = report[1],
                [RUNDIR_FD_LOCK] = lock_fd, [RUNSECRETS_FD] = secrets_fd},
        .fds_n = RUNSECRETS_FD + (secrets_fd >= 0),
    };
    *ret = (struct launched){.report_fd = report[0]};
    int rc = spawn_child(ret, &plan);
    int saved_errno = errno;
    close(report[1]);
    if (rc != 0)
        close(report[0]);
    errno = saved_errno;
    return rc;
}

int launcher_start_runner(struct launched *ret, const char *kith_run, const char *dir, int lock_fd,
                          const struct run_secrets *secrets)
{
    if (secrets->secrets_n == 0)
        return spawn_runner(ret, kith_run, dir, lock_fd, /* secrets_fd= */ -1);
    int fd = runsecrets_to_memfd(secrets);
    if (fd < 0)
        return 1;
    int rc = spawn_runner(ret, kith_run, dir, lock_fd, fd);
    int saved_errno = errno;
    close(fd);
    errno = saved_errno;
    return rc;
}

int launcher_start_with_stdio(struct launched *ret, char *const argv[], char *const env[],
                              const int fds[3])
{
    struct spawn_plan plan = {
        .argv = SPAWN_ARGV(argv), .env = env, .fds = {fds[0], fds[1], fds[2]}, .fds_n = 3};
    *ret = (struct launched){.report_fd = -1};
    return spawn_child(ret, &plan);
}

/* ---- users ---- */

#define GROUPS_MAX          64
#define PASSWD_BUFFER_BYTES 16384 /* for getpwnam_r() */

struct bytes launcher_resolve_user(struct arena *mem, struct bytes name)
{
    const char *user = arena_str(mem, name);
    char *buffer = arena_alloc(mem, PASSWD_BUFFER_BYTES);
    struct passwd found, *p = NULL;
    gid_t groups[GROUPS_MAX];
    int n = GROUPS_MAX;
    struct buf text = {0};
    if (geteuid() != 0 || getpwnam_r(user, &found, buffer, PASSWD_BUFFER_BYTES, &p) != 0 ||
        p == NULL || getgrouplist(user, p->pw_gid, groups, &n) < 0)
        return (struct bytes){0};
    buf_printf(&text, "%u:%u:", (unsigned)p->pw_uid, (unsigned)p->pw_gid);
    for (int i = 0; i < n; i++)
        buf_printf(&text, "%s%u", i > 0 ? "," : "", (unsigned)groups[i]);
    struct bytes ids = arena_bytes(mem, buf_bytes(&text));
    buf_deinit(&text);
    return ids;
}
