#ifndef KITH_DEPLOY_ONE_OFF_H
#define KITH_DEPLOY_ONE_OFF_H
/*
 * The temporary job behind `kith run SERVICE -- COMMAND`. It has the service's image, environment, networks and named
 * volumes, but none of its names, ports or health checks.
 */
#include "client/connection/connection.h"

/* Applies the job. *ret_name is its name, in mem. Returns an exit status, and has reported any error. With
 * `no_deps` the job does not wait for the dependencies of the service. */
int one_off_create(struct connection *conn, const char *service, const char *const *command,
                   size_t command_n, bool no_deps, struct arena *mem, struct bytes *ret_name);

/* Removes the job with its own data. A failure is reported, and changes no exit status. */
void one_off_remove(struct connection *conn, struct bytes name);

#endif
