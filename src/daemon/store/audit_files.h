#ifndef KITH_STORE_AUDIT_FILES_H
#define KITH_STORE_AUDIT_FILES_H
/*
 * A host's audit log on disk (core/audit/audit_line.h). Lines come from the registry, which keeps them until they are
 * stored here. So the same lines may arrive again after a crash or a failure, and are still added only once.
 *
 *     DATA/audit/NUMBER.jsonl   a segment that starts at line NUMBER: an eighth of the retained log, by size or age
 *     DATA/audit/head           the signed head of the last line
 *
 * No state is kept between calls, so it is harmless if a file is replaced or removed meanwhile. One thread writes; any
 * thread may read.
 */
#include "core/wire/effect.h"
#include "core/wire/gen/audit.h"
#include "lib/base/buf.h"

#define AUDIT_FILES_DIRECTORY "audit" /* in the data directory */
#define AUDIT_FILES_HEAD      "head"
#define AUDIT_FILES_SEGMENTS  8u

#define AUDIT_FILES_PAGE (512u << 10) /* bytes per read */
#define AUDIT_FILES_SCAN (64u << 20)  /* most bytes scanned to fill one page */

struct audit_files_added { /* Each field is 0 if it does not apply, and after a failure. */
    /* The number of the first line to keep, if segments exceed the age or size limit. They are removed only by a
     * later call, after a line of the log has recorded the removal. */
    uint64_t kept_from;
    /* The number of the first added line, if it does not follow the last stored line. */
    uint64_t out_of_sequence;
};

/* Appends and syncs the lines, writes the head, then removes the segments before e->kept_from. Returns 0 or -errno. */
int audit_files_add(const char *dir, const struct effect_audit *e, int64_t wall_ms,
                    struct audit_files_added *ret);

/* Appends the log's last complete line, if any, to *ret. Returns 0 or -errno. */
int audit_files_read_last(struct buf *ret, const char *dir);

enum { AUDIT_FILES_ROTATED = 1 };

/* Reads one page. ret->lines points into *lines, which is reset first. Returns 0, -errno, or AUDIT_FILES_ROTATED if
 * the segment at which the query resumes has been removed. */
int audit_files_read(struct audit_page *ret, struct buf *lines, const char *dir,
                     const struct get_audit *query);

#endif
