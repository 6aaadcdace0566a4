#include "control/storage/image_copies.h"

#include "base/mem.h"
#include "control/catalog/service_status.h"
#include "control/storage/image_catalog.h"
#include "state/hash.h"

#include <string.h>

#define ID_BYTES sizeof(struct ulid)

struct standby_copy {
    struct standby_copy *next;
    struct buf reference;
    uint64_t number; /* 0: it waits until due_us */
    kith_time due_us, pause_us;
};

static void drop_copy(struct standby_copy **at)
{
    struct standby_copy *copy = *at;

    *at = copy->next;
    buf_deinit(&copy->reference);
    mem_free(copy);
}

void image_copies_deinit(struct image_copies *all)
{
    while (all->copies)
        drop_copy(&all->copies);
    buf_deinit(&all->services);
}

static uint64_t order(struct context *c, struct turn *t, enum images_task task, struct bytes what)
{
    effects_add(t->out, &(struct effect){.kind = EFFECT_IMAGES,
                                         .images = {.number = ++c->transfers,
                                                    .task = task,
                                                    .cluster = t->post->cluster,
                                                    .order = what}});
    return c->transfers;
}

/* ---- services with images ---- */

/* The offset of the first id that is not less than this one. */
static size_t find_service(const struct buf *ids, const uint8_t *id)
{
    size_t low = 0, high = ids->len / ID_BYTES;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (memcmp(ids->data + middle * ID_BYTES, id, ID_BYTES) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low * ID_BYTES;
}

static bool has_service(const struct buf *ids, const uint8_t *id)
{
    size_t at = find_service(ids, id);

    return at < ids->len && memcmp(ids->data + at, id, ID_BYTES) == 0;
}

static void note_spec(struct buf *ids, const struct row *row)
{
    if (has_service(ids, row->key.data) || !image_catalog_concerns(row))
        return;
    size_t at = find_service(ids, row->key.data);

    buf_append(ids, row->key.data, ID_BYTES);
    memmove(ids->data + at + ID_BYTES, ids->data + at, ids->len - at - ID_BYTES);
    memcpy(ids->data + at, row->key.data, ID_BYTES);
}

static void forget_removed(struct buf *ids, const struct turn *t)
{
    size_t kept = 0;

    for (size_t at = 0; at < ids->len; at += ID_BYTES) {
        if (!state_first(t->state, TABLE_ID_SPEC, bytes_of(ids->data + at, ID_BYTES)))
            continue;
        memmove(ids->data + kept, ids->data + at, ID_BYTES);
        kept += ID_BYTES;
    }
    ids->len = kept;
}

static void load(struct image_copies *all, const struct context *c, const struct turn *t)
{
    for (struct row row = {0}; state_walk(t->state, TABLE_ID_SPEC, &row);)
        note_spec(&all->services, &row);
    all->loaded = true;
    all->stale = all->services.len || state_first(t->state, TABLE_ID_IMAGE, ulid_bytes(&c->self));
}

void image_copies_row(struct image_copies *all, struct context *c, const struct row *row)
{
    bool of_service = row->table == TABLE_ID_SPEC || row->table == TABLE_ID_SERVICE ||
                      row->table == TABLE_ID_VERSION;
    bool of_hosts = row->table == TABLE_ID_IMAGE || row->table == TABLE_ID_MEMBER ||
                    row->table == TABLE_ID_VERDICT;

    if (row->table == TABLE_ID_SPEC && all->loaded)
        note_spec(&all->services, row);
    if (of_service ? has_service(&all->services, row->key.data) : of_hosts && all->services.len)
        all->stale = c->dirty = true;
}

/* ---- second copies ---- */

/* How many live hosts without the image come before this one. */
static uint32_t turn_of(const struct context *c, const struct named_image *image)
{
    const struct members *members = c->catalog.members;
    uint64_t own = hash64_pair(image->reference, ulid_bytes(&c->self));
    uint32_t before = 0;

    for (const struct member *m = members_first(members); m && before < IMAGE_COPIES_TURNS;
         m = members_next(members, m))
        before += node_lives(&c->catalog, &m->id) && !ulid_equal(&m->id, &image->hosts[0].node) &&
                  hash64_pair(image->reference, ulid_bytes(&m->id)) > own;
    return before;
}

/* Unlinks it from the list. NULL: it is not there. */
static struct standby_copy *take_copy(struct standby_copy **at, struct bytes reference)
{
    while (*at && !bytes_equal(buf_bytes(&(*at)->reference), reference))
        at = &(*at)->next;
    struct standby_copy *copy = *at;

    if (copy)
        *at = copy->next;
    return copy;
}

static void plan_copies(struct image_copies *all, const struct context *c, const struct turn *t,
                        const struct named_images *named)
{
    struct standby_copy *former = all->copies, **end = &all->copies;

    for (uint32_t k = 0; k < named->catalog.images_n; k++) {
        const struct named_image *image = &named->items[k];
        bool lacks = image->current && !image->here && image->holders == 1;
        uint32_t turn = lacks ? turn_of(c, image) : IMAGE_COPIES_TURNS;

        if (turn >= IMAGE_COPIES_TURNS)
            continue;
        *end = take_copy(&former, image->reference);
        if (!*end) {
            *end = mem_alloc(sizeof(**end));
            buf_append(&(*end)->reference, image->reference.data, image->reference.len);
            (*end)->due_us = t->now_us + IMAGE_COPIES_DELAY + turn * IMAGE_COPIES_TURN;
            (*end)->pause_us = IMAGE_COPIES_RETRY;
        }
        end = &(*end)->next;
    }
    *end = NULL;
    while (former)
        drop_copy(&former);
}

/* One at a time: nothing waits for them. */
static kith_time start_copy(struct image_copies *all, struct context *c, struct turn *t)
{
    struct standby_copy *first = all->copies;

    for (struct standby_copy *copy = all->copies; copy; copy = copy->next) {
        if (copy->number)
            return KITH_NEVER;
        if (copy->due_us < first->due_us)
            first = copy;
    }
    if (!first || t->now_us < first->due_us)
        return first ? first->due_us : KITH_NEVER;
    first->number = order(c, t, IMAGES_TASK_COPY, buf_bytes(&first->reference));
    return KITH_NEVER;
}

/* ---- the catalog ---- */

static void send_catalog(struct image_copies *all, struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct buf encoded = {0};

    forget_removed(&all->services, t);
    struct named_images named = image_catalog_make(c, t, (const struct ulid *)all->services.data,
                                                   all->services.len / ID_BYTES, &mem);

    image_catalog_encode(&encoded, &named.catalog);
    all->number = order(c, t, IMAGES_TASK_CATALOG, buf_bytes(&encoded));
    all->sent_us = t->now_us;
    all->stale = false;
    plan_copies(all, c, t, &named);
    buf_deinit(&encoded);
    arena_deinit(&mem);
}

static void take_inventory(struct context *c, struct turn *t, const struct event_data_moved *e)
{
    struct arena mem = {0};
    struct image_inventory inventory;
    struct wire_error err;

    if (e->why.len)
        effect_log(t->out, LOG_WARN_, BYTES_FMT, BYTES_ARG(e->why));
    if (members_feature(c->catalog.members) >= FEATURE_IMAGES &&
        image_inventory_decode(&inventory, e->result, &mem, &err) == 0)
        image_rows_write(c, t, &inventory);
    arena_deinit(&mem);
}

void image_copies_answered(struct image_copies *all, struct context *c, struct turn *t,
                           const struct event_data_moved *e)
{
    if (all->number && e->number == all->number) {
        all->number = 0;
        take_inventory(c, t, e);
        return;
    }
    all->stale |= all->services.len > 0; /* a copy or a probe may have fetched an image */
    for (struct standby_copy *copy = all->copies; copy; copy = copy->next) {
        if (!copy->number || copy->number != e->number)
            continue;
        copy->number = 0;
        copy->due_us = t->now_us + copy->pause_us;
        copy->pause_us = kith_time_min(2 * copy->pause_us, IMAGE_COPIES_RETRY_MAX);
        if (e->why.len)
            effect_log(t->out, LOG_INFO_, "cannot keep a second copy of an image: " BYTES_FMT,
                       BYTES_ARG(e->why));
    }
}

static uint64_t sum_of_processes(const struct locals *locals)
{
    struct local *i;
    uint64_t sum = 0;

    TREE_FOREACH_FROM(i, local_tree, locals_first(locals))
    {
        if (i->pid && i->spec && i->spec->container.image.len)
            sum = sum * 31 + i->pid;
    }
    return sum;
}

kith_time image_copies_settle(struct image_copies *all, const struct locals *locals,
                              struct context *c, struct turn *t)
{
    if (!all->loaded)
        load(all, c, t);
    if (!all->services.len && !all->stale)
        return KITH_NEVER;
    uint64_t processes = sum_of_processes(locals);

    all->stale |= processes != all->processes; /* a start may have fetched an image */
    all->processes = processes;
    kith_time due_us = all->sent_us + (all->stale ? IMAGE_COPIES_PAUSE : IMAGE_COPIES_REFRESH);

    if (!all->number && t->now_us >= due_us)
        send_catalog(all, c, t);
    return kith_time_min(all->number ? KITH_NEVER : due_us, start_copy(all, c, t));
}
