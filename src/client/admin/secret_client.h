#ifndef KITH_ADMIN_SECRET_CLIENT_H
#define KITH_ADMIN_SECRET_CLIENT_H
/* Finds and stores secrets. Results are in conn->mem. After an error, which is printed, they are NULL. */
#include "client/connection/connection.h"
#include "core/wire/gen/secret.h"

/* If there is no such secret, returns NULL with status KITH_DONE. */
const struct secret_info *secret_client_find(struct connection *conn, struct bytes name,
                                             int *ret_status);
/* Encrypts the value, of at most SEALED_VALUE_MAX bytes, before it is sent to a host. */
const struct done *secret_client_set(struct connection *conn, struct bytes name, struct bytes value,
                                     int *ret_status);
/* Restarts the services whose processes get the secret, and waits for them. A refusal does not stop the others. Returns
 * the exit status. */
int secret_client_restart_users(struct connection *conn, struct bytes name);

/* Prints how to restart the secret's users, if it has any. */
void secret_client_advise_restart(struct connection *conn, struct bytes name);

#endif
