#ifndef KITH_VIEW_VIEW_H
#define KITH_VIEW_VIEW_H
/*
 * Renders a daemon's response for people and programs. reply_fields.c defines the fields of each response. Times are
 * RFC 3339, durations are milliseconds (`_ms`), and ULIDs are strings. All output is safe for a terminal, whatever the
 * source of the values (safe.h).
 */
#include "core/wire/gen/client.h"
#include "core/wire/gen/kinds.h"
#include "lib/base/buf.h"

enum view_format { VIEW_TABLE, VIEW_WIDE, VIEW_JSON, VIEW_YAML, VIEW_CSV };

enum view_shape {
    VIEW_LIST, /* a table, or one array */
    VIEW_ONE,  /* the first item in full, or one object; {} or nothing if there is none */
    VIEW_MORE, /* items that follow earlier ones: rows without titles, or one object per line */
};

struct view_style {
    enum view_format format;
    enum view_shape shape; /* of an answer that is a list; others are one object anyway */
    bool colours;          /* in tables */
};

/* "table", "wide", "json", "yaml", "csv" (for figures over time only, see view_history.h); false for anything else. */
bool view_format_parse(enum view_format *ret, const char *text);

enum { VIEW_UNKNOWN = 1 };

/*
 * Appends the answer: answer is the decoded struct of this kind. 0, or VIEW_UNKNOWN for a kind that
 * is no answer to show.
 */
int view_answer(struct buf *out, enum wire_kind kind, const void *answer, struct view_style style);

/* The graph as DOT, the language of Graphviz: an arrow points to what is needed. */
void view_dot(struct buf *out, const struct service_graph *g);

#endif
