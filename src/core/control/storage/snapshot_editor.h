#ifndef KITH_CONTROL_SNAPSHOT_EDITOR_H
#define KITH_CONTROL_SNAPSHOT_EDITOR_H
/* Edits this host's snapshot row for one copy set, a group of volumes that is snapshotted as a unit
 * (catalog/snapshot_rows.h). The row lists the snapshots, and the version of each service that may use the data. The
 * editor owns a working copy, and changes take effect with snapshot_editor_write(). */
#include "core/control/catalog/snapshot_rows.h"
#include "core/control/common/context.h"

struct snapshot_editor {
    struct context *context;
    struct turn *turn;
    struct ulid set;
    /* NULL unless this host is the set's home (has its writable data). */
    const struct volume *first_volume;
    /* Its lists point to the two arrays below, which have the maximum size. */
    struct snapshot_row row;
    struct volume_snapshot *snapshots;
    struct data_version *versions;
    bool row_existed;
    struct arena mem;
};

void snapshot_editor_init(struct snapshot_editor *editor, struct context *c, struct turn *t,
                          const struct ulid *set);
void snapshot_editor_deinit(struct snapshot_editor *editor);
/* Returns false if the cluster state rejects the write. */
bool snapshot_editor_write(struct snapshot_editor *editor);
void snapshot_editor_delete(struct snapshot_editor *editor);

/* Adds a snapshot of the set's current volumes, in state `creating`. Only for the home. Returns NULL if the row is
 * full. */
struct volume_snapshot *snapshot_editor_add(struct snapshot_editor *editor,
                                            struct volume_snapshot s);
/* Adds a snapshot that has come from another host, in the order of time, unless the row is full. */
void snapshot_editor_insert(struct snapshot_editor *editor, const struct volume_snapshot *s);
/* Adds the snapshots in the pool that the row lacks. Unless another host knows their reason, they stay as requested
 * ones do. */
void snapshot_editor_adopt(struct snapshot_editor *editor, const struct snapshot_result *listed);
/* Both return NULL if there is no such snapshot. */
struct volume_snapshot *snapshot_editor_find(struct snapshot_editor *editor, const struct ulid *id);
struct volume_snapshot *snapshot_editor_find_creating(struct snapshot_editor *editor);
/* These two also add a journal entry. */
void snapshot_editor_set_ready(struct snapshot_editor *editor, struct volume_snapshot *s);
void snapshot_editor_set_failed(struct snapshot_editor *editor, struct volume_snapshot *s,
                                const char *why);
void snapshot_editor_remove(struct snapshot_editor *editor, struct volume_snapshot *s);
/* Removes all but the newest `keep` pre-update snapshots. Every deploy runs its migrations, so their snapshots get only
 * the places that the others leave, but at least one. `spared`, which may be NULL, stays in any case. */
void snapshot_editor_prune(struct snapshot_editor *editor, uint32_t keep,
                           const struct volume_snapshot *spared);

/* Lets this version of a service use the data. */
void snapshot_editor_admit(struct snapshot_editor *editor, const struct ulid *service,
                           const struct ulid *version);
/* Records why a service's rollback is blocked. The service must have an entry. */
void snapshot_editor_block(struct snapshot_editor *editor, const struct ulid *service,
                           const char *why);

#endif
