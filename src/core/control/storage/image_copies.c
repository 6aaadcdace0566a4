#include "core/control/storage/image_copies.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/tags.h"
#include "core/control/common/reply.h"
#include "core/control/storage/forced_thaw.h"
#include "core/control/storage/image_catalog.h"
#include "core/control/storage/image_list.h"
#include "core/control/storage/pushed_tags.h"
#include "core/state/hash.h"
#include "lib/base/hlc.h"
#include "lib/base/mem.h"

#include <string.h>

#define ID_BYTES  sizeof(struct ulid)
#define PRUNE_KEY "images/prune" /* in table `cluster`; each write requests a prune */

struct image_prefetch {
    struct image_prefetch *next;
    struct buf reference;
    uint64_t task_id; /* identifies the running copy; 0 while waiting for due_us */
    kith_time due_us, backoff_us;
};

static void free_prefetch(struct image_prefetch **at)
{
    struct image_prefetch *copy = *at;

    *at = copy->next;
    buf_deinit(&copy->reference);
    mem_free(copy);
}

void image_copies_deinit(struct image_copies *images)
{
    while (images->prefetches)
        free_prefetch(&images->prefetches);
    buf_deinit(&images->services);
}

static uint64_t start_image_task(struct context *c, struct turn *t, enum images_task task,
                                 struct bytes payload)
{
    effects_add(t->out, &(struct effect){.kind = EFFECT_IMAGES,
                                         .images = {.number = ++c->last_transfer_id,
                                                    .task = task,
                                                    .cluster = t->post->cluster,
                                                    .order = payload}});
    return c->last_transfer_id;
}

/* ---- services with images ---- */

/* Binary search: returns the byte offset of the first id that is not less than `id`. */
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

static void track_service(struct buf *ids, const struct row *row)
{
    if (has_service(ids, row->key.data) || !image_catalog_row_has_image(row))
        return;
    size_t at = find_service(ids, row->key.data);

    buf_append(ids, row->key.data, ID_BYTES);
    memmove(ids->data + at + ID_BYTES, ids->data + at, ids->len - at - ID_BYTES);
    memcpy(ids->data + at, row->key.data, ID_BYTES);
}

static void drop_removed_services(struct buf *ids, const struct turn *t)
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

static bool cluster_has_images(const struct image_copies *images)
{
    return images->services.len || images->has_tags;
}

static void load_services(struct image_copies *images, const struct context *c,
                          const struct turn *t)
{
    for (struct row row = {0}; state_walk(t->state, TABLE_ID_SPEC, &row);)
        track_service(&images->services, &row);
    images->services_loaded = true;
    images->has_tags = pushed_tags_exist(t->state);
    images->catalog_stale =
        cluster_has_images(images) || state_first(t->state, TABLE_ID_IMAGE, ulid_bytes(&c->self));
}

void image_copies_on_row(struct image_copies *images, struct context *c, const struct turn *t,
                         const struct row *row)
{
    bool is_service_row = row->table == TABLE_ID_SPEC || row->table == TABLE_ID_SERVICE ||
                          row->table == TABLE_ID_VERSION || row->table == TABLE_ID_COUNT ||
                          row->table == TABLE_ID_PLACEMENT;
    bool is_host_row = row->table == TABLE_ID_IMAGE || row->table == TABLE_ID_MEMBER ||
                       row->table == TABLE_ID_VERDICT || row->table == TABLE_ID_REALM;

    /* A fetch that ends after the last service is gone leaves an image without a row. */
    if (row->table == TABLE_ID_CLUSTER && bytes_equal_str(row->key, PRUNE_KEY) &&
        t->wall_us - hlc_wall_us(row->version.minor) < IMAGE_COPIES_PRUNE_FRESH &&
        (images->catalog_sent_us || state_first(t->state, TABLE_ID_IMAGE, ulid_bytes(&c->self))))
        images->prune_due = images->catalog_stale = c->dirty = true;
    if (row->table == TABLE_ID_SPEC && images->services_loaded)
        track_service(&images->services, row);
    if (is_service_row ? has_service(&images->services, row->key.data)
                       : is_host_row && cluster_has_images(images))
        images->catalog_stale = c->dirty = true;
    if (pushed_tags_is_row(row)) {
        images->has_tags = pushed_tags_exist(t->state);
        images->fast_until_us = t->now_us + IMAGE_COPIES_FAST_WINDOW;
        images->catalog_stale = c->dirty = true;
    }
}

/* ---- standby copies ---- */

static bool is_holder(const struct image_usage *image, const struct ulid *node)
{
    for (uint32_t k = 0; k < image->holder_count; k++) {
        if (ulid_equal(&image->hosts[k].node, node))
            return true;
    }
    return false;
}

