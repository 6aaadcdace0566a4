#include "workload/runtime/wal_merge.h"

#include "workload/runtime/beneath.h"
#include "workload/runtime/file_copy.h"
#include "workload/runtime/wal_records.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LONG_HEADER_BYTES 40 /* has the timeline and the system identifier */

struct plan {
    struct wal_segment last; /* of the snapshot */
    uint32_t segment_bytes;
    const struct wal_segment *items; /* the received ones from there on */
    size_t count;
};

static enum wal_merge_result fail_merge(const struct wal_merge *m, const char *what)
{
    buf_printf(m->why, "cannot %s the received WAL: %s", what, strerror(errno));
    return WAL_MERGE_FAILED;
}

static enum wal_merge_result refuse_merge(const struct wal_merge *m, const char *what, uint64_t lsn)
{
    buf_printf(m->why, "its WAL %s at %" PRIX32 "/%" PRIX32, what, (uint32_t)(lsn >> 32),
               (uint32_t)lsn);
    return WAL_MERGE_INCOMPLETE;
}

static bool list_used(struct wal_listing *ret, int dir, const char *suffix, struct arena *mem)
{
    if (!wal_list(ret, dir, suffix, mem))
        return false;
    while (ret->count && !wal_is_used(dir, &ret->items[ret->count - 1]))
        ret->count--;
    return true;
}

uint64_t wal_merge_find_start(int wal, struct arena *mem)
{
    struct wal_listing all;

    return list_used(&all, wal, /* suffix= */ NULL, mem) && all.count ? all.items[all.count - 1].lsn
                                                                      : 0;
}

static enum wal_merge_result make_plan(struct plan *ret, const struct wal_merge *m)
{
    struct wal_listing own, received;

    if (!list_used(&own, m->wal, /* suffix= */ NULL, m->mem) ||
        !wal_list(&received, m->received, WAL_RECEIVING, m->mem))
        return fail_merge(m, "list");
    if (!own.count)
        return refuse_merge(m, "has no beginning", 0);
    *ret = (struct plan){.last = own.items[own.count - 1], .segment_bytes = own.segment_bytes};
    /* pg_receivewal fills a new file with zeros before it writes to it. */
    if (received.count && received.items[received.count - 1].is_open &&
        !wal_is_used(m->received, &received.items[received.count - 1]))
        received.count--;
    if (!received.count || received.segment_bytes != own.segment_bytes)
        return refuse_merge(m, "is missing", ret->last.lsn);
    for (size_t i = 0; i < received.count; i++) {
        const struct wal_segment *s = &received.items[i];
        uint64_t expected = ret->last.lsn + ret->count * ret->segment_bytes;

        if (s->timeline != ret->last.timeline)
            return refuse_merge(m, "is of another timeline", s->lsn);
        if (s->lsn < ret->last.lsn)
            continue;
        if (s->lsn != expected || (s->is_open && i + 1 < received.count))
            return refuse_merge(m, "has a gap", expected);
        if (!ret->count++)
            ret->items = s;
    }
    return WAL_MERGE_OK;
}

static bool close_after(int fd, bool ok)
{
    int error = errno;

    if (fd >= 0)
        close(fd);
    errno = error;
    return ok;
}

static bool read_page(int fd, uint32_t offset, uint8_t ret[WAL_PAGE_BYTES])
{
    errno = EIO; /* for a short read */
    return pread(fd, ret, WAL_PAGE_BYTES, offset) == WAL_PAGE_BYTES;
}

struct comparison {
    bool is_same_database, is_prefix; /* the received segment is a prefix of the snapshot's */
};

static bool compare_last(struct comparison *ret, const struct wal_merge *m, const struct plan *p)
{
    int own = beneath_open(m->wal, p->last.file.s, O_RDONLY, BENEATH_NO_LINKS);
    int received = beneath_open(m->received, p->items->file.s, O_RDONLY, BENEATH_NO_LINKS);
    uint8_t ours[WAL_PAGE_BYTES], theirs[WAL_PAGE_BYTES];
    bool ok = own >= 0 && received >= 0, differs = false;

    *ret = (struct comparison){.is_prefix = true};
    for (uint32_t at = 0; ok && ret->is_prefix && at < p->segment_bytes; at += WAL_PAGE_BYTES) {
        ok = read_page(own, at, ours) && read_page(received, at, theirs);
        if (ok && !at)
            ret->is_same_database = memcmp(ours, theirs, LONG_HEADER_BYTES) == 0;
        if (!ok || (!differs && memcmp(ours, theirs, WAL_PAGE_BYTES) == 0))
            continue;
        /* From the first difference on, a prefix has only its padding. */
        for (size_t i = 0; i < WAL_PAGE_BYTES; i++) {
            differs |= ours[i] != theirs[i];
            ret->is_prefix &= !differs || !theirs[i];
        }
    }
    return close_after(own, close_after(received, ok));
}

static bool check_segment(struct wal_records *reader, int dir, const struct wal_segment *s)
{
    int fd = beneath_open(dir, s->file.s, O_RDONLY, BENEATH_NO_LINKS);
    uint8_t page[WAL_PAGE_BYTES];
    bool ok = fd >= 0 && fsync(fd) == 0;

    for (uint32_t at = 0; ok && at < reader->segment_bytes; at += WAL_PAGE_BYTES) {
        ok = read_page(fd, at, page);
        if (ok)
            wal_records_add_page(reader, page);
    }
    return close_after(fd, ok);
}

enum wal_merge_result wal_merge_check(const struct wal_merge *m)
{
    struct comparison last;
    struct plan p;
    enum wal_merge_result result = make_plan(&p, m);

    if (result != WAL_MERGE_OK)
        return result;
    if (p.count && !compare_last(&last, m, &p))
        return fail_merge(m, "read");
    if (p.count && !last.is_same_database)
        return refuse_merge(m, "is of another database", p.last.lsn);
    struct wal_records reader = {.lsn = p.last.lsn, .segment_bytes = p.segment_bytes};

    for (size_t i = 0; i < p.count; i++) {
        if (!check_segment(&reader, m->received, &p.items[i]))
            return fail_merge(m, "read");
    }
    if (reader.damaged_lsn)
        return refuse_merge(m, "is damaged", reader.damaged_lsn);
    return fsync(m->received) == 0 ? WAL_MERGE_OK : fail_merge(m, "sync");
}

static bool install_segment(const struct wal_merge *m, const struct wal_segment *s)
{
    char name[WAL_NAME_LEN + 1] = "";
    struct stat st;

    memcpy(name, s->file.s, WAL_NAME_LEN);
    (void)unlinkat(m->wal, name, 0);
    errno = file_copy_create(beneath_open(m->received, s->file.s, O_RDONLY, BENEATH_NO_LINKS),
                             m->wal, name);
    return !errno && fstat(m->wal, &st) == 0 &&
           fchownat(m->wal, name, st.st_uid, st.st_gid, AT_SYMLINK_NOFOLLOW) == 0;
}

enum wal_merge_result wal_merge_apply(const struct wal_merge *m)
{
    struct comparison last = {0};
    struct plan p;
    enum wal_merge_result result = make_plan(&p, m);

    if (result != WAL_MERGE_OK)
        return result;
    if (p.count && !compare_last(&last, m, &p))
        return fail_merge(m, "read");
    for (size_t i = last.is_prefix; i < p.count; i++) {
        if (!install_segment(m, &p.items[i]))
            return fail_merge(m, "copy");
    }
    return WAL_MERGE_OK;
}
