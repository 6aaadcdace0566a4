#ifndef KITH_CONTROL_RESIZE_H
#define KITH_CONTROL_RESIZE_H
/*
 * Vertical scaling: changes the resources that each instance reserves, `resources.cpu` and `.memory` of its service,
 * which the scheduler uses. A change creates a version of the service that differs in nothing else, so nothing
 * restarts.
 *
 * A service whose file sets bounds (`scale: {cpu: ..., memory: ...}`) keeps the size that was derived from its usage,
 * also when the file is applied again or the service is rolled back.
 */
#include "core/control/commands/cmd_txn.h"

/* A value of 0 in the request leaves that resource unchanged. Returns false, with the reason in cmd->text, if the
 * request is refused. */
bool resize_service(struct cmd_txn *cmd, const struct service *s, const struct change *request);

/* Returns `spec` with the autoscaled size of `current`, clamped to the new bounds. Strings and lists are shared with
 * `spec`. */
struct service_spec resize_inherit(const struct service_spec *current,
                                   const struct service_spec *spec);

#endif
