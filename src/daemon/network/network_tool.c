#include "daemon/network/network_tool.h"

#include "lib/base/arena.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define SBIN       "/usr/local/sbin:/usr/sbin:/sbin:/usr/local/bin:/usr/bin"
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

/* Files in memory, not pipes: wireguard-go leaves a process behind, which a closed pipe could kill. */
static int run_captured(const char *program, const char *const argv[], struct bytes input,
                        struct buf *output)
{
    int in = spawn_create_memfd(input), out = spawn_create_memfd((struct bytes){0});
    struct spawn_result result = {errno, -1};
    struct spawn_plan plan = {
        .program = program,
        .argv = argv,
        .env = (char *const[]){"PATH=" SBIN, "LC_ALL=C", NULL},
        .fds = {in, out, out},
        .fds_n = 3,
        .close_others = true,
        .sets_mask = true,
        .reset_signals = SPAWN_ALL_SIGNALS,
        .group = SPAWN_OWN_SESSION,
    };
    char chunk[4096];

    if (in >= 0 && out >= 0)
        result = spawn_run_monitored(
            &plan, &(struct spawn_monitor){.timeout_us = NETWORK_TOOL_TIMEOUT_MS * KITH_MS});
    if (result.error)
        buf_printf(output, "%s\n",
                   result.error == ETIMEDOUT ? "it has timed out" : strerror(result.error));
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
    return !result.error && WIFEXITED(result.status) ? WEXITSTATUS(result.status) : 128;
}

int network_tool_run(const char *const argv[], struct bytes input, struct buf *output)
{
    struct arena mem = {0};
    const char *program = network_tool_find(argv[0], &mem);
    int status =
        program != NULL ? run_captured(program, argv, input, output) : NETWORK_TOOL_MISSING;

    arena_deinit(&mem);
    return status;
}

struct bytes network_tool_first_line(const struct buf *output)
{
    const uint8_t *end = output->len ? memchr(output->data, '\n', output->len) : NULL;

    return bytes_of(output->data, end != NULL ? (size_t)(end - output->data) : output->len);
}
