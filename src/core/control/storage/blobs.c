#include "core/control/storage/blobs.h"

#include "core/control/catalog/service_status.h"
#include "core/control/catalog/transition.h"
#include "core/control/common/reply.h"
#include "core/control/placement/coordinator.h"
#include "core/control/placement/ranking.h"
#include "core/control/stacks/stack_contents.h"
#include "core/control/storage/forced_thaw.h"
#include "core/control/storage/stored_rows.h"
#include "core/state/cluster_time.h"
#include "core/wire/stream_names.h"
#include "lib/base/mem.h"
#include "lib/base/volume_names.h"

#include <stdlib.h>
#include <string.h>

#define UPLOADS_MAX        256u /* max uploaded parts waiting to be written */
#define REMOTE_FETCHES_MAX 4u
#define REMOTE_RETRY_DELAY (10 * KITH_SEC)

struct blob_transfer {
    struct blob_transfer *next;
    uint8_t digest[BLOB_DIGEST_LEN];
    uint64_t task_id; /* 0 if a fetch has failed or found no source */
    kith_time retry_us;
    struct stored_row row;
    bool is_upload, is_last_part, is_remote;
    struct waiter client;
};

static struct bytes digest_of(const struct blob_transfer *xfer)
{
    return bytes_of(xfer->digest, sizeof(xfer->digest));
}

static struct blob_transfer *add_transfer(struct blobs *b, struct bytes digest)
{
    struct blob_transfer *xfer = mem_alloc(sizeof(*xfer));

    memcpy(xfer->digest, digest.data, sizeof(xfer->digest));
    xfer->next = b->transfers;
    b->transfers = xfer;
    return xfer;
}

static void remove_transfer(struct blob_transfer **at)
{
    struct blob_transfer *xfer = *at;

    *at = xfer->next;
    mem_free(xfer);
}

void blobs_deinit(struct blobs *b)
{
    while (b->transfers)
        remove_transfer(&b->transfers);
}

static bool is_live_copy(const struct context *c, const struct turn *t, const struct ulid *node,
                         struct bytes digest, struct stored_row *ret)
{
    return node_is_alive(&c->catalog, node) && stored_rows_read(t, node, digest, ret);
}

#define MEMBERS_FOREACH(m, c)                                                                      \
    for (const struct member *m = members_first((c)->catalog.members); m;                          \
         m = members_next((c)->catalog.members, m))

/* ---- references ---- */

/* Sorted arrays of digests, one for each retention. They are loaded on first use, which decodes all versions. */
struct blob_references {
    const struct catalog *catalog;
    const struct turn *turn;
    bool loaded;
    struct buf digests[RETENTION_PROTECTED + 1];
};

static int compare_digests(const void *a, const void *b)
{
    return memcmp(a, b, BLOB_DIGEST_LEN);
}

static void add_digest(struct buf *all, struct bytes digest)
{
    if (digest.len == BLOB_DIGEST_LEN)
        buf_append(all, digest.data, digest.len);
}

static void add_item(void *arg, const struct stack_item *use)
{
    struct blob_references *refs = arg;
    const struct spec_item *item = &use->item;

    if (item->kind == SPEC_ITEM_FILES ||
        (item->kind == SPEC_ITEM_SEED &&
         !volumes_find(&refs->catalog->volumes, item->mount->volume)))
        add_digest(&refs->digests[use->retention], item->id);
}

static void load_references(struct blob_references *refs)
{
    const struct volumes *volumes = &refs->catalog->volumes;

    for (uint32_t k = 0; k < volumes->count; k++) {
        if (volumes->items[k].state == VOLUME_STATE_CREATING)
            add_digest(&refs->digests[RETENTION_PROTECTED], volumes->items[k].seed);
        add_digest(&refs->digests[RETENTION_PROTECTED], volumes->items[k].incoming);
    }
    stack_contents_walk(refs->catalog, refs->turn, /* stack= */ (struct bytes){0}, add_item, refs);
    for (struct buf *all = refs->digests; all <= &refs->digests[RETENTION_PROTECTED]; all++) {
        if (all->len)
            qsort(all->data, all->len / BLOB_DIGEST_LEN, BLOB_DIGEST_LEN, compare_digests);
    }
    refs->loaded = true;
}

