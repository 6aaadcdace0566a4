#ifndef KITH_VIEW_VIEW_H
#define KITH_VIEW_VIEW_H
/*
 * Renders a daemon's response for people and programs. reply_fields.c defines the fields of each response. Times are
 * RFC 3339, durations are milliseconds (`_ms`), and ULIDs are strings. All output is safe for a terminal, whatever the
 * source of the values (term_escape.h).
 */
#include "core/wire/gen/client.h"
#include "core/wire/gen/kinds.h"
#include "lib/base/buf.h"

enum view_format { VIEW_TABLE, VIEW_WIDE, VIEW_JSON, VIEW_YAML, VIEW_CSV };

enum view_shape {
    VIEW_LIST,   /* a table, or one array */
    VIEW_ONE,    /* the first item in full, or one object; {} or nothing if there is none */
    VIEW_STREAM, /* continues a stream: rows without titles, or one object per line */
};

struct view_style {
    enum view_format format;
    enum view_shape shape; /* applies to list responses; others are always one object */
    bool colours;          /* in tables */
};

/* Parses "table", "wide", "json", "yaml" or "csv" (only for time series, see view_history.h). Returns false for
 * anything else. */
bool view_format_parse(enum view_format *ret, const char *text);

enum { VIEW_UNKNOWN = 1 };

/*
 * Appends the output for `response`, the decoded struct of this kind. Returns 0, or VIEW_UNKNOWN for a kind that has no
 * output.
 */
int view_response(struct buf *out, enum wire_kind kind, const void *response,
                  struct view_style style);

/* Writes the graph in Graphviz's DOT language. Arrows point from a service to its dependencies. */
void view_write_dot(struct buf *out, const struct service_graph *g);

#endif
