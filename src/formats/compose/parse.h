#ifndef KITH_COMPOSE_PARSE_H
#define KITH_COMPOSE_PARSE_H
/*
 * Parses YAML text into a tree, with aliases and merge keys expanded and the tags !reset and !override recorded.
 *
 * The parser is libyaml, from which Docker's parser descends. libfyaml, which reads Kith's own files, is stricter and
 * rejects real-world Compose files, such as those with a closing bracket at the indentation of its key.
 */
#include "formats/compose/document.h"

/* Returns the list of documents in the source, or NULL after reporting an error. */
struct tree *compose_parse(struct compose_context *c, const struct compose_source *source);

#endif
