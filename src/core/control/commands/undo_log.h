#ifndef KITH_CONTROL_UNDO_LOG_H
#define KITH_CONTROL_UNDO_LOG_H
/*
 * The undo log of one command: the old and new value of everything that the command changes. Each entry (struct
 * alteration) covers one aspect of one object, such as the count of a service. The entries are collected as the command
 * writes its rows, and stored in the command's own row, so that it can be undone (revert.h) and explained. A removed
 * service is recorded with its whole specification, since its rows are deleted.
 */
#include "core/control/catalog/catalog.h"

#define UNDO_LOG_EVERY_HOST UINT32_MAX /* The count of a service that runs on every host. */
#define UNDO_LOG_BYTES_MAX  65536u /* Total size of the specifications recorded for one command. */

struct undo_log { /* A zeroed struct is valid and empty. */
    struct property_change *items;
    uint32_t count;
    size_t spec_bytes;
    const char *why_irreversible; /* Why the command cannot be undone; NULL if it can. */
    struct arena mem;
};

void undo_log_deinit(struct undo_log *a);
/* Records a change, copying its strings. A second change of the same object and aspect updates the first record. If
 * a size limit is exceeded, the command is marked irreversible instead. */
void undo_log_add(struct undo_log *a, const struct property_change *change);

/* Record how a new count row or service row differs from the catalog. Call these before writing the row. */
void undo_log_record_count(struct undo_log *a, const struct service *s, uint32_t count,
                           bool every_host);
void undo_log_record_service(struct undo_log *a, const struct catalog *c, const struct ulid *id,
                             const struct service_row *row);

/* Returns the service's count, or UNDO_LOG_EVERY_HOST. */
uint32_t undo_log_count_of(const struct service *s);

#endif
