#ifndef KITH_BACKUP_WAL_MARKS_H
#define KITH_BACKUP_WAL_MARKS_H
/*
 * Finds where PostgreSQL's WAL ends (struct wal_mark), and where a replay must stop. It reads the headers of records,
 * and the times of commits. The parts of those formats that are used here are the same from version 11 to 18. Like
 * PostgreSQL, it takes the first record that is missing or invalid for the end.
 *
 * A container controls these files. So all functions take descriptors of directories, and follow no link.
 */
#include "core/wire/gen/backup.h"
#include "workload/runtime/postgres_files.h"

struct postgres_control {
    uint32_t catalog, timeline;
    uint64_t checkpoint; /* the LSN of the last checkpoint record */
    bool is_shut_down;
};

/* Returns false if the data directory has no control file. */
bool wal_marks_read_control(struct postgres_control *ret, int pgdata);

/* These take a pg_wal or a mirror (wal_mirror.h). A mark's `pgdata` and `catalog` are left to the caller. */

/* Sets the mark to the end of the WAL that follows the checkpoint, and `time_ms` to its last commit or 0. Returns false
 * if the checkpoint is missing. */
bool wal_marks_find(struct wal_mark *ret, int dir, const struct postgres_control *control);
/* The same if the WAL has the records of `parent`, and leads from there to the checkpoint. */
bool wal_marks_find_after(struct wal_mark *ret, int dir, const struct postgres_control *control,
                          const struct wal_mark *parent);
/* Whether the WAL has the records of this mark, and so belongs to its history. */
bool wal_marks_verify(int dir, const struct wal_mark *mark);

struct wal_stop { /* zeros: there is none */
    uint64_t lsn;
    int64_t time_ms;
};

/*
 * Finds the last commit or abort after `base` that precedes all those after `at_ms`. Returns false if the WAL lacks
 * `base`, or breaks off before both that time and `end`.
 *
 * A replay that stops there leaves out what the next transaction has done before its commit. That matters for DROP
 * DATABASE, which PostgreSQL's own `recovery_target_time` repeats.
 */
bool wal_marks_find_stop(struct wal_stop *ret, int dir, const struct wal_mark *base, uint64_t end,
                         int64_t at_ms);

#endif
