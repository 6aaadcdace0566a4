#ifndef KITH_CONTROL_ALTERED_H
#define KITH_CONTROL_ALTERED_H
/*
 * The old and new values of what a command changes. They are collected as it writes its rows, and stored in the
 * command's own row, so that it can be undone (revert.h) and explained. A removed service is recorded with its whole
 * specification, since its rows are deleted.
 */
#include "core/control/catalog/catalog.h"

#define ALTERED_EVERY_HOST UINT32_MAX /* as a count */
#define ALTERED_BYTES_MAX  65536u     /* of the specifications in one command */

struct altered { /* a zeroed one is valid and empty */
    struct alteration *items;
    uint32_t count;
    size_t bytes;
    const char *lasting; /* why it cannot be undone; NULL: it can */
    struct arena mem;
};

void altered_deinit(struct altered *a);
/* A second change of the same thing continues the first. Texts are copied. */
void altered_add(struct altered *a, const struct alteration *one);

/* Before the row is written. */
void altered_count(struct altered *a, const struct service *s, uint32_t count, bool every_host);
void altered_service(struct altered *a, const struct catalog *c, const struct ulid *id,
                     const struct service_row *row);

/* The count of a service, as it is noted. */
uint32_t altered_count_of(const struct service *s);

#endif
