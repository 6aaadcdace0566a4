#ifndef KITH_MESH_ACCESS_LINES_H
#define KITH_MESH_ACCESS_LINES_H
/*
 * The lines of the ingress's access log. A frontend has only one log format, so HAProxy appends the fields to the line
 * of requests.h. Text from the client is in hexadecimal there, and cannot add fields.
 */
#include "lib/base/buf.h"

/* The end of the ingress's log-format. */
#define ACCESS_LINE_FORMAT " |%[var(txn.access)] %trg %ST %B %Ta %[var(txn.answered)]"

/* Writes the rules that log the requests of a backend. They must precede those that answer or rewrite a request. */
void access_line_write_rules(struct buf *out, struct bytes service);

struct access_line {
    struct bytes service;
    bool answered; /* by the service's frontend, which has a line of its own for the request */
    struct bytes fields; /* for access_line_print() */
};

/* Returns false if HAProxy's line has no part for the access log. *ret borrows from `line`. */
bool access_line_read(struct access_line *ret, struct bytes line);

/* Appends one line of printable ASCII: the Combined Log Format, the Host header, and the duration. */
void access_line_print(struct buf *out, const struct access_line *line);

#endif
