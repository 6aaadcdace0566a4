#ifndef KITH_ADMIN_RETAINED_DATA_H
#define KITH_ADMIN_RETAINED_DATA_H
/* Lists, changes and exports retained data. Functions with an exit status print their errors on stderr. */
#include "client/connection/connection.h"
#include "core/wire/gen/inventory.h"

/* Returns NULL if the daemon does not know the request. `stack` may be empty. */
const struct retained_list *retained_data_query(struct connection *conn, struct bytes stack);
bool retained_data_exist(struct connection *conn, const struct ulid *id);

/* Waits until the host has finished, and prints what it reports about tied volumes. */
int retained_data_change(struct connection *conn, const struct manage_data *request);

/* Writes a tar archive to a new file, which is removed after a failure, or to stdout if `path` is NULL. It resets
 * conn->mem. `what` is the id of retained data, the name of a volume, or SERVICE/SLOT. */
int retained_data_export(struct connection *conn, const char *what, const char *path);

#endif
