#ifndef KITH_SPEC_SIGNALS_H
#define KITH_SPEC_SIGNALS_H
/* Signal names in service files: TERM or SIGTERM. */
#include "lib/base/buf.h"

#define SIGNALS_LIST                                                                               \
    "TERM, INT, QUIT, HUP, USR1, USR2, KILL and the other signals that a program can handle"

/* Parses a name (case-insensitive, SIG optional), a number, or a form like RTMIN+3. Returns 0 for an unknown signal. */
uint8_t signals_parse(struct bytes name);
void signals_print(struct buf *out, uint8_t number); /* 0 is TERM */

#endif
