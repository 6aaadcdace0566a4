#ifndef KITH_TRUST_AUDIT_LINE_H
#define KITH_TRUST_AUDIT_LINE_H
/*
 * A line of the audit log: one JSON object, which begins
 *
 *     {"n":7,"prev":"HASH","time":"2026-12-24T03:00:00.000Z","node":"ULID","verb":"scale",
 *
 * HASH is BLAKE2b-256 of the line before, with its newline, as `b2sum -l 256` prints it; zeros in line 1. There can be
 * millions of lines, so they are read without a JSON parser. This module is the only writer, and a line in any other
 * form is invalid.
 */
#include "core/wire/gen/audit.h"
#include "lib/base/buf.h"
#include "lib/base/ulid.h"

#define AUDIT_LINE_OBJECTS 32u     /* in one line */
#define AUDIT_LINE_MAX     131072u /* bytes; more than the longest names can make */

#define AUDIT_VERB_HEAD   "head"   /* it has the signed head of the line before */
#define AUDIT_VERB_ROTATE "rotate" /* it says from which line on the log is kept */
#define AUDIT_VERB_CROSS  "cross"  /* what left for another cluster, or was held back */

struct audit_time { /* a value: RFC 3339 in UTC, so that texts compare as times do */
    char s[25];
};
struct audit_time audit_time_of(int64_t wall_ms);

/* The end of a log; a zeroed one is that of an empty log. */
struct audit_chain {
    uint64_t number;
    struct key32 hash, prev; /* of its last line, and of the one before */
};

/* What a line says. Texts may be any bytes; those that are too long are cut. */
struct audit_entry {
    int64_t wall_ms;
    struct ulid node, trace;
    struct bytes verb, host, who, from, rule, result;
    const struct bytes *objects;
    uint32_t objects_n; /* AUDIT_LINE_OBJECTS at most */
    /* These are left out where they are empty or 0. */
    struct bytes accessor, right, why, detail, place, note;
    struct ulid command;
    uint64_t count, bytes, kept_from;
};

/* Appends the line that follows *chain, which moves on. */
void audit_line_write(struct buf *out, struct audit_chain *chain, const struct audit_entry *e);

/* How a line begins; it points into the line. */
struct audit_line {
    struct bytes text; /* all of it, with its newline */
    uint64_t number;
    struct key32 prev;
    struct bytes time, node, verb;
};

/* Takes the first line off *rest; the last one may have no newline. False: nothing is left. */
bool audit_line_next(struct bytes *rest, struct bytes *ret);
/* False: it is no such line. */
bool audit_line_read(struct audit_line *ret, struct bytes text);
/* The end of a log of which this is the last line. */
struct audit_chain audit_line_chain(const struct audit_line *line);
/* The hash that it would have with another `prev`. */
struct key32 audit_line_hash_after(const struct audit_line *line, const struct key32 *prev);

/* A text as the line has it, with its escapes; a number. Empty and 0: it has none of that name. */
struct bytes audit_line_text(const struct audit_line *line, const char *name);
uint64_t audit_line_number(const struct audit_line *line, const char *name);
/* Appends the note of a head's line as it was signed. */
void audit_line_note(struct buf *out, const struct audit_line *line);
/* False: it is no number as lines and heads have them. */
bool audit_line_read_number(uint64_t *ret, struct bytes text);

/* Which lines somebody wants. An object with a * at its end stands for all that begin so, in a line as well; one
 * without a colon for that name of any kind. */
struct audit_filter {
    enum audit_part part;
    struct buf who, object; /* as lines have them */
    struct audit_time since;
};

void audit_filter_init(struct audit_filter *ret, const struct get_audit *question);
void audit_filter_deinit(struct audit_filter *f);
bool audit_filter_takes(const struct audit_filter *f, struct bytes text);

#endif
