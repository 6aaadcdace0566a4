#ifndef KITH_CMD_KITH_RUN_USER_H
#define KITH_CMD_KITH_RUN_USER_H
/*
 * Who a user is that kithd has not looked up (daemon/user_ids.h), which is seldom: kithd is no root, or of an earlier
 * release, or there is no such user. kith-run is linked statically, and NSS needs libraries that are loaded: so the
 * program `id` is asked.
 */
#include "runner/child.h"

/* Sets the user and the groups of *ret. 0; 1: there is no such user, or `id` cannot be run. */
int user_ask(const char *name, struct child_user *ret);

#endif
