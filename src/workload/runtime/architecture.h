#ifndef KITH_RUNTIME_ARCHITECTURE_H
#define KITH_RUNTIME_ARCHITECTURE_H
/* CPU architectures, by the names that images use: amd64, arm64. */
#include "lib/base/arena.h"

/* Whether this host executes such programs, natively or through QEMU's binfmt_misc handler. */
bool architecture_runs_here(const char *name);

/* Lists the architectures that this host can run, its own first, in `mem`. Empty if its own is unknown. */
const struct bytes *architecture_list(uint32_t *ret_n, struct arena *mem);

#endif
