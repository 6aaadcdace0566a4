#ifndef KITH_CMD_IMAGE_FETCH_H
#define KITH_CMD_IMAGE_FETCH_H
/*
 * Helpers for fetching images and artifacts: they run external tools, report progress, and classify failures.
 */
#include "lib/base/arena.h"
#include "workload/image/image_tool.h"

#include <limits.h>

/* Exit status of kith-image: success, a problem with the image, or a problem of this host. */
enum { FETCH_DONE, FETCH_INVALID, FETCH_HOST_ERROR };

/* Exit statuses with which Kith's own tools classify a failure: retry later, or try another host. */
enum { FETCH_LATER = 75, FETCH_ELSEWHERE = 71 };

#define FETCH_TIMEOUT_US (2 * KITH_MIN) /* for a source that is unreachable or sends nothing */

struct image_description;

struct fetch {
    const char *store;
    struct bytes reference;
    const char *label;   /* for messages: "image nginx:1.25" */
    const char *purpose; /* completes "this host cannot ...": "run containers" */
    uint64_t max_bytes;
    uint64_t used_bytes; /* size of the layers below the one being unpacked */
    /* `staging` is the directory being filled. Downloads go to `layout` in it, and artifacts are unpacked into
     * `root`. */
    char staging[PATH_MAX], layout[PATH_MAX + 16], root[PATH_MAX + 16];
    const char *activity;
    const struct image_description *push; /* the image that a client is pushing; NULL for a fetch */
    bool without_registry; /* no instance waits for the image, so only copy it from other hosts */
    /* Tried between the attempts of fetch_with_retries(). Returns as image_peers_fetch(). May be NULL. */
    int (*other_source)(struct fetch *f);
    const char *peer_error;    /* the last error from another host, or NULL */
    const char *skipped_peers; /* space-separated ids of hosts with an unusable copy; may be NULL */
    struct arena mem;
};

/* Prints a status line on stdout, for kith-run. */
void fetch_report(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Returns the last line of fetch_report(). */
const char *fetch_last_line(void);

/* Formats f->peer_error as a suffix for a message. Empty if there is none. */
const char *fetch_peer_error(struct fetch *f);

/* Whether skopeo has failed because an image index has no entry for the architecture. */
bool fetch_lacks_variant(const struct tool *t);

/* Runs a tool that fills t->dir. `activity` appears in status lines: "unpacking". Returns FETCH_DONE, or reports the
 * error and returns FETCH_INVALID or FETCH_HOST_ERROR. */
int fetch_step(struct fetch *f, const char *activity, struct tool *t);
/* Like fetch_step(), but retries transient failures with exponential backoff. */
int fetch_with_retries(struct fetch *f, struct tool *t);

/* An image above the size limit is not fetched again for a while. These check for such a refusal, and report it. */
bool fetch_was_refused(struct fetch *f);
int fetch_refuse(const struct fetch *f);

/* FETCH_DONE if `bytes` is within the limit; otherwise it refuses the image. */
int fetch_check_size(struct fetch *f, uint64_t bytes);

/* Reports "cannot VERB WHAT" with errno, and returns FETCH_HOST_ERROR. */
int fetch_fail(const struct fetch *f, const char *verb);

/* Flushes the file system of `dir` to disk. Returns 0, or 1 with errno. */
int fetch_sync(const char *dir);

void fetch_remove_tree(const char *path);

#endif
