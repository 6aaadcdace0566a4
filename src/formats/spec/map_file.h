#ifndef KITH_SPEC_MAP_FILE_H
#define KITH_SPEC_MAP_FILE_H
/* Shared code for files of named items, such as alert rules and workflows: one map that holds lists of maps. */
#include "formats/spec/schema.h"

/* Reads the file into `ret`, which must already hold its defaults. `not_map_error` is the message for a file that is
 * not a map. Returns SPEC_BAD if there are errors. */
int map_file_read(const struct schema *schema, const char *not_map_error, void *ret,
                  struct bytes text, struct arena *mem, struct spec_errors *errors);

/* For a key's `read` callback: checks that `node` is a list of at most key->max_items maps. If not, reports an error
 * and returns false. A duplicate `name` is reported too, but does not make the result false. */
bool map_file_check_list(struct schema_context *c, const struct schema_key *key,
                         const struct yaml_node *node);

#endif
