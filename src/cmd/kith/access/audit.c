/* `kith audit`, and the verbs that turn it on and off and export it. */
#include "cmd/kith/access/audit.h"

#include "audit/audit_line.h"
#include "auth/authority.h"
#include "base/mem.h"
#include "spec/units.h"
#include "view/audit_fields.h"
#include "view/safe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SHOWN      100u    /* lines, unless more are asked for */
#define SHOWN_MAX  100000u /* all of them are in memory */
#define PATIENT_MS 12000   /* the peer gives a silent host up before then, and says so */

/* ---- hosts ---- */

static bool is_called(const struct member_info *m, const char *name)
{
    struct ulid id;

    return bytes_equal_str(m->name, name) ||
           (ulid_parse(&id, bytes_str(name)) == 0 && ulid_equal(&id, &m->id));
}

static void warn_of_unseen(struct kith *k)
{
    struct ask_may question = {.need = {ACCESS_RIGHT_SEE, authority_all(OBJECT_KIND_NODE)}};
    struct ask a = ask_once(k, WIRE_ASK_MAY, &question, ASK_TIMEOUT_MS);

    if (a.result == KITH_CLIENT_OK && a.kind == WIRE_MAY_TOLD &&
        !((const struct may_told *)a.answer)->allowed)
        kith_tell("your roles lack `see` on node:*, so hosts that you may not see are omitted, "
                  "with their logs and the heads that they hold");
}

int audit_hosts_ask(struct audit_hosts *ret, struct kith *k, const char *only)
{
    int status;
    const struct audit_settings *settings = ask(
        k, WIRE_GET_AUDIT_SETTINGS, &(struct get_audit_settings){0}, WIRE_AUDIT_SETTINGS, &status);
    const struct member_list *list =
        settings ? ask(k, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status)
                 : NULL;
    bool found = false;

    *ret = (struct audit_hosts){0};
    if (!list)
        return status;
    ret->on = settings->on;
    ret->items = mem_alloc((list->members_n + 1) * sizeof(*ret->items));
    for (; ret->count < list->members_n; ret->count++) {
        const struct member_info *m = &list->members[ret->count];
        struct audit_host *host = &ret->items[ret->count];

        *host = (struct audit_host){.id = m->id,
                                    .alive = m->state == MEMBER_STATE_ALIVE ||
                                             m->state == MEMBER_STATE_SUSPECT,
                                    .chosen = !only || is_called(m, only)};
        snprintf(host->name, sizeof(host->name), BYTES_FMT, BYTES_ARG(m->name));
        found = found || host->chosen;
    }
    if (!ret->count)
        return kith_failed("you may not see any host, so no log can be read: your roles need "
                           "`see` on node:* in addition to `read` on access");
    warn_of_unseen(k);
    return found
               ? KITH_DONE
               : kith_failed("\"%s\" is neither a host nor a command: see `kith members` and `kith "
                             "help audit`",
                             only);
}

/* NULL: *why says why not. */
static const void *ask_host(struct kith *k, enum wire_kind kind, const void *question,
                            enum wire_kind expected, struct buf *why)
{
    struct ask a = ask_once(k, kind, question, ask_timeout_ms(k, PATIENT_MS));
    const struct failed *failed = a.answer;

    if (a.result == KITH_CLIENT_OK && a.kind == expected)
        return a.answer;
    if (a.result == KITH_CLIENT_OK && a.kind == WIRE_FAILED)
        buf_append(why, failed->text.data, failed->text.len);
    else
        buf_str(why, "no response");
    return NULL;
}

