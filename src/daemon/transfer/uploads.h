#ifndef KITH_DAEMON_UPLOADS_H
#define KITH_DAEMON_UPLOADS_H
/*
 * EFFECT_BLOB: writes the blobs that clients upload (workload/runtime/storage_layout.h).
 *
 * The parts go into a file without a name, so an upload that breaks off leaves nothing, even after a crash. The file
 * gets its name when it is complete, has the stated digest and is on disk. The disk's reserve is kept free.
 *
 * Unlike layers (layer_uploads.h), blobs do not resume. No other program verifies a blob, so it is hashed as it
 * arrives: reading a resumed file again would stall this thread's streams.
 */
#include "core/wire/effect.h"
#include "lib/base/buf.h"

#define UPLOADS_MAX     16
#define UPLOADS_IDLE_US (2 * KITH_MIN)

struct upload;

struct uploads { /* valid when zeroed */
    struct upload *items[UPLOADS_MAX];
};

/* `data` is the daemon's directory. On an error *why is set and the upload is dropped. */
void uploads_write(struct uploads *uploads, const char *data, const struct effect_blob *part,
                   struct buf *why);

/* Drops uploads that have been idle for UPLOADS_IDLE_US. Returns the time for the next call. */
kith_time uploads_expire(struct uploads *uploads, kith_time now_us);
void uploads_deinit(struct uploads *uploads);

#endif
