#include "core/state/state_internal.h"

#include "core/state/cluster_time.h"
#include "lib/base/mem.h"
#include "lib/base/plant.h"

#include <assert.h>
#include <string.h>

struct state *state_new(const struct state_config *config)
{
    struct state *s = mem_alloc(sizeof(*s));

    s->config = *config;
    s->views = mem_alloc(sizeof(*s->views));
    s->blocks = config->shared ? NULL : blocks_new();
    batch_init(&s->batch);
    return s;
}

void state_free(struct state *s)
{
    if (!s)
        return;
    owners_free(s);
    timeline_deinit(&s->expiries);
    timeline_deinit(&s->tombstones);
    conflicts_deinit(&s->conflicts);
    batch_deinit(&s->batch);
    table_deinit(&s->table);
    arena_deinit(&s->scratch);
    arena_deinit(s->views);
    mem_free(s->views);
    blocks_free(s->blocks);
    mem_free(s);
}

void state_begin_step(struct state *s, kith_time wall_us, kith_time now_us)
{
    kith_time back_us = s->wall_us + (now_us - s->now_us) - wall_us;

    if (s->wall_us > 0 && back_us > HLC_MAX_AHEAD) /* the wall clock was set back */
        s->ran_ahead_us += back_us;
    s->wall_us = wall_us;
    s->now_us = now_us;
    table_release_deferred(&s->table);
    if (s->owners)
        owners_sweep(s);
    arena_reset(s->views);
    s->refused = NULL;
}

void state_set_cluster(struct state *s, const struct ulid *cluster)
{
    s->config.cluster = *cluster;
}

void state_set_incarnation(struct state *s, uint64_t incarnation)
{
    if (incarnation <= s->config.incarnation)
        return;
    s->config.incarnation = incarnation;
    s->sequence = 0;
}

uint64_t state_incarnation(const struct state *s)
{
    return s->config.incarnation;
}

const struct table *state_table(const struct state *s)
{
    return &s->table;
}

/* ---- insertion and removal ---- */

/* Never reuse a sequence number of this incarnation, even if its row came from disk or from another peer. */
static void observe_sequence(struct state *s, const struct row *row)
{
    if (table_rule(row->table) == RULE_OWN && ulid_equal(&row->origin, &s->config.self) &&
        row->version.major == s->config.incarnation && row->version.minor > s->sequence)
        s->sequence = row->version.minor;
}

int64_t state_deleted_ms(struct state *s, bool tombstone, struct bytes record)
{
    struct record r;
    struct wire_error err;

    if (!tombstone)
        return 0;
    int res = record_decode(&r, record, &s->scratch, &err);
    assert(res == 0); /* checked by row_read() */
    (void)res;
    return r.deleted_ms;
}

static void add_to_timelines(struct state *s, const struct row *row, struct content *c)
{
    timeline_add(&s->expiries, row->expires_ms, c);
    timeline_add(&s->tombstones, state_deleted_ms(s, row_is_tombstone(row), row->record), c);
}

static void remove_from_timelines(struct state *s, struct content *c)
{
    struct row row;

    if (s->expiries.count == 0 && s->tombstones.count == 0)
        return;
    content_read(c, &row);
    timeline_remove(&s->expiries, row.expires_ms, c);
    timeline_remove(&s->tombstones, state_deleted_ms(s, c->tombstone, row.record), c);
}

static struct content *insert_row(struct state *s, const struct row *row, struct content *old)
{
    struct content *c = content_acquire(s->config.shared, s->blocks, row);

    if (old)
        remove_from_timelines(s, old);
    table_put(&s->table, c, old);
    batch_on_row_replaced(&s->batch, c); /* also cancels a pending deletion of this key from disk */
    add_to_timelines(s, row, c);
    observe_sequence(s, row);
    return c;
}

void state_swap_encoding(struct state *s, const struct row *row, struct content *old)
{
    struct content *c = content_acquire(s->config.shared, s->blocks, row);

    remove_from_timelines(s, old);
    table_put(&s->table, c, old);
    (void)marks_update(&s->batch.marks, c, /* dropped= */ false);
    add_to_timelines(s, row, c);
}

void state_drop(struct state *s, struct content *c)
{
    struct marks *marks = &s->batch.marks;

    remove_from_timelines(s, c);
    table_drop(&s->table, c);
    marks_remove(marks, MARK_PUSH, marks_find(marks, c));
    (void)marks_add(marks, MARK_CHANGE, c, /* dropped= */ true);
    batch_add_row(&s->batch, c, /* dropped= */ true);
}

/* ---- the common write path ---- */

void state_accept(struct state *s, const struct row *row, struct content *old, bool own)
{
    if (PLANTED(PLANT_DROPPED_TOMBSTONE) && row_is_tombstone(row)) {
        if (old)
            state_drop(s, old);
        return;
    }
    struct content *c = insert_row(s, row, old);

    (void)marks_add(&s->batch.marks, MARK_CHANGE, c, /* dropped= */ false);
    batch_add_row(&s->batch, c, /* dropped= */ false);
    if (own)
        (void)marks_add(&s->batch.marks, MARK_PUSH, c, /* dropped= */ false);
    forgotten_drop_rows(s, row);
    if (s->owners)
        owners_on_row_accepted(s, row, old);
}

