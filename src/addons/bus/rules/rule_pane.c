#include "addons/bus/rules/rule_pane.h"

#include "lib/base/mem.h"

#include <string.h>

static int compare_ms(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

int origin_compare(struct origin a, struct origin b)
{
    if (a.source != b.source)
        return a.source < b.source ? -1 : 1;
    return (a.seq > b.seq) - (a.seq < b.seq);
}

int panes_compare(const struct pane *a, const struct pane *b)
{
    int r = bytes_compare(a->key, b->key);

    r = r ? r : compare_ms(a->start_ms, b->start_ms);
    return r ? r : origin_compare(a->origin, b->origin);
}

static int compare_end(const struct pane *a, const struct pane *b)
{
    int r = compare_ms(a->end_ms, b->end_ms);

    return r ? r : panes_compare(a, b);
}

static int compare_time(const struct held_message *a, const struct held_message *b)
{
    int r = compare_ms(a->at_ms, b->at_ms);

    return r ? r : origin_compare(a->origin, b->origin);
}

TREE_FUNCTIONS(panes_by_key, pane, by_key, panes_compare)
TREE_FUNCTIONS(panes_by_end, pane, by_end, compare_end)
TREE_FUNCTIONS(held_by_time, held_message, by_time, compare_time)

/* ---- values ---- */

static bool has_text(const struct value *v)
{
    return v->kind > VALUE_NUMBER || (v->kind == VALUE_NUMBER && v->text.len);
}

void panes_set_value(struct panes *p, struct value *to, const struct value *v)
{
    struct value copy = *v;

    if (has_text(v)) {
        copy.text.data = mem_copy(v->text.data, v->text.len);
        p->bytes += v->text.len;
    }
    if (has_text(to)) {
        p->bytes -= to->text.len;
        mem_free((void *)(uintptr_t)to->text.data);
    }
    *to = copy;
}

/* ---- messages ---- */

static size_t size_of(const struct held_message *m)
{
    return sizeof(*m) + m->subject.len + m->payload.len;
}

static struct held_message *copy_message(struct panes *p, const struct held_message *m)
{
    struct held_message *ret = mem_alloc(size_of(m));
    uint8_t *text = (uint8_t *)(ret + 1);

    *ret = *m;
    ret->next = NULL;
    if (m->subject.len)
        memcpy(text, m->subject.data, m->subject.len);
    if (m->payload.len)
        memcpy(text + m->subject.len, m->payload.data, m->payload.len);
    ret->subject.data = text;
    ret->payload.data = text + m->subject.len;
    p->bytes += size_of(m);
    return ret;
}

static void free_message(struct panes *p, struct held_message *m)
{
    p->bytes -= size_of(m);
    mem_free(m);
}

void panes_add_waiting(struct panes *p, const struct held_message *m)
{
    struct held_message *own = copy_message(p, m);

    if (TREE_INSERT(held_by_time, &p->waiting, own)) /* A duplicate. */
        free_message(p, own);
}

struct held_message *panes_first_waiting(struct panes *p)
{
    return TREE_FIRST(held_by_time, &p->waiting);
}

struct held_message *panes_waiting_next(struct held_message *m)
{
    return TREE_NEXT(held_by_time, NULL, m);
}

void panes_remove_waiting(struct panes *p, struct held_message *m)
{
    TREE_REMOVE(held_by_time, &p->waiting, m);
    free_message(p, m);
}

void pane_add_message(struct panes *p, struct pane *pane, const struct held_message *m)
{
    *pane->messages_tail = copy_message(p, m);
    pane->messages_tail = &(*pane->messages_tail)->next;
    pane->messages_n++;
}

void pane_clear_messages(struct panes *p, struct pane *pane)
{
    while (pane->messages) {
        struct held_message *m = pane->messages;

        pane->messages = m->next;
        free_message(p, m);
    }
    pane->messages_tail = &pane->messages;
    pane->messages_n = 0;
}

/* ---- panes ---- */

static size_t size_of_pane(const struct panes *p, const struct pane *pane)
{
    return sizeof(*pane) + p->aggs_n * sizeof(*pane->aggs) + pane->key.len;
}

struct pane *panes_add(struct panes *p, struct bytes key, int64_t start_ms, int64_t end_ms,
                       struct origin origin)
{
    struct pane *pane = mem_alloc(size_of_pane(p, &(struct pane){.key = key}));
    uint8_t *text = (uint8_t *)(pane + 1) + p->aggs_n * sizeof(*pane->aggs);

    memcpy(text, key.data, key.len);
    pane->aggs = (struct aggregate *)(pane + 1);
    pane->key = bytes_of(text, key.len);
    pane->start_ms = start_ms;
    pane->end_ms = end_ms;
    pane->origin = origin;
    pane->messages_tail = &pane->messages;
    TREE_INSERT(panes_by_key, &p->by_key, pane);
    TREE_INSERT(panes_by_end, &p->by_end, pane);
    p->bytes += size_of_pane(p, pane);
    p->count++;
    return pane;
}

void panes_remove(struct panes *p, struct pane *pane)
{
    TREE_REMOVE(panes_by_key, &p->by_key, pane);
    TREE_REMOVE(panes_by_end, &p->by_end, pane);
    for (uint32_t i = 0; i < p->aggs_n; i++)
        panes_set_value(p, &pane->aggs[i].value, &(struct value){0});
    panes_set_value(p, &pane->best, &(struct value){0});
    pane_clear_messages(p, pane);
    p->bytes -= size_of_pane(p, pane);
    p->count--;
    mem_free(pane);
}

struct pane *panes_find(struct panes *p, struct bytes key, int64_t start_ms)
{
    struct pane wanted = {.key = key, .start_ms = start_ms};
    struct pane *ret = TREE_FROM(panes_by_key, &p->by_key, &wanted);

    return ret && bytes_equal(ret->key, key) ? ret : NULL;
}

struct pane *panes_next(struct pane *pane)
{
    return TREE_NEXT(panes_by_key, NULL, pane);
}

struct pane *panes_first_by_key(struct panes *p)
{
    return TREE_FIRST(panes_by_key, &p->by_key);
}

struct pane *panes_first_by_end(struct panes *p)
{
    return TREE_FIRST(panes_by_end, &p->by_end);
}

void panes_move(struct panes *p, struct pane *pane, int64_t start_ms, int64_t end_ms,
                struct origin origin)
{
    TREE_REMOVE(panes_by_key, &p->by_key, pane);
    TREE_REMOVE(panes_by_end, &p->by_end, pane);
    pane->start_ms = start_ms;
    pane->end_ms = end_ms;
    pane->origin = origin;
    TREE_INSERT(panes_by_key, &p->by_key, pane);
    TREE_INSERT(panes_by_end, &p->by_end, pane);
}

void panes_deinit(struct panes *p)
{
    struct pane *pane;
    struct held_message *m;

    while ((pane = panes_first_by_end(p)))
        panes_remove(p, pane);
    while ((m = panes_first_waiting(p)))
        panes_remove_waiting(p, m);
}
