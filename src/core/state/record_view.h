#ifndef KITH_STATE_RECORD_VIEW_H
#define KITH_STATE_RECORD_VIEW_H
/*
 * Reads the version, origin, flags and expiry from a record that row_read() has already accepted. A state does this
 * whenever it returns a row, so this parser is specialized: it is ten times as fast as the record's codec, and
 * allocates nothing. Internal to src/core/state.
 */
#include "core/state/state.h"

/* Fills in version, origin, flags and expires_ms from ret->record, which the caller must set. */
void record_view_parse(struct row *ret);

#endif
