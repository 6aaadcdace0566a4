#ifndef KITH_CONTROL_COPIES_H
#define KITH_CONTROL_COPIES_H
/*
 * The rows of a realm (realms.h) that two clusters replicate: its keys, its roles, and everything about its services
 * except where they run. The writer and time of a row are local to each cluster, so rows are compared by (table, key,
 * value): first a digest of all rows, then one for each of COPIES_PARTS parts by the hash of (table, key), then the
 * individual hashes. So only the differences are transferred.
 *
 * Rows that a residency rule keeps here are excluded from the set, in both directions.
 */
#include "core/control/catalog/realm_rows.h"
#include "core/control/federation/bridge_rows.h"

#define COPIES_PARTS 256u
#define COPIES_FRAME (512u << 10) /* of rows in one message; a gateway takes a mebibyte */

struct copied {
    enum table_id table;
    struct bytes key, value; /* readable in the step in which they were made */
    uint64_t name, hash;     /* of table and key; of these and the value */
};

struct copies {           /* a zeroed one is valid and empty */
    struct copied *items; /* in order of name */
    uint32_t count, room;
    uint64_t sums[COPIES_PARTS];
    uint64_t digest;
    bool kept;            /* a residency rule keeps some here */
    uint64_t kept_digest; /* of which, and by which rules */
};

uint64_t copied_name(enum table_id table, struct bytes key);

void copies_deinit(struct copies *s);

/* What there is now, in place of what was there. */
void copies_make(struct copies *ret, const struct context *c, const struct turn *t,
                 const struct realm *of, const struct bridge *with);

/* Tells the audit log what is kept here (egress_audit.h). */
void copies_tell_kept(const struct context *c, const struct turn *t, const struct realm *of,
                      const struct bridge *with);

/* For whoever has these sums: what differs; or the rows that it wants. In mem; *ret has the realm's name already. */
void copies_answer(const struct copies *s, const struct bridge_copy_ask *ask,
                   struct bridge_copy_told *ret, struct arena *mem);
/* What has changed from `before` to `now`, as far as it has room. False: nothing has. */
bool copies_news(const struct copies *before, const struct copies *now,
                 struct bridge_copy_told *ret, struct arena *mem);

/* Takes in what was told, of what belongs to the realm. What was written here later than its as_of_ms is kept as a
 * conflict. Returns how many rows are still wanted, as their hashes in *ret_want. */
uint32_t copies_take(struct copies *s, struct context *c, struct turn *t, const struct realm *of,
                     const struct bridge_copy_told *told, uint64_t **ret_want, struct arena *mem);

#endif