struct content *state_find(const struct state *s, const struct row *row)
{
    return table_find(&s->table, row->table, row->ns, row->key);
}

const struct row *state_view(const struct state *s, struct content *c)
{
    return content_row(c, s->views);
}

int state_read(struct state *s, struct row *ret, struct bytes record)
{
    struct content *known = content_find(s->config.shared, record);

    if (!known)
        return row_read(ret, record, &s->config.cluster, &s->scratch);
    content_read(known, ret);
    return 0;
}

int state_load(struct state *s, struct bytes record)
{
    struct row row;

    arena_reset(&s->scratch);
    if (state_read(s, &row, record) != 0)
        return STATE_BAD;
    struct content *current = state_find(s, &row);
    if (current && row_compare(&row, content_row(current, &s->scratch), &s->scratch) <= 0)
        return 0;
    if (table_rule(row.table) != RULE_OWN &&
        hlc_observe(&s->hlc, row.version.minor, s->wall_us) != 0)
        s->has_future_rows = true; /* keep it: it was accepted before. See state_repair_stamps() */
    (void)insert_row(s, &row, current);
    return 0;
}

/* A dropped row is reported as a tombstone, and stays readable until the next step. */
static const struct row *view_of_change(struct state *s, const struct marked *x)
{
    if (!x->dropped)
        return state_view(s, x->content);
    struct row *tombstone = arena_alloc(s->views, sizeof(*tombstone));

    content_read(x->content, tombstone);
    tombstone->flags |= ROW_TOMBSTONE;
    tombstone->value = (struct bytes){0};
    table_defer_release(&s->table, content_reference(x->content));
    return tombstone;
}

size_t state_take_changes(struct state *s, const struct row *const **ret)
{
    const struct mark_list *changes = &s->batch.marks.lists[MARK_CHANGE];
    const struct row **taken = arena_array(s->views, changes->count, sizeof(const struct row *));
    size_t n = 0;

    for (size_t i = 0; i < changes->count; i++) {
        if (changes->items[i])
            taken[n++] = view_of_change(s, changes->items[i]);
    }
    marks_clear(&s->batch.marks, MARK_CHANGE);
    *ret = taken;
    return n;
}

size_t state_conflicts(const struct state *s, const struct conflict **ret)
{
    *ret = s->conflicts.items;
    return s->conflicts.count;
}

bool state_load_conflict(struct state *s, struct bytes name, struct bytes value)
{
    struct bytes record, prefix = bytes_str(CONFLICTS_PREFIX);
    struct row row;
    int64_t kept_ms;

    if (name.len < prefix.len || memcmp(name.data, prefix.data, prefix.len) != 0)
        return false;
    arena_reset(&s->scratch);
    if (conflicts_read_value(value, &record, &kept_ms) && state_read(s, &row, record) == 0)
        conflicts_load(&s->conflicts, &row, kept_ms);
    return true;
}

kith_time state_conflicts_keep_us(const struct state *s)
{
    return s->config.conflicts_us ? s->config.conflicts_us : STATE_CONFLICTS_KEEP;
}

/* Returns when the oldest conflict expires. */
static kith_time conflicts_deadline(const struct state *s)
{
    const struct conflicts *c = &s->conflicts;

    return c->count > 0
               ? c->items[c->count - 1].kept_ms * KITH_MS + state_conflicts_keep_us(s) + KITH_MS
               : KITH_NEVER;
}

/* ---- storing and pushing ---- */

uint64_t state_token(const struct state *s)
{
    return s->batch.token;
}

void state_put_local(struct state *s, struct bytes name, struct bytes value)
{
    batch_put_local(&s->batch, name, value);
}

bool state_take_batch(struct state *s, struct effects *out)
{
    if (s->owners)
        owners_sign(s);
    return batch_take(&s->batch, s->wall_us, out);
}

bool state_take_push(struct state *s, struct buf *ret)
{
    if (s->owners)
        owners_sign(s);
    return batch_take_push(&s->batch, ret);
}

size_t state_list_unpushed(struct state *s, const struct bytes **ret)
{
    owners_sign(s);

    const struct mark_list *list = &s->batch.marks.lists[MARK_PUSH];
    struct bytes *records = arena_array(s->views, list->count, sizeof(*records));
    size_t n = 0;

    for (size_t i = s->batch.push_cursor; i < list->count; i++) {
        if (list->items[i])
            records[n++] = content_record(list->items[i]->content);
    }
    *ret = records;
    return n;
}

uint64_t state_row_token(const struct state *s, const struct row *row)
{
    if (!ulid_equal(&row->origin, &s->config.self))
        return 0;
    return row->content && state_find(s, row) == row->content
               ? batch_token_of(&s->batch, row->content)
               : batch_unstored_token(&s->batch);
}

uint64_t state_content_token(const struct state *s, struct content *c)
{
    uint64_t token = batch_token_of(&s->batch, c);
    struct row row;

    if (token == 0) /* the common case */
        return 0;
    content_read(c, &row);
    return ulid_equal(&row.origin, &s->config.self) ? token : 0;
}

