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

/* kith-init's path in the container. Below /dev it cannot collide with a file of the image. */
#define CONTAINER_INIT "/dev/kith-init"
/* Subdirectory of the bundle for files whose contents and modes the container can change. The host's users must not
 * have access to it. */
#define CONTAINER_ETC        "etc"
#define CONTAINER_WRITABLE   "writable" /* below DATA: the layers that outlast a run, by instance */
#define CONTAINER_GROUPS_MAX 64

/* In DATA, in place of run/ and boxes/ for the containers of `kith-run once`, which kithd must not adopt. */
#define CONTAINER_TOOL_LOCKS   "tool-runs"
#define CONTAINER_TOOL_BUNDLES "tool-boxes"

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

/* All inputs of config.json. `intent` is kithd's specification of the instance. */
struct container_plan {
    const struct run_intent *intent;
    const struct image_config *image;
    const struct container_user *user;
    const char *root;      /* the mounted root file system */
    const char *init;      /* path of kith-init on the host */
    const char *cgroup;    /* runc's cgroupsPath */
    const char *netns;     /* the path of its network namespace; "": a new one; NULL: the host's */
    bool owns_resolv_conf; /* the file is not shared, so the container may change it */
    bool skip_resolv_conf; /* the service's `files` provide it */
    const char *resolv_conf;              /* mounted as /etc/resolv.conf; NULL: the host's */
    const struct container_mount *mounts; /* parents before nested mounts */
    uint32_t mounts_n;
    const struct container_device *devices;
    uint32_t devices_n;
    /* Only the variables and hooks are used; nodes and mounts are in the lists above. */
    struct cdi_edits cdi;
    struct bytes seccomp;    /* JSON; empty: no filter */
    const char *apparmor;    /* the name of a loaded profile, or NULL */
    const char *secrets;     /* directory with the secret files, or NULL */
    uint64_t grantable;      /* the capabilities that this process can pass on */
    uint64_t open_files_max; /* hard limit */
    int oom_score;           /* applies unless the container sets its own */
};

/* Returns the capabilities of root in the container (lib/base/capabilities.h). cap_add and cap_drop combine as in
 * Docker. */
uint64_t container_capabilities(const struct container_spec *spec, bool own_network);

/* Whether the program is process 1, with no init before it. */
bool container_is_direct(const struct container_spec *spec);

/* Builds argv from the image's entrypoint and command, and the service's overrides. Returns its length, which is 0
 * if there is no command. */
uint32_t container_argv(const struct run_intent *intent, const struct image_config *image,
                        const struct bytes **ret, struct arena *mem);

void container_write_config(struct buf *out, const struct container_plan *p);

/* Writes the process file with which `runc exec` starts another kith-init. It has the settings of `config`, the running
 * container's config.json, except for `user` and `workdir` if they are not NULL. Returns false if it is damaged. */
bool container_write_process(struct buf *out, const char *config, const struct container_user *user,
                             const char *workdir);

/* Resolves "NAME" or "UID", optionally with ":GROUP", in /etc/passwd and /etc/group below `root`. An empty `user` is
 * root. Returns 0, or 1 with the reason in *why. */
int container_find_user(struct container_user *ret, const char *root, const char *user,
                        struct buf *why);

/* Adds a supplementary group, by number or by its name below `root`. 0, or 1 with the reason in *why. */
int container_add_group(struct container_user *user, const char *root, const char *group,
                        struct buf *why);

/* Lists the indexes of the volumes with parents before nested volumes, the order in which they are created and
 * mounted. */
void container_volume_order(const struct container_spec *spec,
                            uint32_t ret[CONTAINER_SPEC_VOLUMES_MAX_ITEMS]);

#endif
