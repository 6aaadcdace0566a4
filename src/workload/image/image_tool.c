#include "workload/image/image_tool.h"

#include "core/wire/registry_login.h"
#include "lib/base/base64.h"
#include "lib/os/clock.h"
#include "lib/os/disk_usage.h"
#include "lib/os/logfmt.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define SIZE_CHECK_MS     250 /* minimum interval between size checks */
#define SIZE_CHECK_FACTOR 10 /* the interval is also at least this multiple of a check's duration */
#define RAW_LINE_MAX      (32 << 10)

struct run {
    struct tool *tool;
    struct buf errors; /* not yet split into lines */
    char line[RAW_LINE_MAX];
    size_t line_len;
    kith_time next_check_us, reported_us, size_changed_us;
    enum tool_outcome limit_hit;
};

static void end_line(struct tool *t, struct run *r)
{
    r->line[r->line_len] = '\0';
    if (r->line_len > 0) {
        logfmt_shorten(r->line, TOOL_LINE_MAX);
        if (t->harmless == NULL ||
            (t->error_line[0] == '\0' && strstr(r->line, t->harmless) == NULL))
            memcpy(t->error_line, r->line, strlen(r->line) + 1);
        t->on_progress(t->arg, r->line, t->bytes);
    }
    r->line_len = 0;
}

/* Returns the limit that was hit, or TOOL_DONE. */
static enum tool_outcome check_limits(struct tool *t, struct run *r)
{
    kith_time now_us = clock_now_us();
    if (t->dir == NULL || now_us < r->next_check_us)
        return TOOL_DONE;
    uint64_t bytes = disk_measure_tree(t->dir).apparent;
    kith_time after_us = clock_now_us();
    r->next_check_us = after_us + SIZE_CHECK_FACTOR * (after_us - now_us);
    if (r->next_check_us < after_us + SIZE_CHECK_MS * KITH_MS)
        r->next_check_us = after_us + SIZE_CHECK_MS * KITH_MS;
    if (bytes != t->bytes)
        r->size_changed_us = after_us;
    t->bytes = bytes;
    if (after_us >= r->reported_us + KITH_SEC) {
        r->reported_us = after_us;
        t->on_progress(t->arg, NULL, bytes);
    }
    if (t->max_bytes > 0 && bytes > t->max_bytes)
        return TOOL_TOO_LARGE;
    if (t->stall_us > 0 && after_us > r->size_changed_us + t->stall_us)
        return TOOL_STALLED;
    return disk_has_space(disk_measure(t->dir), 0) ? TOOL_DONE : TOOL_DISK_FULL;
}

static bool handle_progress(void *arg)
{
    struct run *r = arg;
    for (size_t i = 0; i < r->errors.len; i++) {
        if (r->errors.data[i] == '\n')
            end_line(r->tool, r);
        else if (r->line_len + 1 < sizeof r->line)
            r->line[r->line_len++] = (char)r->errors.data[i];
    }
    buf_reset(&r->errors);
    r->limit_hit = check_limits(r->tool, r);
    return r->limit_hit == TOOL_DONE;
}

enum tool_outcome tool_run(struct tool *t)
{
    struct spawn_plan plan = {.argv = t->argv,
                              .fds = {SPAWN_NULL, SPAWN_NULL, SPAWN_ERROR_PIPE},
                              .fds_n = 3,
                              .sets_mask = true,
                              .death_signal = SIGKILL};
    struct run r = {.tool = t, .size_changed_us = clock_now_us(), .reported_us = clock_now_us()};
    struct spawn_monitor monitor = {.errors = &r.errors, .on_progress = handle_progress, .arg = &r};
    t->error_line[0] = '\0';
    image_sandbox_add_to_plan(&plan, &t->sandbox);
    struct spawn_result result = spawn_run_monitored(&plan, &monitor);
    end_line(t, &r);
    buf_deinit(&r.errors);
    t->status = !result.error && WIFEXITED(result.status) ? WEXITSTATUS(result.status) : -1;
    r.next_check_us = 0;
    if (!result.error) /* include the program's last writes */
        r.limit_hit = check_limits(t, &r);
    if (r.limit_hit != TOOL_DONE)
        return r.limit_hit;
    if (result.error)
        snprintf(t->error_line, sizeof t->error_line, "cannot fork: %s", strerror(result.error));
    if (t->status == SPAWN_EXEC_FAILED)
        return TOOL_MISSING;
    return t->status == 0 ? TOOL_DONE : TOOL_FAILED;
}

static void add_login(json_t *auths, struct bytes login, struct arena *mem)
{
    struct bytes registry, credentials;

    if (!registry_login_split(login, &registry, &credentials))
        return;
    json_object_set_new(auths, arena_str(mem, registry),
                        json_pack("{s:s}", "auth", base64_text(mem, credentials)));
}

/* Only credentials are stored as the secret, not this file, because an auth file can also name programs for skopeo
 * to run. */
bool image_login_use(const struct bytes *logins, uint32_t n)
{
    struct arena mem = {0};

    if (n == 0)
        return true;
    json_t *auths = json_object(), *file = json_pack("{s:o}", "auths", auths);
    int fd = memfd_create("logins", /* flags: children inherit it */ 0);

    for (uint32_t i = 0; i < n; i++)
        add_login(auths, logins[i], &mem);
    bool ok = fd >= 0 && json_dumpfd(file, fd, JSON_COMPACT) == 0 &&
              setenv("REGISTRY_AUTH_FILE", arena_printf(&mem, "/proc/self/fd/%d", fd), 1) == 0;

    json_decref(file);
    arena_deinit(&mem);
    return ok;
}
