#ifndef KITH_CONTROL_REBOOT_OPERATION_H
#define KITH_CONTROL_REBOOT_OPERATION_H
/*
 * Reboots hosts in turn (`kith host reboot`). For each host the round waits until the cluster can spare it
 * (reboot_checks.h), takes it out of DNS, waits until resolvers have forgotten it, has it hand over what can run
 * elsewhere, and reboots it. The host is back when its member row has another kernel's boot id. At the end, the
 * instances are spread again.
 *
 * The round changes no setting: all hosts follow its row (reboot_host.h). So however it ends, the host returns to DNS
 * and to placement. Each wait has the operation's timeout, and a round that fails leaves a row for an alert.
 */
#include "core/control/common/context.h"
#include "core/control/operations/operation.h"

#define REBOOT_TIMEOUT_MS 900000u /* the default for each wait */

/* The numbers are stored. */
enum reboot_step {
    REBOOT_STEP_CHECK,
    REBOOT_STEP_LEAVE_DNS,
    REBOOT_STEP_HAND_OVER,
    REBOOT_STEP_REBOOT,
    REBOOT_STEP_SPREAD,
};

extern const struct operation_procedure reboot_procedure;

/* Fills in the draft without any consent, and logs the plan. Fails it if a host is unknown or cannot be rebooted, or if
 * none is selected. */
void reboot_operation_plan(struct operation *op, const struct start_reboot *request);
/* Ends the alert about this round. Returns false if there is none. */
bool reboot_operation_dismiss(struct context *c, struct turn *t, const struct ulid *id);

#endif
