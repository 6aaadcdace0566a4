#ifndef KITH_BASE_BLOCKS_H
#define KITH_BASE_BLOCKS_H
/*
 * A slab allocator for hundreds of thousands of small, long-lived objects. malloc() adds 8 bytes to each and rounds up
 * to 16; this only rounds up to 8. Blocks of one size are stored in pages of 16 KiB. A page is freed when all its
 * blocks are free, unless it is the last page of its size with free space.
 *
 * Only one thread at a time may use a pool. With the address sanitizer each block comes from malloc(), so that
 * overflows and use after free are detected.
 */
#include <stddef.h>

#define BLOCKS_MAX 512u /* bytes; larger blocks come from mem_alloc() */

struct blocks;

struct blocks *blocks_new(void);
/* Allocated blocks stay valid. The pool is freed when the last one is released. */
void blocks_free(struct blocks *b);

void *blocks_alloc(struct blocks *b, size_t size); /* zeroed, aligned to 8 */
void blocks_release(void *block, size_t size);     /* `size` must match the allocation */

/* Allocate and release a block in the pool of the block `parent`, whose size is `parent_size`. Release the child
 * before its parent. */
void *blocks_alloc_child(const void *parent, size_t parent_size, size_t size);
void blocks_release_child(const void *parent, size_t parent_size, void *block, size_t size);

size_t blocks_pages(const struct blocks *b); /* for tests */

#endif
