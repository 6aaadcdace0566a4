#include "workload/storage/wal_chain.h"

#include "lib/base/ascii.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define TIME_MAX_MS UINT64_C(253402300799999) /* as in restore_window */

/* ---- labels ---- */

bool wal_chain_is_valid_path(struct bytes path)
{
    for (size_t i = 0; i < path.len; i++) {
        uint8_t c = path.data[i];
        bool begins_name = i == 0 || path.data[i - 1] == '/';

        if (!ascii_is_alnum(c) && c != '_' && c != '-' && (begins_name || (c != '.' && c != '/')))
            return false;
    }
    return path.len && path.len <= WAL_MARK_PGDATA_MAX;
}

const char *wal_chain_format_labels(const struct wal_mark *mark, struct restore_window period,
                                    struct arena *mem)
{
    return arena_printf(mem,
                        "pgdata:" BYTES_FMT ",wal-time:%" PRId64 ",wal-catalog:%" PRIu32
                        ",wal-timeline:%" PRIu32 ",wal-anchor:%" PRIu64 ",wal-end:%" PRIu64
                        ",wal-digest:%" PRIu64 ",wal-since:%" PRId64 ",wal-until:%" PRId64,
                        BYTES_ARG(mark->pgdata), mark->time_ms, mark->catalog, mark->timeline,
                        mark->anchor, mark->end, mark->digest, period.from_ms, period.until_ms);
}

static uint64_t read_number(const struct restic_snapshot *s, const char *key, uint64_t max)
{
    struct bytes text = restic_find_label(s, key);
    uint64_t number;

    return text.len && ascii_read_number(text, max, &number) ? number : 0;
}

static bool read_link(struct wal_link *ret, const struct restic_snapshot *s)
{
    *ret = (struct wal_link){
        .snapshot = s,
        .mark = {.time_ms = (int64_t)read_number(s, "wal-time", TIME_MAX_MS),
                 .pgdata = restic_find_label(s, "pgdata"),
                 .catalog = (uint32_t)read_number(s, "wal-catalog", UINT32_MAX),
                 .timeline = (uint32_t)read_number(s, "wal-timeline", UINT32_MAX),
                 .anchor = read_number(s, "wal-anchor", INT64_MAX),
                 .end = read_number(s, "wal-end", INT64_MAX),
                 .digest = read_number(s, "wal-digest", INT64_MAX)},
        .period = {(int64_t)read_number(s, "wal-since", TIME_MAX_MS),
                   (int64_t)read_number(s, "wal-until", TIME_MAX_MS)},
        .is_tail = bytes_starts(bytes_str(s->host), bytes_str(WAL_CHAIN_TAIL_PREFIX))};
    return ret->period.from_ms < ret->mark.time_ms && ret->period.from_ms <= ret->period.until_ms &&
           ret->period.until_ms <= ret->mark.time_ms && ret->mark.anchor < ret->mark.end &&
           wal_chain_is_valid_path(ret->mark.pgdata);
}

/* ---- the chain ---- */

static int compare_links(const void *a, const void *b)
{
    const struct wal_link *x = a, *y = b;

    if (x->mark.time_ms != y->mark.time_ms)
        return x->mark.time_ms < y->mark.time_ms ? -1 : 1;
    return strcmp(x->snapshot->id, y->snapshot->id);
}

/* The parent is nearly always just before its child. */
static const struct wal_link *find_parent(const struct wal_link *links, size_t child)
{
    int64_t since_ms = links[child].period.from_ms;

    for (size_t i = child; since_ms && i-- > 0 && links[i].mark.time_ms >= since_ms;) {
        if (links[i].mark.time_ms == since_ms && !links[i].is_tail)
            return &links[i];
    }
    return NULL;
}

struct wal_chain wal_chain_read(const struct restic_snapshots *all, struct bytes slot,
                                struct arena *mem)
{
    const char *backups = arena_printf(mem, RESTIC_SLOT_PREFIX BYTES_FMT, BYTES_ARG(slot));
    const char *tails = arena_printf(mem, WAL_CHAIN_TAIL_PREFIX BYTES_FMT, BYTES_ARG(slot));
    struct wal_link *links = arena_array(mem, all->count + 1, sizeof(*links));
    size_t count = 0;

