#ifndef KITH_ADMIN_RECOVERY_H
#define KITH_ADMIN_RECOVERY_H
/* Starts restores and drills, and follows them. The functions behave like those of operation_client.h. */
#include "client/admin/backup_client.h"
#include "client/admin/operation_client.h"

int recovery_restore(struct operation_client *c, const struct start_restore *request);
int recovery_drill(struct operation_client *c, const struct start_drill *request);

/* The steps of `kith deploy --restore`. The check changes nothing. recovery_deploy() replaces the request `apply`, and
 * returns its response as connection_request() does. */
int recovery_check_deploy(struct connection *conn, struct bytes stack,
                          const struct service_spec *specs, uint32_t count);
const struct changed *recovery_deploy(struct connection *conn, const struct apply *request,
                                      int *ret_status);
int recovery_await_deploy(struct connection *conn, const struct apply *request);

/* Lets the selected slots start on the data that they have (core/control/catalog/restore_holds.h). */
int recovery_release(struct backup_client *b, struct backup_selection selection);

#endif
