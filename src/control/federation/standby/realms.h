#ifndef KITH_CONTROL_REALMS_H
#define KITH_CONTROL_REALMS_H
/*
 * Realms: services and keys that one of two joined clusters runs and writes, the active one, while the other stands by
 * with a copy (copies.h). Each side has a row of it (catalog/realm_rows.h); who is active changes with the epoch alone,
 * and the side that hears of a higher one follows it:
 *
 *   planned  A person wants it at the one that stands by, which says so. The active one stops what runs and takes no
 *            more writes; REALMS_STILL after nothing runs any more it raises the epoch, and stands by. The other one
 *            starts when its copy is equal. So nothing is lost, and never are both active. When the bridge falls
 *            silent before the epoch was raised, the active one goes on
 *   lost     The other side is gone: a person has the one that stands by raise the epoch. Should the other one live
 *            after all, it stops when it hears of that, and what it wrote meanwhile is kept as conflicts
 *
 * Fencing numbers (host/lease.h) go by clocks, and those of two clusters may differ. So REALMS_FENCE more is added to
 * them with each takeover: they rise even while the former active one, which has not heard of it, gives out more.
 *
 * What changes is told at once by the first gateway. Beside it goes a digest each second, by which whoever has
 * something else asks for what differs: whatever was lost on the way is repaired, and after a long cut only the
 * difference travels.
 */
#include "control/federation/standby/copies.h"

#define REALMS_BEAT   (1 * KITH_SEC)
#define REALMS_STILL  (1 * KITH_SEC) /* for writes of hosts that had not heard of it */
#define REALMS_SILENT (5 * KITH_SEC)
#define REALMS_ASKED  (120 * KITH_SEC) /* a takeover that has not begun by then does not any more */
#define REALMS_FENCE                                                                               \
    (1ull << 38) /* milliseconds, some nine years; 32,000 times that are exact in every language */
/* All is looked at so often in any case: digests are made of the rows themselves, whatever was heard of them. */
#define REALMS_VERIFY (1 * KITH_HOUR)

struct bridges;
struct bridge_link;
struct ballots;
struct context;
struct realm_work;

struct realms { /* a zeroed one is valid and empty */
    struct realm_work *works;
    uint32_t count;
};

void realms_deinit(struct realms *r);
/* Rows of this table may belong to one. */
bool realms_is_about(enum table_id table);
/* Such a row changed. Returns when to come again. */
kith_time realms_touch(struct realms *r);

/* Those of one bridge; `up` NULL: nobody is heard. Returns when to come again. */
kith_time realms_settle(struct bridges *b, struct context *c, struct turn *t,
                        const struct bridge *with, const struct bridge_link *up);

/* bridge_realm and bridge_copy_told, of the other side. */
void realms_hear(struct realms *r, struct context *c, struct turn *t,
                 const struct bridge_link *from, struct bytes payload);
void realms_told(struct realms *r, struct context *c, struct turn *t,
                 const struct bridge_link *from, struct bytes payload);

/* What this peer knows of the votes on one. */
struct ballots *realms_ballot(struct realms *r, struct bytes name);
/* This cluster is the active one, without what the other one wrote last. */
void realm_seize(struct realm_row *r, const struct turn *t);
/* As context_put(). */
int realms_put(struct context *c, struct turn *t, const struct realm *realm);

#endif
