#ifndef KITH_BASE_MEM_H
#define KITH_BASE_MEM_H
/*
 * Allocation that never returns NULL. Linux overcommits address space and kills processes later, so a failed allocation
 * means a size that should have been bounded. These functions then terminate the process, and no caller needs an
 * untestable error path. Sizes from outside are bounded before they get here.
 */
#include <stddef.h>

void *mem_alloc(size_t size); /* zeroed; never NULL; free with mem_free() */
void *mem_grow(void *p, size_t count, size_t item_size); /* realloc for arrays, checks overflow */
void *mem_copy(const void *p, size_t size);              /* NULL for size 0 */
char *mem_str(const char *s);                            /* copy of a C string */
void mem_free(void *p);

#define MEM_INITIAL_ITEMS 8

/* Makes items[count] valid in a heap array, by doubling a full one. Updates `items` and `capacity`, which start as NULL
 * and 0. The arguments are evaluated several times. */
#define MEM_RESERVE_ONE(items, count, capacity)                                                    \
    do {                                                                                           \
        if ((count) >= (capacity)) {                                                               \
            (capacity) = (capacity) ? 2 * (capacity) : MEM_INITIAL_ITEMS;                          \
            (items) = mem_grow(items, capacity, sizeof(typeof(*(items))));                         \
        }                                                                                          \
    } while (0)

#endif
