#ifndef KITH_WIRE_FAULT_TEXT_H
#define KITH_WIRE_FAULT_TEXT_H
/* The words for faults, which the state machine and the programs share. */
#include "core/wire/gen/inventory.h"

/* Completes a sentence whose subject is a volume or a directory. */
static inline const char *data_fault_text(enum data_fault fault)
{
    return fault == DATA_FAULT_MISSING     ? "is missing from the disk"
           : fault == DATA_FAULT_UNSTAMPED ? "has lost its stamp"
           : fault == DATA_FAULT_DAMAGED   ? "has a damaged stamp"
                                           : "has other data in its place";
}

/* What DATA_FAULT_FOREIGN means for a volume in the pool. */
#define FAULT_TEXT_UNLINKED "is not linked to its data in the pool"
/* The fault in a copy row whose host has nothing of the set. */
#define FAULT_TEXT_SET_MISSING "the data are missing from its disk"
/* The faults of a disk that may be temporary. */
#define FAULT_TEXT_DISK_HANGS "its disk does not respond"
#define FAULT_TEXT_DISK_FULL  "its disk is full"
/* The result of a probe after a disk was mounted over the data. */
#define FAULT_TEXT_HIDDEN "a mount hides its data"
/* The same for a host path, which follows this text. */
#define FAULT_TEXT_PATH_HIDDEN "a mount hides the host path "

/* The `drill` of a realm. */
#define FAULT_TEXT_DRILL_PENDING "in progress: not all are healthy"
#define FAULT_TEXT_DRILL_FAILED  "not all became healthy"

#endif
