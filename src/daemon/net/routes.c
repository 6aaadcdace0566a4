#include "daemon/net/routes.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"
#include <assert.h>
#include <string.h>

struct route {
    uint64_t number;
    uint32_t socket;
    struct bytes id; /* stored after the struct */
    kith_time used_us;
    struct route *older, *newer; /* LRU list */
    TREE_ENTRY(route) by_number;
    TREE_ENTRY(route) by_id;
};

static int compare_number(const struct route *a, const struct route *b)
{
    return a->number < b->number ? -1 : a->number > b->number;
}

static int compare_id(const struct route *a, const struct route *b)
{
    if (a->socket != b->socket)
        return a->socket < b->socket ? -1 : 1;
    return bytes_compare(a->id, b->id);
}

TREE_DEFINE(number_tree, route, by_number, compare_number)
TREE_DEFINE(id_tree, route, by_id, compare_id)

struct routes {
    struct number_tree by_number;
    struct id_tree by_id;
    struct route *oldest, *newest;
    size_t count;
    uint64_t last_number;
};

struct routes *routes_new(void)
{
    return mem_alloc(sizeof(struct routes));
}

static void unlink_lru(struct routes *r, struct route *x)
{
    if (x->older != NULL)
        x->older->newer = x->newer;
    else
        r->oldest = x->newer;
    if (x->newer != NULL)
        x->newer->older = x->older;
    else
        r->newest = x->older;
    x->older = x->newer = NULL;
}

static void link_newest(struct routes *r, struct route *x)
{
    x->older = r->newest;
    if (r->newest != NULL)
        r->newest->newer = x;
    else
        r->oldest = x;
    r->newest = x;
}

static void remove_route(struct routes *r, struct route *x)
{
    unlink_lru(r, x);
    TREE_REMOVE(number_tree, &r->by_number, x);
    TREE_REMOVE(id_tree, &r->by_id, x);
    r->count--;
    mem_free(x);
}

void routes_free(struct routes *r)
{
    if (r == NULL)
        return;
    while (r->oldest != NULL)
        remove_route(r, r->oldest);
    mem_free(r);
}

static struct route *add_route(struct routes *r, uint32_t socket, struct bytes id)
{
    assert(id.len <= ROUTES_ID_MAX);
    if (r->count >= ROUTES_MAX)
        remove_route(r, r->oldest);
    struct route *x = mem_alloc(sizeof *x + id.len);
    memcpy(x + 1, id.data, id.len);
    x->number = ++r->last_number;
    x->socket = socket;
    x->id = bytes_of(x + 1, id.len);
    TREE_INSERT(number_tree, &r->by_number, x);
    TREE_INSERT(id_tree, &r->by_id, x);
    r->count++;
    return x;
}

uint64_t routes_number(struct routes *r, uint32_t socket, struct bytes id, kith_time now_us)
{
    struct route key = {.socket = socket, .id = id};
    struct route *x = TREE_FIND(id_tree, &r->by_id, &key);
    if (x == NULL)
        x = add_route(r, socket, id);
    else
        unlink_lru(r, x);
    x->used_us = now_us;
    link_newest(r, x);
    return x->number;
}

bool routes_find(struct routes *r, uint64_t number, uint32_t *ret_socket, struct bytes *ret_id)
{
    struct route key = {.number = number};
    struct route *x = TREE_FIND(number_tree, &r->by_number, &key);
    if (x == NULL)
        return false;
    *ret_socket = x->socket;
    *ret_id = x->id;
    return true;
}

void routes_expire(struct routes *r, kith_time now_us)
{
    while (r->oldest != NULL && now_us - r->oldest->used_us > ROUTES_IDLE_US)
        remove_route(r, r->oldest);
}

size_t routes_count(const struct routes *r)
{
    return r->count;
}
