#ifndef KITH_WIRE_UNKNOWN_FIELDS_H
#define KITH_WIRE_UNKNOWN_FIELDS_H
/*
 * Preserves fields of a later version. Code that decodes a struct, changes it and encodes it again would drop the
 * fields that it does not know; this module puts them back. It handles only top-level fields: unknown fields inside a
 * known field are replaced with that field.
 */
#include "core/wire/value.h"

#include "lib/base/buf.h"

/* Appends to *value the fields of `previous` that `type` does not define. *value is one struct of this type, encoded
 * as a map. `previous` is the encoding that it replaces, from any release. */
void wire_keep_unknown_fields(struct buf *value, const struct wire_struct *type,
                              struct bytes previous);

#endif
