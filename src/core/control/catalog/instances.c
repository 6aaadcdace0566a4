#include "core/control/catalog/instances.h"

#include "core/state/content.h"
#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

struct slot slot_ordinal(uint32_t number)
{
    return (struct slot){
        .len = SLOT_ORDINAL_LEN,
        .b = {(uint8_t)(number >> 24), (uint8_t)(number >> 16), (uint8_t)(number >> 8),
              (uint8_t)number},
    };
}

struct slot slot_node(const struct ulid *node)
{
    struct slot slot = {.len = SLOT_NODE_LEN};

    memcpy(slot.b, node->b, sizeof(node->b));
    return slot;
}

bool slot_parse(struct slot *ret, struct bytes bytes)
{
    *ret = (struct slot){0};
    if (bytes.len != SLOT_ORDINAL_LEN && bytes.len != SLOT_NODE_LEN)
        return false;
    ret->len = (uint8_t)bytes.len;
    memcpy(ret->b, bytes.data, bytes.len);
    return true;
}

struct bytes slot_bytes(const struct slot *slot)
{
    return bytes_of(slot->b, slot->len);
}

int slot_compare(const struct slot *a, const struct slot *b)
{
    return bytes_compare(slot_bytes(a), slot_bytes(b));
}

uint32_t slot_number(const struct slot *slot)
{
    if (slot->len != SLOT_ORDINAL_LEN)
        return UINT32_MAX;
    return (uint32_t)slot->b[0] << 24 | (uint32_t)slot->b[1] << 16 | (uint32_t)slot->b[2] << 8 |
           slot->b[3];
}

void slot_print(struct buf *out, const struct slot *slot)
{
    struct ulid node;

    if (slot->len == SLOT_ORDINAL_LEN) {
        buf_printf(out, "%u", slot_number(slot));
    } else if (slot->len == SLOT_NODE_LEN) {
        memcpy(node.b, slot->b, sizeof(node.b));
        buf_str(out, ulid_text(&node).s);
    }
}

bool placement_key_parse(struct bytes key, struct ulid *ret_service, struct slot *ret_slot)
{
    if (key.len <= sizeof(ret_service->b))
        return false;
    memcpy(ret_service->b, key.data, sizeof(ret_service->b));
    return slot_parse(
        ret_slot, bytes_of(key.data + sizeof(ret_service->b), key.len - sizeof(ret_service->b)));
}

bool instance_key_parse(struct bytes key, struct ulid *ret_node, struct ulid *ret_id)
{
    if (key.len != sizeof(ret_node->b) + sizeof(ret_id->b))
        return false;
    memcpy(ret_node->b, key.data, sizeof(ret_node->b));
    memcpy(ret_id->b, key.data + sizeof(ret_node->b), sizeof(ret_id->b));
    return true;
}

void placement_key_put(struct buf *out, const struct ulid *service, const struct slot *slot)
{
    buf_reset(out);
    buf_append(out, service->b, sizeof(service->b));
    buf_append(out, slot->b, slot->len);
}

void instance_key_put(struct buf *out, const struct ulid *node, const struct ulid *id)
{
    buf_reset(out);
    buf_append(out, node->b, sizeof(node->b));
    buf_append(out, id->b, sizeof(id->b));
}

/* Decodes a value whose lists get exactly the memory that they need, because there are many placements. Strings
 * point into `value`. */
static bool decode_exactly(void *ret, const struct wire_struct *type, struct bytes value,
                           struct arena *mem)
{
    struct arena sizing = {0};
    struct wire_error err;
    bool ok = wire_decode(ret, type, value, &sizing, &err) == 0;

    if (ok && sizing.used_bytes > 0) {
        arena_reserve(mem, sizing.used_bytes);
        ok = wire_decode(ret, type, value, mem, &err) == 0;
    }
    arena_deinit(&sizing);
    return ok;
}

struct placement *placement_new(const struct row *row)
{
    struct placement *p = mem_alloc(sizeof(*p));

    if (!placement_key_parse(row->key, &p->service, &p->slot) ||
        !decode_exactly(&p->row, &placement_row_struct, row->value, &p->mem)) {
        placement_free(p);
        return NULL;
    }
    p->content = content_reference(content_of(row));
    p->epoch = row->version.major;
    p->hash = row->hash;
    return p;
}

void placement_free(struct placement *p)
{
    if (!p)
        return;
    content_release(p->content);
    arena_deinit(&p->mem);
    mem_free(p);
}

/* Enough bytes for the lists of a typical row: a few ports. */
#define INSTANCE_LIST_BYTES 256

const struct ulid *instance_node(const struct instance *i)
{
    return (const struct ulid *)(const void *)content_key(i->content).data;
}

const struct ulid *instance_id(const struct instance *i)
{
    return instance_node(i) + 1;
}

const struct ulid *instance_spec(const struct instance *i)
{
    static const struct ulid none;
    const uint8_t *value = content_value(i->content).data;

    return i->spec_offset ? (const struct ulid *)(const void *)(value + i->spec_offset) : &none;
}

static struct bytes slot_view(const struct instance *i)
{
    return bytes_of(content_value(i->content).data + i->slot_offset, i->slot_len);
}

