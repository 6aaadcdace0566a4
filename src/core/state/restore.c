#include "core/state/restore.h"

#include "core/state/hash.h"
#include "core/state/journal.h"
#include "core/state/merge.h"
#include "core/state/state.h"
#include "lib/base/hlc.h"
#include "lib/base/mem.h"

#include <string.h>

#define OWNER_KEY       "restored" /* in table cluster */
#define ULID_TIME_BYTES 6

/* The row's value: an id as a MessagePack binary. */
struct owner_value {
    uint8_t header[2];
    struct ulid id;
};

struct restore {
    const struct members *members;
    struct arena mem;
    struct bytes *records;
    size_t records_n;
    uint64_t digest;
    /* Times of the first check (0 until then) and of the last newly merged row. */
    kith_time began_us, quiet_since_us;
    kith_time next_check_us;
    uint64_t merged;
};

struct restore *restore_new(const struct members *members)
{
    struct restore *r = mem_alloc(sizeof(*r));

    r->members = members;
    r->next_check_us = KITH_NEVER;
    return r;
}

void restore_free(struct restore *r)
{
    if (!r)
        return;
    arena_deinit(&r->mem);
    mem_free(r);
}

static uint64_t digest_of(const struct event_start *start)
{
    uint64_t digest = start->restored_n;

    for (size_t i = 0; i < start->restored_n; i++)
        digest ^= hash64(start->restored[i]);
    return digest;
}

void restore_start(struct restore *r, struct turn *t, const struct event_start *start,
                   struct bytes last_digest)
{
    if (start->restored_n == 0)
        return;
    r->digest = digest_of(start);
    if (last_digest.len == sizeof(r->digest) &&
        memcmp(last_digest.data, &r->digest, sizeof(r->digest)) == 0) {
        effect_log(t->out, LOG_WARN_, "this backup was already restored here: remove --restore");
        return;
    }
    r->records = arena_array(&r->mem, start->restored_n, sizeof(*r->records));
    r->records_n = start->restored_n;
    for (size_t i = 0; i < r->records_n; i++)
        r->records[i] = arena_bytes(&r->mem, start->restored[i]);
    r->next_check_us = t->now_us;
}

int restore_put_owner(struct state *state, const struct ulid *unique)
{
    struct owner_value value = {{0xc4, sizeof(*unique)}, *unique};

    memset(value.id.b, 0, ULID_TIME_BYTES);
    return state_put(state, TABLE_ID_CLUSTER, bytes_str(OWNER_KEY), bytes_of(&value, sizeof(value)),
                     /* major= */ 0, /* expires_ms= */ 0);
}

struct ulid restore_get_owner(const struct state *state, const struct ulid *cluster)
{
    const struct row *row = state_get(state, TABLE_ID_CLUSTER, bytes_str(OWNER_KEY));
    struct owner_value value = {.id = *cluster};

    if (row && row->value.len == sizeof(value))
        memcpy(&value, row->value.data, sizeof(value));
    return value.id;
}

int64_t restore_get_time_ms(const struct state *state)
{
    const struct row *row = state_get(state, TABLE_ID_CLUSTER, bytes_str(OWNER_KEY));

    return row ? hlc_wall_us(row->version.minor) / KITH_MS : 0;
}

struct tally {
    size_t restored, up_to_date, skipped;
};

static void restore_record(struct turn *t, struct bytes bytes, bool authoritative,
                           struct tally *tally)
{
    struct arena mem = {0};
    struct record record;
    struct wire_error err;

    if (record_decode(&record, bytes, &mem, &err) != 0 ||
        table_schema(record.table)->lifetime != LIFETIME_DURABLE)
        ; /* not restorable, so not counted */
    else if (!authoritative && !state_get_any(t->state, record.table, record.key))
        tally->skipped++;
    else if (state_merge(t->state, bytes) == STATE_DONE)
        tally->restored++;
    else
        tally->up_to_date++;
    arena_deinit(&mem);
}

static void restore_all(struct restore *r, struct turn *t, bool authoritative)
{
    struct tally tally = {0};

    for (size_t i = 0; i < r->records_n; i++)
        restore_record(t, r->records[i], authoritative, &tally);
    if (authoritative && restore_put_owner(t->state, &t->post->boot) != 0)
        effect_log(t->out, LOG_ERROR_,
                   "cannot mark the cluster as restored, so it writes to the original's backup "
                   "repositories: is this host's clock right?");
    state_put_local(t->state, bytes_str(RESTORE_LOCAL), bytes_of(&r->digest, sizeof(r->digest)));
    effect_log(t->out, LOG_INFO_,
               "%s: %zu rows of the backup were restored, %zu were already up to date, %zu that "
               "the cluster does not have were skipped",
               authoritative ? "no other host has the cluster state, so the backup is used"
                             : "other hosts are alive, and their state takes precedence",
               tally.restored, tally.up_to_date, tally.skipped);
    journal_add(t->journal, t->wall_us / KITH_MS, "restored", bytes_str("registry"),
                "%zu rows restored, %zu already present, %zu skipped", tally.restored,
                tally.up_to_date, tally.skipped);
    arena_deinit(&r->mem);
    r->records_n = 0;
    r->next_check_us = KITH_NEVER;
}

/* Whether any member has garbage-collected tombstones. The backup may then contain rows that were deleted without a
 * trace. */
static bool has_collected(const struct state *state)
{
    struct bytes all = {0};
    struct confirm_row row = {0};
    struct wire_error err;
    const struct row *r = state_first(state, TABLE_ID_CONFIRM, all);

    for (; r; r = state_next(state, r, all)) {
        if (confirm_row_decode(&row, r->value, /* mem= */ NULL, &err) == 0 && row.collected_ms > 0)
            return true;
    }
    return false;
}

/* Whether the cluster has never been used, which means that its hosts are being set up again. */
static bool is_new_cluster(const struct state *state)
{
    struct bytes all = {0};

    return !state_first(state, TABLE_ID_COMMAND, all) &&
           !state_first(state, TABLE_ID_SERVICE, all) && !has_collected(state);
}

void restore_on_timer(struct restore *r, struct turn *t, bool compared)
{
    if (r->records_n == 0 || t->now_us < r->next_check_us)
        return;
    bool others = members_alive_count(r->members) > 1, joined = !ulid_is_zero(&t->post->cluster);
    uint64_t merged = state_merge_count(t->state, STATE_DONE);

    if (r->began_us == 0) /* start counting now: no frames could arrive during loading */
        r->began_us = r->quiet_since_us = t->now_us;
    if (merged != r->merged || !joined)
        r->quiet_since_us = t->now_us;
    r->merged = merged;
    r->next_check_us = t->now_us + KITH_SEC / 2;
    if (!joined)
        return;
    if (others && compared && t->now_us - r->quiet_since_us >= RESTORE_QUIET)
        restore_all(r, t, is_new_cluster(t->state));
    else if (!others && t->now_us - r->began_us >= RESTORE_ALONE)
        restore_all(r, t, /* authoritative= */ true);
}

kith_time restore_deadline(const struct restore *r)
{
    return r->next_check_us;
}