    for (size_t i = 0; i < all->count; i++) {
        const struct restic_snapshot *s = &all->items[i];

        if (strcmp(s->host, backups) == 0 || strcmp(s->host, tails) == 0)
            count += read_link(&links[count], s);
    }
    qsort(links, count, sizeof(*links), compare_links);
    for (size_t i = 0; i < count; i++)
        links[i].parent = find_parent(links, i);
    return (struct wal_chain){links, count};
}

const struct wal_link *wal_chain_find_link(const struct wal_chain *chain,
                                           const struct restic_snapshot *snapshot)
{
    for (size_t i = 0; i < chain->count; i++) {
        if (chain->links[i].snapshot == snapshot)
            return &chain->links[i];
    }
    return NULL;
}

const struct wal_link *wal_chain_find_base(const struct wal_chain *chain,
                                           const struct wal_mark *known,
                                           const struct restic_snapshot *newest)
{
    for (const struct wal_link *link = chain->links; link < chain->links + chain->count; link++) {
        if (!link->is_tail && link->mark.time_ms == known->time_ms &&
            link->mark.digest == known->digest)
            return link;
    }
    return wal_chain_find_link(chain, newest);
}

const struct wal_link *wal_chain_find_time(const struct wal_chain *chain, int64_t at_ms)
{
    for (size_t i = 0; i < chain->count; i++) {
        const struct wal_link *link = &chain->links[i];

        if (link->parent && link->period.from_ms <= at_ms && at_ms <= link->period.until_ms)
            return link;
    }
    return NULL;
}

int64_t wal_chain_find_reach(const struct wal_chain *chain, const struct wal_link *backup)
{
    int64_t reach_ms = 0;

    for (size_t i = 0; i < chain->count; i++) {
        if (chain->links[i].parent == backup && chain->links[i].period.until_ms > reach_ms)
            reach_ms = chain->links[i].period.until_ms;
    }
    return reach_ms;
}

static int compare_beginnings(const void *a, const void *b)
{
    const struct restore_window *x = a, *y = b;

    return (x->from_ms > y->from_ms) - (x->from_ms < y->from_ms);
}

/* Returns how many are left. */
static size_t merge_periods(struct restore_window *all, size_t count)
{
    size_t merged = 0;

    qsort(all, count, sizeof(*all), compare_beginnings);
    for (size_t i = 0; i < count; i++) {
        if (!merged || all[merged - 1].until_ms < all[i].from_ms)
            all[merged++] = all[i];
        else if (all[merged - 1].until_ms < all[i].until_ms)
            all[merged - 1].until_ms = all[i].until_ms;
    }
    return merged;
}

static bool have_same_parts(const struct restic_snapshot *a, const struct restic_snapshot *b)
{
    bool same = a->parts_n == b->parts_n;

    for (uint32_t i = 0; same && i < a->parts_n; i++)
        same = restic_find_part(b, a->parts[i].name);
    return same;
}

void wal_chain_list_windows(struct wal_status *ret, const struct wal_chain *chain, uint32_t catalog,
                            struct arena *mem)
{
    struct restore_window *windows = arena_array(mem, chain->count + 1, sizeof(*windows));
    const struct restic_snapshot *last = NULL;
    size_t count = 0;

    for (size_t i = chain->count; !last && i-- > 0;)
        last = chain->links[i].is_tail ? NULL : chain->links[i].snapshot;
    for (const struct wal_link *link = chain->links; last && link < chain->links + chain->count;
         link++) {
        if (link->parent && link->mark.catalog == catalog &&
            have_same_parts(link->parent->snapshot, last))
            windows[count++] = link->period;
    }
    count = merge_periods(windows, count);
    ret->windows_n =
        count < WAL_STATUS_WINDOWS_MAX_ITEMS ? (uint32_t)count : WAL_STATUS_WINDOWS_MAX_ITEMS;
    ret->windows = windows + count - ret->windows_n;
}

uint32_t wal_chain_count_needed(const struct restic_snapshots *all, const char *host,
                                int64_t from_ms)
{
    uint32_t count = 0;

    for (size_t i = all->count; i-- > 0;) {
        if (strcmp(all->items[i].host, host) != 0)
            continue;
        count++;
        if (all->items[i].time_ms <= from_ms)
            break;
    }
    return count;
}
