#ifndef KITH_NATIVE_MESSAGE_H
#define KITH_NATIVE_MESSAGE_H
/*
 * Parses a request from JSON using its generated field table, so HTTP accepts exactly the fields that proto/ defines,
 * under the same names. Pure, except for jansson's allocations.
 *
 * The members of an object are the message's fields. A list of two-field structs whose first field is a string (tags,
 * ports) is an object. ULIDs and enum values are strings. `ack` is "majority", "all", "converged" or a number of hosts,
 * as for `kith --ack`. Numbers and bools may also be strings ("3", "true", "" for true), as query parameters are. null
 * is the same as absent. The caller checks the remaining bounds with wire_check().
 */
#include "core/wire/value.h"
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#include <jansson.h>

/* Sets the fields of *ret that `object` specifies, and leaves the others unchanged. Copies strings and lists into
 * `mem`. Returns 0, or 1 with the first error in *why. */
int message_read(void *ret, const struct wire_struct *type, const json_t *object, struct arena *mem,
                 struct buf *why);

#endif
