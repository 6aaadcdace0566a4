#ifndef KITH_SHELL_UNSENT_H
#define KITH_SHELL_UNSENT_H
/* EFFECT_EXPORT: DATA/unsent-TIME.txt, kept for people. What cannot be written is lost, and is said to be. */
#include "base/bytes.h"

void unsent_write(const char *data, struct bytes text);

#endif