static bool could_take_over(const struct context *c, const struct image_usage *image,
                            const struct member *m)
{
    const struct service_spec *spec =
        image->service ? target_spec(&c->catalog, image->service) : NULL;

    return m && spec && tags_allow_service(m, spec) && !drains_has(&c->drains, &m->id);
}

/* This host's rank among the live hosts without the image. Hosts that could run the image's service rank first. */
static uint32_t own_rank(const struct context *c, const struct image_usage *image)
{
    const struct members *members = c->catalog.members;
    /* All versions of a pushed image have the same order, so that the second host has their common layers. */
    struct bytes key = image_reference_is_pushed(image->reference)
                           ? image_reference_owner(image->reference).name
                           : image->reference;
    uint64_t own_score = hash64_pair(key, ulid_bytes(&c->self));
    bool self_eligible = could_take_over(c, image, members_get(members, &c->self));
    uint32_t hosts_ahead = 0;

    for (const struct member *m = members_first(members);
         m && hosts_ahead < IMAGE_COPIES_CANDIDATES; m = members_next(members, m)) {
        if (!node_is_alive(&c->catalog, &m->id) || is_holder(image, &m->id))
            continue;
        bool peer_eligible = could_take_over(c, image, m);

        hosts_ahead += peer_eligible != self_eligible
                           ? peer_eligible
                           : hash64_pair(key, ulid_bytes(&m->id)) > own_score;
    }
    return hosts_ahead;
}

/* How many more hosts should have the image for a failover. */
static uint32_t count_missing_standbys(const struct context *c, const struct image_usage *image)
{
    uint32_t standbys = 0;

    if (!image->service || !service_desired_count(&c->catalog, image->service) ||
        image->holder_count >= IMAGE_CATALOG_HOLDERS_MAX)
        return 0;
    for (uint32_t k = 0; k < image->holder_count; k++) {
        const struct ulid *node = &image->hosts[k].node;

        standbys += !service_is_placed_on(image->service, node) &&
                    could_take_over(c, image, members_get(c->catalog.members, node));
    }
    return standbys < IMAGE_COPIES_STANDBYS ? IMAGE_COPIES_STANDBYS - standbys : 0;
}

static uint64_t get_image_bytes(const struct context *c, const struct turn *t,
                                const struct image_usage *image)
{
    struct arena mem = {0};
    struct image_row row;
    uint64_t bytes = image_rows_find(&c->catalog, t, image->reference, &row, &mem) ? row.bytes : 0;

    arena_deinit(&mem);
    return bytes;
}

/* This host's remaining disk budget for standby copies, in bytes. */
static uint64_t budget_left(const struct context *c, const struct turn *t,
                            const struct image_usage_list *usages)
{
    const struct member *self = members_get(c->catalog.members, &c->self);
    uint64_t disk = self && self->row ? self->row->capacity.disk_bytes : 0;
    uint64_t budget = disk ? disk / IMAGE_COPIES_DISK_SHARE : UINT64_MAX, used = 0;

    for (uint32_t k = 0; k < usages->catalog.images_n; k++) {
        const struct image_usage *image = &usages->items[k];

        if (image->is_local && image->is_current && image->service &&
            !service_is_placed_on(image->service, &c->self))
            used += get_image_bytes(c, t, image);
    }
    return used < budget ? budget - used : 0;
}

/* The delay before this host copies the image, or KITH_NEVER if it should not. Deducts the size of a standby copy
 * from *budget. */
static kith_time prefetch_delay(const struct context *c, const struct turn *t,
                                const struct image_usage *image, uint64_t *budget)
{
    /* replica_fetch.h gets the current images from the active cluster. */
    bool is_only_remote =
        !image->holder_count && !ulid_is_zero(&image->partner) && !image->is_current;

    if (image->retention != RETENTION_PROTECTED)
        return KITH_NEVER;
    if (image_reference_is_pushed(image->reference) && !image->is_local &&
        (image->holder_count == 1 || is_only_remote)) {
        uint32_t hosts_ahead = own_rank(c, image);

        return hosts_ahead < IMAGE_COPIES_CANDIDATES ? hosts_ahead * IMAGE_COPIES_PUSHED_STAGGER
                                                     : KITH_NEVER;
    }
    if (!image->is_current || image->is_local || !image->holder_count)
        return KITH_NEVER;
    bool self_eligible = could_take_over(c, image, members_get(c->catalog.members, &c->self));
    uint32_t missing = self_eligible ? count_missing_standbys(c, image) : 0;
    bool is_for_thaw =
        self_eligible && service_desired_count(&c->catalog, image->service) &&
        forced_thaw_covers_stack(c, target_spec(&c->catalog, image->service)->stack.name);
    uint64_t bytes = missing || is_for_thaw ? get_image_bytes(c, t, image) : 0;

    if (bytes > *budget) {
        missing = 0;
    } else if (is_for_thaw) {
        *budget -= bytes;
        return IMAGE_COPIES_DELAY;
    }
    uint32_t rank =
        missing || image->holder_count == 1 ? own_rank(c, image) : IMAGE_COPIES_CANDIDATES;

    if (rank >= IMAGE_COPIES_CANDIDATES)
        return KITH_NEVER;
    *budget -= missing ? bytes : 0;
    /* As many hosts as there are missing copies start together. The rest are staggered fallbacks. */
    uint32_t concurrent = missing ? missing : 1;

    return IMAGE_COPIES_DELAY +
           (rank < concurrent ? 0 : rank - concurrent + 1) * IMAGE_COPIES_STAGGER;
}

