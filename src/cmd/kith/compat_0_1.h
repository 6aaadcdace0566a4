#ifndef KITH_CMD_KITH_EARLIER_H
#define KITH_CMD_KITH_EARLIER_H
/*
 * A peer of 0.1 answers nothing to a request that it does not know, and passes over the fields that it does not know.
 * Later ones refuse both by themselves, so for that release alone `kith` has to look out.
 */
#include "cmd/kith/ask.h"

/* The peer says that it is of 0.1. It costs a question. */
bool earlier_is_peer(struct kith *k, int timeout_ms);

/* What 0.1 would get wrong in this request, as in "hosts ... do not know containers"; NULL: nothing. */
const char *earlier_gets_wrong(enum wire_kind kind, const void *request, struct arena *mem);

#endif
