#ifndef KITH_RUNNER_MOUNTS_H
#define KITH_RUNNER_MOUNTS_H
/*
 * Prepares the mounts of a container on this host, and lists them for its configuration.
 *
 * An empty volume is filled with what the image has at its mount point, as with Docker. A named volume is never created
 * here: if its directory is missing, the container does not start.
 *
 * A container controls the files in its volumes. A subpath is therefore opened without leaving the volume and mounted
 * by its descriptor, on a tmpfs that only kith-run's mount namespace has.
 */
#include "workload/runtime/container.h"

struct mounts_options {
    const struct run_intent *intent; /* mount_spec.volume has the id of a named volume */
    const struct run_secrets *secrets;
    const struct container_user *user;
    const char *data;    /* the daemon's directory */
    const char *bundle;  /* the container's directory */
    const char *root;    /* the container's mounted root */
    const char *content; /* where uploaded files are unpacked; removed with the writable layer */
    struct arena *mem;
    char *why;
    size_t why_size;
};

/* The caller must be in its own mount namespace. The list is allocated in o->mem. Returns as child_start(). */
int mounts_prepare(const struct mounts_options *o, const struct container_mount **ret,
                   uint32_t *ret_n);

/* Unmounts what mounts_prepare() mounted, before the container's directory is removed. */
void mounts_release(const char *bundle, struct arena *mem);

#endif
