#ifndef KITH_DEPLOY_BUILD_SANDBOX_H
#define KITH_DEPLOY_BUILD_SANDBOX_H
/*
 * Keeps a deploy that runs on a host from disturbing its services, and from leaving anything behind. It is no security
 * boundary: builds run as root.
 *
 * The deploy continues in a worker with its own PID and mount namespaces. The original process supervises it. It kills
 * the namespace after a signal, when the output is closed, or when memory or disk space run out. It then cleans up.
 *
 *     BASE/build-XXXXXX/   the files of one deploy, locked while it runs
 *     BASE/locks           one byte for the builder, and one for each stack
 *
 * build_cache.h has the other directories.
 *
 * Functions that return an int return an exit status, and have reported any error on stderr.
 */
#include "client/deploy/build_cache.h"
#include "workload/runtime/confine.h"

/* The caller sets the first group of members, and zeroes the rest. */
struct build_sandbox {
    const char *base;
    uint64_t memory_bytes; /* 0: no limit */
    uint64_t cache_bytes;
    const char *builder_image; /* see builder_image.h; NULL: the default */
    struct arena *mem;

    const char *directory; /* for the files of this deploy */
    int directory_fd, locks_fd, supervisor_pid;
    struct confined group;
    char group_error[PATH_MAX + 128];
};

/* Three quarters of the memory that is available now. */
uint64_t build_sandbox_default_memory(void);

/* Returns twice, as fork() does: true in the worker, and false with the deploy's exit status in the supervisor. The
 * process must have no other threads. */
bool build_sandbox_enter(struct build_sandbox *s, int *ret_status);

/* Fails if another sandbox deploys this stack. */
int build_sandbox_lock_stack(const struct build_sandbox *s, const char *stack);

/* Waits until no other sandbox builds, and applies the memory limit to this process and its children. Builds
 * then have the cache mounts of `stack`. */
int build_sandbox_acquire_builder(const struct build_sandbox *s, const char *stack);
/* Trims the cache, so call it after the images are pushed. Does nothing unless the builder was acquired. */
void build_sandbox_release_builder(const struct build_sandbox *s);

#endif
