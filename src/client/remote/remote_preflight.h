#ifndef KITH_REMOTE_REMOTE_PREFLIGHT_H
#define KITH_REMOTE_REMOTE_PREFLIGHT_H
/* The checks before `kith setup` changes a host. Private to src/client/remote. */
#include "client/remote/provision.h"

/* Connects to the named hosts and those of the context, and decides which package each one gets. It reports the
 * problems of all hosts together. */
bool remote_preflight(struct provision *p);

#endif
