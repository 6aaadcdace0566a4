#include "core/control/federation/bridge_links.h"

#include "lib/base/mem.h"

#include <string.h>

static void clear_link(struct bridge_link *link)
{
    mem_free(link->uri);
    mem_free(link->source_addr);
    *link = (struct bridge_link){0};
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
    struct bridge_link *link = &l->items[l->count++];

    *link = (struct bridge_link){.cluster = b->row.cluster};
    memcpy(link->name, b->name.data, b->name.len);
    return link;
}

void bridge_links_drop(struct bridge_links *l, struct bridge_link *link)
{
    clear_link(link);
    *link = l->items[--l->count];
    l->items[l->count] = (struct bridge_link){0};
}

static bool is_frame_from_link(const struct bridge_link *link, const struct event_frame *e)
{
    if (e->route)
        return link->route == e->route && key32_compare(&link->key, &e->key) == 0;
    return link->uri && bytes_equal_str(e->from, link->uri);
}

struct bridge_link *bridge_links_find(struct bridge_links *l, const struct event_frame *e)
{
    uint32_t i = 0;

    while (i < l->count && !is_frame_from_link(&l->items[i], e))
        i++;
    return i < l->count ? &l->items[i] : NULL;
}

struct bridge_link *bridge_links_find_outgoing(struct bridge_links *l, struct bytes name)
{
    uint32_t i = 0;

    while (i < l->count && !(l->items[i].uri && bytes_equal_str(name, l->items[i].name)))
        i++;
    return i < l->count ? &l->items[i] : NULL;
}

const struct bridge_link *bridge_links_find_up(const struct bridge_links *l, struct bytes name)
{
    uint32_t i = 0;

    while (i < l->count && !(l->items[i].up && bytes_equal_str(name, l->items[i].name)))
        i++;
    return i < l->count ? &l->items[i] : NULL;
}

bool bridge_links_is_relaying(const struct bridge_links *l, struct bytes name)
{
    bool any = false;

    for (uint32_t i = 0; i < l->count; i++)
        any = any || (l->items[i].up && l->items[i].relays_inbound &&
                      bytes_equal_str(name, l->items[i].name));
    return any;
}

void bridge_link_send(struct turn *t, const struct bridge_link *link, enum wire_kind kind,
                      const struct buf *payload)
{
    if (link->uri)
        post_send_remote(t->post, t->out, bytes_str(link->uri), &link->gateway_key, kind,
                         buf_bytes(payload));
    else
        post_reply(t->post, t->out, link->route, kind, buf_bytes(payload), /* correlation= */ 0);
}
