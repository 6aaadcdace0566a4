#ifndef KITH_SHELL_CONTAINER_H
#define KITH_SHELL_CONTAINER_H
/*
 * What runc is told about a container: config.json of the OCI runtime specification 1.0.
 *
 * It has its own files, processes and System V IPC; network and host name are its host's. Its first process is
 * kith-init (src/cmd/kith-init/kith_init.c). Root there has the capabilities that podman gives, any other user may use ports
 * below 1024, as with Docker.
 */
#include "base/buf.h"
#include "wire/gen/run.h"

#include <sys/types.h>

#define CONTAINER_INIT                                                                             \
    "/dev/kith-init" /* where it finds kith-init: no file of the image is in the way */
#define CONTAINER_GROUPS_MAX 32

struct container_user {
    uid_t uid;
    gid_t gid;
    gid_t groups[CONTAINER_GROUPS_MAX];
    unsigned groups_n;
};

struct container_plan {
    const struct run_intent *intent;
    const struct image_config *image;
    const struct container_user *user;
    const char *root;           /* its files, mounted */
    const char *init;           /* kith-init, a file of this host that it sees */
    const char *cgroup;         /* as runc wants it */
    const char *const *volumes; /* the folders of this host, one for each of the intent's */
    struct bytes seccomp;       /* JSON */
    const char *secrets;        /* the folder with their files; NULL: it has none */
    uint64_t open_files_most;   /* up to which it may raise its own limit */
    bool spared; /* this process is, when memory is short: the container is not to be */
};

/* Whether processes in containers may have it: "CAP_CHOWN". */
bool container_may(const char *capability);

/* The program and its arguments: the image's, unless the service says otherwise. 0: neither has one. */
uint32_t container_argv(const struct run_intent *intent, const struct image_config *image,
                        const struct bytes **ret, struct arena *mem);

void container_config(struct buf *out, const struct container_plan *p);

/* "NAME", "UID", with ":GROUP" or without, as /etc/passwd and /etc/group below `root` have them; empty: root. 0, or 1
 * with the reason in *why. */
int container_find_user(struct container_user *ret, const char *root, const char *user,
                        struct buf *why);

/* The numbers of its volumes, each after those that it lies in: in that order they are made and mounted. */
void container_volume_order(const struct container_spec *spec,
                            uint32_t ret[CONTAINER_SPEC_VOLUMES_MAX_ITEMS]);

#endif
