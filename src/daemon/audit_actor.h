#ifndef KITH_DAEMON_AUDIT_ACTOR_H
#define KITH_DAEMON_AUDIT_ACTOR_H
/*
 * The thread that writes and reads the files of the audit log (daemon/store/audit_files.h). No change waits for it: a
 * line is safe once it is in the registry.
 *
 * Takes jobs (actor_message.h): EFFECT_AUDIT. Sends reports: EVENT_AUDITED, one for each.
 */
#include <czmq.h>

zactor_t *audit_actor_new(const char *data); /* borrows the path of the data directory */

#endif
