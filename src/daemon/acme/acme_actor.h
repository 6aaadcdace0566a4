#ifndef KITH_DAEMON_ACME_ACTOR_H
#define KITH_DAEMON_ACME_ACTOR_H
/*
 * The thread that executes the tasks of core/control/https/acme_orders.h. It starts with the first task, or if an
 * earlier daemon left a run of lego, the ACME client, in DATA/acme. A leftover run that the state machine does not
 * request within ACME_ACTOR_KEEP is removed.
 *
 * Takes jobs (actor_message.h): EFFECT_ACME. Sends reports: EVENT_ACME.
 */
#include "lib/base/time.h"

#include <czmq.h>

#define ACME_ACTOR_KEEP (1 * KITH_HOUR)

bool acme_actor_has_files(const char *data);
zactor_t *acme_actor_new(const char *data);

#endif
