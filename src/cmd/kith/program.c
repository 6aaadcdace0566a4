#include "cmd/kith/program.h"

#include "cmd/kith/say.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

int local_program_start(struct local_program *ret, const char *const argv[])
{
    posix_spawn_file_actions_t actions;
    int ends[2];

    *ret = (struct local_program){.name = argv[0], .fd = -1};
    if (pipe2(ends, O_CLOEXEC) != 0)
        return kith_failed("cannot run %s: %s", argv[0], strerror(errno));
    ret->fd = ends[0];
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    int error = posix_spawnp(&ret->pid, argv[0], &actions, /* attributes= */ NULL,
                             (char **)(uintptr_t)argv, environ);

    posix_spawn_file_actions_destroy(&actions);
    close(ends[1]);
    if (error == 0)
        return KITH_DONE;
    close(ends[0]);
    return kith_failed("cannot run %s: %s", argv[0], strerror(error));
}

int local_program_end(struct local_program *p, bool abandon)
{
    int status = 0;

    if (abandon)
        kill(p->pid, SIGKILL);
    close(p->fd);
    while (waitpid(p->pid, &status, 0) < 0 && errno == EINTR)
        ;
    if (abandon)
        return KITH_FAILED;
    return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? KITH_DONE
                                                         : kith_failed("%s has failed", p->name);
}

int local_program_output(struct buf *ret, const char *const argv[])
{
    struct local_program p;
    char part[4096];
    ssize_t n;

    if (local_program_start(&p, argv) != KITH_DONE)
        return KITH_FAILED;
    while ((n = read(p.fd, part, sizeof(part))) > 0 || (n < 0 && errno == EINTR))
        buf_append(ret, part, n > 0 ? (size_t)n : 0);
    if (ret->len && ret->data[ret->len - 1] == '\n')
        ret->len--;
    return local_program_end(&p, /* abandon= */ false);
}
