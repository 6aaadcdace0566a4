#ifndef KITH_RUNTIME_POSTGRES_FILES_H
#define KITH_RUNTIME_POSTGRES_FILES_H
/*
 * Reads the names and headers of PostgreSQL's WAL segments, its control file and its pid file. The formats are
 * XLogPageHeaderData and ControlFileData, whose parts that are used here are the same from version 11 to 18.
 *
 * A container controls these files. So all functions take descriptors of directories, and follow no link.
 */
#include "lib/base/arena.h"

#define WAL_NAME_LEN   24
#define WAL_PAGE_BYTES 8192
/* Ends the name of a copy that may still grow: pg_receivewal's, and those of postgres_wal.h. */
#define WAL_RECEIVING ".partial"
#define WAL_OPEN      ".open"

struct wal_name {
    char s[WAL_NAME_LEN + sizeof(WAL_RECEIVING)];
};

struct wal_segment {
    struct wal_name file;
    uint32_t timeline;
    uint64_t lsn; /* of its first byte */
    bool is_open; /* the name has the suffix that was asked for */
};

struct wal_listing {
    const struct wal_segment *items; /* by timeline, and then by position */
    size_t count;
    uint32_t segment_bytes; /* 0: no segment has been written to, and the listing is empty */
};

/* Lists the segments, including those whose names end in `suffix`, which may be NULL. Returns false with errno. */
bool wal_list(struct wal_listing *ret, int dir, const char *suffix, struct arena *mem);
struct wal_name wal_format_name(uint32_t timeline, uint64_t lsn, uint32_t segment_bytes,
                                const char *suffix);
/* Whether the page was written for this position. A recycled segment still has the pages of its previous one. */
bool wal_is_page_at(const uint8_t *page, uint64_t lsn);
/* The same for the segment's first page. */
bool wal_is_used(int dir, const struct wal_segment *segment);
/* Returns the position of the first missing or unfinished segment from `lsn` up to the last used one, or 0. */
uint64_t wal_find_gap(int dir, const struct wal_listing *all, uint64_t lsn);

/* Returns where recovery of this data directory begins, or 0 if it has no control file. */
uint64_t postgres_read_redo(int pgdata);

/* The lines of postmaster.pid, which PostgreSQL calls LOCK_FILE_LINE_*. Those that are missing are empty. */
struct postgres_pid_file {
    const char *pid, *port, *socket_directory, *status;
    /* Empty for the servers that initdb and the image's entrypoint run while they set up a new database. */
    const char *address;
};

struct postgres_pid_file postgres_read_pid_file(int pgdata, struct arena *mem);

/* Returns the names in a directory, in order and followed by NULL. Returns NULL with errno. */
const char **postgres_list_names(int dir, struct arena *mem);

#endif
