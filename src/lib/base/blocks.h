#ifndef KITH_BASE_BLOCKS_H
#define KITH_BASE_BLOCKS_H
/*
 * A pool for hundreds of thousands of small, long-lived objects. malloc() adds 8 bytes to each and rounds up to 16;
 * this only rounds up to 8. Blocks of one size are stored in pages of 16 KiB. A page is freed when all its blocks are
 * free, unless it is the last page of its size with free space.
 *
 * Only one thread at a time may use a pool. With the address sanitizer each block comes from malloc(), so that
 * overflows and use after free are detected.
 */
#include <stddef.h>

#define BLOCKS_MAX 512u /* bytes; a larger one is mem_alloc()'s */

struct blocks;

struct blocks *blocks_new(void);
/* Blocks that are still out remain good, and the pool goes with the last of them. */
void blocks_free(struct blocks *b);

void *blocks_take(struct blocks *b, size_t size); /* zeroed, aligned to 8 */
void blocks_give(void *block, size_t size);       /* of the size that it was taken with */

/* The same out of the pool that a block of `beside_size` is of, for what goes with it: given back before it is. */
void *blocks_take_beside(const void *beside, size_t beside_size, size_t size);
void blocks_give_beside(const void *beside, size_t beside_size, void *block, size_t size);

size_t blocks_pages(const struct blocks *b); /* for tests */

#endif
