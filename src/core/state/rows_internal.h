#ifndef KITH_STATE_ROWS_INTERNAL_H
#define KITH_STATE_ROWS_INTERNAL_H
/*
 * The access that sync needs to a state beyond state.h: rows by key hash, and the digest over them. Internal to
 * src/core/state.
 */
#include "core/state/table.h"

const struct table *state_table(const struct state *s);
/* Like state_row_token(), for a content in the table. */
uint64_t state_content_token(const struct state *s, struct content *c);
/* Whether the state holds a different version of the row in `record`. Call after merging `record`. */
bool state_has_other_version(struct state *s, struct bytes record, uint64_t *ret_key_hash);

#endif
