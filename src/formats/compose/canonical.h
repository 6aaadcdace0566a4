#ifndef KITH_COMPOSE_CANONICAL_H
#define KITH_COMPOSE_CANONICAL_H
/*
 * Validates one document against the table of keys, and brings it into the one form that the later stages read: long
 * syntax, typed scalars, maps instead of NAME=VALUE lists, absolute paths. Sizes become bytes and durations become
 * nanoseconds. Defaults are not filled in, because they would override the values of earlier files.
 */
#include "formats/compose/interpolate.h"

/* Relative paths start at `directory`. The scope supplies HOME, and the values of variables that are listed without
 * a value. */
void canonical_convert(struct compose_context *c, struct tree *document, const char *directory,
                       const struct compose_scope *scope);

#endif