static void free_references(struct blob_references *refs)
{
    for (size_t k = 0; k <= RETENTION_PROTECTED; k++)
        buf_deinit(&refs->digests[k]);
}

static bool has_reference(struct blob_references *refs, enum retention retention,
                          struct bytes digest)
{
    const struct buf *all = &refs->digests[retention];

    if (!refs->loaded)
        load_references(refs);
    return all->len && digest.len == BLOB_DIGEST_LEN &&
           bsearch(digest.data, all->data, all->len / BLOB_DIGEST_LEN, BLOB_DIGEST_LEN,
                   compare_digests);
}

/* Whether only unprotected versions refer to the blob. A new upload has no references yet, so it is not obsolete. */
static bool is_obsolete(struct blob_references *refs, struct bytes digest)
{
    return !has_reference(refs, RETENTION_PROTECTED, digest) &&
           (has_reference(refs, RETENTION_RECLAIMABLE, digest) ||
            has_reference(refs, RETENTION_EXPIRED, digest));
}

/* ---- fetching from another host ---- */

static bool has_transfer(const struct blobs *b, struct bytes digest)
{
    const struct blob_transfer *xfer = b->transfers;

    while (xfer && !bytes_equal(digest_of(xfer), digest))
        xfer = xfer->next;
    return xfer != NULL;
}

/* Fetches the blob from a random live holder, unless a transfer of it exists already. */
static void fetch_blob(struct blobs *b, struct context *c, struct turn *t, struct bytes digest,
                       bool transient)
{
    struct stored_row row;
    struct ulid from = {0};
    uint32_t holders = 0;

    if (has_transfer(b, digest))
        return;
    struct blob_transfer *xfer = add_transfer(b, digest);

    xfer->row.transient = transient;
    xfer->retry_us = t->now_us + BLOBS_RETRY_DELAY;
    MEMBERS_FOREACH (m, c) {
        if (is_live_copy(c, t, &m->id, digest, &row) && rng_below(t->rng, ++holders) == 0) {
            from = m->id;
            xfer->row.bytes = row.bytes;
        }
    }
    if (holders)
        xfer->task_id =
            stored_rows_transfer(c, t, BLOBS_SERVICE,
                                 (struct effect_move_data){.pass = DATA_PASS_LAST,
                                                           .slot = digest,
                                                           .from = from,
                                                           .lineage = blob_lineage(digest)});
}

bool blobs_ensure(struct blobs *b, struct context *c, struct turn *t, struct bytes digest,
                  bool transient)
{
    struct stored_row row;

    if (stored_rows_read(t, &c->self, digest, &row))
        return true;
    if (blob_digest_is_valid(digest))
        fetch_blob(b, c, t, digest, transient);
    return false;
}

bool blobs_ensure_all(struct blobs *b, struct context *c, struct turn *t,
                      const struct service_spec *spec)
{
    bool all = true;

    for (uint32_t k = 0; spec && k < spec->container.mounts_n; k++) {
        if (spec->container.mounts[k].kind == MOUNT_KIND_CONTENT)
            all &= blobs_ensure(b, c, t, spec->container.mounts[k].content, /* transient= */ false);
    }
    return all;
}

/* ---- client requests ---- */

struct blob_copies blobs_count_copies(const struct context *c, const struct turn *t,
                                      struct bytes digest)
{
    struct blob_copies ret = {0};
    struct stored_row row;
    uint32_t live = 0;

    MEMBERS_FOREACH (m, c) {
        live += node_is_alive(&c->catalog, &m->id);
        if (!is_live_copy(c, t, &m->id, digest, &row) || row.unused_ms)
            continue;
        ret.copies++;
        ret.durable |= !row.transient;
    }
    ret.wanted = live < BLOBS_COPIES ? live : BLOBS_COPIES;
    return ret;
}

void blobs_get(const struct context *c, struct turn *t, const struct incoming *in)
{
    struct get_blob request;
    struct arena mem = {0};
    struct buf out = {0};
    struct wire_error err;

    if (get_blob_decode(&request, in->payload, &mem, &err) != 0) {
        reply_malformed(t, in, &err);
    } else {
        struct blob_copies response = blobs_count_copies(c, t, request.digest);
        struct blob_references refs = {.catalog = &c->catalog, .turn = t};

        /* Further copies follow only after the deploy, so the client must not wait for them. */
        if (response.copies && response.copies < response.wanted &&
            is_obsolete(&refs, request.digest))
            response.wanted = response.copies;
        free_references(&refs);
        blob_copies_encode(&out, &response);
        reply_send(t, in, WIRE_BLOB_COPIES, &out);
    }
    buf_deinit(&out);
    arena_deinit(&mem);
}

