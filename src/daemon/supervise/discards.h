#ifndef KITH_DAEMON_DISCARDS_H
#define KITH_DAEMON_DISCARDS_H
/*
 * Removes the writable layers of containers whose instances have left this host (workload/runner/container.h), without
 * blocking the caller. A layer is first renamed into a trash directory, so the next removal finishes one that was
 * interrupted.
 */
#include "daemon/transfer/program.h"
#include "lib/base/ulid.h"

struct discards { /* valid when zeroed */
    struct program remover;
    struct pollset *set;
    const char *data_dir;
    bool pending; /* layers were added to the trash while the remover ran */
};

/* `set` and `data`, the daemon's directory, are borrowed until discards_deinit(). */
void discards_add(struct discards *d, struct pollset *set, const char *data,
                  const struct ulid *instance);
void discards_deinit(struct discards *d);

#endif
