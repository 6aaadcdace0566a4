/* `kith audit verify`: of the cluster's hosts, of a host's folder, or of an export. */
#include "audit/audit_check.h"
#include "base/mem.h"
#include "cmd/kith/access/audit.h"
#include "os/file.h"
#include "pki/signed_note.h"
#include "store/audit_files.h"
#include "wire/text.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define HEADS_FILE_MAX (256u << 20)

struct verifier {
    struct audit_head *heads; /* from elsewhere, of all logs */
    size_t heads_n;
    size_t given_n; /* the first so many are from the user's file */
    bool mixed;     /* the logs of several hosts follow each other */
    /* The log that is being read. */
    bool reading;
    struct audit_verdict now;
    struct audit_check check;
    struct audit_verdict *verdicts;
    uint32_t verdicts_n;
    struct arena mem;
};

/* ---- one log ---- */

/* False: one of them is no head with a good signature. */
static bool take_heads(struct verifier *v, struct bytes notes)
{
    struct audit_head head;

    for (struct bytes note; signed_note_next(&notes, &note);) {
        if (!audit_head_read(&head, note))
            return false;
        v->heads = mem_grow(v->heads, v->heads_n + 1, sizeof(*v->heads));
        v->heads[v->heads_n++] = head;
    }
    return notes.len == 0;
}

static void name_log(struct verifier *v, const struct ulid *node, struct bytes host)
{
    v->reading = true;
    v->now.node = *node;
    v->now.host = wire_text_make(&v->mem, host, AUDIT_VERDICT_HOST_MAX);
    for (size_t i = 0; i < v->heads_n; i++) {
        if (ulid_equal(&v->heads[i].node, node))
            audit_check_hold(&v->check, &v->heads[i]);
    }
}

static bool is_held_by_given(const struct verifier *v)
{
    for (size_t i = 0; i < v->given_n; i++) {
        if (ulid_equal(&v->heads[i].node, &v->now.node) && v->heads[i].of.number >= v->check.first)
            return true;
    }
    return false;
}

/* `trouble`: why it could not be read to its end; NULL: it could. */
static void end_log(struct verifier *v, const char *trouble)
{
    struct audit_check *c = &v->check;
    struct audit_verdict *ret = &v->now;

    if (!trouble)
        audit_check_end(c);
    else if (!c->bad)
        buf_printf(&c->why, "it cannot be verified: %s", trouble);
    ret->good = !c->why.len;
    if (ret->good && v->given_n && !is_held_by_given(v))
        kith_tell("none of the given heads covers a line of " BYTES_FMT
                  ", so truncation or rewriting of that log cannot be detected",
                  BYTES_ARG(ret->host));
    ret->first = c->first;
    ret->last = c->end.number;
    ret->heads = c->heads;
    ret->signed_to = c->signed_to;
    ret->bad_line = c->bad;
    ret->why = wire_text_make(&v->mem, buf_bytes(&c->why), AUDIT_VERDICT_WHY_MAX);
    v->verdicts = mem_grow(v->verdicts, v->verdicts_n + 1, sizeof(*v->verdicts));
    v->verdicts[v->verdicts_n++] = *ret;
    audit_check_deinit(c);
    *c = (struct audit_check){.since = c->since};
    *ret = (struct audit_verdict){0};
    v->reading = false;
}

/* A line whose node was changed still follows the one before it, and stays in that log. */
static void find_log(struct verifier *v, struct bytes text)
{
    struct audit_line line;
    struct ulid node;

    if (!audit_line_read(&line, text) || ulid_parse(&node, line.node) != 0)
        return;
    bool follows = v->check.end.number && keys_equal(&line.prev, &v->check.end.hash);

    if (v->reading && !ulid_equal(&node, &v->now.node) && !follows)
        end_log(v, /* trouble= */ NULL);
    if (!v->reading)
        name_log(v, &node, audit_line_text(&line, "host"));
}

static int take_lines(void *arg, struct bytes lines)
{
    struct verifier *v = arg;

    for (struct bytes line; audit_line_next(&lines, &line);) {
        if (v->mixed || !v->reading)
            find_log(v, line);
        audit_check_line(&v->check, line);
    }
    return KITH_DONE;
}

