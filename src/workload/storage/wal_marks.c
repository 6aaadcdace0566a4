#include "workload/storage/wal_marks.h"

#include "core/state/hash.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/wal_records.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

/* ControlFileData */
enum { CONTROL_CATALOG = 12, CONTROL_STATE = 16, CONTROL_CHECKPOINT = 32, CONTROL_TIMELINE = 48 };
enum { CONTROL_BYTES = 52, STATE_SHUT_DOWN = 1 };
/* XLogPageHeaderData */
enum { PAGE_FLAGS = 2, PAGE_REMAINING = 16, PAGE_SHORT_HEADER = 24, PAGE_LONG_HEADER = 40 };
enum { FLAG_CONTINUES = 0x1, FLAG_OVERWRITES = 0x8 };
/* XLogRecord, and the tags of the headers that follow it */
enum { RECORD_PREVIOUS = 8, RECORD_INFO = 16, RECORD_MANAGER = 17, RECORD_CRC = 20 };
enum { RECORD_HEADER = 24, RECORD_ALIGNMENT = 8 };
enum { TAG_TOP_XID = 252, TAG_ORIGIN = 253, TAG_LONG_DATA = 254, TAG_SHORT_DATA = 255 };
enum {
    MANAGER_XLOG = 0,
    XLOG_MASK = 0xf0,
    XLOG_SHUTDOWN = 0x00,
    XLOG_ONLINE = 0x10,
    XLOG_SWITCH = 0x40
};
enum { MANAGER_XACT = 1, XACT_MASK = 0x70, XACT_COMMIT = 0x00, XACT_ABORT = 0x20 };
enum { XACT_COMMIT_PREPARED = 0x30, XACT_ABORT_PREPARED = 0x40 };

#define HEAD_BYTES        48 /* of a record: enough for the time of a commit */
#define POSTGRES_EPOCH_MS INT64_C(946684800000)

struct record {
    uint64_t lsn;
    uint32_t length, taken, crc;
    uint8_t head[HEAD_BYTES];
};

struct reader {
    int dir, segment; /* -1: none is open */
    uint32_t timeline, segment_bytes;
    uint64_t segment_lsn, page_lsn;
    uint64_t next, previous; /* where the next record is looked for, and where the last one began */
    uint8_t page[WAL_PAGE_BYTES];
};

static uint32_t read_u32(const uint8_t *at)
{
    uint32_t value;

    memcpy(&value, at, sizeof(value));
    return value;
}

static uint64_t read_u64(const uint8_t *at)
{
    uint64_t value;

    memcpy(&value, at, sizeof(value));
    return value;
}

bool wal_marks_read_control(struct postgres_control *ret, int pgdata)
{
    int fd = beneath_open(pgdata, "global/pg_control", O_RDONLY, BENEATH_NO_LINKS);
    uint8_t file[CONTROL_BYTES];
    bool ok = fd >= 0 && pread(fd, file, sizeof(file), 0) == sizeof(file);

    if (fd >= 0)
        close(fd);
    if (ok)
        *ret = (struct postgres_control){.catalog = read_u32(file + CONTROL_CATALOG),
                                         .timeline = read_u32(file + CONTROL_TIMELINE),
                                         .checkpoint = read_u64(file + CONTROL_CHECKPOINT),
                                         .is_shut_down =
                                             read_u32(file + CONTROL_STATE) == STATE_SHUT_DOWN};
    return ok;
}

/* ---- pages ---- */

static void open_reader(struct reader *r, int dir, uint32_t timeline, uint64_t lsn)
{
    struct arena mem = {0};
    struct wal_listing all;

    (void)wal_list(&all, dir, WAL_OPEN, &mem);
    *r = (struct reader){.dir = dir,
                         .segment = -1,
                         .timeline = timeline,
                         .segment_bytes = all.segment_bytes,
                         .page_lsn = UINT64_MAX,
                         .next = lsn};
    arena_deinit(&mem);
}

static void close_segment(struct reader *r)
{
    if (r->segment >= 0)
        close(r->segment);
    r->segment = -1;
}

