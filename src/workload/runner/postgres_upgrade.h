#ifndef KITH_RUNNER_POSTGRES_UPGRADE_H
#define KITH_RUNNER_POSTGRES_UPGRADE_H
/*
 * Makes sure that a PostgreSQL server starts only on data of its own major version, and upgrades them if it may.
 * postgres_data.h decides, and postgres_switch.h replaces the data directory.
 *
 * An upgrade runs postgres_upgrade.sh in two containers without a network, which keeps clients out. The previous image
 * serves the data on a socket. The new one dumps them from there, as PostgreSQL's manual recommends, and loads them
 * into a new directory. So the original is only read until the copy is complete and on disk.
 *
 * Both functions return as child_start().
 */
#include "workload/runner/fetch.h"
#include "workload/runtime/container.h"
#include "workload/runtime/postgres_locate.h"

struct postgres_upgrade {
    struct postgres_container container;
    const struct image *image;
    const struct fetch_options *fetch; /* as for that image */
    const char *data;                  /* the daemon's directory */
    struct arena *mem;
    struct buf *why;
    /* Only for a start: */
    const struct container_plan *plan; /* with its mounts */
    const struct run_files *files;
    const char *bundle;
};

/* For the preflight. Fetches the previous image if an upgrade needs it, and changes no data. */
int postgres_upgrade_check(const struct postgres_upgrade *u);
/* Before the container starts. An upgrade reports its progress and is cancelled like a fetch. */
int postgres_upgrade_prepare(const struct postgres_upgrade *u);

#endif
