#ifndef KITH_CONTROL_BACKUP_H
#define KITH_CONTROL_BACKUP_H
/*
 * Handles `backup`, which writes the stored cluster state to one file while writes continue. The daemon creates the
 * file (daemon/writer.h), and up to BACKUPS_MAX requests wait here for it. They are accepted only on the daemon's local
 * socket, since the path refers to this host.
 */
#include "core/state/turn.h"

#define BACKUPS_MAX 4u

struct backup_wait {
    uint64_t id, route, correlation;
    struct bytes path; /* owned */
};

struct backups { /* zero-initialize for an empty set */
    struct backup_wait waits[BACKUPS_MAX];
    uint32_t count;
    uint64_t last_id;
};

void backups_deinit(struct backups *b);
void backup_receive(struct backups *backups, struct turn *t, const struct incoming *in);
void backup_on_done(struct backups *backups, struct turn *t, const struct event_backed_up *e);

#endif
