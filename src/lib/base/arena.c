#include "lib/base/arena.h"

#include "lib/base/mem.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Most arenas are small and live for one call, so the first block fits glibc's per-thread cache (up to 1,032 bytes).
 * Blocks then grow fourfold up to the maximum, so that large arenas need few. A larger allocation gets a block of
 * its own size. */
#define ARENA_FIRST_BYTES     992
#define ARENA_MAX_BLOCK_BYTES (16 * ARENA_FIRST_BYTES)

struct arena_block {
    struct arena_block *next;
    size_t cap;
    size_t len;
    alignas(max_align_t) uint8_t data[];
};

static struct arena_block *block_new(size_t cap, struct arena_block *next)
{
    /* Not zeroed: arena_alloc() zeroes each allocation. */
    struct arena_block *block = mem_grow(NULL, sizeof(*block) + cap, 1);

    block->cap = cap;
    block->len = 0;
    block->next = next;
    return block;
}

static void free_blocks(struct arena_block *block)
{
    while (block) {
        struct arena_block *next = block->next;

        mem_free(block);
        block = next;
    }
}

void arena_deinit(struct arena *a)
{
    free_blocks(a->head);
    *a = (struct arena){0};
}

void arena_reset(struct arena *a)
{
    a->used_bytes = 0;
    if (!a->head)
        return;
    free_blocks(a->head->next);
    a->head->next = NULL;
    a->head->len = 0;
}

void arena_adopt(struct arena *a, struct arena *from)
{
    struct arena_block **end = &from->head;

    while (*end)
        end = &(*end)->next;
    *end = a->head;
    a->head = from->head;
    a->used_bytes += from->used_bytes;
    *from = (struct arena){0};
}

void arena_reserve(struct arena *a, size_t size)
{
    if (!a->head || a->head->cap - a->head->len < size)
        a->head = block_new(size, a->head);
}

static size_t next_block_size(const struct arena *a, size_t size)
{
    size_t last = a->head ? a->head->cap : 0;
    size_t usual = last < ARENA_MAX_BLOCK_BYTES / 4 ? 4 * last : ARENA_MAX_BLOCK_BYTES;

    if (usual < ARENA_FIRST_BYTES)
        usual = ARENA_FIRST_BYTES;
    return size > usual ? size : usual;
}

static void *alloc_uninitialized(struct arena *a, size_t size)
{
    assert(size <= SIZE_MAX / 2);
    size = ARENA_ALIGNED_SIZE(size);
    if (!a->head || a->head->cap - a->head->len < size)
        a->head = block_new(next_block_size(a, size), a->head);

    void *p = a->head->data + a->head->len;

    a->head->len += size;
    a->used_bytes += size;
    return p;
}

void *arena_alloc(struct arena *a, size_t size)
{
    return memset(alloc_uninitialized(a, size), 0, size);
}

void *arena_array(struct arena *a, size_t count, size_t item_size)
{
    assert(!item_size || count <= SIZE_MAX / item_size);
    return arena_alloc(a, count * item_size);
}

struct bytes arena_bytes(struct arena *a, struct bytes b)
{
    if (!b.len)
        return (struct bytes){0};
    return bytes_of(memcpy(alloc_uninitialized(a, b.len), b.data, b.len), b.len);
}

char *arena_str(struct arena *a, struct bytes b)
{
    char *s = arena_alloc(a, b.len + 1);

    if (b.len)
        memcpy(s, b.data, b.len);
    return s;
}

/* Formats directly into the current block. The string nearly always fits, so a second pass is rare. */
char *arena_printf(struct arena *a, const char *format, ...)
{
    size_t available = a->head ? a->head->cap - a->head->len : 0;
    va_list args;

    va_start(args, format);
    int len =
        vsnprintf(available ? (char *)a->head->data + a->head->len : NULL, available, format, args);
    va_end(args);
    assert(len >= 0);

    bool done = ARENA_ALIGNED_SIZE((size_t)len + 1) <= available;
    char *s = alloc_uninitialized(a, (size_t)len + 1);

    if (done)
        return s;
    va_start(args, format);
    vsnprintf(s, (size_t)len + 1, format, args);
    va_end(args);
    return s;
}
