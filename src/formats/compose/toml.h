#ifndef KITH_COMPOSE_TOML_H
#define KITH_COMPOSE_TOML_H
/*
 * Parses TOML 1.0 into a tree, for Traefik's configuration. Debian 12 has no TOML library for C.
 *
 * Integers become decimal. Floats and dates stay as they were written, and are not validated. A key that is set twice
 * is an error, but a table may be continued anywhere.
 */
#include "formats/compose/document.h"

/* Returns the root table, or NULL after reporting an error. */
struct tree *toml_parse(struct compose_context *c, const struct compose_source *source);

#endif
