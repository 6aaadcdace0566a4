#include "core/audit/audit_verifier.h"

#include "core/pki/signed_note.h"
#include "core/wire/text.h"
#include "lib/base/mem.h"

void audit_verifier_deinit(struct audit_verifier *v)
{
    audit_check_deinit(&v->check);
    mem_free(v->heads);
    mem_free(v->verdicts);
    arena_deinit(&v->mem);
}

bool audit_verifier_add_heads(struct audit_verifier *v, struct bytes notes)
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

void audit_verifier_begin_log(struct audit_verifier *v, const struct ulid *node, struct bytes host)
{
    v->reading = true;
    v->current.node = *node;
    v->current.host = wire_text_sanitize(&v->mem, host, AUDIT_VERDICT_HOST_MAX);
    for (size_t i = 0; i < v->heads_n; i++) {
        if (ulid_equal(&v->heads[i].node, node))
            audit_check_add_head(&v->check, &v->heads[i]);
    }
}

static bool is_covered_by_trusted_head(const struct audit_verifier *v)
{
    for (size_t i = 0; i < v->trusted_n; i++) {
        if (ulid_equal(&v->heads[i].node, &v->current.node) &&
            v->heads[i].chain.number >= v->check.first_line)
            return true;
    }
    return false;
}

void audit_verifier_end_log(struct audit_verifier *v, const char *obstacle)
{
    struct audit_check *c = &v->check;
    struct audit_verdict *ret = &v->current;

    if (!obstacle)
        audit_check_end(c);
    else if (!c->bad_line)
        buf_printf(&c->why, "it cannot be verified: %s", obstacle);
    ret->valid = !c->why.len;
    if (ret->valid && v->trusted_n && !is_covered_by_trusted_head(v))
        v->on_uncovered(ret->host);
    ret->first = c->first_line;
    ret->last = c->end.number;
    ret->heads = c->heads;
    ret->signed_to = c->signed_to;
    ret->bad_line = c->bad_line;
    ret->why = wire_text_sanitize(&v->mem, buf_bytes(&c->why), AUDIT_VERDICT_WHY_MAX);
    v->verdicts = mem_grow(v->verdicts, v->verdicts_n + 1, sizeof(*v->verdicts));
    v->verdicts[v->verdicts_n++] = *ret;
    audit_check_deinit(c);
    *c = (struct audit_check){.since = c->since};
    *ret = (struct audit_verdict){0};
    v->reading = false;
}

/* Starts a new log when the node id changes. A line whose node id was tampered with still chains to the previous
 * line, so it stays in the current log. */
static void select_log(struct audit_verifier *v, struct bytes text)
{
    struct audit_line line;
    struct ulid node;

    if (!audit_line_read(&line, text) || ulid_parse(&node, line.node) != 0)
        return;
    bool follows = v->check.end.number && keys_equal(&line.prev, &v->check.end.hash);

    if (v->reading && !ulid_equal(&node, &v->current.node) && !follows)
        audit_verifier_end_log(v, /* obstacle= */ NULL);
    if (!v->reading)
        audit_verifier_begin_log(v, &node, audit_line_get_text(&line, "host"));
}

void audit_verifier_add_lines(struct audit_verifier *v, struct bytes lines)
{
    for (struct bytes line; audit_line_next(&lines, &line);) {
        if (v->multi_host || !v->reading)
            select_log(v, line);
        audit_check_line(&v->check, line);
    }
}

void audit_verifier_add_missing(struct audit_verifier *v)
{
    for (size_t i = 0; i < v->heads_n; i++) {
        uint32_t at = 0;

        while (at < v->verdicts_n && !ulid_equal(&v->verdicts[at].node, &v->heads[i].node))
            at++;
        if (at < v->verdicts_n)
            continue;
        audit_verifier_begin_log(v, &v->heads[i].node, bytes_str(ulid_text(&v->heads[i].node).s));
        audit_verifier_end_log(v, /* obstacle= */ NULL);
    }
}