struct slot instance_slot(const struct instance *i)
{
    struct slot slot;

    (void)slot_parse(&slot, slot_view(i));
    return slot;
}

/* The search key for instances_by_slot. */
struct search_key {
    struct bytes slot;
    const struct ulid *id;
};

static int compare_slots(const void *element, const void *key)
{
    const struct instance *i = element;
    const struct search_key *wanted = key;
    int order = bytes_compare(slot_view(i), wanted->slot);

    return order ? order : ulid_compare(instance_id(i), wanted->id);
}

/* Ids are unique, so the node is not needed as a tie-breaker. */
const struct sorted_list_ops instances_by_slot = {.compare = compare_slots};

struct sorted_list_pos instances_position(const struct sorted_list *all, const struct instance *i)
{
    struct search_key wanted = {slot_view(i), instance_id(i)};
    struct sorted_list_pos pos = sorted_list_seek(all, &instances_by_slot, &wanted);

    while (sorted_list_at(all, pos) && sorted_list_at(all, pos) != i &&
           compare_slots(sorted_list_at(all, pos), &wanted) == 0)
        pos = sorted_list_next(all, pos);
    return pos;
}

struct sorted_list_pos instances_seek_slot(const struct sorted_list *all, const struct slot *slot)
{
    static const struct ulid before_all;
    struct search_key wanted = {slot_bytes(slot), &before_all};

    return sorted_list_seek(all, &instances_by_slot, &wanted);
}

bool instance_is_in_slot(const struct instance *i, const struct slot *slot)
{
    return bytes_equal(slot_view(i), slot_bytes(slot));
}

static uint64_t key_hash(const void *element)
{
    const struct instance *i = element;

    return i->content->digest.key_hash;
}

const struct sorted_list_ops instances_by_hash = {.order = key_hash};

struct instance *instances_find(const struct sorted_list *all, const struct ulid *node,
                                const struct ulid *id, struct sorted_list_pos *ret)
{
    struct ulid pair[2] = {*node, *id};
    struct bytes key = bytes_of(pair, sizeof(pair));
    uint64_t hash = content_key_hash(TABLE_ID_INSTANCE, bytes_str(STATE_NAMESPACE), key);
    struct instance *i;

    *ret = sorted_list_seek(all, &instances_by_hash, &hash);
    for (; (i = sorted_list_at(all, *ret)) != NULL && key_hash(i) == hash;
         *ret = sorted_list_next(all, *ret)) {
        if (bytes_equal(content_key(i->content), key))
            return i;
    }
    return NULL;
}

/* Returns the offset of these bytes in `value`, or value.len if they do not occur. */
static size_t find_offset(struct bytes value, const void *what, size_t len)
{
    size_t at = 0;

    while (at + len <= value.len && memcmp(value.data + at, what, len) != 0)
        at++;
    return at + len <= value.len ? at : value.len;
}

struct instance *instance_new(const struct row *row, struct ulid *ret_service)
{
    struct arena mem = {0};
    struct instance_row value;
    struct wire_error err;
    struct ulid node, id;
    struct slot slot;
    struct instance *i = NULL;

    arena_reserve(&mem, INSTANCE_LIST_BYTES);
    if (instance_key_parse(row->key, &node, &id) &&
        instance_row_decode(&value, row->value, &mem, &err) == 0 && slot_parse(&slot, value.slot)) {
        size_t spec_at = find_offset(row->value, value.spec.b, sizeof(value.spec.b));
        size_t slot_at = (size_t)(value.slot.data - row->value.data);

        if (spec_at <= UINT16_MAX && slot_at <= UINT16_MAX) { /* true for rows that kithd writes */
            struct content *c = content_reference(content_of(row));

            i = content_alloc_extra(c, sizeof(*i));
            i->content = c;
            i->spec_offset = spec_at < row->value.len ? (uint16_t)spec_at : 0;
            i->slot_offset = (uint16_t)slot_at;
            i->slot_len = slot.len == SLOT_NODE_LEN ? SLOT_NODE_LEN : SLOT_ORDINAL_LEN;
            i->has_crashes = value.crashes > 0;
            i->ports_n = (uint8_t)value.ports_n;
            i->state = (uint8_t)value.state;
            i->abandoned = value.relinquished;
            i->superseded = value.yielding;
            i->warming_up = value.below_min_up;
            i->being_replaced = value.being_replaced;
            i->done = value.done;
            i->succeeded = value.done && value.exit_status == 0;
            *ret_service = value.service;
        }
    }
    arena_deinit(&mem);
    return i;
}

const struct instance_row *instance_decode(const struct instance *i, struct arena *mem)
{
    struct instance_row *row = arena_alloc(mem, sizeof(*row));

    wire_decode_trusted(row, &instance_row_struct, content_value(i->content), mem);
    return row;
}

void instance_free(struct instance *i)
{
    if (!i)
        return;
    struct content *c = i->content;

    content_free_extra(c, i, sizeof(*i));
    content_release(c);
}

bool instance_state_has_process(enum instance_state state)
{
    return state == INSTANCE_STATE_STARTING || state == INSTANCE_STATE_RUNNING ||
           state == INSTANCE_STATE_UNHEALTHY || state == INSTANCE_STATE_STOPPING;
}
