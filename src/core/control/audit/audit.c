#include "core/control/audit/audit.h"

#include "core/state/journal.h"
#include "lib/base/mem.h"

#include <stdlib.h>

#define LINE_ROW_PREFIX  "audit/line/" /* followed by the line number */
#define LAST_FLUSHED_ROW "audit/filed" /* the last line that was flushed to the files */

struct audit *audit_new(const struct members *members)
{
    struct audit *a = mem_alloc(sizeof(*a));

    a->members = members;
    return a;
}

void audit_free(struct audit *a)
{
    buf_deinit(&a->unflushed);
    buf_deinit(&a->flush_error);
    transfer_log_deinit(&a->transfers);
    peer_heads_deinit(&a->peer_heads);
    keys_wipe(&a->sign_keys, sizeof(a->sign_keys));
    mem_free(a);
}

/* ---- lines ---- */

static void put_line(struct turn *t, uint64_t number, struct bytes line)
{
    struct buf name = {0};

    buf_printf(&name, LINE_ROW_PREFIX "%llu", (unsigned long long)number);
    state_put_local(t->state, buf_bytes(&name), line);
    buf_deinit(&name);
}

void audit_write(struct audit *a, struct turn *t, struct audit_entry entry)
{
    const struct member *self = members_get(a->members, &a->self);
    size_t before = a->unflushed.len;

    entry.wall_ms = t->wall_us / KITH_MS;
    entry.node = a->self;
    if (self && self->row)
        entry.host = self->row->name;
    audit_line_write(&a->unflushed, &a->chain, &entry);
    put_line(t, a->chain.number, bytes_of(a->unflushed.data + before, a->unflushed.len - before));
}

/* Writes a line for an action of the daemon itself. */
static void write_daemon_line(struct audit *a, struct turn *t, const char *verb,
                              struct audit_entry entry)
{
    entry.verb = bytes_str(verb);
    entry.who = bytes_str("kithd");
    entry.result = bytes_str("done");
    audit_write(a, t, entry);
}

bool audit_is_full(const struct audit *a)
{
    return a->unflushed.len >= AUDIT_BACKLOG_MAX;
}

/* ---- settings ---- */

struct audit_settings audit_load_settings(const struct state *state)
{
    struct audit_settings ret = {0};
    struct wire_error err;
    struct row row;

    if (state_get_into(state, TABLE_ID_AUDIT, bytes_str(AUDIT_SETTINGS_KEY), &row))
        (void)audit_settings_decode(&ret, row.value, /* mem= */ NULL, &err);
    if (ret.size_bytes < AUDIT_SIZE_MIN)
        ret.size_bytes = AUDIT_SIZE_DEFAULT;
    if (ret.age_ms < AUDIT_AGE_MIN / KITH_MS)
        ret.age_ms = AUDIT_AGE_DEFAULT / KITH_MS;
    return ret;
}

struct unit {
    uint64_t factor;
    const char *name;
};

/* Prints the amount in the first unit that divides it evenly. The last unit must have a factor of 1. */
static void print_amount(struct buf *out, const char *what, uint64_t amount,
                         const struct unit *unit)
{
    while (amount % unit->factor)
        unit++;
    if (amount)
        buf_printf(out, "%s %llu%s, ", what, (unsigned long long)(amount / unit->factor),
                   unit->name);
}

void audit_print_settings(struct buf *out, uint64_t size_bytes, uint64_t age_ms, bool all)
{
    static const struct unit sizes[] = {
        {1u << 30, "GiB"}, {1u << 20, "MiB"}, {1u << 10, "KiB"}, {1, "B"}};
    static const struct unit ages[] = {
        {86400000, "d"}, {3600000, "h"}, {60000, "m"}, {1000, "s"}, {1, "ms"}};

    print_amount(out, "size", size_bytes, sizes);
    print_amount(out, "age", age_ms, ages);
    buf_str(out, all ? "with --all" : "without --all");
}

static void write_settings(struct audit *a, struct turn *t, const struct audit_settings *settings)
{
    struct buf detail = {0};

    buf_append(&detail, settings->changed_by.data, settings->changed_by.len);
    if (settings->enabled) {
        buf_str(&detail, ": ");
        audit_print_settings(&detail, settings->size_bytes, settings->age_ms, settings->all);
    }
    write_daemon_line(a, t, settings->enabled ? "audit_on" : "audit_off",
                      (struct audit_entry){.detail = buf_bytes(&detail)});
    buf_deinit(&detail);
}

/* Every host logs each change of the settings and its author. On the host that took the request, the request's own
 * line does that. */
