#ifndef KITH_COMPOSE_SHORT_SYNTAX_H
#define KITH_COMPOSE_SHORT_SYNTAX_H
/*
 * Rewrites the short syntax of a key, such as "8080:80" under `ports`, into its long syntax.
 */
#include "formats/compose/document.h"
#include "formats/compose/key_table.h"

/* Returns `value` itself if it has no short syntax. `parent` is the map that contains it. Errors are reported. */
struct tree *short_syntax_expand(struct compose_context *c, const struct compose_key *key,
                                 struct tree *parent, struct tree *value);

/* Parses "80" or "80-90". Returns false if the text is not a port range. */
bool short_syntax_parse_ports(const char *text, uint32_t *ret_first, uint32_t *ret_last);

#endif
