/* WAL that a user's pg_receivewal has written. Each page gets a valid address, so that its records are read. */
#include "workload/runtime/wal_records.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define SEGMENT_BYTES  (4 * WAL_PAGE_BYTES)
#define INPUT_PER_PAGE 256 /* the rest of a page is zeros, so that a short input spans several */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct wal_records reader = {.lsn = SEGMENT_BYTES, .segment_bytes = SEGMENT_BYTES};

    for (size_t at = 0; at < size; at += INPUT_PER_PAGE) {
        uint8_t page[WAL_PAGE_BYTES] = {0};

        memcpy(page, data + at, size - at < INPUT_PER_PAGE ? size - at : INPUT_PER_PAGE);
        memcpy(page + 8, &reader.lsn, sizeof(reader.lsn));
        wal_records_add_page(&reader, page);
        assert(reader.damaged_lsn < reader.lsn && reader.consumed <= reader.length);
    }
    return 0;
}
