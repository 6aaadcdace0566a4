#include "sim/sim_queue.h"

#include "lib/base/mem.h"

#define INITIAL_CAPACITY 256

void sim_queue_deinit(struct sim_queue *q)
{
    for (size_t i = 0; i < q->count; i++)
        mem_free((void *)(uintptr_t)q->items[q->heap[i].index].data.data);
    mem_free(q->heap);
    mem_free(q->items);
    *q = (struct sim_queue){0};
}

static bool is_earlier(const struct sim_heap_entry *a, const struct sim_heap_entry *b)
{
    return a->at_us != b->at_us ? a->at_us < b->at_us : a->order < b->order;
}

/* The new entries after the heap hold the new free indexes. */
static void grow_queue(struct sim_queue *q)
{
    size_t old_cap = q->cap;
    q->cap = old_cap ? old_cap * 2 : INITIAL_CAPACITY;
    q->heap = mem_grow(q->heap, q->cap, sizeof(*q->heap));
    q->items = mem_grow(q->items, q->cap, sizeof(*q->items));
    for (size_t i = old_cap; i < q->cap; i++)
        q->heap[i] = (struct sim_heap_entry){.index = (uint32_t)i};
}

void sim_queue_add(struct sim_queue *q, const struct sim_item *item)
{
    if (q->count == q->cap)
        grow_queue(q);
    struct sim_heap_entry new = {
        .at_us = item->at_us, .order = q->order++, .index = q->heap[q->count].index};
    struct sim_item *copy = &q->items[new.index];
    *copy = *item;
    copy->order = new.order;
    copy->data.data = mem_copy(item->data.data, item->data.len);
    size_t i = q->count++;
    while (i > 0 && is_earlier(&new, &q->heap[(i - 1) / 2])) {
        q->heap[i] = q->heap[(i - 1) / 2];
        i = (i - 1) / 2;
    }
    q->heap[i] = new;
}

bool sim_queue_pop(struct sim_queue *q, struct sim_item *ret)
{
    if (q->count == 0)
        return false;
    uint32_t freed = q->heap[0].index;
    *ret = q->items[freed];
    struct sim_heap_entry last = q->heap[--q->count];
    size_t i = 0;
    for (;;) {
        size_t child = 2 * i + 1;
        if (child >= q->count)
            break;
        if (child + 1 < q->count && is_earlier(&q->heap[child + 1], &q->heap[child]))
            child++;
        if (!is_earlier(&q->heap[child], &last))
            break;
        q->heap[i] = q->heap[child];
        i = child;
    }
    if (q->count > 0)
        q->heap[i] = last;
    q->heap[q->count].index = freed;
    return true;
}
