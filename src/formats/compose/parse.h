#ifndef KITH_COMPOSE_PARSE_H
#define KITH_COMPOSE_PARSE_H
/*
 * YAML text to a tree, with aliases and merge keys expanded and the tags !reset and !override recorded.
 *
 * The parser is libyaml, from which Docker's descends. libfyaml, which reads Kith's own files, is stricter and refuses
 * files that are in use, such as those with a closing bracket at the indentation of its key.
 */
#include "formats/compose/document.h"

/* The list of the documents in the source. NULL: it is invalid, which was reported. */
struct tree *compose_parse(struct compose_context *c, const struct compose_source *source);

#endif
