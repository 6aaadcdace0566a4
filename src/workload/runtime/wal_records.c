#include "workload/runtime/wal_records.h"

#include <string.h>

/* Offsets in XLogPageHeaderData and XLogRecord. */
enum { PAGE_INFO = 2, PAGE_REMAINDER = 16, SHORT_HEADER_BYTES = 24, LONG_HEADER_BYTES = 40 };
enum { RECORD_INFO = 16, RECORD_MANAGER = 17, RECORD_CHECKSUM = 20, RECORD_ALIGNMENT = 8 };
enum { PAGE_CONTINUES_RECORD = 0x1, INFO_SWITCH = 0x40, INFO_MASK = 0xf0 };

#define CRC32C_POLYNOMIAL 0x82f63b78u /* reversed */

uint32_t wal_records_update_checksum(uint32_t crc, const uint8_t *data, size_t size)
{
    static uint32_t table[256];

    for (uint32_t byte = table[1] ? 256 : 0; byte < 256; byte++) {
        table[byte] = byte;
        for (int bit = 0; bit < 8; bit++)
            table[byte] = table[byte] >> 1 ^ (table[byte] & 1 ? CRC32C_POLYNOMIAL : 0);
    }
    while (size--)
        crc = table[(crc ^ *data++) & 0xff] ^ crc >> 8;
    return crc;
}

static uint32_t read_u32(const uint8_t *at)
{
    uint32_t value;

    memcpy(&value, at, sizeof(value));
    return value;
}

static void expect_zeros(struct wal_records *r, const uint8_t *from, const uint8_t *end)
{
    r->has_ended = true;
    if (from < end && (*from || memcmp(from, from + 1, (size_t)(end - from) - 1) != 0) &&
        !r->damaged_lsn)
        r->damaged_lsn = r->record_lsn ? r->record_lsn : r->lsn;
}

/* The checksum covers the body first, and then the header up to itself. */
static bool finish_record(struct wal_records *r)
{
    bool is_valid =
        r->is_skipped || ~wal_records_update_checksum(r->checksum, r->header, RECORD_CHECKSUM) ==
                             read_u32(r->header + RECORD_CHECKSUM);

    if (is_valid && !r->is_skipped && !r->header[RECORD_MANAGER] &&
        (r->header[RECORD_INFO] & INFO_MASK) == INFO_SWITCH)
        r->resume_lsn = r->lsn - r->lsn % r->segment_bytes + r->segment_bytes;
    r->length = r->consumed = 0;
    r->is_skipped = false;
    return is_valid;
}

/* Returns how many of the bytes belong to the current record. */
static size_t consume_bytes(struct wal_records *r, const uint8_t *data, size_t size)
{
    size_t used = r->length - r->consumed < size ? r->length - r->consumed : size, in_header = 0;

    for (; in_header < used && r->consumed + in_header < WAL_RECORD_HEADER_BYTES; in_header++)
        r->header[r->consumed + in_header] = data[in_header];
    r->checksum = wal_records_update_checksum(r->checksum, data + in_header, used - in_header);
    r->consumed += (uint32_t)used;
    return used;
}

static void read_records(struct wal_records *r, const uint8_t *page, size_t at)
{
    while (at < WAL_PAGE_BYTES && r->resume_lsn <= r->lsn) {
        if (!r->length) {
            r->record_lsn = r->lsn + at;
            r->length = read_u32(page + at);
            r->checksum = UINT32_MAX;
        }
        if (r->length < WAL_RECORD_HEADER_BYTES && !r->is_skipped) {
            expect_zeros(r, page + at + 1, page + WAL_PAGE_BYTES);
            return;
        }
        at += consume_bytes(r, page + at, WAL_PAGE_BYTES - at);
        if (r->consumed == r->length && !finish_record(r)) {
            expect_zeros(r, page + at - 1, page + WAL_PAGE_BYTES);
            return;
        }
        at += -at % RECORD_ALIGNMENT;
    }
}

/* A page that does not continue an unfinished record follows a crash of the server, which has abandoned that. */
static void read_page(struct wal_records *r, const uint8_t *page)
{
    uint16_t info;

    memcpy(&info, page + PAGE_INFO, sizeof(info));
    if (!(info & PAGE_CONTINUES_RECORD)) {
        r->length = r->consumed = 0;
        r->is_skipped = false;
    } else if (!r->has_begun) {
        r->length = read_u32(page + PAGE_REMAINDER);
        r->is_skipped = r->length > 0;
    }
    r->has_begun = true;
    read_records(r, page, r->lsn % r->segment_bytes ? SHORT_HEADER_BYTES : LONG_HEADER_BYTES);
}

void wal_records_add_page(struct wal_records *r, const uint8_t page[WAL_PAGE_BYTES])
{
    if (r->resume_lsn <= r->lsn) {
        if (r->has_ended || !wal_is_page_at(page, r->lsn))
            expect_zeros(r, page, page + WAL_PAGE_BYTES);
        else
            read_page(r, page);
    }
    r->lsn += WAL_PAGE_BYTES;
}
