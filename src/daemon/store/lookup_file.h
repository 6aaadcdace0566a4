#ifndef KITH_STORE_LOOKUP_FILE_H
#define KITH_STORE_LOOKUP_FILE_H
/*
 * Writes the lookup file `services` (lookup_format.h), which applications on this host map to find service endpoints.
 * The daemon is the only writer. This module decides when to replace the file with a larger one, and which rows really
 * changed.
 *
 * Each row has a stamp: a version number taken from the counter `index`. Rows that are the same as in the previous
 * run's file keep their stamp, so watchers see no change after a restart.
 *
 * The file is derived and not synced. It can be deleted at any time, and the next start recreates it.
 *
 * One thread at a time.
 */
#include "daemon/store/lookup_table.h"
#include "lib/base/buf.h"

#define LOOKUP_DIRECTORY_MODE 0755
#define LOOKUP_FILE_MODE      0644 /* without a group: readable by every user */
#define LOOKUP_GROUP_MODE     0640

struct lookup_file;

struct lookup_file_config {
    const char *dir;   /* created if absent; its parent must exist */
    const char *group; /* the group that may read the file; NULL: every user */
};

/* Returns 0, or 1 with the reason and advice appended to *why and *ret set to NULL. */
int lookup_file_open(struct lookup_file **ret, const struct lookup_file_config *config,
                     struct buf *why);
/* Frees `f`, which may be NULL. The published file stays in place for readers. */
void lookup_file_close(struct lookup_file *f);

/* Starts a new file, into which the caller then puts all services and members. Must precede the first put. The
 * existing file stays unchanged and readable until lookup_file_publish(). Returns 0, or -errno if the new file
 * cannot be created, for example on a full disk. */
int lookup_file_begin(struct lookup_file *f);

/* After lookup_file_begin(): returns the enum lookup_problem from opening the previous file, or 0 if it was
 * readable. The file is replaced in either case. */
int lookup_file_previous_problem(const struct lookup_file *f);

/* Stores the complete state of a service. Returns 0, also if nothing changed, or -errno if the file cannot grow.
 * Readers then see stale data, and the caller must put everything again later. */
int lookup_file_put(struct lookup_file *f, const struct lookup_service *service);
/* Like lookup_file_put(), for a member. */
int lookup_file_put_member(struct lookup_file *f, const struct lookup_member *member);

/* Makes the new file visible to readers. Call it once all services and members have been put. Returns 0 or -errno. */
int lookup_file_publish(struct lookup_file *f);

/* Confirms that the contents are current, which resets the age that readers see. Does nothing before publishing. */
void lookup_file_heartbeat(struct lookup_file *f);

const struct lookup_table *lookup_file_table(const struct lookup_file *f); /* for tests */
void lookup_file_set_trace(struct lookup_file *f, lookup_trace *trace, void *arg);

#endif