/* A mirror drops the suffix when the segment is complete, so that name is tried first. */
static bool open_segment(struct reader *r, uint64_t lsn)
{
    static const char *const suffixes[] = {WAL_OPEN, ""};

    if (lsn != r->segment_lsn)
        close_segment(r);
    r->segment_lsn = lsn;
    for (size_t i = 0; r->segment < 0 && i < sizeof(suffixes) / sizeof(*suffixes); i++)
        r->segment =
            beneath_open(r->dir, wal_format_name(r->timeline, lsn, r->segment_bytes, suffixes[i]).s,
                         O_RDONLY, BENEATH_NO_LINKS);
    return r->segment >= 0;
}

/* Loads the page that contains r->next, and moves that past the page's header. */
static bool load_page(struct reader *r)
{
    uint64_t lsn = r->next - r->next % WAL_PAGE_BYTES, offset = lsn % r->segment_bytes;

    if (lsn != r->page_lsn &&
        !(open_segment(r, lsn - offset) &&
          pread(r->segment, r->page, WAL_PAGE_BYTES, (off_t)offset) == WAL_PAGE_BYTES &&
          wal_is_page_at(r->page, lsn)))
        return false;
    r->page_lsn = lsn;
    if (r->next == lsn)
        r->next += offset ? PAGE_SHORT_HEADER : PAGE_LONG_HEADER;
    return true;
}

static bool has_page_flag(const struct reader *r, uint16_t flag)
{
    uint16_t flags;

    memcpy(&flags, r->page + PAGE_FLAGS, sizeof(flags));
    return flags & flag;
}

/* ---- records ---- */

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* The checksum covers the header last. */
static void take_fragment(struct reader *r, struct record *record)
{
    const uint8_t *at = r->page + r->next % WAL_PAGE_BYTES;
    size_t size = smaller(record->length - record->taken, (size_t)(r->page + WAL_PAGE_BYTES - at));
    size_t header =
        record->taken < RECORD_HEADER ? smaller(RECORD_HEADER - record->taken, size) : 0;

    if (record->taken < HEAD_BYTES)
        memcpy(record->head + record->taken, at, smaller(HEAD_BYTES - record->taken, size));
    record->crc = wal_records_update_checksum(record->crc, at + header, size - header);
    record->taken += (uint32_t)size;
    r->next += size;
}

static bool begin_record(struct reader *r, struct record *ret)
{
    *ret = (struct record){
        .lsn = r->next, .length = read_u32(r->page + r->next % WAL_PAGE_BYTES), .crc = UINT32_MAX};
    if (ret->length < RECORD_HEADER)
        return false;
    take_fragment(r, ret);
    return true;
}

/* After a crash, the server writes over the missing part of a record, and flags that page. */
static bool continue_record(struct reader *r, struct record *record)
{
    if (!load_page(r))
        return false;
    if (has_page_flag(r, FLAG_OVERWRITES))
        return begin_record(r, record);
    if (!has_page_flag(r, FLAG_CONTINUES) ||
        read_u32(r->page + PAGE_REMAINING) != record->length - record->taken)
        return false;
    take_fragment(r, record);
    return true;
}

static bool is_xlog_record(const struct record *record, uint8_t kind)
{
    return record->head[RECORD_MANAGER] == MANAGER_XLOG &&
           (record->head[RECORD_INFO] & XLOG_MASK) == kind;
}

static uint64_t round_up(uint64_t lsn, uint64_t unit)
{
    return lsn + (unit - lsn % unit) % unit;
}

/* Returns false at the end of the WAL. */
static bool read_record(struct reader *r, struct record *ret)
{
    bool ok =
        r->segment_bytes && r->next % RECORD_ALIGNMENT == 0 && load_page(r) && begin_record(r, ret);

    while (ok && ret->taken < ret->length)
        ok = continue_record(r, ret);
    if (!ok ||
        ~wal_records_update_checksum(ret->crc, ret->head, RECORD_CRC) !=
            read_u32(ret->head + RECORD_CRC) ||
        (r->previous && read_u64(ret->head + RECORD_PREVIOUS) != r->previous))
        return false;
    r->previous = ret->lsn;
    r->next =
        round_up(r->next, is_xlog_record(ret, XLOG_SWITCH) ? r->segment_bytes : RECORD_ALIGNMENT);
    return true;
}