static void apply_settings(struct audit *a, struct turn *t, const struct row *row)
{
    struct audit_settings settings = audit_load_settings(t->state);
    bool options_changed = settings.size_bytes != a->settings.size_bytes ||
                           settings.age_ms != a->settings.age_ms || settings.all != a->settings.all;

    if ((settings.enabled != a->settings.enabled || (settings.enabled && options_changed)) &&
        !ulid_equal(&row->origin, &a->self))
        write_settings(a, t, &settings);
    a->settings = settings;
    a->settings.changed_by = (struct bytes){0};
}

/* ---- breaks: logs that have lost lines ---- */

/* Other hosts learn of the break from the head that follows this line. */
static void report_broken_log(struct audit *a, struct turn *t, const struct ulid *node,
                              uint64_t line, const char *what)
{
    const struct member *m = members_get(a->members, node);
    struct ulid_text id = ulid_text(node);
    struct bytes host = m && m->row ? m->row->name : bytes_str(id.s);
    struct arena mem = {0};
    struct bytes object = bytes_str(arena_printf(&mem, "node:" BYTES_FMT, BYTES_ARG(host)));
    const char *text = arena_printf(&mem, "line %llu %s", (unsigned long long)line, what);

    broken_logs_add(&a->broken_logs, &(struct audit_break){*node, t->wall_us / KITH_MS}, 1,
                    t->wall_us);
    effect_log(t->out, LOG_ERROR_,
               "the audit log of " BYTES_FMT " is broken: %s; see `kith audit verify " BYTES_FMT
               "`",
               BYTES_ARG(host), text, BYTES_ARG(host));
    journal_add(t->journal, t->wall_us / KITH_MS, "audit-broken", host, "%s", text);
    write_daemon_line(
        a, t, "audit_broken",
        (struct audit_entry){.objects = &object, .objects_n = 1, .detail = bytes_str(text)});
    arena_deinit(&mem);
}

/* Processes a head row. A host whose data directory was restored from a copy receives its own, newer row. */
static void apply_head_row(struct audit *a, struct turn *t, const struct row *row)
{
    int64_t from_ms = t->wall_us / KITH_MS - (int64_t)a->settings.age_ms;
    struct audit_head_row decoded;
    struct audit_head head;
    struct arena mem = {0};
    struct wire_error err;
    uint64_t lost_line = 0;

    if (row->value.len && audit_head_row_decode(&decoded, row->value, &mem, &err) == 0 &&
        audit_head_read(&head, decoded.signed_head) &&
        bytes_equal(ulid_bytes(&head.node), row->key)) {
        broken_logs_add(&a->broken_logs, decoded.breaks, decoded.breaks_n, t->wall_us);
        if (!ulid_equal(&head.node, &a->self))
            lost_line = peer_heads_record(&a->peer_heads, t, &decoded, &head, from_ms);
        else if (head.chain.number > a->chain.number)
            lost_line = head.chain.number;
    }
    if (lost_line)
        report_broken_log(a, t, &head.node, lost_line,
                          "was signed, and the log continues from an earlier line");
    arena_deinit(&mem);
}

void audit_on_row(struct audit *a, struct turn *t, const struct row *row)
{
    if (row->table == TABLE_ID_AUDIT)
        apply_settings(a, t, row);
    else
        apply_head_row(a, t, row);
}

/* ---- start ---- */

static int compare_line_numbers(const void *a, const void *b)
{
    const struct audit_line *x = a, *y = b;

    return (x->number > y->number) - (x->number < y->number);
}

/* The log continues after the newest line in the state. The files are trusted only if the state has no line, because
 * it was lost. Otherwise anyone who can append to the files could get a line signed. */
static void load_lines(struct audit *a, const struct event_start *start)
{
    struct audit_line *lines = mem_alloc((start->local_rows_n + 1) * sizeof(*lines)), last;
    struct bytes flushed = start->audit_last;
    size_t n = 0;

    for (size_t i = 0; i < start->local_rows_n; i++) {
        if (bytes_equal_str(start->local_rows[i].name, LAST_FLUSHED_ROW))
            flushed = start->local_rows[i].value;
        else if (bytes_starts(start->local_rows[i].name, bytes_str(LINE_ROW_PREFIX)))
            n += audit_line_read(&lines[n], start->local_rows[i].value);
    }
    qsort(lines, n, sizeof(*lines), compare_line_numbers);
    for (size_t i = 0; i < n; i++)
        buf_append(&a->unflushed, lines[i].text.data, lines[i].text.len);
    if (audit_line_read(&last, n ? lines[n - 1].text : flushed)) {
        a->chain = audit_line_chain(&last);
        a->last_head_line = bytes_equal_str(last.verb, AUDIT_VERB_HEAD) ? last.number : 0;
    }
    mem_free(lines);
}