/* ---- of the cluster ---- */

/* Heads first: the lines that are read afterwards include all that they cover. */
static void verify_host(struct verifier *v, struct kith *k, const struct audit_hosts *hosts,
                        uint32_t at)
{
    const struct audit_host *host = &hosts->items[at];
    struct buf notes = {0}, why = {0};
    uint32_t silent = host->alive ? audit_ask_heads(&notes, k, hosts, at) : 0;

    v->heads_n = 0;
    bool readable = take_heads(v, buf_bytes(&notes));

    name_log(v, &host->id, bytes_str(host->name));
    if (audit_read_host(k, host, (struct get_audit){.part = AUDIT_PART_ALL}, take_lines, v, &why) ==
        KITH_DONE) {
        audit_check_end(&v->check);
        buf_str(&why, !readable ? "a head that a host holds for it is damaged"
                      : silent  ? "not all hosts reported which heads they hold for it"
                                : "");
    }
    end_log(v, why.len ? buf_cstr(&why) : NULL);
    buf_deinit(&notes);
    buf_deinit(&why);
}

static int verify_cluster(struct verifier *v, struct kith *k, const char *only)
{
    struct audit_hosts hosts;
    int status = audit_hosts_ask(&hosts, k, only);

    for (uint32_t i = 0; status == KITH_DONE && i < hosts.count; i++) {
        if (hosts.items[i].chosen)
            verify_host(v, k, &hosts, i);
    }
    if (status == KITH_DONE && !hosts.on)
        kith_tell("the audit log is off, so nothing is recorded: `kith audit on` turns it on");
    mem_free(hosts.items);
    return status;
}

/* ---- without a peer ---- */

static int read_heads(struct verifier *v, const char *path)
{
    struct buf text = {0};
    int r = file_read(&text, path, HEADS_FILE_MAX), status = KITH_DONE;

    if (r)
        status = kith_failed("cannot read the heads in %s: %s", path,
                             strerror(r == FILE_ABSENT     ? ENOENT
                                      : r == FILE_TOO_LONG ? EFBIG
                                                           : -r));
    else if (!take_heads(v, buf_bytes(&text)))
        status = kith_failed("%s contains an entry that is not a validly signed head", path);
    buf_deinit(&text);
    return status;
}

static int read_folder(struct verifier *v, const char *folder)
{
    struct get_audit question = {.part = AUDIT_PART_ALL};
    struct audit_page page;
    struct buf lines = {0};
    int r;

    do {
        r = audit_files_read(&page, &lines, folder, &question);
        (void)take_lines(v, page.lines);
        question.file = page.file;
        question.offset = page.offset;
    } while (r == 0 && page.file && !v->check.bad);
    buf_deinit(&lines);
    if (r == AUDIT_FILES_ROTATED)
        return kith_failed("the oldest lines were removed while they were read: try again");
    return r ? kith_failed("cannot read the log in %s: %s", folder, strerror(-r)) : KITH_DONE;
}

