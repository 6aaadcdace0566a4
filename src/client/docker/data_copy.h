#ifndef KITH_DOCKER_DATA_COPY_H
#define KITH_DOCKER_DATA_COPY_H
/* Copies data on this machine in passes, so that the last one, for which their writers stop, has only the changes.
 * workload/storage/local_copy.h explains how it finds those. The source is never changed. */
#include "lib/base/arena.h"

#define DATA_COPY_LIVE_PASSES 2 /* the second is short, so little changes before the last */

struct data_copy {         /* valid when zeroed */
    const char *from, *to; /* of the latest pass */
    int64_t since_s;
    struct bytes directories; /* at that time */
    bool lacks_reflinks;      /* then the last pass writes only the changed blocks of large files */
};

/* Makes `to` equal to `from`, on disk. Both are directories, or `from` is a regular file. During a `live` pass the
 * source may change. Returns an exit status, and has reported any error on stderr. */
int data_copy_run(struct data_copy *copy, const char *from, const char *to, bool live,
                  struct arena *mem);

#endif
