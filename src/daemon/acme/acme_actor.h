#ifndef KITH_DAEMON_ACME_ACTOR_H
#define KITH_DAEMON_ACME_ACTOR_H
/*
 * The thread that does the tasks of core/control/https/ordering.h. It exists from the first task on, or if an earlier
 * daemon left a run of lego in DATA/acme. A run that the peer does not ask for within ACME_ACTOR_KEEP is removed.
 *
 * Takes jobs (actor_message.h): EFFECT_ACME. Sends reports: EVENT_ACME.
 */
#include "lib/base/time.h"

#include <czmq.h>

#define ACME_ACTOR_KEEP (1 * KITH_HOUR)

bool acme_actor_has_files(const char *data);
zactor_t *acme_actor_new(const char *data);

#endif
