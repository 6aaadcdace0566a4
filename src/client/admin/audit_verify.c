#include "client/admin/audit_verify.h"

#include "client/admin/audit_logs.h"
#include "daemon/store/audit_files.h"
#include "lib/base/mem.h"
#include "lib/os/file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define HEADS_FILE_MAX (256u << 20)

/* ---- a cluster ---- */

static int consume_lines(void *v, struct bytes lines)
{
    audit_verifier_add_lines(v, lines);
    return KITH_DONE;
}

/* Reads the heads first, so that the log read afterwards includes every line that they cover. */
static void verify_host(struct audit_verifier *v, struct connection *conn,
                        const struct audit_hosts *hosts, uint32_t at)
{
    const struct audit_host *host = &hosts->items[at];
    struct buf notes = {0}, why = {0};
    uint32_t unanswered = host->alive ? audit_logs_read_heads(&notes, conn, hosts, at) : 0;

    v->heads_n = 0;
    bool readable = audit_verifier_add_heads(v, buf_bytes(&notes));

    audit_verifier_begin_log(v, &host->id, bytes_str(host->name));
    if (audit_logs_read_host(conn, host, (struct get_audit){.part = AUDIT_PART_ALL}, consume_lines,
                             v, &why) == KITH_DONE) {
        audit_check_end(&v->check);
        buf_str(&why, !readable    ? "a head that a host holds for it is damaged"
                      : unanswered ? "not all hosts reported which heads they hold for it"
                                   : "");
    }
    audit_verifier_end_log(v, why.len ? buf_cstr(&why) : NULL);
    buf_deinit(&notes);
    buf_deinit(&why);
}

int audit_verify_cluster(struct audit_verifier *v, struct connection *conn, const char *only)
{
    struct audit_hosts hosts;
    int status = audit_logs_list_hosts(&hosts, conn, only);

    for (uint32_t i = 0; status == KITH_DONE && i < hosts.count; i++) {
        if (hosts.items[i].chosen)
            verify_host(v, conn, &hosts, i);
    }
    if (status == KITH_DONE && !hosts.enabled)
        kith_progress("the audit log is off, so nothing is recorded: `kith audit on` turns it on");
    mem_free(hosts.items);
    return status;
}

/* ---- files ---- */

static int read_heads(struct audit_verifier *v, const char *path)
{
    struct buf text = {0};
    int r = file_read(&text, path, HEADS_FILE_MAX), status = KITH_DONE;

    if (r)
        status = kith_failed("cannot read the heads in %s: %s", path,
                             strerror(r == FILE_ABSENT     ? ENOENT
                                      : r == FILE_TOO_LONG ? EFBIG
                                                           : -r));
    else if (!audit_verifier_add_heads(v, buf_bytes(&text)))
        status = kith_failed("%s contains an entry that is not a validly signed head", path);
    buf_deinit(&text);
    return status;
}

static int read_directory(struct audit_verifier *v, const char *directory)
{
    struct get_audit query = {.part = AUDIT_PART_ALL};
    struct audit_page page;
    struct buf lines = {0};
    int r;

    do {
        r = audit_files_read(&page, &lines, directory, &query);
        audit_verifier_add_lines(v, page.lines);
        query.file = page.file;
        query.offset = page.offset;
    } while (r == 0 && page.file && !v->check.bad_line);
    buf_deinit(&lines);
    if (r == AUDIT_FILES_ROTATED)
        return kith_failed("the oldest lines were removed while they were read: try again");
    return r ? kith_failed("cannot read the log in %s: %s", directory, strerror(-r)) : KITH_DONE;
}

static bool is_directory(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* A problem with the head is reported, and the lines are read anyway. */
static int verify_directory(struct audit_verifier *v, const char *path)
{
    const char *subdir = arena_printf(&v->mem, "%s/" AUDIT_FILES_DIRECTORY, path);
    const char *directory = is_directory(subdir) ? subdir : path;
    size_t given = v->heads_n;
    int head = read_heads(v, arena_printf(&v->mem, "%s/" AUDIT_FILES_HEAD, directory));
    bool has_head = head == KITH_DONE && v->heads_n > given;
    int status = read_directory(v, directory);

    if (status == KITH_DONE && !v->reading && has_head)
        audit_verifier_begin_log(v, &v->heads[given].node, (struct bytes){0});
    if (status == KITH_DONE && !v->reading)
        return kith_failed(
            "%s has no audit log: give the data directory of a kithd whose audit log is on", path);
    if (status != KITH_DONE)
        return status;
    audit_check_end(&v->check);
    audit_verifier_end_log(
        v, has_head && v->check.external_n
               ? NULL
               : "the directory has no head of this log, so the log may have been truncated");
    return KITH_DONE;
}

static int verify_export(struct audit_verifier *v, const char *path)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    struct buf text = {0};

    if (!file)
        return kith_failed("cannot read %s: %s", path, strerror(errno));
    v->multi_host = true;
    for (size_t got = 1; got > 0;) {
        buf_reserve(&text, AUDIT_FILES_PAGE);
        text.len += got = fread(text.data + text.len, 1, AUDIT_FILES_PAGE, file);
        size_t complete_len = text.len;

        while (got && complete_len && text.data[complete_len - 1] != '\n')
            complete_len--;
        if (text.len - complete_len > AUDIT_LINE_MAX)
            complete_len = text.len;
        audit_verifier_add_lines(v, bytes_of(text.data, complete_len));
        memmove(text.data, text.data + complete_len, text.len -= complete_len);
    }
    int status =
        ferror(file) ? kith_failed("cannot read %s: %s", path, strerror(errno))
        : !v->reading
            ? kith_failed("%s has no audit log lines in the format of `kith audit export` (CRLF "
                          "line endings are not accepted)",
                          path)
            : KITH_DONE;

    if (status == KITH_DONE)
        audit_verifier_end_log(v, /* obstacle= */ NULL);
    if (file != stdin)
        fclose(file);
    buf_deinit(&text);
    return status;
}

static void warn_of_uncovered(struct bytes host)
{
    kith_progress("none of the given heads covers a line of " BYTES_FMT
                  ", so truncation or rewriting of that log cannot be detected",
                  BYTES_ARG(host));
}

int audit_verify_path(struct audit_verifier *v, const char *path, const char *heads_path)
{
    int status = heads_path ? read_heads(v, heads_path) : KITH_DONE;

    v->trusted_n = v->heads_n;
    v->on_uncovered = warn_of_uncovered;
    if (status == KITH_DONE && heads_path && !v->trusted_n)
        return kith_failed("%s has no heads: save them again with `kith audit heads`", heads_path);
    if (status == KITH_DONE)
        status = is_directory(path) ? verify_directory(v, path) : verify_export(v, path);
    if (status == KITH_DONE && v->multi_host)
        audit_verifier_add_missing(v);
    if (status == KITH_DONE && !heads_path)
        kith_progress(
            "without the heads that other hosts hold (`kith audit heads`), a log that was "
            "%s cannot be detected",
            v->multi_host ? "truncated or rewritten" : "rewritten and signed again");
    return status;
}
