#include "core/audit/audit_check.h"

#include "lib/base/mem.h"

#define NUMBER(n) ((unsigned long long)(n))

void audit_check_deinit(struct audit_check *c)
{
    mem_free(c->held);
    buf_deinit(&c->why);
}

static bool is_too_early(const struct audit_check *c, struct bytes time)
{
    return bytes_compare(time, bytes_str(c->since.s)) < 0;
}

void audit_check_hold(struct audit_check *c, const struct audit_head *head)
{
    if (is_too_early(c, bytes_str(head->time.s)))
        return;
    uint32_t at = c->held_n++;

    c->held = mem_grow(c->held, c->held_n, sizeof(*c->held));
    for (; at > 0 && c->held[at - 1].of.number > head->of.number; at--)
        c->held[at] = c->held[at - 1];
    c->held[at] = *head;
}

__attribute__((format(printf, 3, 4))) static void blame(struct audit_check *c, uint64_t line,
                                                        const char *format, ...)
{
    va_list args;

    if (c->bad)
        return;
    c->bad = line;
    buf_printf(&c->why, "line %llu ", NUMBER(line));
    va_start(args, format);
    buf_vprintf(&c->why, format, args);
    va_end(args);
}

static bool same(const struct key32 *a, const struct key32 *b)
{
    return bytes_equal(bytes_of(a->b, sizeof(a->b)), bytes_of(b->b, sizeof(b->b)));
}

/* Reports a break in the hash chain before the last line, if there is one. Either that line's `prev` or the line
 * before it was changed. `hash` decides which: it is the last line's hash according to a head or the next line, or
 * NULL if unknown. */
static void blame_break(struct audit_check *c, const struct key32 *hash)
{
    if (c->broken)
        blame(c, c->end.number - !(hash && same(hash, &c->mended)), "was changed");
}

/* ---- heads ---- */

static uint64_t line_after(const struct audit_check *c, uint64_t number)
{
    return number < c->first ? c->first : number + 1;
}

static void check_order(struct audit_check *c, const struct audit_head *head)
{
    bool earlier = bytes_compare(bytes_str(head->time.s), bytes_str(c->latest.time.s)) < 0;

    if (c->heads && !same(&head->key, &c->latest.key))
        blame(c, c->signed_to < head->of.number ? line_after(c, c->signed_to) : c->latest_from,
              "is in doubt: the heads of this log were signed with two different keys");
    else if (earlier && head->of.number > c->latest.of.number)
        blame(c, c->latest_from, "was signed again at %s, after line %llu had been signed at %s",
              c->latest.time.s, NUMBER(head->of.number), head->time.s);
    if (head->of.number > c->signed_to)
        c->latest_from = line_after(c, c->signed_to);
    if (!earlier)
        c->latest = *head;
    c->signed_to = head->of.number;
    c->heads++;
}

/* Checks a head that signs the last line read. The lines up to `good` are known to be unchanged. */
static void check_head(struct audit_check *c, const struct audit_head *head, uint64_t good)
{
    blame_break(c, &head->of.hash);
    if (same(&head->of.hash, &c->end.hash))
        check_order(c, head);
    else if (same(&head->of.prev, &c->end.prev))
        blame(c, c->end.number, "was changed");
    else
        blame(c, line_after(c, good),
              "or a later one was changed, and the log was rewritten from there: it does not match "
              "the head of line %llu that was signed at %s",
              NUMBER(head->of.number), head->time.s);
}

static void check_held(struct audit_check *c)
{
    uint64_t good = c->held_to;

    for (; c->held_at < c->held_n && c->held[c->held_at].of.number <= c->end.number; c->held_at++) {
        if (c->held[c->held_at].of.number < c->end.number)
            continue; /* signs a line that is no longer retained */
        check_head(c, &c->held[c->held_at], good);
        c->held_to = c->end.number;
    }
}

static void check_head_line(struct audit_check *c, const struct audit_line *line)
{
    struct audit_head head;
    struct buf note = {0};

    audit_line_note(&note, line);
    if (!audit_head_read(&head, buf_bytes(&note)) ||
        !bytes_equal_str(line->node, ulid_text(&head.node).s))
        blame(c, line->number, "was changed: it has no head with a valid signature");
    else if (head.of.number != c->end.number)
        blame(c, head.of.number < c->end.number ? line_after(c, c->signed_to) : line->number,
              "is in doubt: line %llu has the head of line %llu, so lines were added or removed",
              NUMBER(line->number), NUMBER(head.of.number));
    else
        check_head(c, &head, c->signed_to);
    buf_deinit(&note);
}

/* ---- lines ---- */

static void check_first(struct audit_check *c, const struct audit_line *line)
{
    c->first = line->number;
    if (c->unreadable)
        blame(c, line->number > c->unreadable ? line->number - c->unreadable : 1,
              "was changed: it cannot be read");
    else if ((line->number == 1) != key32_is_zero(&line->prev))
        blame(c, 1, "was changed");
}

static void check_next(struct audit_check *c, const struct audit_line *line)
{
    uint64_t due = c->end.number + 1;
    bool follows = same(&line->prev, &c->end.hash);

    blame_break(c, &line->prev);
    if (line->number != due && follows)
        blame(c, due, "was changed: it has the number %llu", NUMBER(line->number));
    else if (line->number != due)
        blame(c, due, "is missing: line %llu is in its place", NUMBER(line->number));
    c->broken = !follows;
    if (c->broken)
        c->mended = audit_line_hash_after(line, &c->end.hash);
    else if (!c->bad && bytes_equal_str(line->verb, AUDIT_VERB_HEAD))
        check_head_line(c, line);
}

/* Skips the leading lines that are older than `since`. Returns false if the line must be checked. */
static bool pass_over(struct audit_check *c, struct bytes text)
{
    struct audit_line line;

    if (!c->since.s[0] || (c->first && !c->passes))
        return false;
    if (!audit_line_read(&line, text))
        return true; /* if the line was in the checked range, the next one will break the chain */
    c->passes = is_too_early(c, line.time);
    if (c->passes) {
        c->passed = true;
        c->first = line.number;
        c->end = audit_line_chain(&line);
    }
    return c->passes;
}

void audit_check_line(struct audit_check *c, struct bytes text)
{
    struct audit_line line;

    if (c->bad || pass_over(c, text))
        return;
    if (!audit_line_read(&line, text)) {
        c->unreadable++;
        blame_break(c, /* hash= */ NULL);
        if (c->first)
            blame(c, c->end.number + 1, "was changed: it cannot be read");
        return;
    }
    if (c->first)
        check_next(c, &line);
    else
        check_first(c, &line);
    if (c->bad)
        return;
    c->end = audit_line_chain(&line);
    if (bytes_equal_str(line.verb, AUDIT_VERB_ROTATE))
        c->kept_from = audit_line_number(&line, "kept_from");
    check_held(c);
}

void audit_check_end(struct audit_check *c)
{
    uint64_t due = c->kept_from ? c->kept_from : 1;

    if (c->passes)
        check_held(c);
    blame_break(c, /* hash= */ NULL);
    if (!c->first && c->unreadable)
        blame(c, 1, "was changed: it cannot be read");
    if (c->held_at < c->held_n)
        blame(c, c->end.number + 1,
              "is missing: the log was truncated, because line %llu was signed at %s",
              NUMBER(c->held[c->held_n - 1].of.number), c->held[c->held_n - 1].time.s);
    if (c->first > due && !c->passed)
        blame(
            c, due,
            "is missing: the log begins with line %llu, and no rotation removed the earlier lines",
            NUMBER(c->first));
}
