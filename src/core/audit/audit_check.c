#include "core/audit/audit_check.h"

#include "lib/base/mem.h"

#define NUMBER(n) ((unsigned long long)(n))

void audit_check_deinit(struct audit_check *c)
{
    mem_free(c->external);
    buf_deinit(&c->why);
}

static bool is_too_early(const struct audit_check *c, struct bytes time)
{
    return bytes_compare(time, bytes_str(c->since.s)) < 0;
}

void audit_check_add_head(struct audit_check *c, const struct audit_head *head)
{
    if (is_too_early(c, bytes_str(head->time.s)))
        return;
    uint32_t at = c->external_n++;

    c->external = mem_grow(c->external, c->external_n, sizeof(*c->external));
    for (; at > 0 && c->external[at - 1].chain.number > head->chain.number; at--)
        c->external[at] = c->external[at - 1];
    c->external[at] = *head;
}

__attribute__((format(printf, 3, 4))) static void
report_bad_line(struct audit_check *c, uint64_t line, const char *format, ...)
{
    va_list args;

    if (c->bad_line)
        return;
    c->bad_line = line;
    buf_printf(&c->why, "line %llu ", NUMBER(line));
    va_start(args, format);
    buf_vprintf(&c->why, format, args);
    va_end(args);
}

static bool is_same_key32(const struct key32 *a, const struct key32 *b)
{
    return bytes_equal(bytes_of(a->b, sizeof(a->b)), bytes_of(b->b, sizeof(b->b)));
}

/* Reports a break in the hash chain before the last line, if there is one. Either that line's `prev` or the line
 * before it was changed. `hash` decides which: it is the last line's hash according to a head or the next line, or
 * NULL if unknown. */
static void report_chain_break(struct audit_check *c, const struct key32 *hash)
{
    if (c->broken)
        report_bad_line(c, c->end.number - !(hash && is_same_key32(hash, &c->repaired_hash)),
                        "was changed");
}

/* ---- heads ---- */

static uint64_t line_after(const struct audit_check *c, uint64_t number)
{
    return number < c->first_line ? c->first_line : number + 1;
}

static void check_head_order(struct audit_check *c, const struct audit_head *head)
{
    bool earlier = bytes_compare(bytes_str(head->time.s), bytes_str(c->latest.time.s)) < 0;

    if (c->heads && !is_same_key32(&head->key, &c->latest.key))
        report_bad_line(
            c, c->signed_to < head->chain.number ? line_after(c, c->signed_to) : c->latest_from,
            "is in doubt: the heads of this log were signed with two different keys");
    else if (earlier && head->chain.number > c->latest.chain.number)
        report_bad_line(c, c->latest_from,
                        "was signed again at %s, after line %llu had been signed at %s",
                        c->latest.time.s, NUMBER(head->chain.number), head->time.s);
    if (head->chain.number > c->signed_to)
        c->latest_from = line_after(c, c->signed_to);
    if (!earlier)
        c->latest = *head;
    c->signed_to = head->chain.number;
    c->heads++;
}

/* Checks a head that signs the last line read. The lines up to `good` are known to be unchanged. */
static void check_head(struct audit_check *c, const struct audit_head *head, uint64_t good)
{
    report_chain_break(c, &head->chain.hash);
    if (is_same_key32(&head->chain.hash, &c->end.hash))
        check_head_order(c, head);
    else if (is_same_key32(&head->chain.prev, &c->end.prev))
        report_bad_line(c, c->end.number, "was changed");
    else
        report_bad_line(
            c, line_after(c, good),
            "or a later one was changed, and the log was rewritten from there: it does not match "
            "the head of line %llu that was signed at %s",
            NUMBER(head->chain.number), head->time.s);
}

static void check_external_heads(struct audit_check *c)
{
    uint64_t good = c->external_to;

    for (; c->next_external < c->external_n &&
           c->external[c->next_external].chain.number <= c->end.number;
         c->next_external++) {
        if (c->external[c->next_external].chain.number < c->end.number)
            continue; /* signs a line that is no longer retained */
        check_head(c, &c->external[c->next_external], good);
        c->external_to = c->end.number;
    }
}

