#ifndef KITH_ADMIN_STATE_DOWNLOAD_H
#define KITH_ADMIN_STATE_DOWNLOAD_H
/*
 * Brings a backup of the cluster state to this machine. `kith remote backup` names a temporary file on the host. The
 * daemon writes it after an ordinary request, which is authorized and audited as usual. When the input of the remote
 * command ends, it prints the file and removes it.
 */
#include "client/connection/connection.h"

/* Returns the response for the absolute, local `path`, in conn->mem. After an error, which is printed, it returns NULL
 * and an existing file is unchanged. */
const struct backed_up *state_download_fetch(struct connection *conn, const char *path,
                                             int *ret_status);

/* The host's side. Returns the exit status. */
int state_download_serve(void);

#endif
