#ifndef KITH_CONTROL_COPY_VERIFY_H
#define KITH_CONTROL_COPY_VERIFY_H
/*
 * Verifies this host's standby copies (catalog/copy_rows.h) and replicas (catalog/replicas.h) by reading them from the
 * disk, while passes continue. A copy is verified when it is new, on a schedule, on request, and before a move or a
 * planned takeover brings its volumes here. The result is `check` in the host's copy row.
 *
 * Later snapshots share the blocks of a damaged one, so the next transfer is a full one. The copy counts as damaged
 * until that replacement has been verified.
 */
#include "core/control/catalog/copy_rows.h"
#include "core/control/storage/volume_ctx.h"

#define COPY_VERIFY_INTERVAL (24 * KITH_HOUR)
/* Limits the full transfers to a disk that damages every copy. */
#define COPY_REPAIR_INTERVAL (1 * KITH_HOUR)
#define COPY_VERIFY_ATTEMPTS 3

/* What a copy has to be verified for, besides its schedule. `copy_check` has the ids that were last answered. */
struct copy_demands {
    struct ulid set;
    struct bytes name; /* of its first volume, for events */
    struct ulid move;  /* a move or a takeover to this host; zero: none */
    bool awaits_pass;  /* the verification for that move must not begin yet */
    struct ulid request, realm_request;
};

/* Verifies one copy if that is due. Call in every step while this host has it. */
void copy_verify_run(struct volume_ctx *w, const struct copy_demands *demands);
/* Does so for the standby copies. Call after copy_standby_reconcile(). */
void copy_verify_reconcile(struct volume_ctx *w);

/* On the target of v's move: whether its copy has been found sound since the move began. Cancels the move if this host
 * cannot get a sound copy. */
bool copy_verify_allows_move(struct volume_ctx *w, const struct volume *v);

/* Whether another copy may be given up in favour of the one that this row describes. */
bool copy_verify_is_trusted(const struct volume_ctx *w, const struct copy_row *row);

/* On the home: whether a standby needs a snapshot after `newest` to replace its damaged copy. */
bool copy_verify_awaits_snapshot(struct volume_ctx *w, const struct volume *first,
                                 const struct ulid *newest);

#endif