int audit_read_host(struct kith *k, const struct audit_host *host, struct get_audit question,
                    audit_taker *take, void *arg, struct buf *why)
{
    struct ulid_text id = ulid_text(&host->id);
    uint32_t wanted = question.newest;
    int status = KITH_DONE;

    question.node = bytes_str(id.s);
    if (!host->alive) {
        buf_str(why, "it is not alive");
        return KITH_FAILED;
    }
    do {
        const struct audit_page *page =
            ask_host(k, WIRE_GET_AUDIT, &question, WIRE_AUDIT_PAGE, why);

        if (!page)
            return KITH_FAILED;
        status = take(arg, page->lines);
        for (struct bytes rest = page->lines, line;
             question.newest && audit_line_next(&rest, &line);)
            question.newest--;
        question.file = wanted && !question.newest ? 0 : page->file;
        question.offset = page->offset;
        if (!question.file && page->behind.len)
            buf_printf(why, "its newest lines cannot be written to its files (" BYTES_FMT ")",
                       BYTES_ARG(page->behind));
        arena_reset(&k->mem);
    } while (status == KITH_DONE && question.file);
    return why->len ? KITH_FAILED : status;
}

static int read_filters(const struct kith *k, struct get_audit *ret)
{
    const char *who = k->args.text[FLAG_WHO], *object = k->args.text[FLAG_OBJECT];
    int64_t now_ms = ask_wall_ms(), ago_ms = k->args.number[FLAG_SINCE];
    struct wire_error err;

    ret->who = bytes_str(who ? who : "");
    ret->object = bytes_str(object ? object : "");
    if (args_has(&k->args, FLAG_SINCE))
        ret->since_ms = ago_ms < now_ms ? now_ms - ago_ms : 1;
    if ((who && !*who) || (object && !*object))
        return kith_usage(k, "--%s is empty: give a name, or omit the flag",
                          who && !*who ? "who" : "object");
    if (ret->object.len > 1 && memchr(ret->object.data, '*', ret->object.len - 1))
        return kith_usage(k, "--object: * is only allowed at the end, to match a prefix");
    if (wire_check(&get_audit_struct, ret, &err) != 0)
        return kith_usage(k, "--%s: %s", err.field, err.why);
    if (ret->part == AUDIT_PART_ALL && (who || object || ret->since_ms))
        ret->part = AUDIT_PART_DECISIONS;
    return KITH_DONE;
}

int audit_read_all(struct kith *k, const struct audit_hosts *hosts, struct get_audit question,
                   audit_taker *take, void *arg, uint32_t *ret_missing)
{
    int status = read_filters(k, &question);
    struct buf why = {0};

    *ret_missing = 0;
    for (uint32_t i = 0; status == KITH_DONE && i < hosts->count; i++) {
        const struct audit_host *host = &hosts->items[i];

        buf_reset(&why);
        if (host->chosen)
            status = audit_read_host(k, host, question, take, arg, &why);
        if (!why.len)
            continue;
        (void)kith_failed("lines of the host %s may be missing: %s", host->name, buf_cstr(&why));
        ++*ret_missing;
        status = KITH_DONE;
    }
    buf_deinit(&why);
    return status;
}

/* ---- heads ---- */

static bool ask_holder(struct buf *out, struct kith *k, const struct audit_host *holder,
                       const struct audit_host *of)
{
    struct ulid_text node = ulid_text(&holder->id), log = ulid_text(&of->id);
    struct get_audit_heads question = {.node = bytes_str(node.s), .of = bytes_str(log.s)};
    struct buf why = {0};
    const struct audit_heads *heads =
        ask_host(k, WIRE_GET_AUDIT_HEADS, &question, WIRE_AUDIT_HEADS, &why);

    for (uint32_t i = 0; heads && i < heads->notes_n; i++) {
        struct bytes note = heads->notes[i];

        if (!out->len || !memmem(out->data, out->len, note.data, note.len))
            buf_append(out, note.data, note.len);
    }
    if (!heads)
        kith_tell("%s did not report which heads it holds for the log of %s: %s", holder->name,
                  of->name, buf_cstr(&why));
    buf_deinit(&why);
    return heads != NULL;
}

