#ifndef KITH_DEPLOY_PUSHING_H
#define KITH_DEPLOY_PUSHING_H
/*
 * Pushes a local image to the cluster: the client's side of core/control/storage/image_pushes.h. Only missing layers
 * are sent, and a transfer resumes after a lost connection.
 *
 * Functions that return an int return an exit status, and have reported any error on stderr.
 */
#include "client/connection/connection.h"
#include "core/wire/gen/push.h"
#include "workload/image/image_local.h"

#define PUSHING_HOST_BUILDER "host" /* no local builder: `kith deploy` runs on a host */

/* Parses the name of a local builder. NULL stands for $KITH_BUILDER. */
int pushing_parse_builder(const char *name, enum builder_kind *ret);

/* Looks up pushed images. The response is copied into mem, and has an image for each name. */
int pushing_lookup(struct connection *conn, const struct get_pushed *request,
                   struct pushed_images *ret, struct arena *mem);

/* Prints a note about the hosts that cannot run an image of this architecture. */
void pushing_note_architectures(const struct pushed_images *hosts, const char *name,
                                const char *architecture);

/* Sends what the host lacks, moves the tag `reference` to the image, and waits for a second copy. *ret_bytes is the
 * amount of layer data that was sent. */
int pushing_send(struct connection *conn, struct image_work *w, struct image_local *image,
                 struct bytes reference, uint64_t *ret_bytes);

#endif
