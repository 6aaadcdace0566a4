#include "daemon/network/network_tool.h"

#include "daemon/supervise/launcher.h"
#include "lib/base/arena.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define SBIN       "/usr/local/sbin:/usr/sbin:/sbin:/usr/local/bin:/usr/bin"
#define ARGS_MAX   16
#define OUTPUT_MAX (1u << 20)

char *network_tool_find(const char *name, struct arena *mem)
{
    const char *path = getenv("PATH");
    char *rest = arena_str(mem, bytes_str(path != NULL ? path : SBIN));

    if (*name == '/')
        return arena_str(mem, bytes_str(name));
    for (char *dir; (dir = strsep(&rest, ":")) != NULL;) {
        char *program = arena_printf(mem, "%s/%s", dir, name);

        if (*dir == '/' && access(program, X_OK) == 0)
            return program;
    }
    return NULL;
}

static int wait_for_exit(struct process *p)
{
    struct pollfd end = {.fd = p->pidfd, .events = POLLIN};
    int status = -1;

    if (p->pidfd >= 0 && poll(&end, 1, NETWORK_TOOL_TIMEOUT_MS) == 0)
        kill(p->pid, SIGKILL);
    while (waitpid(p->pid, &status, 0) < 0 && errno == EINTR)
        ;
    process_close(p);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

/* Files in memory, not pipes: wireguard-go leaves a process behind that would keep a pipe open. */
static int run_captured(char *const argv[], struct bytes input, struct buf *output)
{
    char *const env[] = {"PATH=" SBIN, "LC_ALL=C", NULL};
    int in = memfd_create("input", MFD_CLOEXEC), out = memfd_create("output", MFD_CLOEXEC);
    struct launched child;
    char chunk[4096];
    int status = 128;

    if (in < 0 || out < 0 ||
        (input.len && pwrite(in, input.data, input.len, 0) != (ssize_t)input.len) ||
        launcher_start_with_stdio(&child, argv, env, (int[]){in, out, out}) != 0)
        buf_str(output, strerror(errno));
    else
        status = wait_for_exit(&child.process);
    for (off_t at = 0; out >= 0 && at < OUTPUT_MAX;) {
        ssize_t got = pread(out, chunk, sizeof chunk, at);

        if (got <= 0)
            break;
        buf_append(output, chunk, (size_t)got);
        at += got;
    }
    if (in >= 0)
        close(in);
    if (out >= 0)
        close(out);
    return status;
}

int network_tool_run(const char *const argv[], struct bytes input, struct buf *output)
{
    struct arena mem = {0};
    char *words[ARGS_MAX + 1] = {network_tool_find(argv[0], &mem)};

    for (size_t i = 1; i < ARGS_MAX && argv[i] != NULL; i++)
        words[i] = arena_str(&mem, bytes_str(argv[i]));
    int status = words[0] != NULL ? run_captured(words, input, output) : NETWORK_TOOL_MISSING;

    arena_deinit(&mem);
    return status;
}

struct bytes network_tool_first_line(const struct buf *output)
{
    const uint8_t *end = output->len ? memchr(output->data, '\n', output->len) : NULL;

    return bytes_of(output->data, end != NULL ? (size_t)(end - output->data) : output->len);
}
