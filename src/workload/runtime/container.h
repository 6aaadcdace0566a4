#ifndef KITH_SHELL_CONTAINER_H
#define KITH_SHELL_CONTAINER_H
/*
 * The configuration of a container for runc: config.json of the OCI runtime specification 1.0. This module only writes
 * text; src/workload/runner prepares the files, mounts and devices that the text refers to.
 *
 * runc always starts kith-init (workload/runner/init/init.h), which either stays process 1 or replaces itself with
 * the program. Root has podman's capabilities, or Docker's in a stack. Other users may bind ports below 1024.
 */
#include "core/wire/gen/run.h"
#include "lib/base/buf.h"
#include "workload/runtime/init_call.h"

#include <sys/types.h>

#define CONTAINER_INIT                                                                             \
    "/dev/kith-init" /* where it finds kith-init: no file of the image is in the way */
/* In the container's directory: files that it can change, with their modes. The host's users must not reach them. */
#define CONTAINER_ETC        "etc"
#define CONTAINER_WRITABLE   "writable" /* below DATA: the layers that outlast a run, by instance */
#define CONTAINER_GROUPS_MAX 64

struct container_user {
    uid_t uid;
    gid_t gid;
    gid_t groups[CONTAINER_GROUPS_MAX];
    unsigned groups_n;
};

struct container_mount {
    struct bytes at;
    const char *type, *source;
    const char *options; /* separated by commas */
};

struct container_device {
    const char *at, *access;
    bool block;
    unsigned major, minor;
    mode_t mode;
    uid_t uid;
    gid_t gid;
};

struct container_plan {
    const struct run_intent *intent;
    const struct image_config *image;
    const struct container_user *user;
    const char *root;      /* its files, mounted */
    const char *init;      /* kith-init, a file of this host that it sees */
    const char *cgroup;    /* as runc wants it */
    const char *netns;     /* the path of its network namespace; "": a new one; NULL: the host's */
    bool owns_resolv_conf; /* no other container sees that file, so this one may change it */
    const char *resolv_conf; /* the file that it sees as /etc/resolv.conf; NULL: the host's */
    const struct container_mount *mounts; /* each after the ones that it is inside of */
    uint32_t mounts_n;
    const struct container_device *devices;
    uint32_t devices_n;
    struct cdi_edits cdi;     /* its variables and hooks; the rest is in the lists above */
    struct bytes seccomp;     /* JSON; empty: no filter */
    const char *secrets;      /* the directory with their files; NULL: it has none */
    uint64_t grantable;       /* the capabilities that this process can pass on */
    uint64_t open_files_most; /* up to which it may raise its own limit */
    bool spared; /* this process is, when memory is short: the container is not to be */
};

/* The capabilities of root in it (lib/base/capabilities.h). cap_add and cap_drop combine as in Docker. */
uint64_t container_capabilities(const struct container_spec *spec, bool own_network);

/* Whether the program is process 1, with no init before it. */
bool container_is_direct(const struct container_spec *spec);

/* The program and its arguments: the image's, unless the service says otherwise. 0: neither has one. */
uint32_t container_argv(const struct run_intent *intent, const struct image_config *image,
                        const struct bytes **ret, struct arena *mem);

void container_config(struct buf *out, const struct container_plan *p);

/* "NAME", "UID", with ":GROUP" or without, as /etc/passwd and /etc/group below `root` have them; empty: root. 0, or 1
 * with the reason in *why. */
int container_find_user(struct container_user *ret, const char *root, const char *user,
                        struct buf *why);

/* Adds a supplementary group, by number or by its name below `root`. 0, or 1 with the reason in *why. */
int container_add_group(struct container_user *user, const char *root, const char *group,
                        struct buf *why);

/* The numbers of its volumes, each after those that it lies in: in that order they are made and mounted. */
void container_volume_order(const struct container_spec *spec,
                            uint32_t ret[CONTAINER_SPEC_VOLUMES_MAX_ITEMS]);

#endif
