#include "workload/image/image_tool.h"

#include "core/wire/registry_login.h"
#include "lib/base/base64.h"
#include "lib/os/clock.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <ftw.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOOK_MS    250 /* minimum interval between size checks */
#define LOOK_SHARE 10  /* the interval is also at least this multiple of a check's duration */

/* ---- disk usage ---- */

static uint64_t counted; /* nftw() has no context argument */

static int count(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)path;
    (void)type;
    (void)at;
    /* Not st_blocks, which can miss data that is being written back. */
    if (S_ISREG(st->st_mode) && st->st_nlink > 0)
        counted += (uint64_t)st->st_size / st->st_nlink;
    return 0;
}

static uint64_t folder_bytes(const char *folder)
{
    counted = 0;
    nftw(folder, count, 32, FTW_PHYS | FTW_MOUNT);
    return counted;
}

bool tool_has_room(const char *directory, uint64_t bytes)
{
    struct statvfs s;
    if (statvfs(directory, &s) != 0)
        return true;
    uint64_t reserve = (uint64_t)s.f_blocks * s.f_frsize / TOOL_RESERVE_SHARE;
    if (reserve > TOOL_RESERVE_MAX)
        reserve = TOOL_RESERVE_MAX;
    uint64_t free_bytes = (uint64_t)s.f_bavail * s.f_frsize;
    return free_bytes >= reserve && free_bytes - reserve >= bytes;
}

/* ---- the program ---- */

struct reader {
    int fd;
    char line[TOOL_SAID_MAX];
    size_t len;
};

static void end_line(struct tool *t, struct reader *r)
{
    r->line[r->len] = '\0';
    if (r->len > 0) {
        if (t->remark == NULL || (t->said[0] == '\0' && strstr(r->line, t->remark) == NULL))
            memcpy(t->said, r->line, r->len + 1);
        t->tell(t->arg, r->line, t->bytes);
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

struct look {
    kith_time next_us, told_us, moved_us;
};

/* Returns the limit that was hit, or TOOL_DONE. */
static enum tool_end look_at(struct tool *t, struct look *l)
{
    kith_time now_us = clock_now_us();
    if (t->folder == NULL || now_us < l->next_us)
        return TOOL_DONE;
    uint64_t bytes = folder_bytes(t->folder);
    kith_time then_us = clock_now_us();
    l->next_us = then_us + LOOK_SHARE * (then_us - now_us);
    if (l->next_us < then_us + LOOK_MS * KITH_MS)
        l->next_us = then_us + LOOK_MS * KITH_MS;
    if (bytes != t->bytes)
        l->moved_us = then_us;
    t->bytes = bytes;
    if (then_us >= l->told_us + KITH_SEC) {
        l->told_us = then_us;
        t->tell(t->arg, NULL, bytes);
    }
    if (t->most_bytes > 0 && bytes > t->most_bytes)
        return TOOL_LARGE;
    if (t->still_us > 0 && then_us > l->moved_us + t->still_us)
        return TOOL_STILL;
    return tool_has_room(t->folder, 0) ? TOOL_DONE : TOOL_TIGHT;
}

static enum tool_end await(struct tool *t, struct reader *r, pid_t pid)
{
    struct look look = {.moved_us = clock_now_us(), .told_us = clock_now_us()};
    enum tool_end end = TOOL_DONE;
    while (end == TOOL_DONE) {
        struct pollfd fd = {.fd = r->fd, .events = POLLIN};
        if (poll(&fd, 1, LOOK_MS) > 0 && !read_lines(t, r))
            break;
        end = look_at(t, &look);
    }
    if (end != TOOL_DONE)
        kill(pid, SIGKILL);
    int status = spawn_wait(pid);
    look.next_us = 0;
    if (end == TOOL_DONE) /* include the program's last writes */
        end = look_at(t, &look);
    t->status = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
    if (end != TOOL_DONE)
        return end;
    if (WIFEXITED(status) && WEXITSTATUS(status) == SPAWN_ABSENT)
        return TOOL_MISSING;
    return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? TOOL_DONE : TOOL_FAILED;
}

enum tool_end tool_run(struct tool *t)
{
    struct spawn_plan plan = {.argv = t->argv,
                              .fds = {SPAWN_NULL, SPAWN_NULL, SPAWN_PIPE},
                              .fds_n = 3,
                              .sets_mask = true,
                              .death_signal = SIGKILL};
    struct reader reader = {0};
    pid_t pid;
    t->said[0] = '\0';
    int error = spawn_piped(&pid, &reader.fd, &plan);
    if (error) {
        snprintf(t->said, sizeof t->said, "cannot fork: %s", strerror(error));
        return TOOL_FAILED;
    }
    enum tool_end end = await(t, &reader, pid);
    close(reader.fd);
    return end;
}

static void add(json_t *auths, struct bytes login, struct arena *mem)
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
        add(auths, logins[i], &mem);
    bool ok = fd >= 0 && json_dumpfd(file, fd, JSON_COMPACT) == 0 &&
              setenv("REGISTRY_AUTH_FILE", arena_printf(&mem, "/proc/self/fd/%d", fd), 1) == 0;

    json_decref(file);
    arena_deinit(&mem);
    return ok;
}
