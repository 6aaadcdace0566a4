#ifndef KITH_CONTROL_CHECKLIST_H
#define KITH_CONTROL_CHECKLIST_H
/*
 * Presents the health checks of a registration (an endpoint that a client registered) as one list, whichever of two
 * forms its row has.
 *
 * Most registrations have at most one check, and use the plain form: the row's `health`, `output`, `keep_on_expiry`,
 * `ttl_ms` and `deregister_after_ms` describe the check, which is named after the registration. Otherwise the row has a
 * list, and the row's health and output are those of the worst check, so code that only needs the endpoint's health can
 * ignore the list. A TTL without `keep_on_expiry` belongs to the registration, not to a check.
 *
 * No I/O. Results are allocated in `mem` or borrowed from the row.
 */
#include "core/wire/gen/service.h"
#include "lib/base/arena.h"

#define CHECKLIST_MAX       ((uint32_t)REGISTRATION_ROW_CHECKS_MAX_ITEMS)
#define CHECKLIST_FULL_TEXT "a registration has up to 16 checks"
/* This prefix and the registration's name form the default ID of its check, as in Consul. */
#define CHECKLIST_DEFAULT_PREFIX "service:"

/* A row with `keep_on_expiry` becomes critical, instead of being deleted, when its TTL expires. A check's `plan` tells
 * this host how to run the check itself. */
struct checklist {
    struct endpoint_check *items; /* Capacity CHECKLIST_MAX; IDs are unique. */
    uint32_t n;
};

/* Returns the default check ID of the registration with this name. */
struct bytes checklist_default_id(struct bytes name, struct arena *mem);

/* Whether the row's scalar fields describe its check completely, which is the common case. */
bool checklist_is_plain(const struct registration_row *row);
struct checklist checklist_of(const struct registration_row *row, struct arena *mem);
/* Returns NULL if no check has that ID. */
struct endpoint_check *checklist_find(const struct checklist *list, struct bytes id);
/* Replaces the check with the same ID, or appends it. Returns NULL if the list is full. */
struct endpoint_check *checklist_add(struct checklist *list, const struct endpoint_check *check);
void checklist_remove(struct checklist *list, struct bytes id); /* Ignores an unknown ID. */
/* Copies health and output from the checks in `was` that have the same IDs. Skips checks with neither TTL nor plan,
 * unless `all` is set. */
void checklist_keep_results(struct checklist *list, const struct checklist *was, bool all);
/* Replaces the row's checks. The row then points to the list's items. */
void checklist_store(struct registration_row *row, const struct checklist *list, struct arena *mem);

#endif
