#ifndef KITH_SPEC_SIGNALS_H
#define KITH_SPEC_SIGNALS_H
/* Signals by the names that service files have for them: TERM or SIGTERM. */
#include "lib/base/buf.h"

#define SIGNALS_LIST                                                                               \
    "TERM, INT, QUIT, HUP, USR1, USR2, KILL and the other signals that a program can handle"

/* By name, with or without SIG and in any case, or by number; RTMIN+3 too. 0: there is no such signal. */
uint8_t signals_number(struct bytes name);
void signals_print(struct buf *out, uint8_t number); /* 0 is TERM */

#endif
