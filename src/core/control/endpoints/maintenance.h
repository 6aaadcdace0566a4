#ifndef KITH_CONTROL_MAINTENANCE_H
#define KITH_CONTROL_MAINTENANCE_H
/*
 * Maintenance mode, as in Consul: an instance, a registered endpoint or a whole host keeps running but is temporarily
 * not used. Each such object has an entry in table maintenance, which the object's host writes, and which is durable
 * and replicated. Every host shows the object as critical, so service discovery omits it. Maintenance mode never
 * starts, stops or moves anything. The health that a client reports in the meantime applies once the entry is removed.
 *
 * An entry is deleted with its object. A host has at most MAINTENANCE_MAX entries.
 */
#include "core/state/turn.h"
#include "lib/base/tree.h"

#define MAINTENANCE_MAX 1024u

struct context;
struct endpoint_set;
struct lookup_endpoint;
struct lookup_member;
struct maintenance_entry;
struct row;

TREE_HEAD(maintenance_tree, maintenance_entry);

struct maintenance { /* A zeroed struct is valid and empty. */
    struct maintenance_tree entries;
    uint32_t local_n; /* Number of this host's entries. */
};

void maintenance_deinit(struct maintenance *m);

/* Handles a row of table maintenance that changed or was loaded at startup. */
void maintenance_on_row(struct endpoint_set *ep, struct context *c, const struct row *row);

/* Returns the reason if the object or its host is in maintenance; otherwise NULL. Valid until a row changes. */
const struct bytes *maintenance_find_reason(const struct endpoint_set *ep, const struct ulid *node,
                                            const struct ulid *id);
/* Sets the endpoint to critical if it is in maintenance. */
void maintenance_apply(const struct endpoint_set *ep, struct lookup_endpoint *e, struct arena *mem);
/* Adds a critical check to a host that is in maintenance as a whole. */
void maintenance_apply_member(const struct endpoint_set *ep, struct lookup_member *m,
                              struct arena *mem);

/* Deletes this host's entries for objects that no longer exist. */
void maintenance_reconcile(struct endpoint_set *ep, struct context *c, struct turn *t);

/* Handles a `set_maintenance` request. */
void handle_set_maintenance(struct endpoint_set *ep, struct context *c, struct turn *t,
                            const struct incoming *in);

#endif
