#ifndef KITH_SPEC_MAP_FILE_H
#define KITH_SPEC_MAP_FILE_H
/* Shared code for files of named items, such as alert rules and workflows: one map that holds lists of maps. */
#include "formats/spec/schema.h"

/* What its keys say goes into `ret`, which has its defaults already. `begin`: what to write where it is no map.
 * SPEC_BAD: there are errors. */
int map_file_read(const struct schema *schema, const char *begin, void *ret, struct bytes text,
                  struct arena *mem, struct spec_errors *errors);

/* For `read` of a key: a list of maps, no more than key->max_items, of which no two have one `name`? If not, that is
 * reported. */
bool map_file_list(struct schema_context *c, const struct schema_key *key,
                   const struct yaml_node *node);

#endif