static void check_head_line(struct audit_check *c, const struct audit_line *line)
{
    struct audit_head head;
    struct buf note = {0};

    audit_line_get_note(&note, line);
    if (!audit_head_read(&head, buf_bytes(&note)) ||
        !bytes_equal_str(line->node, ulid_text(&head.node).s))
        report_bad_line(c, line->number, "was changed: it has no head with a valid signature");
    else if (head.chain.number != c->end.number)
        report_bad_line(
            c, head.chain.number < c->end.number ? line_after(c, c->signed_to) : line->number,
            "is in doubt: line %llu has the head of line %llu, so lines were added or removed",
            NUMBER(line->number), NUMBER(head.chain.number));
    else
        check_head(c, &head, c->signed_to);
    buf_deinit(&note);
}

/* ---- lines ---- */

static void check_first_line(struct audit_check *c, const struct audit_line *line)
{
    c->first_line = line->number;
    if (c->unreadable)
        report_bad_line(c, line->number > c->unreadable ? line->number - c->unreadable : 1,
                        "was changed: it cannot be read");
    else if ((line->number == 1) != key32_is_zero(&line->prev))
        report_bad_line(c, 1, "was changed");
}

static void check_next_line(struct audit_check *c, const struct audit_line *line)
{
    uint64_t expected = c->end.number + 1;
    bool follows = is_same_key32(&line->prev, &c->end.hash);

    report_chain_break(c, &line->prev);
    if (line->number != expected && follows)
        report_bad_line(c, expected, "was changed: it has the number %llu", NUMBER(line->number));
    else if (line->number != expected)
        report_bad_line(c, expected, "is missing: line %llu is in its place", NUMBER(line->number));
    c->broken = !follows;
    if (c->broken)
        c->repaired_hash = audit_line_rehash(line, &c->end.hash);
    else if (!c->bad_line && bytes_equal_str(line->verb, AUDIT_VERB_HEAD))
        check_head_line(c, line);
}

/* Skips the leading lines that are older than `since`. Returns false if the line must be checked. */
static bool skip_early_line(struct audit_check *c, struct bytes text)
{
    struct audit_line line;

    if (!c->since.s[0] || (c->first_line && !c->skipping))
        return false;
    if (!audit_line_read(&line, text))
        return true; /* if the line was in the checked range, the next one will break the chain */
    c->skipping = is_too_early(c, line.time);
    if (c->skipping) {
        c->skipped = true;
        c->first_line = line.number;
        c->end = audit_line_chain(&line);
    }
    return c->skipping;
}

void audit_check_line(struct audit_check *c, struct bytes text)
{
    struct audit_line line;

    if (c->bad_line || skip_early_line(c, text))
        return;
    if (!audit_line_read(&line, text)) {
        c->unreadable++;
        report_chain_break(c, /* hash= */ NULL);
        if (c->first_line)
            report_bad_line(c, c->end.number + 1, "was changed: it cannot be read");
        return;
    }
    if (c->first_line)
        check_next_line(c, &line);
    else
        check_first_line(c, &line);
    if (c->bad_line)
        return;
    c->end = audit_line_chain(&line);
    if (bytes_equal_str(line.verb, AUDIT_VERB_ROTATE))
        c->kept_from = audit_line_get_number(&line, "kept_from");
    check_external_heads(c);
}

void audit_check_end(struct audit_check *c)
{
    uint64_t expected = c->kept_from ? c->kept_from : 1;

    if (c->skipping)
        check_external_heads(c);
    report_chain_break(c, /* hash= */ NULL);
    if (!c->first_line && c->unreadable)
        report_bad_line(c, 1, "was changed: it cannot be read");
    if (c->next_external < c->external_n)
        report_bad_line(c, c->end.number + 1,
                        "is missing: the log was truncated, because line %llu was signed at %s",
                        NUMBER(c->external[c->external_n - 1].chain.number),
                        c->external[c->external_n - 1].time.s);
    if (c->first_line > expected && !c->skipped)
        report_bad_line(
            c, expected,
            "is missing: the log begins with line %llu, and no rotation removed the earlier lines",
            NUMBER(c->first_line));
}
