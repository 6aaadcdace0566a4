#include "lib/base/blocks.h"

#include "lib/base/mem.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#if defined(__SANITIZE_ADDRESS__)
#define USE_MALLOC 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define USE_MALLOC 1
#endif
#endif
#ifndef USE_MALLOC
#define USE_MALLOC 0
#endif

#define UNIT    8u
#define CLASSES (BLOCKS_MAX / UNIT)
/* Pages are aligned to ALIGN, so masking a block's address gives its page. They are 16 bytes shorter than that,
 * which leaves space for malloc()'s header, so that pages can be adjacent. */
#define ALIGN     16384u
#define PAGE_SIZE (ALIGN - 16)

struct free_block { /* stored inside the free block */
    struct free_block *next;
};

struct page {
    struct blocks *pool;
    /* The list of non-full pages of this size class. `link` is NULL while the page is full. */
    struct page *next, **link;
    struct free_block *free_list;
    uint32_t class, used;
    uint32_t unused_offset; /* offset of the first never-allocated block */
};

struct blocks {
    struct page *partial[CLASSES]; /* non-full pages of each size class */
    size_t pages;
    bool destroyed;
};

static_assert(sizeof(struct page) % UNIT == 0, "blocks behind it are aligned");

struct blocks *blocks_new(void)
{
    return mem_alloc(sizeof(struct blocks));
}

static size_t block_size(const struct page *p)
{
    return ((size_t)p->class + 1) * UNIT;
}

static bool is_full(const struct page *p)
{
    return !p->free_list && p->unused_offset + block_size(p) > PAGE_SIZE;
}

static void link_page(struct page *p)
{
    struct page **first = &p->pool->partial[p->class];

    p->next = *first;
    if (p->next)
        p->next->link = &p->next;
    p->link = first;
    *first = p;
}

static void unlink_page(struct page *p)
{
    *p->link = p->next;
    if (p->next)
        p->next->link = p->link;
    p->next = NULL;
    p->link = NULL;
}

static struct page *new_page(struct blocks *b, uint32_t class)
{
    struct page *p = aligned_alloc(ALIGN, PAGE_SIZE);

    if (!p)
        abort(); /* out of memory, as in mem.c */
    *p = (struct page){.pool = b, .class = class, .unused_offset = sizeof(*p)};
    b->pages++;
    link_page(p);
    return p;
}

static void drop_page(struct page *p)
{
    struct blocks *b = p->pool;

    unlink_page(p);
    free(p);
    b->pages--;
    if (b->destroyed && b->pages == 0)
        mem_free(b);
}

void blocks_free(struct blocks *b)
{
    if (!b)
        return;
    b->destroyed = true;
    b->pages++; /* keeps drop_page() from freeing the pool during the loop */
    for (uint32_t i = 0; i < CLASSES; i++) {
        struct page *next;

        for (struct page *p = b->partial[i]; p; p = next) {
            next = p->next;
            if (p->used == 0)
                drop_page(p);
        }
    }
    if (--b->pages == 0)
        mem_free(b);
}

void *blocks_alloc(struct blocks *b, size_t size)
{
    assert(size > 0);
    if (USE_MALLOC || size > BLOCKS_MAX)
        return mem_alloc(size);
    uint32_t class = (uint32_t)((size - 1) / UNIT);
    struct page *p = b->partial[class] ? b->partial[class] : new_page(b, class);
    void *block = p->free_list;

    if (block) {
        p->free_list = p->free_list->next;
    } else {
        block = (uint8_t *)p + p->unused_offset;
        p->unused_offset += (uint32_t)block_size(p);
    }
    p->used++;
    if (is_full(p))
        unlink_page(p);
    return memset(block, 0, block_size(p));
}

static struct page *page_of(const void *block)
{
    return (struct page *)((uintptr_t)block & ~(uintptr_t)(ALIGN - 1));
}

void blocks_release(void *block, size_t size)
{
    if (USE_MALLOC || size > BLOCKS_MAX) {
        mem_free(block);
        return;
    }
    struct page *p = page_of(block);
    struct free_block *freed = block;

    assert(p->class == (size - 1) / UNIT && p->used > 0);
    freed->next = p->free_list;
    p->free_list = freed;
    p->used--;
    if (!p->link)
        link_page(p);
    bool only_partial_page = p->pool->partial[p->class] == p && !p->next;

    if (p->used == 0 && (!only_partial_page || p->pool->destroyed))
        drop_page(p);
}

void *blocks_alloc_child(const void *parent, size_t parent_size, size_t size)
{
    if (USE_MALLOC || parent_size > BLOCKS_MAX)
        return mem_alloc(size);
    return blocks_alloc(page_of(parent)->pool, size);
}

void blocks_release_child(const void *parent, size_t parent_size, void *block, size_t size)
{
    (void)parent;
    if (parent_size > BLOCKS_MAX)
        mem_free(block);
    else
        blocks_release(block, size);
}

size_t blocks_pages(const struct blocks *b)
{
    return b->pages;
}
