#include "core/control/federation/bridge_links.h"

#include "lib/base/mem.h"

#include <string.h>

static void clear_link(struct bridge_link *k)
{
    mem_free(k->uri);
    mem_free(k->from);
    *k = (struct bridge_link){0};
}

void bridge_links_free(struct bridge_links *l)
{
    for (uint32_t i = 0; l && i < l->count; i++)
        clear_link(&l->items[i]);
    mem_free(l);
}

struct bridge_link *bridge_links_add(struct bridge_links *l, const struct bridge *b)
{
    if (l->count == BRIDGE_LINKS_MAX || b->name.len > BRIDGE_NAME_MAX)
        return NULL;
    struct bridge_link *k = &l->items[l->count++];

    *k = (struct bridge_link){.cluster = b->row.cluster};
    memcpy(k->name, b->name.data, b->name.len);
    return k;
}

void bridge_links_drop(struct bridge_links *l, struct bridge_link *k)
{
    clear_link(k);
    *k = l->items[--l->count];
    l->items[l->count] = (struct bridge_link){0};
}

static bool is_from(const struct bridge_link *k, const struct event_frame *e)
{
    if (e->route)
        return k->route == e->route && key32_compare(&k->key, &e->key) == 0;
    return k->uri && bytes_equal_str(e->from, k->uri);
}

struct bridge_link *bridge_links_find(struct bridge_links *l, const struct event_frame *e)
{
    uint32_t i = 0;

    while (i < l->count && !is_from(&l->items[i], e))
        i++;
    return i < l->count ? &l->items[i] : NULL;
}

struct bridge_link *bridge_links_outgoing(struct bridge_links *l, struct bytes name)
{
    uint32_t i = 0;

    while (i < l->count && !(l->items[i].uri && bytes_equal_str(name, l->items[i].name)))
        i++;
    return i < l->count ? &l->items[i] : NULL;
}

const struct bridge_link *bridge_links_up(const struct bridge_links *l, struct bytes name)
{
    uint32_t i = 0;

    while (i < l->count && !(l->items[i].up && bytes_equal_str(name, l->items[i].name)))
        i++;
    return i < l->count ? &l->items[i] : NULL;
}

bool bridge_links_relay(const struct bridge_links *l, struct bytes name)
{
    bool any = false;

    for (uint32_t i = 0; i < l->count; i++)
        any = any ||
              (l->items[i].up && l->items[i].calls_in && bytes_equal_str(name, l->items[i].name));
    return any;
}

void bridge_link_send(struct turn *t, const struct bridge_link *k, enum wire_kind kind,
                      const struct buf *payload)
{
    if (k->uri)
        post_send_remote(t->post, t->out, bytes_str(k->uri), &k->gateway_key, kind,
                         buf_bytes(payload));
    else
        post_reply(t->post, t->out, k->route, kind, buf_bytes(payload), /* correlation= */ 0);
}
