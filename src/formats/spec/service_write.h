#ifndef KITH_SPEC_SERVICE_WRITE_H
#define KITH_SPEC_SERVICE_WRITE_H
/*
 * Writes a specification as a service file, which service_file.h reads back into the same specification. Each key has
 * its own line, in a fixed order, and defaults are omitted. So a line diff of two files shows just what differs.
 */
#include "core/wire/wire.h"
#include "lib/base/buf.h"

void service_write(struct buf *out, const struct service_spec *spec);

/* Writes the first service of a daemon's response, with the count that it is currently scaled to. Returns false and
 * writes nothing if the response has no specification. */
bool service_write_current(struct buf *out, const struct services *all);

#endif
