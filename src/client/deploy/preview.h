#ifndef KITH_DEPLOY_PREVIEW_H
#define KITH_DEPLOY_PREVIEW_H
/* What applying a service file would do: how it differs from what runs, and which instances would have no host. */
#include "client/connection/connection.h"
#include "formats/spec/service_file.h"

/* Appends the service file of the first service in a response, or nothing for a service that is only registered.
 * KITH_FAILED: the caller may not read it, which has been reported. */
int preview_write_file(struct buf *out, const struct services *all);

/* The same for the service with this name, and nothing if there is none. Returns an exit status. */
int preview_current_file(struct connection *conn, struct bytes name, struct buf *ret);

/* Appends all lines of both texts, each after "  ", "- " or "+ ", with as few changes as possible. */
void preview_diff(struct buf *out, struct bytes is, struct bytes becomes);

/* For each service of the file, why one of its instances cannot be scheduled now, in mem. A reason is empty if all can
 * be, if the host does not respond, or if the file has more than 64 instances. */
struct bytes *preview_unschedulable(struct connection *conn, const struct service_file *file,
                                    struct arena *mem);

#endif