static uint32_t count_uploads(const struct blobs *b)
{
    uint32_t ret = 0;

    for (const struct blob_transfer *xfer = b->transfers; xfer; xfer = xfer->next)
        ret += xfer->is_upload;
    return ret;
}

static void write_part(struct blobs *b, struct context *c, struct turn *t,
                       const struct incoming *in, const struct put_blob *part)
{
    struct blob_transfer *xfer = add_transfer(b, part->digest);

    xfer->task_id = ++c->last_transfer_id;
    xfer->row = (struct stored_row){.bytes = part->size, .transient = part->transient};
    xfer->is_upload = true;
    xfer->is_last_part = part->offset + part->data.len == part->size;
    xfer->client = waiter_of(in);
    effects_add(t->out, &(struct effect){.kind = EFFECT_BLOB,
                                         .blob = {.number = xfer->task_id,
                                                  .upload = in->route,
                                                  .digest = part->digest,
                                                  .size = part->size,
                                                  .offset = part->offset,
                                                  .data = part->data}});
}

void blobs_put(struct blobs *b, struct context *c, struct turn *t, const struct incoming *in)
{
    struct put_blob part;
    struct arena mem = {0};
    struct wire_error err;

    if (put_blob_decode(&part, in->payload, &mem, &err) != 0)
        reply_malformed(t, in, &err);
    else if (!blob_digest_is_valid(part.digest) || !part.data.len || part.offset > part.size ||
             part.data.len > part.size - part.offset)
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST,
                  "a part of a blob needs a SHA-256 and data within the stated size");
    else if (part.size > BLOBS_SIZE_MAX)
        turn_fail(t, in, FAIL_CODE_REJECTED, "an upload has at most %llu GiB",
                  (unsigned long long)(BLOBS_SIZE_MAX >> 30));
    else if (members_feature_level(c->catalog.members) < FEATURE_STORAGE)
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  "some hosts run a version without volumes and shipped files: upgrade them first");
    else if (count_uploads(b) >= UPLOADS_MAX)
        turn_fail(t, in, FAIL_CODE_BUSY, "too many uploads wait for the disk");
    else
        write_part(b, c, t, in, &part);
    arena_deinit(&mem);
}

static void record_stored(struct context *c, struct turn *t, struct blob_transfer *xfer)
{
    struct stored_row existing;

    if (stored_rows_read(t, &c->self, digest_of(xfer), &existing) && !existing.transient)
        xfer->row.transient = false;
    stored_rows_write(c, t, digest_of(xfer), &xfer->row);
}

bool blobs_on_result(struct blobs *b, struct context *c, struct turn *t,
                     const struct event_data_moved *e)
{
    struct blob_transfer **at = &b->transfers;

    while (*at && (*at)->task_id != e->number)
        at = &(*at)->next;
    struct blob_transfer *xfer = *at;

    if (!xfer)
        return false;
    if (e->why.len && !xfer->is_upload) {
        effect_log(t->out, LOG_WARN_, "cannot fetch the blob " BYTES_FMT ": " BYTES_FMT,
                   BYTES_ARG(digest_of(xfer)), BYTES_ARG(e->why));
        xfer->task_id = 0;
        xfer->retry_us = t->now_us + (xfer->is_remote ? REMOTE_RETRY_DELAY : BLOBS_RETRY_DELAY);
        b->copies_checked &= !xfer->is_remote; /* the next one can begin */
        return true;
    }
    if (!e->why.len && (xfer->is_last_part || !xfer->is_upload))
        record_stored(c, t, xfer);
    if (e->why.len)
        waiter_fail(&xfer->client, t, FAIL_CODE_REJECTED, e->why);
    else if (xfer->is_upload)
        waiter_respond_done(&xfer->client, t, (struct bytes){0});
    remove_transfer(at);
    return true;
}

