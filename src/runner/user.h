#ifndef KITH_CMD_KITH_RUN_USER_H
#define KITH_CMD_KITH_RUN_USER_H
/*
 * Resolves a user that kithd has not resolved (daemon/supervise/launcher.h). That is rare: kithd is not root, is an earlier
 * release, or the user does not exist. kith-run is linked statically, and NSS needs dynamic libraries, so this runs the
 * program `id`.
 */
#include "runner/child.h"

/* Sets the user and the groups of *ret. 0; 1: there is no such user, or `id` cannot be run. */
int user_ask(const char *name, struct child_user *ret);

#endif