uint64_t state_unstored_token(const struct state *s)
{
    return batch_unstored_token(&s->batch);
}

uint64_t state_store_backlog(const struct state *s)
{
    return batch_backlog(&s->batch);
}

void state_on_stored(struct state *s, uint64_t token)
{
    batch_on_stored(&s->batch, token);
}

void state_on_store_failed(struct state *s, uint64_t token)
{
    batch_on_failed(&s->batch, token, s->wall_us);
}

void state_storage_key(struct buf *out, enum table_id table, struct bytes ns, struct bytes key)
{
    uint8_t bytes[STORAGE_KEY_MAX];

    buf_append(out, bytes, content_storage_key(bytes, table, ns, key));
}

/* ---- tombstones ---- */

#define COLLECTED_ROW_NAME "tombstones/collected"

size_t state_tombstone_count(const struct state *s)
{
    return s->tombstones.count;
}

uint64_t state_late_tombstones(const struct state *s)
{
    return s->late_tombstones;
}

uint64_t state_tombstone_digest(const struct state *s, int64_t until_ms, uint64_t *ret_count)
{
    struct digest_sum sum = timeline_sum(&s->tombstones, until_ms);

    *ret_count = sum.count;
    return sum.digest;
}

void state_confirm_tombstones(struct state *s, int64_t until_ms)
{
    if (until_ms > s->confirmed_ms)
        s->confirmed_ms = until_ms;
}

int64_t state_collected_ms(const struct state *s)
{
    return s->collected_ms;
}

size_t state_collect_late(struct state *s)
{
    struct content *c;
    size_t n = 0;

    arena_reset(&s->scratch);
    for (; s->collected_ms > 0 && (c = timeline_first_due(&s->tombstones, s->collected_ms)) != NULL;
         n++)
        state_drop(s, c);
    return n;
}

size_t state_collect(struct state *s, int64_t until_ms)
{
    if (until_ms <= s->collected_ms)
        return 0;
    s->collected_ms = until_ms;
    state_put_local(s, bytes_str(COLLECTED_ROW_NAME), bytes_of(&until_ms, sizeof(until_ms)));
    return state_collect_late(s);
}

void state_start_empty(struct state *s)
{
    for (uint32_t i = 1; i < TABLE_COUNT; i++) {
        struct content *c;

        /* Keeping admissions is safe: a revocation has a later timestamp, and wins. */
        if (table_feeds((enum table_id)i, FEEDS_MEMBERSHIP) || i == TABLE_ID_VOTERS)
            continue;
        while ((c = table_first(&s->table, (enum table_id)i)) != NULL) {
            arena_reset(&s->scratch);
            state_drop(s, c);
        }
    }
    batch_clear_push(&s->batch);
}

void state_load_local(struct state *s, struct bytes name, struct bytes value)
{
    if (bytes_equal_str(name, COLLECTED_ROW_NAME) && value.len == sizeof(s->collected_ms))
        memcpy(&s->collected_ms, value.data, sizeof(s->collected_ms));
    if (bytes_equal_str(name, CLOCK_AHEAD_ROW_NAME) && value.len == sizeof(s->stored_ahead_us))
        memcpy(&s->stored_ahead_us, value.data, sizeof(s->stored_ahead_us));
}

/* ---- time ---- */

kith_time state_expiry_time(const struct state *s)
{
    return kith_time_min(s->wall_us, cluster_time_now(s));
}

void state_on_timer(struct state *s)
{
    kith_time now_us = state_expiry_time(s);
    struct content *c;

    while ((c = timeline_first_due(&s->expiries, now_us / KITH_MS)) != NULL)
        state_drop(s, c);
    conflicts_expire(&s->conflicts, &s->table, &s->batch,
                     (now_us - state_conflicts_keep_us(s)) / KITH_MS);
    state_repair_stamps(s);
}

/* Returns the earliest expiry of any row. */
static kith_time expiry_deadline(const struct state *s)
{
    int64_t at_ms = timeline_next_ms(&s->expiries);

    return at_ms > 0 && at_ms < KITH_NEVER / KITH_MS ? at_ms * KITH_MS : KITH_NEVER;
}

kith_time state_deadline_wall(const struct state *s)
{
    kith_time at_us = kith_time_min(expiry_deadline(s), conflicts_deadline(s));
    kith_time ahead_us = s->wall_us - state_expiry_time(s);

    return kith_time_min(at_us < KITH_NEVER - ahead_us ? at_us + ahead_us : KITH_NEVER,
                         batch_deadline_wall(&s->batch));
}

void state_add_clock_sample(struct state *s, const struct ulid *node, int64_t wall_ms)
{
    clocks_add_sample(&s->clocks, node, wall_ms, s->wall_us);
}

kith_time state_clock_skew(const struct state *s)
{
    return clocks_skew(&s->clocks);
}

bool state_is_clock_ahead(const struct state *s)
{
    return clocks_is_ahead(&s->clocks, s->wall_us);
}