uint32_t audit_ask_heads(struct buf *out, struct kith *k, const struct audit_hosts *hosts,
                         uint32_t of)
{
    uint32_t silent = 0, witnesses = 0;

    for (uint32_t i = 0; i < hosts->count && witnesses < AUDIT_WITNESSES; i++) {
        const struct audit_host *holder = &hosts->items[(of + i) % hosts->count];

        if (!holder->alive)
            continue;
        silent += !ask_holder(out, k, holder, &hosts->items[of]);
        witnesses += i > 0;
    }
    return silent;
}

int kith_audit_heads(struct kith *k)
{
    struct audit_hosts hosts;
    struct buf notes = {0};
    uint32_t silent = 0;
    int status = audit_hosts_ask(&hosts, k, kith_word(k, 0));

    for (uint32_t i = 0; status == KITH_DONE && i < hosts.count; i++) {
        buf_reset(&notes);
        if (hosts.items[i].chosen)
            silent += audit_ask_heads(&notes, k, &hosts, i);
        safe_lines(&k->out, buf_bytes(&notes));
        arena_reset(&k->mem);
        status = kith_print(k);
    }
    buf_deinit(&notes);
    mem_free(hosts.items);
    return status || !silent ? status : KITH_FAILED;
}

/* ---- the newest lines of all hosts ---- */

struct newest {
    struct audit_line *lines; /* each has its own memory */
    size_t count, room, wanted;
    bool more; /* there are older ones */
};

static int newer_first(const void *a, const void *b)
{
    const struct audit_line *x = a, *y = b;
    int order = bytes_compare(y->time, x->time);

    order = order ? order : bytes_compare(y->node, x->node);
    return order ? order : (y->number > x->number) - (y->number < x->number);
}

static void keep_newest(struct newest *n, size_t most)
{
    if (n->count > 1)
        qsort(n->lines, n->count, sizeof(*n->lines), newer_first);
    n->more = n->more || n->count > most;
    while (n->count > most)
        mem_free((void *)(uintptr_t)n->lines[--n->count].text.data);
}

static int take_newest(void *arg, struct bytes lines)
{
    struct newest *n = arg;
    struct audit_line read;

    for (struct bytes line; audit_line_next(&lines, &line);) {
        if (!audit_line_read(&read, line))
            continue;
        if (n->count == n->room)
            n->lines = mem_grow(n->lines, n->room = 2 * n->room + 64, sizeof(*n->lines));
        (void)audit_line_read(&n->lines[n->count++],
                              bytes_of(mem_copy(line.data, line.len), line.len));
    }
    if (n->count > 2 * n->wanted)
        keep_newest(n, n->wanted);
    return KITH_DONE;
}

static int print_newest(struct kith *k, struct newest *n, bool on)
{
    json_t *array = json_array();
    size_t bad = 0;

    keep_newest(n, n->wanted);
    for (size_t i = n->count; i-- > 0;)
        bad += audit_lines_parse(array, n->lines[i].text);
    audit_lines_print(&k->out, array, kith_style(k, VIEW_LIST));
    json_decref(array);
    int status = kith_print(k);

    if (bad)
        kith_tell("%zu damaged lines were omitted: see `kith audit verify`", bad);
    if (n->more && !args_has(&k->args, FLAG_LIMIT))
        kith_tell("showing the newest %zu lines: %s`kith audit export` prints all", n->count,
                  n->count < SHOWN_MAX ? "-n or --since shows more, and " : "");
    if (!on)
        kith_tell("the audit log is off, so nothing is recorded: `kith audit on` turns it on");
    return status;
}

int kith_audit(struct kith *k)
{
    int64_t limit = args_has(&k->args, FLAG_LIMIT)   ? k->args.number[FLAG_LIMIT]
                    : args_has(&k->args, FLAG_SINCE) ? SHOWN_MAX
                                                     : SHOWN;
    struct newest n = {.wanted = (size_t)limit};
    struct audit_hosts hosts;
    uint32_t missing = 0;

    if (limit < 1 || limit > SHOWN_MAX)
        return kith_usage(k, "-n: expected 1 to %u lines; `kith audit export` prints all",
                          SHOWN_MAX);
    int status = audit_hosts_ask(&hosts, k, kith_word(k, 0));

    if (status == KITH_DONE)
        status = audit_read_all(k, &hosts, (struct get_audit){.newest = (uint32_t)limit + 1},
                                take_newest, &n, &missing);
    if (status == KITH_DONE)
        status = print_newest(k, &n, hosts.on);
    keep_newest(&n, 0);
    mem_free(n.lines);
    mem_free(hosts.items);
    return status || !missing ? status : KITH_FAILED;
}