static bool is_folder(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* A data folder, or the folder of the log in it. What is wrong with its head is said, and the lines are read anyway. */
static int verify_folder(struct verifier *v, const char *path)
{
    const char *within = arena_printf(&v->mem, "%s/" AUDIT_FILES_DIRECTORY, path);
    const char *folder = is_folder(within) ? within : path;
    size_t given = v->heads_n;
    int head = read_heads(v, arena_printf(&v->mem, "%s/" AUDIT_FILES_HEAD, folder));
    bool headed = head == KITH_DONE && v->heads_n > given;
    int status = read_folder(v, folder);

    if (status == KITH_DONE && !v->reading && headed)
        name_log(v, &v->heads[given].node, (struct bytes){0});
    if (status == KITH_DONE && !v->reading)
        return kith_failed(
            "%s has no audit log: give the data directory of a kithd whose audit log is on", path);
    if (status != KITH_DONE)
        return status;
    audit_check_end(&v->check);
    end_log(v, headed && v->check.held_n
                   ? NULL
                   : "the directory has no head of this log, so the log may have been truncated");
    return KITH_DONE;
}

static int verify_export(struct verifier *v, const char *path)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    struct buf text = {0};

    if (!file)
        return kith_failed("cannot read %s: %s", path, strerror(errno));
    v->mixed = true;
    for (size_t got = 1; got > 0;) {
        buf_reserve(&text, AUDIT_FILES_PAGE);
        text.len += got = fread(text.data + text.len, 1, AUDIT_FILES_PAGE, file);
        size_t whole = text.len;

        while (got && whole && text.data[whole - 1] != '\n')
            whole--;
        if (text.len - whole > AUDIT_LINE_MAX)
            whole = text.len;
        (void)take_lines(v, bytes_of(text.data, whole));
        memmove(text.data, text.data + whole, text.len -= whole);
    }
    int status =
        ferror(file) ? kith_failed("cannot read %s: %s", path, strerror(errno))
        : !v->reading
            ? kith_failed("%s has no audit log lines in the format of `kith audit export` (CRLF "
                          "line endings are not accepted)",
                          path)
            : KITH_DONE;

    if (status == KITH_DONE)
        end_log(v, /* trouble= */ NULL);
    if (file != stdin)
        fclose(file);
    buf_deinit(&text);
    return status;
}

/* A log that is missing altogether is one that was cut off before its first line. */
static void find_missing(struct verifier *v)
{
    for (size_t i = 0; i < v->heads_n; i++) {
        uint32_t at = 0;

        while (at < v->verdicts_n && !ulid_equal(&v->verdicts[at].node, &v->heads[i].node))
            at++;
        if (at < v->verdicts_n)
            continue;
        name_log(v, &v->heads[i].node, bytes_str(ulid_text(&v->heads[i].node).s));
        end_log(v, /* trouble= */ NULL);
    }
}

static int verify_path(struct verifier *v, const char *path, const char *heads)
{
    int status = heads ? read_heads(v, heads) : KITH_DONE;

    v->given_n = v->heads_n;
    if (status == KITH_DONE && heads && !v->given_n)
        return kith_failed("%s has no heads: save them again with `kith audit heads`", heads);
    if (status == KITH_DONE)
        status = is_folder(path) ? verify_folder(v, path) : verify_export(v, path);
    if (status == KITH_DONE && v->mixed)
        find_missing(v);
    if (status == KITH_DONE && !heads)
        kith_tell("without the heads that other hosts hold (`kith audit heads`), a log that was "
                  "%s cannot be detected",
                  v->mixed ? "truncated or rewritten" : "rewritten and signed again");
    return status;
}

static int show(struct kith *k, const struct verifier *v)
{
    (void)view_answer(&k->out, WIRE_AUDIT_VERDICTS,
                      &(struct audit_verdicts){.logs = v->verdicts, .logs_n = v->verdicts_n},
                      kith_style(k, VIEW_LIST));
    int status = kith_print(k);

    for (uint32_t i = 0; status == KITH_DONE && i < v->verdicts_n; i++)
        status = v->verdicts[i].good ? KITH_DONE : KITH_FAILED;
    for (uint32_t i = 0; i < v->verdicts_n && !args_has(&k->args, FLAG_SINCE); i++) {
        if (v->verdicts[i].bad_line) {
            kith_tell("lines after a bad line are not checked: use --since to start later");
            break;
        }
    }
    return status;
}

int kith_audit_verify(struct kith *k)
{
    const char *what = kith_word(k, 0), *heads = kith_word(k, 1);
    struct verifier v = {0};
    struct stat st;
    bool offline =
        what && (heads || strchr(what, '/') || strcmp(what, "-") == 0 || stat(what, &st) == 0);
    int64_t from_ms = ask_wall_ms() - k->args.number[FLAG_SINCE];

    if (args_has(&k->args, FLAG_SINCE) && from_ms > 0)
        v.check.since = audit_time_of(from_ms);
    int status = offline ? verify_path(&v, what, heads) : verify_cluster(&v, k, what);

    if (status == KITH_DONE)
        status = show(k, &v);
    audit_check_deinit(&v.check);
    mem_free(v.heads);
    mem_free(v.verdicts);
    arena_deinit(&v.mem);
    return status;
}
