#include "core/control/storage/volume_draft.h"

#include "core/control/common/context.h"
#include "core/control/kv/key_store.h"
#include "core/wire/gen/batch.h"

#include <string.h>

static void ensure_items(struct volume_draft *d)
{
    if (d->new_items)
        return;
    d->count = d->base->count;
    d->new_items = arena_array(&d->mem, (d->count > VOLUMES_MAX ? d->count : VOLUMES_MAX),
                               sizeof(*d->new_items));
    d->edited = arena_array(&d->mem, d->count + 1, sizeof(*d->edited));
    for (uint32_t k = 0; k < d->count; k++)
        d->new_items[k] = d->base->items[k];
}

struct volume *volume_draft_edit(struct volume_draft *d, const struct volume *v)
{
    if (d->closed) {
        struct volume *discarded = arena_alloc(&d->mem, sizeof(*discarded));

        *discarded = *v;
        return discarded;
    }
    ensure_items(d);
    d->edited[v - d->base->items] = true;
    return &d->new_items[v - d->base->items];
}

static size_t encoded_size(const struct volume *items, uint32_t count)
{
    struct buf value = {0};

    decision_row_encode(&value, &(struct decision_row){.volumes = items, .volumes_n = count});
    size_t ret = value.len;

    buf_deinit(&value);
    return ret;
}

bool volume_draft_is_edited(const struct volume_draft *d, const struct volume *v)
{
    return d->new_items && d->edited[v - d->base->items];
}

bool volume_draft_has_capacity(const struct volume_draft *d)
{
    return encoded_size(d->base->items, d->base->count) <= VOLUME_DRAFT_BYTES_MAX;
}

bool volume_draft_add(struct volume_draft *d, const struct volume *v)
{
    const struct volumes current =
        d->new_items ? (struct volumes){.items = d->new_items, .count = d->count} : *d->base;

    if (d->closed || volumes_find(&current, v->name))
        return true;
    if (current.count >= VOLUMES_MAX ||
        encoded_size(current.items, current.count) > VOLUME_DRAFT_BYTES_MAX)
        return false;
    ensure_items(d);
    d->new_items[d->count++] = *v;
    return true;
}

void volume_draft_set_leftover(struct volume_draft *d, struct volume *copy, const struct ulid *node,
                               bool on)
{
    struct ulid *all = arena_array(&d->mem, copy->leftovers_n + 1, sizeof(*all));
    uint32_t n = 0;

    for (uint32_t k = 0; k < copy->leftovers_n; k++) {
        if (!ulid_equal(&copy->leftovers[k], node))
            all[n++] = copy->leftovers[k];
    }
    if (on && !ulid_is_zero(node) && n < VOLUME_LEFTOVERS_MAX_ITEMS)
        all[n++] = *node;
    copy->leftovers = all;
    copy->leftovers_n = n;
}

void volume_draft_remove(struct volume_draft *d, const struct volume *v)
{
    struct volume *next = volume_draft_edit(d, v);

    next->state = VOLUME_STATE_REMOVING;
    volume_draft_set_leftover(d, next, &v->home, /* on= */ true);
    volume_draft_set_leftover(d, next, &v->target, /* on= */ true);
    volume_draft_set_leftover(d, next, &v->previous, /* on= */ true);
    for (uint32_t k = 0; k < v->pool.standbys_n; k++)
        volume_draft_set_leftover(d, next, &v->pool.standbys[k], /* on= */ true);
    next->target = next->previous = (struct ulid){0};
    next->seed = next->incoming = next->note = (struct bytes){0};
}

void volume_draft_release(struct volume_draft *d, const struct volume *v)
{
    struct volume *next = volume_draft_edit(d, v);

    next->state = VOLUME_STATE_REMOVING;
    next->leftovers_n = 0;
}

void volume_draft_close(struct volume_draft *d)
{
    d->closed = d->new_items != NULL;
}

void volume_draft_receive(struct key_store *store, struct context *c, struct turn *t,
                          struct bytes payload)
{
    struct propose_volumes request;
    struct arena mem = {0};
    struct buf change = {0};
    struct wire_error err;

    if (propose_volumes_decode(&request, payload, &mem, &err) == 0) {
        struct key_op op = {
            .kind = KEY_OP_KIND_DECIDE, .key = bytes_str(VOLUMES_KEY), .value = request.row};

        change_keys_encode(&change, &(struct change_keys){.ops = &op, .ops_n = 1});
        proposer_submit(store, c, t, /* in= */ NULL, /* forwarded= */ false, buf_bytes(&change));
    }
    buf_deinit(&change);
    arena_deinit(&mem);
}

static void encode_draft(struct buf *out, struct volume_draft *d)
{
    bool near_limit =
        encoded_size(d->new_items, d->count) > (VOLUME_DRAFT_BYTES_MAX + STATE_VALUE_MAX) / 2;
    uint32_t kept = 0;

    for (uint32_t k = 0; k < d->count; k++) {
        if (near_limit)
            d->new_items[k].note = (struct bytes){0};
        if (d->new_items[k].state != VOLUME_STATE_REMOVING || d->new_items[k].leftovers_n)
            d->new_items[kept++] = d->new_items[k];
    }
    decision_row_encode(out, &(struct decision_row){.number = d->base->sequence + 1,
                                                    .volumes = d->new_items,
                                                    .volumes_n = kept});
}

/* All proposals go through one host. Competing Paxos proposers would be safe, but would delay each other. */
static void send_to_proposer(struct volume_draft *d, struct key_store *store, struct context *c,
                             struct turn *t)
{
    struct buf row = {0}, request = {0};
    struct ulid proposer;

    if (!kv_server_find_proposer(c, &proposer))
        return;
    encode_draft(&row, d);
    propose_volumes_encode(&request, &(struct propose_volumes){.row = buf_bytes(&row)});
    if (ulid_equal(&proposer, &c->self))
        volume_draft_receive(store, c, t, buf_bytes(&request));
    else
        post_send(t->post, t->out,
                  member_uri(members_get(c->catalog.members, &proposer), ADDR_ROLE_BULK),
                  WIRE_PROPOSE_VOLUMES, buf_bytes(&request), /* correlation= */ 0);
    buf_deinit(&row);
    buf_deinit(&request);
}

kith_time volume_draft_propose(struct volume_draft *d, struct volume_proposals *last,
                               struct key_store *store, struct context *c, struct turn *t)
{
    bool changed = d->new_items != NULL;

    if (changed && (last->sequence != d->base->sequence + 1 || t->now_us >= last->retry_us)) {
        *last = (struct volume_proposals){d->base->sequence + 1, t->now_us + VOLUME_DRAFT_RETRY};
        send_to_proposer(d, store, c, t);
    }
    arena_deinit(&d->mem);
    return changed ? last->retry_us : KITH_NEVER;
}
