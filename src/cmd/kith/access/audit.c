#include "cmd/kith/access/audit.h"

#include "client/admin/audit_logs.h"
#include "client/admin/audit_summary.h"
#include "client/admin/audit_verify.h"
#include "formats/spec/units.h"
#include "formats/view/audit_fields.h"
#include "formats/view/term_escape.h"
#include "formats/view/view_logs.h"
#include "lib/base/mem.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEFAULT_LINES 100u    /* without -n or --since */
#define MAX_LINES     100000u /* all lines are held in memory */

static int read_filters(const struct kith *k, struct get_audit *ret)
{
    const char *who = k->args.text[FLAG_WHO], *object = k->args.text[FLAG_OBJECT];
    int64_t now_ms = clock_wall_us() / KITH_MS, ago_ms = k->args.number[FLAG_SINCE];
    struct wire_error err;

    ret->caller = bytes_str(who ? who : "");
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

/* Reads the logs of the chosen hosts, with --who, --object and --since. */
static int read_logs(struct kith *k, const struct audit_hosts *hosts, struct get_audit query,
                     audit_consumer *consume, void *arg, uint32_t *ret_missing)
{
    int status = read_filters(k, &query);

    return status ? status : audit_logs_read_all(&k->conn, hosts, query, consume, arg, ret_missing);
}

/* ---- heads: the signed latest hashes of the logs' hash chains ---- */

int kith_audit_heads(struct kith *k)
{
    struct audit_hosts hosts;
    struct buf notes = {0};
    uint32_t unresponsive = 0;
    int status = audit_logs_list_hosts(&hosts, &k->conn, kith_word(k, 0));

    for (uint32_t i = 0; status == KITH_DONE && i < hosts.count; i++) {
        buf_reset(&notes);
        if (hosts.items[i].chosen)
            unresponsive += audit_logs_read_heads(&notes, &k->conn, &hosts, i);
        term_escape_lines(&k->out, buf_bytes(&notes));
        arena_reset(&k->mem);
        status = kith_print(k);
    }
    buf_deinit(&notes);
    mem_free(hosts.items);
    return status || !unresponsive ? status : KITH_FAILED;
}

/* ---- the newest lines of all hosts ---- */

static int print_newest(struct kith *k, struct audit_newest *n, bool on)
{
    json_t *array = json_array();
    size_t bad = 0;

    audit_newest_finish(n);
    for (size_t i = n->count; i-- > 0;)
        bad += audit_lines_parse(array, n->lines[i].text);
    audit_lines_print(&k->out, array, kith_style(k, VIEW_LIST));
    json_decref(array);
    int status = kith_print(k);

    if (bad)
        kith_progress("%zu damaged lines were omitted: see `kith audit verify`", bad);
    if (n->more && !args_has(&k->args, FLAG_LIMIT))
        kith_progress("showing the newest %zu lines: %s`kith audit export` prints all", n->count,
                      n->count < MAX_LINES ? "-n or --since shows more, and " : "");
    if (!on)
        kith_progress("the audit log is off, so nothing is recorded: `kith audit on` turns it on");
    return status;
}

int kith_audit(struct kith *k)
{
    int64_t limit = args_has(&k->args, FLAG_LIMIT)   ? k->args.number[FLAG_LIMIT]
                    : args_has(&k->args, FLAG_SINCE) ? MAX_LINES
                                                     : DEFAULT_LINES;
    struct audit_newest n = {.wanted = (size_t)limit};
    struct audit_hosts hosts;
    uint32_t missing = 0;

    if (limit < 1 || limit > MAX_LINES)
        return kith_usage(k, "-n: expected 1 to %u lines; `kith audit export` prints all",
                          MAX_LINES);
    int status = audit_logs_list_hosts(&hosts, &k->conn, kith_word(k, 0));

    if (status == KITH_DONE)
        status = read_logs(k, &hosts, (struct get_audit){.tail_lines = (uint32_t)limit + 1},
                           audit_newest_add, &n, &missing);
    if (status == KITH_DONE)
        status = print_newest(k, &n, hosts.enabled);
    audit_newest_deinit(&n);
    mem_free(hosts.items);
    return status || !missing ? status : KITH_FAILED;
}

/* ---- export ---- */

struct exporter {
    struct kith *k;
    bool unfiltered; /* so each host's line numbers must be consecutive */
    struct audit_gaps gaps;
};

static int print_lines(void *arg, struct bytes lines)
{
    struct exporter *e = arg;
    struct kith *k = e->k;

    if (e->unfiltered)
        (void)audit_gaps_add(&e->gaps, lines);
    view_log_put(&k->out, STDOUT_FILENO, lines);
    return kith_print(k);
}

int kith_audit_export(struct kith *k)
{
    struct exporter e = {.k = k,
                         .unfiltered = !args_has(&k->args, FLAG_WHO) &&
                                       !args_has(&k->args, FLAG_OBJECT) &&
                                       !args_has(&k->args, FLAG_SINCE)};
    struct audit_hosts hosts;
    uint32_t missing = 0;
    int status = audit_logs_list_hosts(&hosts, &k->conn, kith_word(k, 0));

    if (status == KITH_DONE)
        status = read_logs(k, &hosts, (struct get_audit){.part = AUDIT_PART_ALL}, print_lines, &e,
                           &missing);
    mem_free(hosts.items);
    return status || !(missing + e.gaps.count) ? status : KITH_FAILED;
}

/* ---- residency ---- */

int kith_audit_residency(struct kith *k)
{
    struct audit_transfers *transfers = audit_transfers_new();
    struct audit_hosts hosts;
    uint32_t missing = 0;
    int status = audit_logs_list_hosts(&hosts, &k->conn, /* only= */ NULL);

    k->args.text[FLAG_WHO] = kith_word(k, 0); /* in residency lines, `who` is the cluster */
    if (status == KITH_DONE)
        status = read_logs(k, &hosts, (struct get_audit){.part = AUDIT_PART_RESIDENCY},
                           audit_transfers_add, transfers, &missing);
    if (status == KITH_DONE) {
        struct residency_report report = audit_transfers_report(transfers);

        (void)view_response(&k->out, WIRE_RESIDENCY_REPORT, &report, kith_style(k, VIEW_LIST));
        status = kith_print(k);
    }
    if (status == KITH_DONE && !hosts.enabled)
        kith_progress(
            "the audit log is off, so transfers between clusters are not counted: `kith audit "
            "on` turns it on");
    audit_transfers_free(transfers);
    mem_free(hosts.items);
    return status || !missing ? status : KITH_FAILED;
}

/* ---- verify ---- */

static int show_verdicts(struct kith *k, const struct audit_verifier *v)
{
    (void)view_response(&k->out, WIRE_AUDIT_VERDICTS,
                        &(struct audit_verdicts){.logs = v->verdicts, .logs_n = v->verdicts_n},
                        kith_style(k, VIEW_LIST));
    int status = kith_print(k);

    for (uint32_t i = 0; status == KITH_DONE && i < v->verdicts_n; i++)
        status = v->verdicts[i].valid ? KITH_DONE : KITH_FAILED;
    for (uint32_t i = 0; i < v->verdicts_n && !args_has(&k->args, FLAG_SINCE); i++) {
        if (v->verdicts[i].bad_line) {
            kith_progress("lines after a bad line are not checked: use --since to start later");
            break;
        }
    }
    return status;
}

int kith_audit_verify(struct kith *k)
{
    const char *target = kith_word(k, 0), *heads = kith_word(k, 1);
    struct audit_verifier v = {0};
    struct stat st;
    bool offline = target && (heads || strchr(target, '/') || strcmp(target, "-") == 0 ||
                              stat(target, &st) == 0);
    int64_t from_ms = clock_wall_us() / KITH_MS - k->args.number[FLAG_SINCE];

    if (args_has(&k->args, FLAG_SINCE) && from_ms > 0)
        v.check.since = audit_time_of(from_ms);
    int status =
        offline ? audit_verify_path(&v, target, heads) : audit_verify_cluster(&v, &k->conn, target);

    if (status == KITH_DONE)
        status = show_verdicts(k, &v);
    audit_verifier_deinit(&v);
    return status;
}

/* ---- settings ---- */

static int put_settings(struct kith *k, struct put_audit_settings request)
{
    int status = cli_parse_ack(k, &request.ack);

    return status ? status
                  : cli_request_show(k, WIRE_PUT_AUDIT_SETTINGS, &request, WIRE_DONE, VIEW_LIST);
}

int kith_audit_on(struct kith *k)
{
    struct put_audit_settings request = {.enabled = true,
                                         .all = args_has(&k->args, FLAG_ALL),
                                         .age_ms = (uint64_t)k->args.number[FLAG_AGE]};
    const char *size = k->args.text[FLAG_SIZE];

    if (size && (units_parse_size(bytes_str(size), &request.size_bytes) || !request.size_bytes))
        return kith_usage(
            k, "--size %s: expected the size to keep per host, such as 500MiB or 2GiB", size);
    if (args_has(&k->args, FLAG_AGE) && !request.age_ms)
        return kith_usage(k, "--age: expected a retention period, such as 400d");
    return put_settings(k, request);
}

int kith_audit_off(struct kith *k)
{
    return put_settings(k, (struct put_audit_settings){.enabled = false});
}

int kith_audit_status(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_AUDIT_SETTINGS, &(struct get_audit_settings){0},
                            WIRE_AUDIT_SETTINGS, VIEW_ONE);
}
