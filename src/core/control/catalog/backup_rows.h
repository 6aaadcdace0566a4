#ifndef KITH_CONTROL_BACKUP_ROWS_H
#define KITH_CONTROL_BACKUP_ROWS_H
/*
 * The scope of a service's backups, and the rows of table backup (proto/backup.toml).
 *
 * Each slot is backed up by the host that has its data. The writable named volumes belong to slot 0, so they are
 * captured at one instant with that slot's data directory.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"
#include "core/wire/gen/backup.h"
#include "lib/base/backup_target.h"

#define BACKUP_PARTS_MAX      (BACKUP_VOLUMES_MAX + 1)
#define BACKUP_KEY_STATUS     's' /* the first byte of a row's key, like BACKUP_KEY_REQUEST */
#define BACKUP_KEY_REQUEST    'r'
#define BACKUP_KEY_HOLD       'h'         /* restore_holds.h */
#define BACKUP_KEY_STACK_HOLD 't'         /* stack_holds.h */
#define BACKUP_KEY_REALM      'c'         /* the copies in a standby cluster */
#define BACKUP_REQUEST_TTL_MS (60 * 1000) /* a request expires after this time */
/* A restore is cancelled if its host cannot reach the client's host for this long before the download completes. */
#define BACKUP_CLIENT_TIMEOUT (10 * KITH_SEC)
/* The interval of backups while a database's WAL has a gap, or nears its limit. */
#define BACKUP_EARLY_MS (20 * 1000)
/* Added to two backup intervals before a backup counts as overdue. */
#define BACKUP_GRACE_MS (5 * 60 * 1000)

/* Lists the distinct writable named volumes, at most BACKUP_PARTS_MAX. Returns their number. */
uint32_t backup_list_volumes(const struct service_spec *spec, struct bytes ret[BACKUP_PARTS_MAX]);

/* The name of a volume's directory in a snapshot. It borrows from `volume` and `mem`. */
struct bytes backup_volume_dir_name(const struct service_spec *spec, struct bytes volume,
                                    struct arena *mem);

struct backup_key {
    uint8_t b[1 + sizeof(struct ulid) + SLOT_NODE_LEN];
    size_t len;
};

struct backup_key backup_key(char kind, const struct ulid *service, const struct slot *slot);

/* Decodes the slot's status row into `mem`. Returns zeros if there is none. */
struct backup_status_row backup_status_of(const struct state *state, const struct ulid *service,
                                          const struct slot *slot, struct arena *mem);
/* Decodes the slot's pending request into `mem`. Returns false if there is none, it has expired, or `status` has
 * already accepted it. */
bool backup_find_request(struct backup_request_row *ret, const struct turn *t,
                         const struct ulid *service, const struct slot *slot,
                         const struct backup_status_row *status, struct arena *mem);

/* Returns the repository for this current or previous service name, in `mem`. */
struct backup_source backup_source_of(const struct backup_spec *backup, struct bytes service,
                                      struct arena *mem);

/* Returns whether the service's current repository has no backup of this slot, as far as the cluster knows. */
bool backup_is_new_repository(const struct service *s, const struct backup_spec *backup,
                              const struct backup_status_row *status);
/* Returns whether the last backup has failed, and no restore has replaced those data since. */
bool backup_has_failed(const struct backup_status_row *status);
/* When the next backup is due, by the wall clock. */
int64_t backup_next_ms(const struct service *s, const struct backup_spec *backup,
                       const struct backup_status_row *status, int64_t now_ms);
/* Returns the age of the last backup or, if there is none, of the service's version. */
uint64_t backup_age_ms(const struct service *s, const struct backup_status_row *status,
                       int64_t now_ms);
/* Returns whether two consecutive backups were missed. */
bool backup_is_overdue(const struct backup_spec *backup, uint64_t age_ms);

#endif
