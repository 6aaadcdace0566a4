#ifndef KITH_RUNTIME_WAL_MERGE_H
#define KITH_RUNTIME_WAL_MERGE_H
/*
 * Continues the pg_wal of a snapshot with the segments that pg_receivewal has written. Both have a prefix of the
 * snapshot's last segment, and either may have the longer one.
 *
 * Crash recovery ends silently at the first invalid record. So the check reads every received record, and compares its
 * checksum.
 */
#include "lib/base/buf.h"
#include "workload/runtime/postgres_files.h"

struct wal_merge {
    int wal, received; /* directories */
    struct arena *mem;
    struct buf *why; /* gets the reason for any result but WAL_MERGE_OK */
};

enum wal_merge_result {
    WAL_MERGE_OK,
    WAL_MERGE_INCOMPLETE, /* a segment is missing, damaged, or of another database */
    WAL_MERGE_FAILED,     /* another attempt may succeed */
};

/* Returns the position of the last used segment in a pg_wal, or 0. No earlier received segment is needed. */
uint64_t wal_merge_find_start(int wal, struct arena *mem);
/* Also makes the received segments durable. */
enum wal_merge_result wal_merge_check(const struct wal_merge *m);
/* The new files are durable, but not their names. */
enum wal_merge_result wal_merge_apply(const struct wal_merge *m);

#endif
