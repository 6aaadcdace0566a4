#include "workload/runtime/postgres_config.h"

#include "lib/os/file.h"
#include "workload/runtime/beneath.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define CONFIG_MAX    ((size_t)4 << 20)
#define DRAFT         ".kith-config"
#define GATE_SETTING  "synchronous_standby_names"
#define TEXT_OF(x)    #x
#define NUMBER_OF(x)  TEXT_OF(x)
#define EDIT_ATTEMPTS 5

/* The first matching rule of pg_hba.conf applies, and the last assignment of a setting. */
static const struct {
    const char *file, *start, *end;
    bool goes_first;
} lines[] = {
    [POSTGRES_LINE_GATE] = {POSTGRES_AUTO_CONF, GATE_SETTING " = '" POSTGRES_RECEIVER_PREFIX, "'\n",
                            false},
    [POSTGRES_LINE_WAL_KEEP] = {POSTGRES_AUTO_CONF,
                                "wal_keep_size = '" NUMBER_OF(POSTGRES_WAL_KEEP_MB) "MB'", "\n",
                                false},
    [POSTGRES_LINE_HBA] = {POSTGRES_HBA_FILE, POSTGRES_HBA_RULE " # data.sync", "\n", true},
};

static struct bytes take_line(struct bytes *rest)
{
    const uint8_t *end = memchr(rest->data, '\n', rest->len);
    struct bytes line = bytes_of(rest->data, end ? (size_t)(end - rest->data) + 1 : rest->len);

    *rest = bytes_of(rest->data + line.len, rest->len - line.len);
    return line;
}

/* `value` NULL: the line is only removed. */
static void edit_text(struct buf *out, struct bytes text, enum postgres_line which,
                      const char *value)
{
    if (value && lines[which].goes_first)
        buf_printf(out, "%s%s%s", lines[which].start, value, lines[which].end);
    while (text.len) {
        struct bytes line = take_line(&text);

        if (!bytes_starts(line, bytes_str(lines[which].start)))
            buf_append(out, line.data, line.len);
    }
    if (value && !lines[which].goes_first)
        buf_printf(out, "%s%s%s%s", out->len && out->data[out->len - 1] != '\n' ? "\n" : "",
                   lines[which].start, value, lines[which].end);
}

static bool close_after(int fd, bool ok)
{
    int error = errno;

    if (fd >= 0)
        close(fd);
    errno = error;
    return ok;
}

static bool overwrite_file(int original, struct bytes text)
{
    char path[32];

    snprintf(path, sizeof(path), "/proc/self/fd/%d", original);
    int fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);

    return close_after(fd, fd >= 0 && file_write_all(fd, text) == 0 && fsync(fd) == 0);
}

/* Fails with EAGAIN if ALTER SYSTEM has replaced the file meanwhile. */
static bool replace_file(int dir, const char *name, int original, struct bytes text)
{
    struct stat before, now;

    int fd = openat(dir, DRAFT, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool ok = fd >= 0 && fstat(original, &before) == 0 &&
              fchown(fd, before.st_uid, before.st_gid) == 0 &&
              fchmod(fd, before.st_mode & 0777) == 0 && file_write_all(fd, text) == 0 &&
              fsync(fd) == 0 && fstatat(dir, name, &now, AT_SYMLINK_NOFOLLOW) == 0;

    if (ok && now.st_ino != before.st_ino) {
        errno = EAGAIN;
        ok = false;
    }
    return close_after(fd, ok && renameat(dir, DRAFT, dir, name) == 0);
}

static bool read_text(int fd, struct buf *ret)
{
    int rc = file_read_all(fd, ret, CONFIG_MAX);

    errno = rc < 0 ? -rc : EFBIG;
    return rc == 0;
}

static bool edit_once(int pgdata, enum postgres_line which, const char *value, bool in_place)
{
    int fd = beneath_open(pgdata, lines[which].file, O_RDONLY, BENEATH_NO_LINKS);
    struct buf before = {0}, after = {0};

    if (fd < 0)
        return errno == ENOENT || errno == ELOOP;
    bool ok = read_text(fd, &before);

    edit_text(&after, buf_bytes(&before), which, value);
    if (ok && !bytes_equal(buf_bytes(&before), buf_bytes(&after)))
        ok = in_place ? overwrite_file(fd, buf_bytes(&after))
                      : replace_file(pgdata, lines[which].file, fd, buf_bytes(&after));
    buf_deinit(&before);
    buf_deinit(&after);
    return close_after(fd, ok);
}

static bool edit_file(int pgdata, enum postgres_line which, const char *value, bool in_place)
{
    int lock = openat(pgdata, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool ok = lock >= 0 && flock(lock, LOCK_EX) == 0;

    if (ok) /* an editor was killed */
        (void)unlinkat(pgdata, DRAFT, 0);
    for (int attempt = 1; ok && !edit_once(pgdata, which, value, in_place); attempt++)
        ok = errno == EAGAIN && attempt < EDIT_ATTEMPTS;
    return close_after(lock, ok);
}

bool postgres_config_add(int pgdata, enum postgres_line line, const char *session)
{
    return edit_file(pgdata, line, session ? session : "", /* in_place= */ false);
}

bool postgres_config_remove(int pgdata, enum postgres_line line)
{
    return edit_file(pgdata, line, /* value= */ NULL, /* in_place= */ false);
}

bool postgres_config_remove_all(int pgdata, bool in_place)
{
    return edit_file(pgdata, POSTGRES_LINE_GATE, /* value= */ NULL, in_place) &&
           edit_file(pgdata, POSTGRES_LINE_WAL_KEEP, /* value= */ NULL, in_place) &&
           edit_file(pgdata, POSTGRES_LINE_HBA, /* value= */ NULL, in_place);
}

bool postgres_config_has_gate(int pgdata, const char *session, struct buf *ret)
{
    int fd = beneath_open(pgdata, POSTGRES_AUTO_CONF, O_RDONLY, BENEATH_NO_LINKS);
    struct bytes last = {0};
    struct buf gate = {0};

    if (!close_after(fd, fd >= 0 && read_text(fd, ret)))
        return false;
    for (struct bytes rest = buf_bytes(ret); rest.len;) {
        struct bytes line = take_line(&rest);

        if (bytes_starts(line, bytes_str(GATE_SETTING)))
            last = line;
    }
    if (!session)
        return bytes_starts(last, bytes_str(lines[POSTGRES_LINE_GATE].start));
    edit_text(&gate, (struct bytes){0}, POSTGRES_LINE_GATE, session);
    bool found = bytes_equal(last, buf_bytes(&gate));

    buf_deinit(&gate);
    return found;
}