/* ---- replication ---- */

static struct bytes digest_from_key(const struct row *row)
{
    size_t node_len = sizeof(struct ulid);

    return row->key.len == node_len + BLOB_DIGEST_LEN
               ? bytes_of(row->key.data + node_len, BLOB_DIGEST_LEN)
               : (struct bytes){0};
}

/* Whether this host should make the next copy: it ranks first, by rendezvous hashing, among the live hosts without
 * the blob. */
static bool is_next_holder(const struct context *c, const struct turn *t, struct bytes digest)
{
    struct ulid seed = blob_lineage(digest);
    uint64_t own_score = rendezvous_score(&seed, &c->self, /* weight= */ 1);
    struct stored_row row;

    MEMBERS_FOREACH (m, c) {
        if (node_is_alive(&c->catalog, &m->id) && !stored_rows_read(t, &m->id, digest, &row) &&
            rendezvous_score(&seed, &m->id, /* weight= */ 1) > own_score)
            return false;
    }
    return true;
}

static void replicate_blobs(struct blobs *b, struct context *c, struct turn *t)
{
    struct row row = {0};
    struct stored_row own;
    struct blob_references refs = {.catalog = &c->catalog, .turn = t};

    while (state_walk(t->state, TABLE_ID_STORED, &row)) {
        struct bytes digest = digest_from_key(&row);

        if (!digest.len || !blob_digest_is_valid(digest) ||
            stored_rows_read(t, &c->self, digest, &own))
            continue;
        struct blob_copies status = blobs_count_copies(c, t, digest);

        if (status.durable && status.copies < BLOBS_COPIES && is_next_holder(c, t, digest) &&
            !is_obsolete(&refs, digest))
            fetch_blob(b, c, t, digest, /* transient= */ false);
    }
    free_references(&refs);
}

/* `spec` may be NULL. Files without a live holder are left until one returns, which causes another check. */
static void keep_files_for_thaw(struct blobs *b, struct context *c, struct turn *t,
                                const struct service_spec *spec)
{
    for (uint32_t k = 0; spec && k < spec->container.mounts_n; k++) {
        const struct mount_spec *m = &spec->container.mounts[k];

        if (m->kind == MOUNT_KIND_CONTENT && forced_thaw_covers_stack(c, spec->stack.name) &&
            blobs_count_copies(c, t, m->content).copies)
            (void)blobs_ensure(b, c, t, m->content, /* transient= */ false);
    }
}

static void prepare_for_thaw(struct blobs *b, struct context *c, struct turn *t)
{
    struct service *s;

    if (!c->catalog.volumes.count)
        return;
    SERVICES_FOREACH(s, &c->catalog)
    {
        if (!s->has_row || !service_is_active(&c->catalog, s))
            continue;
        keep_files_for_thaw(b, c, t, target_spec(&c->catalog, s));
        if (service_is_held(s))
            keep_files_for_thaw(b, c, t, startable_spec(&c->catalog, s));
    }
}

/* ---- fetching from the active cluster of a realm ---- */

struct remote_fetch {
    struct blobs *blobs;
    struct context *context;
    struct turn *turn;
};

static void fetch_remote_blob(void *arg, const struct stack_item *use)
{
    const struct remote_fetch *f = arg;
    struct bytes digest = use->item.id;
    struct ulid cluster;
    uint32_t running = 0;

    for (const struct blob_transfer *xfer = f->blobs->transfers; xfer; xfer = xfer->next)
        running += xfer->is_remote && xfer->task_id;
    if (use->item.kind != SPEC_ITEM_FILES || use->retention != RETENTION_PROTECTED ||
        running >= REMOTE_FETCHES_MAX || !blob_digest_is_valid(digest) ||
        has_transfer(f->blobs, digest) || blobs_count_copies(f->context, f->turn, digest).copies ||
        !coordinator_is_self(&f->context->catalog, &use->version) ||
        !stack_contents_find_partner(&f->context->catalog, use, &cluster))
        return;
    struct blob_transfer *xfer = add_transfer(f->blobs, digest);

    xfer->is_remote = true;
    xfer->task_id =
        stored_rows_transfer(f->context, f->turn, BLOBS_SERVICE,
                             (struct effect_move_data){.pass = DATA_PASS_LAST,
                                                       .slot = digest,
                                                       .from = cluster,
                                                       .uri = bytes_str(STREAM_BRIDGE_URI),
                                                       .lineage = blob_lineage(digest)});
}