static void load_heads(struct audit *a, const struct turn *t)
{
    struct audit_head_row head;
    struct arena mem = {0};
    struct wire_error err;

    for (struct row row = {0}; state_walk(t->state, TABLE_ID_AUDIT_HEAD, &row);) {
        if (audit_head_row_decode(&head, row.value, &mem, &err) != 0)
            continue;
        broken_logs_add(&a->broken_logs, head.breaks, head.breaks_n, t->wall_us);
        if (bytes_equal(row.key, ulid_bytes(&a->self)))
            a->signed_ms = head.at_ms;
    }
    arena_deinit(&mem);
}

void audit_start(struct audit *a, struct turn *t, const struct event_start *start)
{
    a->self = start->node;
    audit_head_derive_keys(&a->sign_keys, bytes_of(start->sign_secret, sizeof(start->sign_secret)),
                           &a->self);
    a->settings = audit_load_settings(t->state);
    a->settings.changed_by = (struct bytes){0};
    a->flushed_us = t->now_us - AUDIT_FLUSH_INTERVAL;
    load_heads(a, t);
    load_lines(a, start);
    a->line_at_start = a->chain.number;
    peer_heads_start(&a->peer_heads, start);
}

/* ---- heads ---- */

void audit_sign_head(struct audit *a, const struct turn *t, struct buf *out)
{
    if (t->wall_us / KITH_MS > a->signed_ms)
        a->signed_ms = t->wall_us / KITH_MS;
    audit_head_write(out, &a->self, &a->chain, a->signed_ms, &a->sign_keys);
}

static void publish_head(struct audit *a, struct turn *t)
{
    struct buf note = {0}, value = {0};

    audit_sign_head(a, t, &note);
    write_daemon_line(a, t, AUDIT_VERB_HEAD, (struct audit_entry){.note = buf_bytes(&note)});
    audit_head_row_encode(&value, &(struct audit_head_row){.signed_head = buf_bytes(&note),
                                                           .at_ms = a->signed_ms,
                                                           .boot = t->post->boot,
                                                           .resumed_line = a->line_at_start,
                                                           .breaks = a->broken_logs.items,
                                                           .breaks_n = a->broken_logs.count});
    (void)state_put(t->state, TABLE_ID_AUDIT_HEAD, ulid_bytes(&a->self), buf_bytes(&value),
                    /* major= */ 0, /* expires_ms= */ 0);
    a->last_head_line = a->chain.number;
    a->next_sign_us = t->now_us + AUDIT_SIGN_INTERVAL;
    buf_deinit(&note);
    buf_deinit(&value);
}

/* ---- files ---- */

static void request_file_io(struct turn *t, const struct effect_audit *e)
{
    effects_add(t->out, &(struct effect){.kind = EFFECT_AUDIT,
                                         .wait = state_unstored_token(t->state),
                                         .audit = *e});
}

/* While auditing is off, no retention limit applies, so the existing files are kept. */
static void flush_lines(struct audit *a, struct turn *t, uint64_t request, struct bytes query)
{
    struct buf head = {0};

    audit_sign_head(a, t, &head);
    request_file_io(
        t, &(struct effect_audit){.lines = buf_bytes(&a->unflushed),
                                  .head = buf_bytes(&head),
                                  .retain_from = a->first_kept_line,
                                  .size_bytes = a->settings.enabled ? a->settings.size_bytes : 0,
                                  .age_ms = a->settings.enabled ? a->settings.age_ms : 0,
                                  .request = request,
                                  .query = query});
    a->flushes_in_flight++;
    a->flushed_us = t->now_us;
    buf_deinit(&head);
}

void audit_read(struct audit *a, struct turn *t, uint64_t request, struct bytes query)
{
    if (a->unflushed.len && !a->flush_failed)
        flush_lines(a, t, request, query);
    else /* flushes in flight complete before the read */
        effects_add(t->out, &(struct effect){.kind = EFFECT_AUDIT,
                                             .audit = {.request = request, .query = query}});
}

static void drop_flushed_lines(struct audit *a, struct turn *t, uint64_t flushed)
{
    struct bytes rest = buf_bytes(&a->unflushed), kept = rest, text, last = {0};
    struct buf unflushed = {0};
    struct audit_line line;

    while (audit_line_next(&rest, &text) && audit_line_read(&line, text) &&
           line.number <= flushed) {
        put_line(t, line.number, (struct bytes){0});
        last = text;
        kept = rest;
    }
    if (!last.len)
        return;
    state_put_local(t->state, bytes_str(LAST_FLUSHED_ROW), last);
    buf_append(&unflushed, kept.data, kept.len);
    buf_deinit(&a->unflushed);
    a->unflushed = unflushed;
}

