#ifndef KITH_BASE_ARENA_H
#define KITH_BASE_ARENA_H
/*
 * Memory that is freed as a whole, such as the data of a decoded frame or the effects of one step. A zeroed struct
 * arena is valid and empty.
 */
#include "lib/base/bytes.h"

#include <stddef.h>

struct arena_block;

struct arena {
    struct arena_block *head;
    size_t used_bytes; /* in all blocks, for bounds and tests */
};

void arena_deinit(struct arena *a);
void arena_reset(struct arena *a); /* keeps one block for the next use */
/* Transfers ownership of all allocations of `from` to `a`, without moving them. `from` is empty afterwards. */
void arena_adopt(struct arena *a, struct arena *from);
/* Ensures `size` free bytes, with a new block of exactly that size if needed. This avoids the slack of a default
 * block in a long-lived arena of known size. */
void arena_reserve(struct arena *a, size_t size);
/* The space that an allocation of this size uses, including padding. */
#define ARENA_ALIGNED_SIZE(size) (((size) + alignof(max_align_t) - 1) & ~(alignof(max_align_t) - 1))
void *arena_alloc(struct arena *a, size_t size); /* zeroed, aligned for any type */
void *arena_array(struct arena *a, size_t count, size_t item_size); /* checks overflow */
struct bytes arena_bytes(struct arena *a, struct bytes b);          /* a copy */
char *arena_str(struct arena *a, struct bytes b);                   /* a NUL-terminated copy */
char *arena_printf(struct arena *a, const char *format, ...)
    __attribute__((format(printf, 2, 3), nonnull(2)));

#endif
