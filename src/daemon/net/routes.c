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

static void unlink_lru(struct routes *r, struct route *route)
{
    if (route->older != NULL)
        route->older->newer = route->newer;
    else
        r->oldest = route->newer;
    if (route->newer != NULL)
        route->newer->older = route->older;
    else
        r->newest = route->older;
    route->older = route->newer = NULL;
}

static void link_newest(struct routes *r, struct route *route)
{
    route->older = r->newest;
    if (r->newest != NULL)
        r->newest->newer = route;
    else
        r->oldest = route;
    r->newest = route;
}

static void remove_route(struct routes *r, struct route *route)
{
    unlink_lru(r, route);
    TREE_REMOVE(number_tree, &r->by_number, route);
    TREE_REMOVE(id_tree, &r->by_id, route);
    r->count--;
    mem_free(route);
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
    struct route *route = mem_alloc(sizeof *route + id.len);
    memcpy(route + 1, id.data, id.len);
    route->number = ++r->last_number;
    route->socket = socket;
    route->id = bytes_of(route + 1, id.len);
    TREE_INSERT(number_tree, &r->by_number, route);
    TREE_INSERT(id_tree, &r->by_id, route);
    r->count++;
    return route;
}

uint64_t routes_get_or_add(struct routes *r, uint32_t socket, struct bytes id, kith_time now_us)
{
    struct route key = {.socket = socket, .id = id};
    struct route *route = TREE_FIND(id_tree, &r->by_id, &key);
    if (route == NULL)
        route = add_route(r, socket, id);
    else
        unlink_lru(r, route);
    route->used_us = now_us;
    link_newest(r, route);
    return route->number;
}

bool routes_find(struct routes *r, uint64_t number, uint32_t *ret_socket, struct bytes *ret_id)
{
    struct route key = {.number = number};
    struct route *route = TREE_FIND(number_tree, &r->by_number, &key);
    if (route == NULL)
        return false;
    *ret_socket = route->socket;
    *ret_id = route->id;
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
