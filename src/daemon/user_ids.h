#ifndef KITH_SHELL_USER_IDS_H
#define KITH_SHELL_USER_IDS_H
/*
 * Who a user of this host is, in numbers. kithd looks that up once for a start: a kith-run that did would load NSS's
 * libraries for each process and each health check, which takes as long as all else.
 */
#include "base/arena.h"

/* "UID:GID:GROUP,GROUP...", in mem. Empty: there is no such user, it has too many groups to be told, or this process is
 * not root: then kith-run says what is wrong. */
struct bytes user_ids(struct arena *mem, struct bytes name);

#endif
