#ifndef KITH_RUNNER_POSTGRES_DATA_H
#define KITH_RUNNER_POSTGRES_DATA_H
/*
 * Decides whether a container can open its PostgreSQL data, and what must happen first. It changes nothing, so the
 * preflight can call it while the previous version runs.
 *
 * It judges only a server of an image like Docker's official one (lib/base/postgres_names.h). Since version 18 that
 * image has its data in MAJOR/docker of another mount point. So if PGDATA is empty, the usual places are searched for
 * data of another major version, beside which the server would start an empty database.
 */
#include "workload/runtime/postgres_locate.h"

#include <sys/types.h>

/* A mount of the container, as a directory of this host. */
struct postgres_mount {
    int dir;             /* -1: it is no writable directory here. The caller closes it */
    struct bytes target; /* in the container */
    const char *pgdata;  /* relative to `dir` */
    bool is_pooled;
};

enum postgres_action {
    POSTGRES_ACTION_START,
    POSTGRES_ACTION_REFUSE,
    POSTGRES_ACTION_CONVERT,
    POSTGRES_ACTION_RESTORE,
};

struct postgres_decision {
    enum postgres_action action;
    const char *why;      /* for a refusal */
    const char *retained; /* for a restore: its name in postgres_switch.h */
    /* For a conversion or a restore: */
    const char *image_major, *data_major;
    const char *path; /* of the present data, relative to the mount */
    uid_t uid;        /* their owner */
    gid_t gid;
};

/* Returns whether the container runs a server whose data are examined, and the server's options in `mem`. */
bool postgres_data_find_server(const struct postgres_container *c, const struct bytes **ret_options,
                               uint32_t *ret_n, struct arena *mem);
/* Opens the mount that contains PGDATA. `data` is the daemon's directory. */
struct postgres_mount postgres_data_open_mount(const struct postgres_container *c, const char *data,
                                               struct arena *mem);
/* For a server. */
struct postgres_decision postgres_data_decide(const struct postgres_container *c,
                                              const struct postgres_mount *mount, const char *data,
                                              struct arena *mem);

#endif