/* One host fetches each file, which is then replicated like an upload. */
static void fetch_remote_blobs(struct blobs *b, struct context *c, struct turn *t)
{
    struct remote_fetch fetch = {.blobs = b, .context = c, .turn = t};

    if (state_first(t->state, TABLE_ID_REALM, (struct bytes){0}))
        stack_contents_walk(&c->catalog, t, /* stack= */ (struct bytes){0}, fetch_remote_blob,
                            &fetch);
}

/* ---- garbage collection ---- */

/* A blob is first marked unused, so that a client uploads it again instead of relying on it. */
static void sweep_blob(struct context *c, struct turn *t, struct bytes digest,
                       struct blob_references *refs, bool disk_pressure)
{
    int64_t now_ms = cluster_time_now(t->state) / KITH_MS;
    struct stored_row row;

    if (!stored_rows_read(t, &c->self, digest, &row))
        return;
    if (has_reference(refs, RETENTION_PROTECTED, digest) ||
        (!disk_pressure && has_reference(refs, RETENTION_RECLAIMABLE, digest)))
        row.unused_ms = 0;
    else if (!row.unused_ms || cluster_time_is_future(t->state, row.unused_ms))
        row.unused_ms = now_ms;
    kith_time keep_us = disk_pressure && is_obsolete(refs, digest) ? BLOBS_GC_INTERVAL
                        : row.transient                            ? BLOBS_KEEP_TRANSIENT
                                                                   : BLOBS_KEEP;
    bool expired = row.unused_ms && (now_ms - row.unused_ms) * KITH_MS >= keep_us;

    stored_rows_write(c, t, digest, expired ? NULL : &row);
    if (expired)
        (void)stored_rows_transfer(c, t, BLOBS_SERVICE,
                                   (struct effect_move_data){.pass = DATA_PASS_REMOVE,
                                                             .slot = digest,
                                                             .lineage = blob_lineage(digest)});
}

static void sweep_blobs(struct context *c, struct turn *t, bool disk_pressure)
{
    struct bytes self = ulid_bytes(&c->self);
    struct buf local_digests = {0};
    struct blob_references refs = {.catalog = &c->catalog, .turn = t};

    for (const struct row *row = state_first(t->state, TABLE_ID_STORED, self); row;
         row = state_next(t->state, row, self))
        add_digest(&local_digests, digest_from_key(row));
    for (size_t at = 0; at < local_digests.len; at += BLOB_DIGEST_LEN)
        sweep_blob(c, t, bytes_of(local_digests.data + at, BLOB_DIGEST_LEN), &refs, disk_pressure);
    buf_deinit(&local_digests);
    free_references(&refs);
}

kith_time blobs_reconcile(struct blobs *b, struct context *c, struct turn *t, bool disk_pressure)
{
    kith_time at_us = KITH_NEVER;

    for (struct blob_transfer **at = &b->transfers; *at;) {
        if ((*at)->task_id || t->now_us < (*at)->retry_us) {
            at = &(*at)->next;
            continue;
        }
        remove_transfer(at);
        b->copies_checked = false;
        c->dirty = true; /* an instance that still needs the blob requests it again */
    }
    if (!b->copies_checked) {
        replicate_blobs(b, c, t);
        prepare_for_thaw(b, c, t);
        fetch_remote_blobs(b, c, t);
    }
    b->copies_checked = true;
    if (b->next_sweep_us && t->now_us >= b->next_sweep_us) {
        sweep_blobs(c, t, disk_pressure);
        b->next_sweep_us = 0;
    }
    if (!b->next_sweep_us && state_first(t->state, TABLE_ID_STORED, ulid_bytes(&c->self)))
        b->next_sweep_us = t->now_us + BLOBS_GC_INTERVAL;
    for (const struct blob_transfer *xfer = b->transfers; xfer; xfer = xfer->next) {
        if (!xfer->task_id)
            at_us = kith_time_min(at_us, xfer->retry_us);
    }
    return b->next_sweep_us ? kith_time_min(at_us, b->next_sweep_us) : at_us;
}
