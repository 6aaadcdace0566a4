#ifndef KITH_STATE_RECORD_VIEW_H
#define KITH_STATE_RECORD_VIEW_H
/*
 * Reads the fields that a struct row has in addition to the record's bytes (version, origin, flags, end), from a record
 * that row_read() has already accepted. A state does this whenever it returns a row, so it is ten times as fast as the
 * record's codec and allocates nothing. Internal to src/core/state.
 */
#include "core/state/state.h"

/* ret->record is set; fills ret->version, origin, flags and expires_ms. */
void record_view(struct row *ret);

#endif