/* Returns when a transaction has ended, rounded up, or 0 for any other record. The time begins the record's data. */
static int64_t read_time_ms(const struct record *record)
{
    uint8_t kind = record->head[RECORD_INFO] & XACT_MASK;
    const uint8_t *at = record->head + RECORD_HEADER;

    if (record->head[RECORD_MANAGER] != MANAGER_XACT ||
        (kind != XACT_COMMIT && kind != XACT_ABORT && kind != XACT_COMMIT_PREPARED &&
         kind != XACT_ABORT_PREPARED))
        return 0;
    if (*at == TAG_ORIGIN)
        at += 1 + sizeof(uint16_t);
    if (*at == TAG_TOP_XID)
        at += 1 + sizeof(uint32_t);
    if (*at != TAG_SHORT_DATA && *at != TAG_LONG_DATA)
        return 0;
    int64_t us = (int64_t)read_u64(at + 1 + (*at == TAG_SHORT_DATA ? 1 : sizeof(uint32_t)));

    return POSTGRES_EPOCH_MS + us / 1000 + (us % 1000 > 0);
}

/* ---- marks ---- */

/* The result fits a label, whose numbers are signed. */
static uint64_t extend_digest(uint64_t digest, const struct record *record)
{
    return hash64_pair(bytes_of(&digest, sizeof(digest)), bytes_of(record->head, RECORD_HEADER)) >>
           1;
}

static bool read_mark(struct reader *r, int dir, const struct wal_mark *mark)
{
    struct record record;
    uint64_t digest = 0;

    open_reader(r, dir, mark->timeline, mark->anchor);
    while (r->next < mark->end) {
        if (!read_record(r, &record))
            return false;
        digest = extend_digest(digest, &record);
    }
    return r->previous && r->next == mark->end && digest == mark->digest;
}

/* Returns whether it has passed the checkpoint. */
static bool read_to_end(struct reader *r, struct wal_mark *mark, uint64_t checkpoint)
{
    for (struct record record; read_record(r, &record);) {
        int64_t time_ms = read_time_ms(&record);

        if (time_ms || !mark->anchor || is_xlog_record(&record, XLOG_SHUTDOWN) ||
            is_xlog_record(&record, XLOG_ONLINE)) {
            mark->anchor = record.lsn;
            mark->digest = 0;
        }
        mark->time_ms = time_ms > mark->time_ms ? time_ms : mark->time_ms;
        mark->digest = extend_digest(mark->digest, &record);
        mark->end = r->next;
    }
    return mark->end > checkpoint;
}

bool wal_marks_find(struct wal_mark *ret, int dir, const struct postgres_control *control)
{
    struct reader r;

    *ret = (struct wal_mark){.timeline = control->timeline};
    open_reader(&r, dir, control->timeline, control->checkpoint);
    bool ok = read_to_end(&r, ret, control->checkpoint);

    close_segment(&r);
    return ok;
}

bool wal_marks_find_after(struct wal_mark *ret, int dir, const struct postgres_control *control,
                          const struct wal_mark *parent)
{
    struct reader r;

    *ret = (struct wal_mark){.timeline = parent->timeline,
                             .anchor = parent->anchor,
                             .end = parent->end,
                             .digest = parent->digest};
    bool ok = read_mark(&r, dir, parent) && control->timeline == parent->timeline &&
              read_to_end(&r, ret, control->checkpoint);

    close_segment(&r);
    return ok;
}

bool wal_marks_verify(int dir, const struct wal_mark *mark)
{
    struct reader r;
    bool ok = read_mark(&r, dir, mark);

    close_segment(&r);
    return ok;
}

static bool read_to_time(struct reader *r, struct wal_stop *ret, uint64_t end, int64_t at_ms)
{
    for (struct record record; r->next < end;) {
        if (!read_record(r, &record))
            return false;
        int64_t time_ms = read_time_ms(&record);

        if (time_ms > at_ms)
            break;
        if (time_ms)
            *ret = (struct wal_stop){record.lsn, time_ms};
    }
    return true;
}

bool wal_marks_find_stop(struct wal_stop *ret, int dir, const struct wal_mark *base, uint64_t end,
                         int64_t at_ms)
{
    struct reader r;

    *ret = (struct wal_stop){0};
    bool ok = read_mark(&r, dir, base) && read_to_time(&r, ret, end, at_ms);

    close_segment(&r);
    return ok;
}
