#ifndef KITH_ADMIN_VOLUME_CHANGES_H
#define KITH_ADMIN_VOLUME_CHANGES_H
/*
 * Changes named volumes, and waits for the result. The functions return an exit status, and print progress and errors
 * on stderr. They set the `id` of a request. Copying data has no time limit, except for the timeout of the connection.
 */
#include "client/connection/connection.h"
#include "core/wire/gen/snapshot.h"
#include "core/wire/gen/volume.h"

/* If there is no such volume, returns NULL with status KITH_DONE. */
const struct volume_info *volume_find(struct connection *conn, struct bytes name, int *ret_status);

/* A volume that cannot be filled is removed again, so that no service waits for it and the request can be repeated. */
int volume_create(struct connection *conn, struct change_volume request);
/* Does not wait for the removal. */
int volume_remove(struct connection *conn, struct bytes name);
/* Copies the files of an uploaded blob into a volume. */
int volume_sync(struct connection *conn, struct bytes name, struct bytes blob);
/* For VOLUME_ACTION_MOVE and VOLUME_ACTION_REPLACE. */
int volume_move(struct connection *conn, struct change_volume request);
/* For VOLUME_ACTION_PROMOTE. With `force` it resets the voters if only the lack of a majority prevents the promotion.
 * It resets conn->mem. */
int volume_promote(struct connection *conn, struct change_volume request, bool force);
/* Fails unless every standby has a sound copy. It resets conn->mem. */
int volume_verify(struct connection *conn, struct bytes name);

/* Waits for the services that mount a volume. After a move or promotion, the volume is ready before they are. */
int volume_await_services(struct connection *conn, struct bytes name);

/* *ret has the new snapshot, and is NULL after a removal. */
int volume_snapshot_change(struct connection *conn, struct change_volume_snapshot request,
                           const struct volume_snapshot_list **ret);

/* Returns the newest snapshot with data that a rollback of the service has replaced, or zero. It prints nothing. */
struct ulid volume_find_replaced_data(struct connection *conn, struct bytes service);

#endif
