#ifndef KITH_CONTROL_SYNC_STATUS_H
#define KITH_CONTROL_SYNC_STATUS_H
/* Evaluates whether a standby has every commit that a database with `data.sync` has acknowledged. storage/sync_home.h
 * has the protocol. Failover and all status output use this module. */
#include "core/control/catalog/copy_rows.h"

/* Whether the volume's set may fail over automatically only while it is protected. */
static inline bool sync_status_applies(const struct volume *v)
{
    return volume_is_pooled(v) && v->pool.policy.sync && v->pool.policy.count;
}

static inline bool sync_record_is_protected(const struct sync_record *record)
{
    return !ulid_is_zero(&record->standby);
}

/* Whether the record names `node`, and its row shows that it still has what the record claims. Only the step `seal` on
 * that host proves it. */
bool sync_status_has_commits(const struct catalog *c, const struct volume *v,
                             const struct ulid *node);
/* The same, and no asynchronous volume would fail over with the database. */
bool sync_status_is_lossless(const struct catalog *c, const struct volume *v,
                             const struct ulid *node);
/* Whether `node` could receive a session now. */
bool sync_status_is_candidate(const struct catalog *c, const struct volume *v,
                              const struct ulid *node, struct arena *mem);
/* Whether the database is unprotected only because its admission has not finished yet. */
bool sync_status_is_admitting(const struct catalog *c, const struct volume *v, struct arena *mem);
/* Returns why the database is unprotected, in `mem`, or NULL. */
const char *sync_status_why_unprotected(const struct catalog *c, const struct volume *v,
                                        struct arena *mem);

/* Returns the service of the volume's group that has `data.sync`, or NULL. *ret_count gets how many there are. */
const struct service *sync_status_find_service(const struct catalog *c, const struct volume *v,
                                               uint32_t *ret_count, struct arena *mem);

#endif
