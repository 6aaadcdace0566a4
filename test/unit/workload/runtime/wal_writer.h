#ifndef KITH_TEST_WAL_WRITER_H
#define KITH_TEST_WAL_WRITER_H
/* Makes WAL in PostgreSQL's format, with segments of 1 MiB, and directories for it. The cluster tests of PostgreSQL
 * compare the code under test with the real server. */
#include "lib/base/buf.h"
#include "lib/base/rng.h"
#include "workload/runtime/postgres_files.h"

#define WRITER_SEGMENT (UINT32_C(1) << 20)
/* Its first segments are the last ones before the middle part of the names changes. */
#define WRITER_START ((UINT64_C(1) << 32) - 2 * WRITER_SEGMENT)

struct wal_writer { /* seed `rng`, and zero the rest */
    struct rng rng;
    struct buf stream; /* from WRITER_START on */
    uint64_t system_id;
};

/* Appends whole records until the stream has grown by at least that much. */
void wal_writer_add(struct wal_writer *w, size_t bytes);
/* Like pg_switch_wal(). */
void wal_writer_switch(struct wal_writer *w);
/* Writes the segments with the bytes `from` to `until` of the stream. The last one is padded, and gets the suffix. */
void wal_writer_save(const struct wal_writer *w, const char *directory, size_t from, size_t until,
                     const char *suffix);
/* Whether the directory has exactly these bytes of the stream, from the start of their first segment. */
bool wal_writer_matches(const struct wal_writer *w, const char *directory, size_t from,
                        size_t until);
const char *wal_writer_path(const char *directory, size_t at, const char *suffix,
                            struct arena *mem);

const char *wal_writer_make_directory(struct arena *mem);
/* Runs a shell command, which has to succeed. */
void wal_writer_run(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
