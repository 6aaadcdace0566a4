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

#define AUDIT_LINE_OBJECTS 32u     /* maximum per line */
#define AUDIT_LINE_MAX     131072u /* bytes; exceeds the longest line that can be written */

#define AUDIT_VERB_HEAD   "head"   /* the line holds the signed head of the previous line */
#define AUDIT_VERB_ROTATE "rotate" /* the line names the first line that is still retained */
/* The line records data sent to, or withheld from, another cluster. */
#define AUDIT_VERB_CROSS "cross"

struct audit_time { /* RFC 3339 in UTC, so string order is time order */
    char s[25];
};
struct audit_time audit_time_of(int64_t wall_ms);

/* The end of a log's hash chain. All zeros for an empty log. */
struct audit_chain {
    uint64_t number;
    struct key32 hash, prev; /* hashes of the last line and of the line before it */
};

/* The content of a line. Strings may hold any bytes, and are truncated if too long. */
struct audit_entry {
    int64_t wall_ms;
    struct ulid node, trace;
    struct bytes verb, host, who, from, rule, result;
    const struct bytes *objects;
    uint32_t objects_n; /* AUDIT_LINE_OBJECTS at most */
    /* Optional fields, omitted if empty or 0. */
    struct bytes accessor, permission, why, detail, place, note;
    struct ulid command;
    uint64_t count, bytes, kept_from;
};

/* Appends the line that follows *chain, and advances *chain. */
void audit_line_write(struct buf *out, struct audit_chain *chain, const struct audit_entry *e);

/* The parsed leading fields of a line. Borrows from the line's text. */
struct audit_line {
    struct bytes text; /* the whole line, with its newline */
    uint64_t number;
    struct key32 prev;
    struct bytes time, node, verb;
};

/* Consumes the first line of *rest. The last line may lack its newline. Returns false if *rest is empty. */
bool audit_line_next(struct bytes *rest, struct bytes *ret);
/* Returns false if the text is not a valid audit line. */
bool audit_line_read(struct audit_line *ret, struct bytes text);
/* Returns the chain state of a log that ends with this line. */
struct audit_chain audit_line_chain(const struct audit_line *line);
/* Returns the hash that the line would have with a different `prev`. */
struct key32 audit_line_rehash(const struct audit_line *line, const struct key32 *prev);

/* Return a string field (still escaped) or a number field; empty or 0 if the field is missing. */
struct bytes audit_line_get_text(const struct audit_line *line, const char *name);
uint64_t audit_line_get_number(const struct audit_line *line, const char *name);
/* Appends the unescaped signed note of a `head` line. */
void audit_line_get_note(struct buf *out, const struct audit_line *line);
/* Parses a decimal number of at most 18 digits. Returns false on any other text. */
bool audit_line_read_number(uint64_t *ret, struct bytes text);

/* Selects lines for a query. An object that ends in * matches by prefix, whether in the filter or in a line. A
 * filter object without a colon matches that name in any kind of object. */
struct audit_filter {
    enum audit_part part;
    struct buf who, object; /* escaped as in a line */
    struct audit_time since;
};

void audit_filter_init(struct audit_filter *ret, const struct get_audit *query);
void audit_filter_deinit(struct audit_filter *f);
bool audit_filter_matches(const struct audit_filter *f, struct bytes text);

#endif