/* Unlinks and returns the entry for `reference`, or NULL if there is none. */
static struct image_prefetch *unlink_prefetch(struct image_prefetch **at, struct bytes reference)
{
    while (*at && !bytes_equal(buf_bytes(&(*at)->reference), reference))
        at = &(*at)->next;
    struct image_prefetch *copy = *at;

    if (copy)
        *at = copy->next;
    return copy;
}

static void plan_prefetches(struct image_copies *images, const struct context *c,
                            const struct turn *t, const struct image_usage_list *usages)
{
    struct image_prefetch *previous = images->prefetches, **end = &images->prefetches;
    uint64_t budget = budget_left(c, t, usages);

    for (uint32_t k = 0; k < usages->catalog.images_n; k++) {
        const struct image_usage *image = &usages->items[k];
        kith_time delay_us = prefetch_delay(c, t, image, &budget);

        if (delay_us == KITH_NEVER)
            continue;
        *end = unlink_prefetch(&previous, image->reference);
        if (!*end) {
            *end = mem_alloc(sizeof(**end));
            buf_append(&(*end)->reference, image->reference.data, image->reference.len);
            (*end)->due_us = t->now_us + delay_us;
            (*end)->backoff_us = IMAGE_COPIES_RETRY;
        }
        end = &(*end)->next;
    }
    *end = NULL;
    while (previous)
        free_prefetch(&previous);
}

/* Runs one copy at a time, because copies are background work. Returns the next deadline. */
static kith_time start_prefetch(struct image_copies *images, struct context *c, struct turn *t)
{
    struct image_prefetch *first = images->prefetches;

    for (struct image_prefetch *copy = images->prefetches; copy; copy = copy->next) {
        if (copy->task_id)
            return KITH_NEVER;
        if (copy->due_us < first->due_us)
            first = copy;
    }
    if (!first || t->now_us < first->due_us)
        return first ? first->due_us : KITH_NEVER;
    first->task_id = start_image_task(c, t, IMAGES_TASK_COPY, buf_bytes(&first->reference));
    return KITH_NEVER;
}

/* ---- the catalog ---- */

static struct image_usage_list make_catalog(struct image_copies *images, const struct context *c,
                                            const struct turn *t, struct arena *mem)
{
    drop_removed_services(&images->services, t);
    return image_catalog_make(c, t, (const struct ulid *)images->services.data,
                              images->services.len / ID_BYTES, mem);
}

static void send_catalog(struct image_copies *images, struct context *c, struct turn *t)
{
    struct arena mem = {0};
    struct buf encoded = {0};
    struct image_usage_list usages = make_catalog(images, c, t, &mem);

    image_catalog_encode(&encoded, &usages.catalog);
    images->catalog_task_id = start_image_task(c, t, IMAGES_TASK_CATALOG, buf_bytes(&encoded));
    images->catalog_hash = hash64(buf_bytes(&encoded));
    images->catalog_sent_us = t->now_us;
    images->catalog_stale = false;
    plan_prefetches(images, c, t, &usages);
    buf_deinit(&encoded);
    arena_deinit(&mem);
}

static void store_inventory(struct image_copies *images, struct context *c, struct turn *t,
                            const struct event_data_moved *e)
{
    struct arena mem = {0};
    struct image_inventory inventory;
    struct wire_error err;

    if (e->why.len)
        effect_log(t->out, LOG_WARN_, BYTES_FMT, BYTES_ARG(e->why));
    if (members_feature_level(c->catalog.members) >= FEATURE_IMAGES &&
        image_inventory_decode(&inventory, e->result, &mem, &err) == 0) {
        images->disk_pressure = inventory.disk_pressure;
        image_rows_write(c, t, &inventory);
    }
    arena_deinit(&mem);
}

