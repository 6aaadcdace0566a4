#ifndef KITH_RUNTIME_WAL_RECORDS_H
#define KITH_RUNTIME_WAL_RECORDS_H
/*
 * Finds damage in a stream of PostgreSQL's WAL pages that ends in zeros, as a file of pg_receivewal does. It follows
 * XLogRecord, and checks only lengths and checksums.
 *
 * The stream may end within a record. So an invalid record counts as damage only if its last byte, or one after it, is
 * not zero. A stream that has lost its end cannot be told from a shorter one.
 */
#include "workload/runtime/postgres_files.h"

#define WAL_RECORD_HEADER_BYTES 24

struct wal_records { /* set `lsn` to the start of a segment, and `segment_bytes`; zero the rest */
    uint64_t lsn;    /* of the next page */
    uint32_t segment_bytes;
    uint64_t damaged_lsn; /* the result; 0: no damage so far */
    /* The current record: */
    uint64_t record_lsn;
    uint8_t header[WAL_RECORD_HEADER_BYTES];
    uint32_t length, consumed, checksum;
    bool has_begun, is_skipped; /* its beginning is before the stream */
    bool has_ended;             /* only zeros may follow */
    uint64_t resume_lsn;        /* after a switch, where the next segment begins */
};

void wal_records_add_page(struct wal_records *r, const uint8_t page[WAL_PAGE_BYTES]);
/* Continues a record's CRC-32C, which starts at UINT32_MAX and is inverted at the end. */
uint32_t wal_records_update_checksum(uint32_t crc, const uint8_t *data, size_t size);

#endif
