#ifndef KITH_DEPLOY_PREVIEW_H
#define KITH_DEPLOY_PREVIEW_H
/* Previews an apply: how a service file differs from the deployed service, and which instances could not be
 * scheduled. */
#include "client/connection/connection.h"
#include "formats/spec/service_file.h"

/* Appends the service file of the first service in a response, or nothing for an externally registered service.
 * Reports an error and returns KITH_FAILED if the caller may not read it. */
int preview_write_file(struct buf *out, const struct services *all);

/* Requests and appends the file of the named service, or nothing if there is none. Returns an exit status. */
int preview_current_file(struct connection *conn, struct bytes name, struct buf *ret);

/* Appends all lines of both texts, each after "  ", "- " or "+ ", with as few changes as possible. */
void preview_diff(struct buf *out, struct bytes before, struct bytes after);

/* For each service of the file, why one of its instances cannot be scheduled now, in mem. A reason is empty if all can
 * be, if the host does not respond, or if the file has more than 64 instances. */
struct bytes *preview_unschedulable(struct connection *conn, const struct service_file *file,
                                    struct arena *mem);

#endif
