#ifndef KITH_CMD_KITH_LOGIN_H
#define KITH_CMD_KITH_LOGIN_H
/*
 * In whose name `kith` asks. A token comes before a key and before the ownership of the daemon's socket: $KITH_TOKEN,
 * else the one that `kith login` has put into the operator's folder. With --key neither is used.
 */
#include "cmd/kith/kith.h"

#define LOGIN_FILE "login.token"

/* False: there is none. */
bool login_read_token(const struct kith *k, struct buf *ret);

#endif
