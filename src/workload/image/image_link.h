#ifndef KITH_IMAGE_IMAGE_LINK_H
#define KITH_IMAGE_IMAGE_LINK_H
/* A connection to `kith-image serve` on another host, through the daemons of both (daemon/transfer/image_relay.h). */
#include "core/wire/gen/image.h"
#include "lib/base/buf.h"

struct image_link {
    int data;    /* both directions; blocking */
    int control; /* to this host's daemon; the stream ends when it is closed */
};

/* Returns false with errno. Call image_link_close() in either case. */
bool image_link_open(struct image_link *ret, const char *store, const struct image_call *call);
void image_link_close(struct image_link *l);

/* Reads and writes fail with EAGAIN after this long without progress. */
void image_link_set_timeout(const struct image_link *l, unsigned timeout_s);

/* Returns the error message for the call that has just failed. It may be allocated in `mem`. */
const char *image_link_error(const struct image_link *l, struct arena *mem);

/* These work on any descriptor. They return false with errno, which is 0 at EOF. */
bool image_link_read(int fd, void *ret, size_t len);
bool image_link_write(int fd, struct bytes data);
/* Reads until EOF. Fails with EFBIG beyond FRAME_MAX_BYTES. */
bool image_link_read_all(int fd, struct buf *ret);

#endif
