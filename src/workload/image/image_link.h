#ifndef KITH_IMAGE_IMAGE_LINK_H
#define KITH_IMAGE_IMAGE_LINK_H
/* A connection to `kith-image serve` on another host, through the daemons of both (daemon/transfer/image_relay.h). */
#include "core/wire/gen/image.h"
#include "lib/base/buf.h"

struct image_link {
    int data;    /* both directions; blocking */
    int control; /* to this host's daemon; the stream ends when it is closed */
};

/* False with errno. Either way it has to be closed. */
bool image_link_open(struct image_link *ret, const char *store, const struct image_call *call);
void image_link_close(struct image_link *l);

/* A read fails with EAGAIN after so long without a byte. */
void image_link_set_timeout(const struct image_link *l, unsigned timeout_s);

/* Right after a call that has failed: the reason, for people. In mem. */
const char *image_link_error(const struct image_link *l, struct arena *mem);

/* These work on any descriptor. False with errno, which is 0 at the end of the input. */
bool image_link_read(int fd, void *ret, size_t len);
bool image_link_write(int fd, struct bytes data);
/* Up to the end of the input; EFBIG if that is longer than a frame. */
bool image_link_read_all(int fd, struct buf *ret);

#endif
