#ifndef KITH_BASE_FNV_H
#define KITH_BASE_FNV_H
/* FNV-1a with 64 bits. It detects accidental differences, not deliberate collisions. */
#include "lib/base/buf.h"

#define FNV_INITIAL UINT64_C(0xcbf29ce484222325)

static inline uint64_t fnv_add(uint64_t hash, struct bytes data)
{
    for (size_t i = 0; i < data.len; i++)
        hash = (hash ^ data.data[i]) * UINT64_C(0x100000001b3);
    return hash;
}

#endif
