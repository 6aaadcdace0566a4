#include "api/http/access_log.h"

#include "api/http/session.h"
#include "lib/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define FLUSH_BYTES 32768u /* flush threshold */

struct access_log {
    char *path;
    int fd;
    size_t bytes;     /* size of the file */
    struct buf lines; /* not written yet */
};

/* Returns 0 or an errno. On failure the previous file stays open. */
static int open_file(struct access_log *l)
{
    int fd = open(l->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0640);
    struct stat st;

    if (fd < 0)
        return errno;
    if (l->fd >= 0)
        close(l->fd);
    l->fd = fd;
    l->bytes = fstat(fd, &st) == 0 ? (size_t)st.st_size : 0;
    return 0;
}

struct access_log *access_log_open(const char *path, struct buf *why)
{
    struct access_log *l = mem_alloc(sizeof(*l));

    l->fd = -1;
    l->path = mem_str(path);
    int problem = open_file(l);

    if (problem == 0)
        return l;
    buf_printf(why, "cannot write %s: %s\n", path, strerror(problem));
    mem_free(l->path);
    mem_free(l);
    return NULL;
}

void access_log_close(struct access_log *l)
{
    if (!l)
        return;
    access_log_flush(l);
    close(l->fd);
    buf_deinit(&l->lines);
    mem_free(l->path);
    mem_free(l);
}

void access_log_reopen(struct access_log *l)
{
    access_log_flush(l);
    if (l)
        (void)open_file(l);
}

/* Overwrites an existing PATH.1. */
static void rotate_file(struct access_log *l)
{
    struct buf rotated = {0};

    buf_printf(&rotated, "%s.1", l->path);
    if (rename(l->path, buf_cstr(&rotated)) == 0)
        (void)open_file(l);
    buf_deinit(&rotated);
}

static bool is_secret(const char *parameter)
{
    static const char token[] = "token=", key[] = SESSION_KEY_PARAMETER "=";

    return strncmp(parameter, token, sizeof(token) - 1) == 0 ||
           strncmp(parameter, key, sizeof(key) - 1) == 0;
}

/* Redacts the values of tokens and session keys. */
static void add_target(struct buf *out, const char *target)
{
    for (const char *at = target; *at; at++) {
        bool at_param = at > target && (at[-1] == '?' || at[-1] == '&');

        if (at_param && is_secret(at)) {
            buf_printf(out, "%.*s=-", (int)strcspn(at, "="), at);
            at += strcspn(at, "&") - 1;
        } else if (*at <= ' ' || *at >= 0x7f || *at == '"' || *at == '\\') {
            buf_printf(out, "%%%02X", (unsigned char)*at);
        } else {
            buf_byte(out, (uint8_t)*at);
        }
    }
}

void access_log_format_line(struct buf *out, const struct access_log_entry *a, int64_t wall_s)
{
    time_t at = (time_t)wall_s;
    char when[40] = "";
    struct tm tm;

    if (gmtime_r(&at, &tm))
        strftime(when, sizeof(when), "%d/%b/%Y:%H:%M:%S +0000", &tm);
    buf_printf(out, "%s - %s [%s] \"%s ", a->client, a->token ? "token" : "-", when, a->method);
    add_target(out, a->target);
    buf_printf(out, " HTTP/1.1\" %u %zu %lld.%06lld\n", a->status, a->bytes,
               (long long)(a->took_us / KITH_SEC), (long long)(a->took_us % KITH_SEC));
}

void access_log_add(struct access_log *l, const struct access_log_entry *a)
{
    access_log_format_line(&l->lines, a, (int64_t)time(NULL));
    if (l->lines.len >= FLUSH_BYTES)
        access_log_flush(l);
}

void access_log_flush(struct access_log *l)
{
    if (!l || l->lines.len == 0)
        return;
    ssize_t written = write(l->fd, l->lines.data, l->lines.len);

    l->bytes += written > 0 ? (size_t)written : 0;
    buf_reset(&l->lines);
    if (l->bytes >= ACCESS_LOG_MAX)
        rotate_file(l);
}
