#ifndef KITH_DEPLOY_SELFTEST_STACK_H
#define KITH_DEPLOY_SELFTEST_STACK_H
/*
 * `kith doctor --deep`: deploys the stack kith-doctor, with a container on each host. Each writes to a volume, and
 * resolves and reaches the containers of up to eight other hosts. The steps run `kith images push`, `deploy`, `exec`
 * and `down`, so they prove what a user's stack needs.
 *
 * The stack is removed at the end, also after SIGINT, SIGTERM or SIGHUP. A run replaces the stack of an earlier one.
 */
#include "client/connection/connection.h"
#include "client/diagnose/findings.h"

/* `flags` is the NULL-terminated list that makes another `kith` connect as `conn` does. Returns KITH_DONE if the
 * findings are complete, whatever they say. Otherwise it has reported an error. Resets conn->mem, and leaves those
 * signals blocked. */
int selftest_stack_run(struct connection *conn, const char *const *flags, struct findings *f);

#endif
