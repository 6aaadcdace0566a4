#ifndef KITH_DAEMON_IMAGE_RELAY_H
#define KITH_DAEMON_IMAGE_RELAY_H
/*
 * The purpose "image": joins a kith-image on one host to a kith-image on another (workload/image/image_peers.h says
 * what they exchange).
 *
 * Outgoing: kith-image connects to the socket IMAGES_SOCKET of the store and hands over two descriptors with an
 * image_call. When the stream has ended, the relay writes what went wrong to that connection, and closes it. Only the
 * daemon's own user may connect.
 *
 * Incoming: the relay runs `kith-image serve` on the stream. At most IMAGE_RELAY_SERVED_MAX run at a time, so that
 * streams are left for moves of data.
 */
#include "daemon/transfer/stream_set.h"

#define IMAGE_RELAY_PURPOSE    "image"
#define IMAGE_RELAY_SERVED_MAX (STREAMS_MAX / 2)

struct image_relay;

struct image_relay_config { /* borrowed until image_relay_free() */
    struct pollset *set;
    struct stream_set *streams;
    const char *store;
    const char *kith_image;  /* path of the program */
    const char *image_bytes; /* as in run_intent, in decimal */
};

struct image_relay *image_relay_new(const struct image_relay_config *c);
void image_relay_free(struct image_relay *r); /* after stream_set_free() */

/* Creates the store and its socket, unless it has done so. 0, or 1 with the reason in *why. */
int image_relay_listen(struct image_relay *r, const struct ulid *cluster, struct buf *why);

/* As struct stream_purpose wants it; `arg` is the relay. */
int image_relay_take(void *arg, struct stream *s, const struct stream_call *call,
                     struct stream_user *ret, struct buf *why);

#endif
