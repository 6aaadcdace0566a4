#ifndef KITH_CONTROL_MAINTENANCE_H
#define KITH_CONTROL_MAINTENANCE_H
/*
 * Maintenance mode, as in Consul: an instance, a registration or a whole host keeps running but is temporarily not
 * used. A mark is the row of table maintenance that puts one such object into this mode. The object's host writes it,
 * and it is durable and replicated. Every host shows a marked object as critical, so lookups omit it. A mark never
 * starts, stops or places anything. The health that a registrant reports in the meantime applies once the mark is
 * removed.
 *
 * A mark is deleted with its object. A host has at most MAINTENANCE_MAX marks.
 */
#include "core/state/turn.h"
#include "lib/base/tree.h"

#define MAINTENANCE_MAX 1024u

struct context;
struct endpoint_set;
struct lookup_endpoint;
struct lookup_member;
struct maintenance_mark;
struct row;

TREE_HEAD(maintenance_tree, maintenance_mark);

struct maintenance { /* A zeroed struct is valid and empty. */
    struct maintenance_tree marks;
    uint32_t local_n; /* Number of this host's marks. */
};

void maintenance_deinit(struct maintenance *m);

/* Handles a row of table maintenance that changed or was loaded at startup. */
void maintenance_on_row(struct endpoint_set *ep, struct context *c, const struct row *row);

/* Returns the reason if the object or its host is in maintenance; otherwise NULL. Valid until a row changes. */
const struct bytes *maintenance_find_reason(const struct endpoint_set *ep, const struct ulid *node,
                                            const struct ulid *id);
/* Sets the endpoint to critical if it is in maintenance. */
void maintenance_apply(const struct endpoint_set *ep, struct lookup_endpoint *e, struct arena *mem);
/* Adds a critical check to a host that is marked as a whole. */
void maintenance_apply_member(const struct endpoint_set *ep, struct lookup_member *m,
                              struct arena *mem);

/* Deletes this host's marks on objects that no longer exist. */
void maintenance_reconcile(struct endpoint_set *ep, struct context *c, struct turn *t);

/* Handles a `maintain` request. */
void maintenance_answer(struct endpoint_set *ep, struct context *c, struct turn *t,
                        const struct incoming *in);

#endif
