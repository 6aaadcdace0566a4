#ifndef KITH_CONTROL_RESTORE_OPERATION_H
#define KITH_CONTROL_RESTORE_OPERATION_H
/*
 * Restores the slots that restore_plan.h has selected, one after another. Both procedures first find the backup of
 * each, and change nothing if one is missing.
 */
#include "core/control/operations/operation.h"

/* Replaces data in place, and stops at the first failure. It also stops after an interruption of 15 minutes, because
 * nobody expects the writes since then to be discarded. */
extern const struct operation_procedure restore_procedure;

/* Holds the lost slots (catalog/restore_holds.h), gives them new storage, and restores every held slot. A slot that
 * fails or finds no host stays held, and blocks no other. */
extern const struct operation_procedure recovery_procedure;

#endif
