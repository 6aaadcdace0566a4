#ifndef KITH_RUNNER_POSTGRES_START_H
#define KITH_RUNNER_POSTGRES_START_H
/*
 * Gives a container with `data.sync: postgres` its WAL outside the pool (workload/runtime/postgres_wal.h), and moves
 * that back afterwards. Any other container first gets back the WAL that a power loss has left outside its volumes.
 */
#include "workload/runtime/container.h"
#include "workload/runtime/images.h"
#include "workload/runtime/postgres_locate.h"
#include "workload/runtime/postgres_wal.h"

struct postgres_run {   /* zero-initialize */
    const char *volume; /* the directory of the volume with the database; NULL: no WAL was moved */
    struct postgres_wal wal;
    int lock;
};

/* Whether the image and the mounts allow the container's `data.sync`, if it has that key. */
bool postgres_start_check(const struct postgres_container *c, const struct image *image,
                          struct arena *mem, struct buf *why);
/* Makes the container's volumes ordinary ones. */
bool postgres_start_move_back(const struct container_spec *spec, const char *data,
                              struct arena *mem, struct buf *why);

/* Call once the mounts are prepared. Adds a mount and a variable to the plan. Returns as child_start(). */
int postgres_start_prepare(struct postgres_run *p, struct container_plan *plan,
                           const struct run_secrets *secrets, const char *data, struct arena *mem,
                           struct buf *why);
void postgres_start_record(const struct postgres_run *p, pid_t pid);
/* Call once the container's processes have exited. After a failure the WAL stays outside, which is safe. */
void postgres_start_finish(struct postgres_run *p);

#endif
