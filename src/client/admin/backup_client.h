#ifndef KITH_ADMIN_BACKUP_CLIENT_H
#define KITH_ADMIN_BACKUP_CLIENT_H
/*
 * Sends requests about backups, and waits for their outcome. The functions return an exit status, print errors on
 * stderr, and reset conn->mem.
 */
#include "client/connection/connection.h"
#include "core/wire/gen/backup.h"

#define BACKUP_PROGRESS_DELAY (10 * KITH_SEC) /* a longer wait is explained */

struct backup_client {
    struct connection *conn;
    bool detach;                                   /* requests are only submitted */
    int (*print)(void *user, struct bytes result); /* returns an exit status */
    void *user;
    struct arena mem; /* the caller deinits it */
};

/* A stack, a service, or one slot of a service. If all are empty, every service with backups. */
struct backup_selection {
    struct bytes stack, service, slot;
};

/* Lists the selected slots in b->mem. A service that has no data yet has one entry, without a slot. */
int backup_client_list(struct backup_client *b, struct backup_selection selection,
                       struct backup_list *ret);

/* These set the request's id. */
int backup_client_save(struct backup_client *b, struct start_backup request);
int backup_client_restore(struct backup_client *b, struct restore_backup request);
/* Acts on one slot after another, because replicas share a repository. It continues after a failure. */
int backup_client_manage(struct backup_client *b, const struct backup_list *slots,
                         struct manage_backups request);

#endif
