#include "workload/image/image_tool.h"

#include "core/wire/registry_login.h"
#include "lib/base/base64.h"
#include "lib/os/clock.h"
#include "lib/os/disk.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define SIZE_CHECK_MS     250 /* minimum interval between size checks */
#define SIZE_CHECK_FACTOR 10 /* the interval is also at least this multiple of a check's duration */

struct reader {
    int fd;
    char line[TOOL_LINE_MAX];
    size_t len;
};

static void end_line(struct tool *t, struct reader *r)
{
    r->line[r->len] = '\0';
    if (r->len > 0) {
        if (t->harmless == NULL ||
            (t->error_line[0] == '\0' && strstr(r->line, t->harmless) == NULL))
            memcpy(t->error_line, r->line, r->len + 1);
        t->on_progress(t->arg, r->line, t->bytes);
    }
    r->len = 0;
}

/* Returns false at EOF or on an error. */
static bool read_lines(struct tool *t, struct reader *r)
{
    char chunk[512];
    ssize_t got = read(r->fd, chunk, sizeof chunk);
    if (got < 0)
        return errno == EINTR || errno == EAGAIN;
    for (ssize_t i = 0; i < got; i++) {
        if (chunk[i] == '\n')
            end_line(t, r);
        else if (r->len + 1 < sizeof r->line)
            r->line[r->len++] = chunk[i];
    }
    if (got == 0)
        end_line(t, r);
    return got > 0;
}

struct size_monitor {
    kith_time next_us, reported_us, changed_us;
};

/* Returns the limit that was hit, or TOOL_DONE. */
static enum tool_outcome check_limits(struct tool *t, struct size_monitor *m)
{
    kith_time now_us = clock_now_us();
    if (t->dir == NULL || now_us < m->next_us)
        return TOOL_DONE;
    uint64_t bytes = disk_measure_tree(t->dir).apparent;
    kith_time after_us = clock_now_us();
    m->next_us = after_us + SIZE_CHECK_FACTOR * (after_us - now_us);
    if (m->next_us < after_us + SIZE_CHECK_MS * KITH_MS)
        m->next_us = after_us + SIZE_CHECK_MS * KITH_MS;
    if (bytes != t->bytes)
        m->changed_us = after_us;
    t->bytes = bytes;
    if (after_us >= m->reported_us + KITH_SEC) {
        m->reported_us = after_us;
        t->on_progress(t->arg, NULL, bytes);
    }
    if (t->max_bytes > 0 && bytes > t->max_bytes)
        return TOOL_TOO_LARGE;
    if (t->stall_us > 0 && after_us > m->changed_us + t->stall_us)
        return TOOL_STALLED;
    return disk_has_space(disk_measure(t->dir), 0) ? TOOL_DONE : TOOL_DISK_FULL;
}

static enum tool_outcome monitor_tool(struct tool *t, struct reader *r, pid_t pid)
{
    struct size_monitor monitor = {.changed_us = clock_now_us(), .reported_us = clock_now_us()};
    enum tool_outcome outcome = TOOL_DONE;
    while (outcome == TOOL_DONE) {
        struct pollfd fd = {.fd = r->fd, .events = POLLIN};
        if (poll(&fd, 1, SIZE_CHECK_MS) > 0 && !read_lines(t, r))
            break;
        outcome = check_limits(t, &monitor);
    }
    if (outcome != TOOL_DONE)
        kill(pid, SIGKILL);
    int status = spawn_wait(pid);
    monitor.next_us = 0;
    if (outcome == TOOL_DONE) /* include the program's last writes */
        outcome = check_limits(t, &monitor);
    t->status = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    if (outcome != TOOL_DONE)
        return outcome;
    if (WIFEXITED(status) && WEXITSTATUS(status) == SPAWN_EXEC_FAILED)
        return TOOL_MISSING;
    return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? TOOL_DONE : TOOL_FAILED;
}

enum tool_outcome tool_run(struct tool *t)
{
    struct spawn_plan plan = {.argv = t->argv,
                              .fds = {SPAWN_NULL, SPAWN_NULL, SPAWN_PIPE},
                              .fds_n = 3,
                              .sets_mask = true,
                              .death_signal = SIGKILL};
    struct reader reader = {0};
    pid_t pid;
    t->error_line[0] = '\0';
    int error = spawn_piped(&pid, &reader.fd, &plan);
    if (error) {
        snprintf(t->error_line, sizeof t->error_line, "cannot fork: %s", strerror(error));
        return TOOL_FAILED;
    }
    enum tool_outcome outcome = monitor_tool(t, &reader, pid);
    close(reader.fd);
    return outcome;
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
