#include "daemon/supervise/spawn.h"
#include "runtime/rundir.h"
#include "runtime/runsecrets.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <unistd.h>

extern char **environ;

static void lead_nowhere(posix_spawn_file_actions_t *files)
{
    for (int fd = 0; fd < 3; fd++)
        posix_spawn_file_actions_addopen(files, fd, "/dev/null", fd == 0 ? O_RDONLY : O_WRONLY, 0);
}

static int spawn_with(struct spawned *s, char *const argv[], char *const env[],
                      posix_spawn_file_actions_t *files)
{
    posix_spawnattr_t attr;
    sigset_t all;
    sigfillset(&all);
    posix_spawnattr_init(&attr);
    posix_spawnattr_setflags(
        &attr, (short)(POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF));
    posix_spawnattr_setsigmask(&attr, &all);
    posix_spawnattr_setsigdefault(&attr, &all);
    pid_t pid;
    int why = posix_spawn(&pid, argv[0], files, &attr, argv, env);
    posix_spawnattr_destroy(&attr);
    errno = why;
    /* A child that nobody has waited for is there, if only as a zombie. */
    return why != 0 || !process_open(&s->process, pid, /* start_time= */ 0);
}

static int spawn_holding(struct spawned *ret, const char *kith_run, const char *dir, int lock_fd,
                         int secrets_fd)
{
    char *const argv[] = {(char *)kith_run, (char *)dir, NULL};
    int report[2];
    if (pipe2(report, O_CLOEXEC | O_NONBLOCK | O_DIRECT) < 0)
        return 1;
    /* All are moved out of the way first: one may stand where another shall go. */
    int lock = fcntl(lock_fd, F_DUPFD_CLOEXEC, 10), tell = fcntl(report[1], F_DUPFD_CLOEXEC, 10);
    int secrets = secrets_fd >= 0 ? fcntl(secrets_fd, F_DUPFD_CLOEXEC, 10) : -1;
    posix_spawn_file_actions_t files;
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, tell, RUNDIR_FD_REPORT);
    posix_spawn_file_actions_adddup2(&files, lock, RUNDIR_FD_LOCK);
    if (secrets >= 0)
        posix_spawn_file_actions_adddup2(&files, secrets, RUNSECRETS_FD);
    posix_spawn_file_actions_addclosefrom_np(&files, RUNSECRETS_FD + (secrets >= 0));
    lead_nowhere(&files);
    *ret = (struct spawned){.report_fd = report[0]};
    int rc = spawn_with(ret, argv, environ, &files);
    int why = errno;
    posix_spawn_file_actions_destroy(&files);
    close(report[1]);
    close(lock);
    close(tell);
    if (secrets >= 0)
        close(secrets);
    if (rc != 0)
        close(report[0]);
    errno = why;
    return rc;
}

int spawn_runner(struct spawned *ret, const char *kith_run, const char *dir, int lock_fd,
                 const struct run_secrets *secrets)
{
    if (secrets->secrets_n == 0)
        return spawn_holding(ret, kith_run, dir, lock_fd, /* secrets_fd= */ -1);
    int fd = runsecrets_hold(secrets);
    if (fd < 0)
        return 1;
    int rc = spawn_holding(ret, kith_run, dir, lock_fd, fd);
    int why = errno;
    close(fd);
    errno = why;
    return rc;
}

int spawn_check(struct spawned *ret, char *const argv[], char *const env[])
{
    return spawn_joined(ret, argv, env, /* fds= */ NULL);
}

int spawn_joined(struct spawned *ret, char *const argv[], char *const env[], const int fds[3])
{
    posix_spawn_file_actions_t files;
    posix_spawn_file_actions_init(&files);
    for (int fd = 0; fd < 3 && fds != NULL; fd++)
        posix_spawn_file_actions_adddup2(&files, fds[fd], fd);
    if (fds == NULL)
        lead_nowhere(&files);
    posix_spawn_file_actions_addclosefrom_np(&files, 3);
    *ret = (struct spawned){.report_fd = -1};
    int rc = spawn_with(ret, argv, env, &files);
    int why = errno;
    posix_spawn_file_actions_destroy(&files);
    errno = why;
    return rc;
}