/* Other data may keep the disk under pressure, so the task is repeated only after a change or a long pause. */
static void reclaim_space(struct image_copies *images, struct context *c, struct turn *t,
                          struct bytes inventory)
{
    uint64_t hash = images->catalog_hash ^ hash64(inventory);

    /* A rollback that this host has missed may protect an old image again. */
    if (!c->caught_up && members_alive_count(c->catalog.members) > 1)
        return;
    if (hash == images->reclaimed_hash && t->now_us < images->reclaimed_us + IMAGE_COPIES_REFRESH)
        return;
    images->reclaimed_hash = hash;
    images->reclaimed_us = t->now_us;
    images->prune_task_id = start_image_task(c, t, IMAGES_TASK_RECLAIM, (struct bytes){0});
}

void image_copies_on_result(struct image_copies *images, struct context *c, struct turn *t,
                            const struct event_data_moved *e)
{
    if (images->catalog_task_id && e->number == images->catalog_task_id) {
        images->catalog_task_id = 0;
        store_inventory(images, c, t, e);
        if (images->catalog_stale) /* the store must have the latest catalog to remove images */
            return;
        if (images->prune_due)
            images->prune_task_id = start_image_task(c, t, IMAGES_TASK_PRUNE, (struct bytes){0});
        else if (images->disk_pressure && !e->why.len)
            reclaim_space(images, c, t, e->result);
        images->prune_due = false;
        return;
    }
    images->catalog_stale |= images->prune_task_id && e->number == images->prune_task_id;
    /* a copy or a probe may have fetched an image */
    images->catalog_stale |= cluster_has_images(images);
    for (struct image_prefetch *copy = images->prefetches; copy; copy = copy->next) {
        if (!copy->task_id || copy->task_id != e->number)
            continue;
        copy->task_id = 0;
        copy->due_us = t->now_us + copy->backoff_us;
        copy->backoff_us = kith_time_min(2 * copy->backoff_us, IMAGE_COPIES_RETRY_MAX);
        if (e->why.len)
            effect_log(t->out, LOG_INFO_, "cannot keep a second copy of an image: " BYTES_FMT,
                       BYTES_ARG(e->why));
    }
}

/* ---- requests ---- */

void image_copies_list(struct image_copies *images, const struct context *c, struct turn *t,
                       const struct incoming *in)
{
    struct arena mem = {0};
    struct image_usage_list usages = make_catalog(images, c, t, &mem);

    image_list_respond(c, t, in, &usages);
    arena_deinit(&mem);
}

void image_copies_prune(struct context *c, struct turn *t, const struct incoming *in)
{
    struct buf value = {0}, out = {0};

    prune_row_encode(&value, &(struct prune_row){.request = turn_ulid(t)});
    done_encode(&out, &(struct done){.text = bytes_str("the hosts remove their unused images")});
    if (context_put(c, t, TABLE_ID_CLUSTER, bytes_str(PRUNE_KEY), buf_bytes(&value),
                    /* major= */ 0))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the request now; try again");
    else
        reply_send(t, in, WIRE_DONE, &out);
    buf_deinit(&value);
    buf_deinit(&out);
}

static uint64_t hash_container_pids(const struct local_instances *locals)
{
    struct local_instance *i;
    uint64_t sum = 0;

    TREE_FOREACH_FROM(i, local_tree, local_instances_first(locals))
    {
        if (i->pid && i->spec && i->spec->container.image.len)
            sum = sum * 31 + i->pid;
    }
    return sum;
}

kith_time image_copies_reconcile(struct image_copies *images, const struct local_instances *locals,
                                 struct context *c, struct turn *t)
{
    if (!images->services_loaded)
        load_services(images, c, t);
    if (!cluster_has_images(images) && !images->catalog_stale)
        return KITH_NEVER;
    uint64_t pids_hash = hash_container_pids(locals);

    images->catalog_stale |= pids_hash != images->pids_hash; /* a start may have fetched an image */
    images->pids_hash = pids_hash;
    kith_time min_interval_us =
        t->now_us < images->fast_until_us ? IMAGE_COPIES_FAST_INTERVAL : IMAGE_COPIES_INTERVAL;
    kith_time due_us =
        images->catalog_sent_us + (images->catalog_stale ? min_interval_us : IMAGE_COPIES_REFRESH);

    if (!images->catalog_task_id && t->now_us >= due_us)
        send_catalog(images, c, t);
    return kith_time_min(images->catalog_task_id ? KITH_NEVER : due_us,
                         start_prefetch(images, c, t));
}