/* ---- export ---- */

struct export
{
    struct kith *k;
    bool whole; /* nothing is filtered out, so the numbers of a host's lines follow each other */
    struct ulid node; /* of the last line, */
    uint64_t number;  /* and its number */
    uint32_t gaps;
};

static void find_gaps(struct export *e, struct bytes lines)
{
    struct audit_line line;
    struct ulid node;

    for (struct bytes text; audit_line_next(&lines, &text);) {
        if (!audit_line_read(&line, text) || ulid_parse(&node, line.node) != 0)
            continue;
        if (ulid_equal(&node, &e->node) && line.number != e->number + 1 && !e->gaps++)
            (void)kith_failed("in the log of " BYTES_FMT
                              " line %llu follows line %llu: see `kith audit verify`",
                              BYTES_ARG(audit_line_text(&line, "host")),
                              (unsigned long long)line.number, (unsigned long long)e->number);
        e->node = node;
        e->number = line.number;
    }
}

static int print_lines(void *arg, struct bytes lines)
{
    struct export *e = arg;
    struct kith *k = e->k;

    if (e->whole)
        find_gaps(e, lines);
    if (isatty(STDOUT_FILENO))
        safe_lines(&k->out, lines);
    else
        buf_append(&k->out, lines.data, lines.len);
    return kith_print(k);
}

int kith_audit_export(struct kith *k)
{
    struct export e = {.k = k,
                       .whole = !args_has(&k->args, FLAG_WHO) && !args_has(&k->args, FLAG_OBJECT) &&
                                !args_has(&k->args, FLAG_SINCE)};
    struct audit_hosts hosts;
    uint32_t missing = 0;
    int status = audit_hosts_ask(&hosts, k, kith_word(k, 0));

    if (status == KITH_DONE)
        status = audit_read_all(k, &hosts, (struct get_audit){.part = AUDIT_PART_ALL}, print_lines,
                                &e, &missing);
    mem_free(hosts.items);
    return status || !(missing + e.gaps) ? status : KITH_FAILED;
}

/* ---- settings ---- */

static int put_settings(struct kith *k, struct put_audit_settings request)
{
    int status = ask_ack(k, &request.ack);

    return status ? status
                  : ask_and_show(k, WIRE_PUT_AUDIT_SETTINGS, &request, WIRE_DONE, VIEW_LIST);
}

int kith_audit_on(struct kith *k)
{
    struct put_audit_settings request = {.on = true,
                                         .all = args_has(&k->args, FLAG_ALL),
                                         .age_ms = (uint64_t)k->args.number[FLAG_AGE]};
    const char *size = k->args.text[FLAG_SIZE];

    if (size && (units_size_bytes(bytes_str(size), &request.size_bytes) || !request.size_bytes))
        return kith_usage(
            k, "--size %s: expected the size to keep per host, such as 500MiB or 2GiB", size);
    if (args_has(&k->args, FLAG_AGE) && !request.age_ms)
        return kith_usage(k, "--age: expected a retention period, such as 400d");
    return put_settings(k, request);
}

int kith_audit_off(struct kith *k)
{
    return put_settings(k, (struct put_audit_settings){.on = false});
}

int kith_audit_status(struct kith *k)
{
    return ask_and_show(k, WIRE_GET_AUDIT_SETTINGS, &(struct get_audit_settings){0},
                        WIRE_AUDIT_SETTINGS, VIEW_ONE);
}