/* In the event, `is_write` marks the result of a flush, `written_to` is the last line in the files, and
 * `out_of_sequence` is a line that did not follow the last one there, or 0. */
void audit_on_flush_done(struct audit *a, struct turn *t, const struct event_audited *e)
{
    if (!e->is_write)
        return;
    a->flushes_in_flight--;
    if (e->why.len && !a->flush_failed)
        effect_log(t->out, LOG_ERROR_,
                   "cannot write the files of the audit log: " BYTES_FMT
                   "; its lines wait in the registry, and changes are refused when %u MiB do",
                   BYTES_ARG(e->why), AUDIT_BACKLOG_MAX >> 20);
    else if (!e->why.len && a->flush_failed)
        effect_log(t->out, LOG_INFO_, "the files of the audit log are written again");
    a->flush_failed = e->why.len > 0;
    buf_reset(&a->flush_error);
    buf_append(&a->flush_error, e->why.data, e->why.len);
    drop_flushed_lines(a, t, e->written_to);
    if (e->out_of_sequence)
        report_broken_log(a, t, &a->self, e->out_of_sequence,
                          "does not follow the last one in its files");
    if (e->retain_from <= a->first_kept_line)
        return;
    a->first_kept_line = e->retain_from;
    write_daemon_line(a, t, AUDIT_VERB_ROTATE,
                      (struct audit_entry){.kept_from = a->first_kept_line});
}

/* ---- timers ---- */

static kith_time flush_deadline(const struct audit *a)
{
    kith_time expiry_interval_us =
        kith_time_min(KITH_HOUR, (kith_time)a->settings.age_ms * KITH_MS / 8);

    if (a->flushes_in_flight || (!a->unflushed.len && !(a->settings.enabled && a->chain.number)))
        return KITH_NEVER;
    if (!a->unflushed.len)
        return a->flushed_us + expiry_interval_us; /* files must expire even without new lines */
    return a->unflushed.len >= AUDIT_BATCH_BYTES && !a->flush_failed
               ? 0
               : a->flushed_us + AUDIT_FLUSH_INTERVAL;
}

static kith_time sign_deadline(const struct audit *a)
{
    return a->last_head_line < a->chain.number ? a->next_sign_us : KITH_NEVER;
}

kith_time audit_deadline(const struct audit *a)
{
    if (!a->chain.number && !a->settings.enabled)
        return KITH_NEVER;
    return kith_time_min(
        kith_time_min(flush_deadline(a), sign_deadline(a)),
        kith_time_min(audit_refusals_deadline(&a->refusals), transfer_log_deadline(&a->transfers)));
}

static void write_omitted_refusals(struct audit *a, struct turn *t)
{
    uint64_t count = audit_refusals_take_omitted(&a->refusals, t->now_us);

    if (count && !audit_is_full(a))
        audit_write(a, t,
                    (struct audit_entry){.verb = bytes_str("omitted"),
                                         .result = bytes_str("refused"),
                                         .why = bytes_str("too many for a line each"),
                                         .count = count});
}

void audit_write_transfers(struct audit *a, struct turn *t)
{
    struct audit_entry entry;

    while (transfer_log_pop(&a->transfers, &entry)) {
        if (!audit_is_full(a))
            audit_write(a, t, entry);
    }
}

bool audit_reconcile(struct audit *a, struct turn *t)
{
    if (t->now_us < audit_deadline(a))
        return false;
    if (t->now_us >= audit_refusals_deadline(&a->refusals))
        write_omitted_refusals(a, t);
    if (t->now_us >= transfer_log_deadline(&a->transfers))
        audit_write_transfers(a, t);
    bool signs = t->now_us >= sign_deadline(a);

    if (signs)
        publish_head(a, t);
    if (t->now_us >= flush_deadline(a)) {
        flush_lines(a, t, /* request= */ 0, (struct bytes){0});
        peer_heads_expire(&a->peer_heads, t, t->wall_us / KITH_MS - (int64_t)a->settings.age_ms);
    }
    return signs;
}

/* Flush first. After new lines the flush would have to wait for the disk, and the daemon exits without waiting. */
void audit_stop(struct audit *a, struct turn *t)
{
    if (a->unflushed.len)
        flush_lines(a, t, /* request= */ 0, (struct bytes){0});
    write_omitted_refusals(a, t);
    audit_write_transfers(a, t);
    a->next_sign_us = 0;
}
