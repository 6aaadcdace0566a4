#include "lib/os/system_tool.h"

#include "lib/os/spawn.h"

#include <limits.h>
#include <string.h>

#define RUN_TIMEOUT_US (60 * KITH_SEC)
#define OUTPUT_MAX     (4 << 20)

const char *system_tool_find(const char *name, struct arena *mem)
{
    char path[PATH_MAX];

    return spawn_find_program(path, sizeof(path), name) ? arena_str(mem, bytes_str(path)) : NULL;
}

const char *system_tool_run(const char *command, struct arena *mem, struct buf *why)
{
    char *rest = arena_printf(mem, "/usr/bin/env LC_ALL=C LANGUAGE=C %s", command);
    const char **argv = arena_array(mem, strlen(rest), sizeof(*argv)), **program = argv + 3;
    struct spawn_plan plan = {
        .argv = argv, .fds = {SPAWN_NULL, SPAWN_PIPE, SPAWN_PIPE}, .fds_n = 3, .sets_mask = true};
    struct buf output = {0};

    for (size_t n = 0; rest; n++)
        argv[n] = strsep(&rest, " ");
    *program = system_tool_find(*program, mem);
    bool ok = *program && spawn_capture(&output, &plan, OUTPUT_MAX, RUN_TIMEOUT_US).status == 0;
    const char *text = arena_str(mem, buf_bytes(&output));

    buf_deinit(&output);
    if (!ok && why)
        buf_printf(why, "`%s` failed: %.*s", command, (int)strcspn(text, "\n"), text);
    return ok ? text : NULL;
}
