#ifndef KITH_STORE_AUDIT_FILES_H
#define KITH_STORE_AUDIT_FILES_H
/*
 * A host's audit log on disk (core/audit/audit_line.h). Lines come from the registry, which keeps them until they are
 * stored here. So the same lines may arrive again after a crash or a failure, and are still added only once.
 *
 *     DATA/audit/NUMBER.jsonl   the lines from this number on: an eighth of the retained log, by size or by age
 *     DATA/audit/head           the signed head of the last line
 *
 * No state is kept between calls, so it is harmless if a file is replaced or removed meanwhile. One thread writes; any
 * thread may read.
 */
#include "core/wire/effect.h"
#include "core/wire/gen/audit.h"
#include "lib/base/buf.h"

#define AUDIT_FILES_DIRECTORY "audit" /* in the data folder */
#define AUDIT_FILES_HEAD      "head"
#define AUDIT_FILES_PARTS     8u

#define AUDIT_FILES_PAGE (512u << 10) /* bytes that are read at once */
#define AUDIT_FILES_SCAN (64u << 20)  /* and that are looked through for one page */

struct audit_files_added { /* both are 0 when there is nothing to say, and after a failure */
    /* The first line that is to be kept, when some files are too old or too many: they stay until a line says so. */
    uint64_t kept_from;
    uint64_t
        astray; /* the first one that was added, when it does not follow the last one there was */
};

/* Adds the lines, synced, and the head; then removes the files before e->kept_from. 0 or -errno. */
int audit_files_add(const char *folder, const struct effect_audit *e, int64_t wall_ms,
                    struct audit_files_added *ret);

/* Appends the last whole line; nothing when there is none. 0 or -errno. */
int audit_files_last(struct buf *ret, const char *folder);

enum { AUDIT_FILES_ROTATED = 1 };

/* A page, whose lines are in *lines, which is emptied first. 0, -errno, or AUDIT_FILES_ROTATED: the file that the
 * question goes on with is gone. */
int audit_files_read(struct audit_page *ret, struct buf *lines, const char *folder,
                     const struct get_audit *question);

#endif
