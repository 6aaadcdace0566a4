#ifndef KITH_CMD_KITH_SAY_H
#define KITH_CMD_KITH_SAY_H
/* Usage errors, which name the command. All other messages on stderr are in view/diagnostics.h. */
#include "view/diagnostics.h"

struct kith;

/* Prints "kith: ..." and how to get help. Returns KITH_USAGE. */
int kith_usage(const struct kith *k, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
