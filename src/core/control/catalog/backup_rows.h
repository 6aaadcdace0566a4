#ifndef KITH_CONTROL_BACKUP_ROWS_H
#define KITH_CONTROL_BACKUP_ROWS_H
/*
 * What the backups of a service cover, and table backup (proto/backup.toml).
 *
 * Each slot is backed up by the host that has its data. The writable named volumes belong to slot 0, so they are
 * captured at one instant with that slot's data directory.
 */
#include "core/control/catalog/catalog.h"
#include "core/state/turn.h"
#include "core/wire/gen/backup.h"
#include "lib/base/backup_target.h"

#define BACKUP_PARTS_MAX (BACKUP_VOLUMES_MAX + 1)
#define BACKUP_STATUS    's' /* the first byte of a key */
#define BACKUP_REQUEST   'r'
#define BACKUP_ACCEPT_MS (60 * 1000) /* a request expires after this time */
/* A restore is cancelled if its host cannot reach the client's host for so long before the download ends. */
#define BACKUP_SILENCE  (10 * KITH_SEC)
#define BACKUP_GRACE_MS (5 * 60 * 1000)

/* Whether its slots have data directories that count. Only those have a lineage. */
bool backup_has_directory(const struct service_spec *spec);

/* Its writable named volumes, each once, at most BACKUP_VOLUMES_MAX + 1. Returns how many. */
uint32_t backup_volume_names(const struct service_spec *spec, struct bytes ret[BACKUP_PARTS_MAX]);

/* The name of a volume's directory in a snapshot. It borrows from `volume` and `mem`. */
struct bytes backup_volume_part(const struct service_spec *spec, struct bytes volume,
                                struct arena *mem);

struct backup_key {
    uint8_t b[1 + sizeof(struct ulid) + SLOT_NODE_LEN];
    size_t len;
};

struct backup_key backup_key(char kind, const struct ulid *service, const struct slot *slot);

/* A zeroed one if there is no row. In mem. */
struct backup_status_row backup_status_of(const struct state *state, const struct ulid *service,
                                          const struct slot *slot, struct arena *mem);
/* False: there is none that `status` has not accepted yet. In mem. */
bool backup_request_of(struct backup_request_row *ret, const struct turn *t,
                       const struct ulid *service, const struct slot *slot,
                       const struct backup_status_row *status, struct arena *mem);

/* The repository of the service that has, or had, this name. In mem. */
struct backup_source backup_source_of(const struct backup_spec *backup, struct bytes service,
                                      struct arena *mem);

/* The service's present repository has no backup of this slot, as far as the cluster knows. */
bool backup_is_elsewhere(const struct service *s, const struct backup_spec *backup,
                         const struct backup_status_row *status);
/* When the next backup is due, by the wall clock. */
int64_t backup_next_ms(const struct service *s, const struct backup_spec *backup,
                       const struct backup_status_row *status, int64_t now_ms);
/* The age of the last backup. Without one it is the age of the service's version. */
uint64_t backup_age_ms(const struct service *s, const struct backup_status_row *status,
                       int64_t now_ms);
/* Two backups in a row are missing. */
bool backup_is_overdue(const struct backup_spec *backup, uint64_t age_ms);

#endif
