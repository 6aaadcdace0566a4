#ifndef KITH_CONTROL_STANDBYS_H
#define KITH_CONTROL_STANDBYS_H
/*
 * One view of everything that keeps a copy of a set: its standby hosts (copy_rows.h), and the standby cluster of its
 * realm (replicas.h). A standby is identified by its host's id, and the standby cluster by the zero id.
 */
#include "core/control/catalog/copy_rows.h"

/* Iterates over the standbys of v's set. The hosts come first. */
#define STANDBYS_FOREACH(id, c, v)                                                                 \
    for (const struct ulid *id = standbys_next(c, v, NULL); id; id = standbys_next(c, v, id))
const struct ulid *standbys_next(const struct catalog *c, const struct volume *v,
                                 const struct ulid *after);

static inline bool standbys_is_cluster(const struct ulid *id)
{
    return ulid_is_zero(id);
}

/* Returns the standby's row, in `mem`. That of a cluster has only what its last report contains. */
struct copy_row standbys_read_row(const struct catalog *c, const struct volume *v,
                                  const struct ulid *id, struct arena *mem);

/* Whether the copy has writes that the home lost when its data went back in time. */
bool standbys_is_ahead(const struct copy_snapshot *copy, const struct ulid *generation,
                       const struct history_gap *gap);

/* Describes a copy and its verification. The caller sets `host` and `up`. `is_requested`: the last request to verify
 * it has no result yet. */
struct copy_info standbys_describe_copy(const struct copy_row *row, bool has_copy,
                                        bool is_requested, int64_t now_ms);
/* In the active cluster: describes the standby cluster's copy, in `mem`. Returns NULL if it reports none, or if a
 * host of either cluster is too old for its verification. */
struct copy_info *standbys_describe_cluster(const struct catalog *c, const struct volume *v,
                                            int64_t now_ms, struct arena *mem);

#endif
