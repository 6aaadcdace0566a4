#ifndef KITH_CMD_KITH_SUGGEST_H
#define KITH_CMD_KITH_SUGGEST_H
#include "cmd/kith/kith.h"

/* The peer knows nothing by a word of the command line: says which service or member has a name that is nearly so, if
 * one has. */
void suggest_names(struct kith *k);

#endif
