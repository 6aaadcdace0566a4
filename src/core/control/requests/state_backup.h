#ifndef KITH_CONTROL_STATE_BACKUP_H
#define KITH_CONTROL_STATE_BACKUP_H
/*
 * Handles `backup`, which writes the stored cluster state to one file while writes continue. The daemon creates the
 * file (daemon/writer.h), and up to STATE_BACKUPS_MAX requests wait here for it. They are accepted only on the daemon's
 * local socket, since the path refers to this host.
 */
#include "core/state/turn.h"

#define STATE_BACKUPS_MAX 4u

struct pending_backup {
    uint64_t id, route, correlation;
    struct bytes path; /* owned */
};

struct state_backups { /* zero-initialize for an empty set */
    struct pending_backup pending[STATE_BACKUPS_MAX];
    uint32_t count;
    uint64_t last_id;
};

void state_backups_deinit(struct state_backups *b);
void backup_receive(struct state_backups *backups, struct turn *t, const struct incoming *in);
void state_backup_on_done(struct state_backups *backups, struct turn *t,
                          const struct event_backed_up *e);

#endif
