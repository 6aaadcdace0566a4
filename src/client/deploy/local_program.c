#include "client/deploy/local_program.h"

#include "formats/view/diagnostics.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

int local_program_start(struct local_program *ret, const char *const argv[])
{
    struct spawn_plan plan = {.argv = argv, .fds = {SPAWN_INHERIT, SPAWN_PIPE}, .fds_n = 2};

    *ret = (struct local_program){.name = argv[0], .fd = -1};
    int error = spawn_piped(&ret->pid, &ret->fd, &plan);

    return error ? kith_failed("cannot run %s: %s", argv[0], strerror(error)) : KITH_DONE;
}

int local_program_wait(struct local_program *p, bool abandon)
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

int local_program_capture(struct buf *ret, const char *const argv[])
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
    return local_program_wait(&p, /* abandon= */ false);
}
