#ifndef KITH_SPEC_SERVICE_WRITE_H
#define KITH_SPEC_SERVICE_WRITE_H
/*
 * Writes a specification as a service file, which service_file.h reads back into the same specification. Each key has
 * its own line, in a fixed order, and defaults are omitted. So a line diff of two files shows just what differs.
 */
#include "core/wire/wire.h"
#include "lib/base/buf.h"

void service_write(struct buf *out, const struct service_spec *spec);

/* The service that a peer told of, as its file would say it now, with the count that it was scaled to. False: nothing
 * is written, since it has no specification. */
bool service_write_told(struct buf *out, const struct services *all);

#endif
