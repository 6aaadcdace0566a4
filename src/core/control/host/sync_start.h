#ifndef KITH_CONTROL_SYNC_START_H
#define KITH_CONTROL_SYNC_START_H
/* A database starts without a standby. So the voters must first record that it is unprotected, which
 * storage/sync_home.h proposes when it sees `awaits_clearance`. */
#include "core/control/host/local_instance.h"

struct context;

/* For PHASE_IDLE, once the volumes are usable. Returns true if the instance must wait, with the reason in its row. */
bool sync_start_must_wait(struct context *c, struct turn *t, struct local_instance *i);

#endif
