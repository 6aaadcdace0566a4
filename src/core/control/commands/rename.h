#ifndef KITH_CONTROL_RENAME_H
#define KITH_CONTROL_RENAME_H
/*
 * `kith service rename` and `kith cluster state migrate`. A renamed service keeps its ULID, its instances, its data and
 * its previous names, under which other services still find it (services/references.h).
 *
 * A rename is refused if others trust the service by name: if it is shared with another cluster in a realm, or listed
 * under the `allow:` of a mesh service.
 */
#include "core/control/commands/cmd_txn.h"

/* Returns false, with the reason in cmd->text, if the service cannot have this name. */
bool rename_validate(struct cmd_txn *cmd, const struct service *s, struct bytes name);
void rename_service(struct cmd_txn *cmd, const struct service *s, struct bytes name);

/* Whether a name can be given to `taker`, or to a new service if that is NULL. Returns false, with the reason in
 * cmd->text, if it is another service's previous name and still in use. */
bool rename_is_name_free(struct cmd_txn *cmd, struct bytes name, const struct service *taker);

/* Applies each specification that refers to a previous name again, with the current name. Sends the response. */
void rename_migrate_references(struct cmd_txn *cmd);

/* A flag in `to.number` of a rename's undo record: the service never had this name before. */
#define RENAME_NEW_NAME 1u

/* Returns a copy in mem that refers to services by their current names. The copy may exceed the wire format's
 * limits. */
struct service_spec rename_update_references(const struct catalog *c,
                                             const struct service_spec *spec, struct arena *mem);

#endif
