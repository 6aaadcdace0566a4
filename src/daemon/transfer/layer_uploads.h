#ifndef KITH_DAEMON_LAYER_UPLOADS_H
#define KITH_DAEMON_LAYER_UPLOADS_H
/*
 * Appends the parts of pushed layers to their files in the image store (workload/runtime/images.h).
 *
 * The size of the file is the only state, so an upload resumes after a lost connection or a restart of the daemon.
 * Nothing is verified here: `kith-image accept` does that before it uses a file.
 */
#include "lib/base/buf.h"

/* `request` is an encoded put_layer, whose reference and digest the caller has checked. Appends an encoded
 * layer_received to *result, or the reason of a refusal to *why. `max_bytes` 0: no limit. */
void layer_uploads_write(const char *store, uint64_t max_bytes, struct bytes request,
                         struct buf *result, struct buf *why);

#endif
