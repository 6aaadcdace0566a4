#ifndef KITH_WIRE_ROUTE_REGEX_H
#define KITH_WIRE_ROUTE_REGEX_H
/*
 * The regular expressions of routes: a subset of what both RE2 (Traefik) and PCRE2 (HAProxy) read in the same way. The
 * state machine cannot call PCRE2, and an expression that HAProxy rejects would exclude its service from the mesh.
 */
#include "lib/base/bytes.h"

/* Returns the number of capture groups, or -1 if the expression is malformed, too large or outside the subset. */
int route_regex_count_groups(struct bytes regex);

/* If *text starts with $N or ${N}, removes that and returns the digit's value. Otherwise returns -1. */
int route_regex_take_group(struct bytes *text);

#endif
