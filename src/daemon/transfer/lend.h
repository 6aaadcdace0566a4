#ifndef KITH_SHELL_STREAMS_LEND_H
#define KITH_SHELL_STREAMS_LEND_H
/*
 * Streams with the purpose "data": another host reads a slot's data directory on this host with rsync (move.h is the
 * other side). A request names a service and a slot, never a path. It always runs the same command, as the directory's
 * owner, so it can read nothing that the service itself could not.
 */
#include "daemon/transfer/stream_set.h"

#define LEND_PURPOSE "data"

struct lender;

struct lender *lender_new(struct pollset *set, const char *data); /* borrows both */
void lender_free(struct lender *l);                               /* after stream_set_free() */

/* The `accept` callback of struct stream_purpose. `arg` is the data_sender. */
int lender_take(void *arg, struct stream *s, const struct stream_call *call,
                struct stream_user *ret, struct buf *why);

#endif
