#include "core/gossip/overlay/subs.h"

#include "lib/base/mem.h"
#include "lib/base/tree.h"

struct sub {
    struct ulid id;
    struct bytes uri;     /* owned */
    kith_time expires_us; /* KITH_NEVER unless it is lingering */
    TREE_ENTRY(sub) by_id;
    TREE_ENTRY(sub) by_uri;
};

static int compare_id(const struct sub *a, const struct sub *b)
{
    return ulid_compare(&a->id, &b->id);
}

static int compare_uri(const struct sub *a, const struct sub *b)
{
    return bytes_compare(a->uri, b->uri);
}

TREE_DEFINE(sub_tree, sub, by_id, compare_id)
TREE_DEFINE(uri_tree, sub, by_uri, compare_uri)

struct subs {
    struct gossip_ctx *core;
    struct sub_tree ids;
    struct uri_tree uris;
    kith_time next_expiry_us; /* lower bound of all `expires_us` */
};

struct subs *subs_new(struct gossip_ctx *core)
{
    struct subs *s = mem_alloc(sizeof(*s));
    s->core = core;
    s->next_expiry_us = KITH_NEVER;
    return s;
}

static void free_sub(struct subs *s, struct sub *sub)
{
    TREE_REMOVE(sub_tree, &s->ids, sub);
    TREE_REMOVE(uri_tree, &s->uris, sub);
    mem_free((void *)(uintptr_t)sub->uri.data);
    mem_free(sub);
    s->core->counts.subscriptions--;
}

void subs_free(struct subs *s)
{
    struct sub *sub, *next;
    TREE_FOREACH_SAFE(sub, sub_tree, &s->ids, next)
    free_sub(s, sub);
    mem_free(s);
}

static struct sub *find_id(struct subs *s, const struct ulid *id)
{
    struct sub search = {.id = *id};
    return TREE_FIND(sub_tree, &s->ids, &search);
}

static struct sub *find_uri(const struct subs *s, struct bytes uri)
{
    struct sub search = {.uri = uri};
    struct uri_tree tree = s->uris;
    return TREE_FIND(uri_tree, &tree, &search);
}

const struct ulid *subs_find_publisher(const struct subs *s, struct bytes pub_uri)
{
    const struct sub *sub = find_uri(s, pub_uri);
    return sub ? &sub->id : NULL;
}

static void add_subscription(struct subs *s, struct turn *t, const struct ulid *id,
                             struct bytes uri)
{
    struct sub *previous = find_uri(s, uri);
    if (previous)
        free_sub(s, previous); /* another member took over the address: keep the connection */
    else
        effect_subscribe(t->out, uri, true);
    struct sub *sub = mem_alloc(sizeof(*sub));
    *sub = (struct sub){
        .id = *id, .uri = bytes_of(mem_copy(uri.data, uri.len), uri.len), .expires_us = KITH_NEVER};
    TREE_INSERT(sub_tree, &s->ids, sub);
    TREE_INSERT(uri_tree, &s->uris, sub);
    s->core->counts.subscriptions++;
}

static void end_subscription(struct subs *s, struct turn *t, struct sub *sub)
{
    effect_subscribe(t->out, sub->uri, false);
    free_sub(s, sub);
}

void subs_subscribe(struct subs *s, struct turn *t, const struct ulid *id)
{
    struct sub *sub = find_id(s, id);
    struct bytes uri = gossip_ctx_member_uri(s->core, id, ADDR_ROLE_PUB);

    if (uri.len == 0)
        return;
    if (sub && !bytes_equal(sub->uri, uri)) {
        end_subscription(s, t, sub);
        sub = NULL;
    }
    if (sub)
        sub->expires_us = KITH_NEVER;
    else
        add_subscription(s, t, id, uri);
}

static void set_expiry(struct subs *s, struct sub *sub, kith_time until_us)
{
    sub->expires_us = kith_time_min(sub->expires_us, until_us);
    s->next_expiry_us = kith_time_min(s->next_expiry_us, sub->expires_us);
}

void subs_linger(struct subs *s, const struct ulid *id, kith_time until_us)
{
    struct sub *sub = find_id(s, id);
    if (sub)
        set_expiry(s, sub, until_us);
}

void subs_keep_only(struct subs *s, const struct ulid *ids, size_t n, kith_time until_us)
{
    struct sub *sub;
    TREE_FOREACH (sub, sub_tree, &s->ids) {
        bool stays = false;
        for (size_t i = 0; i < n && !stays; i++)
            stays = ulid_equal(&sub->id, &ids[i]);
        if (!stays)
            set_expiry(s, sub, until_us);
    }
}

void subs_on_time(struct subs *s, struct turn *t)
{
    struct sub *sub, *next;
    if (t->now_us < s->next_expiry_us)
        return;
    s->next_expiry_us = KITH_NEVER;
    TREE_FOREACH_SAFE(sub, sub_tree, &s->ids, next)
    {
        if (sub->expires_us <= t->now_us)
            end_subscription(s, t, sub);
        else
            s->next_expiry_us = kith_time_min(s->next_expiry_us, sub->expires_us);
    }
}

kith_time subs_deadline(const struct subs *s)
{
    return s->next_expiry_us;
}
