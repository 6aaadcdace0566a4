#ifndef KITH_RUNTIME_ARCHITECTURE_H
#define KITH_RUNTIME_ARCHITECTURE_H
/* CPU architectures, by the names that images use: amd64, arm64. */
#include "lib/base/arena.h"

/* Whether this host executes such programs, natively or through QEMU's binfmt_misc handler. */
bool architecture_runs_here(const char *name);

/* This host's own comes first, then the others that it executes. None if its own is unknown. In mem. */
const struct bytes *architecture_list(uint32_t *ret_n, struct arena *mem);

#endif
