#ifndef KITH_BUS_JOB_INPUT_H
#define KITH_BUS_JOB_INPUT_H
/* Validates a job for a queue, of which an update has two versions. Pure. */
#include "addons/bus/gateway/gateway_directory.h"
#include "addons/bus/gateway/gateway_error.h"

/* Returns GATEWAY_OK if any current declaration of STACK:NAME accepts the job. Otherwise appends the objection of the
 * newest to *why. */
enum gateway_error job_input_check(const struct directory *d, struct bytes queue, struct bytes type,
                                   struct bytes payload, struct buf *why);

#endif
