#ifndef KITH_STATE_OWNERS_H
#define KITH_STATE_OWNERS_H
/*
 * Owners' signatures: a row of an own table is accepted only if it is signed by the node whose id begins its key. Rows
 * of shared tables are unsigned, since every member may write them in its own name. A state without a key, as in a
 * cluster without keys, neither signs nor verifies.
 *
 * Signing. This peer's writes to own tables are signed together (signature.h) when a batch goes to disk, and the signed
 * records replace the unsigned ones. Code that sends such rows earlier calls owners_sign() first. The member row, which
 * travels by many paths, is signed when it is written.
 *
 * Verifying. A node's member row names its key, and the incarnation from which it has signed. The first such row needs
 * an admission of that key for that node. From then on, while the member row is held, a row of the node that would win
 * the merge is handled as follows:
 *
 *     of an earlier incarnation          accepted: an earlier release wrote it. The node has rewritten and signed the
 *                                        rows that it holds, so they cannot be overwritten
 *     signed by the key                  accepted, unless it is OWNERS_REPLAYED
 *     unsigned, of a later incarnation   OWNERS_UNSIGNED; so is an unsigned member row of the same incarnation
 *     anything else                      OWNERS_FORGED
 *
 * All rows of a node are accepted while its member row is not held or names no key. When a member row with a key
 * arrives, the accepted rows are verified, and those that fail are dropped. So the order of arrival does not matter.
 *
 * src/core/gossip/membership/forgery.h decides what is done about a refused row.
 */
#include "core/state/signature.h"
#include "core/state/state.h"

/* Own tables, but for the histories of commands: a decision about a batch carries those of its executor, who may be
 * lost before it has signed them. They say no more than the commands themselves, which any member may write. */
bool owners_sign_table(enum table_id table);

/* From now on this state signs and checks. After what was stored is loaded and the incarnation is set. At the first
 * start with signatures it checks what it holds, and writes its own rows again. */
void owners_start(struct state *s, const uint8_t secret[SIGNATURE_SECRET_BYTES]);
/* Fills in what this peer's member row says of its signatures. */
void owners_describe(const struct state *s, struct member_row *row);
/* Signs what was written to own tables and is not signed yet. Rows that were read before stay readable, and
 * unsigned. */
void owners_sign(struct state *s);

enum owners_doubt {
    OWNERS_FORGED,   /* its owner cannot have written it */
    OWNERS_UNSIGNED, /* true only if its owner has gone back to a release without signatures */
    /* Nothing is held of it, and it was signed before tombstones that were collected: it was deleted, unless this peer
     * has missed it all that time. */
    OWNERS_REPLAYED,
};

struct refused_row {
    enum owners_doubt doubt;
    struct row row;
    struct refused_row *next;
};

/* What state_merge() has refused for these reasons in this step and since the last call, oldest first; NULL: nothing.
 * Readable until the next state_clock(). */
const struct refused_row *owners_take_refused(struct state *s);
/* As state_merge(), on the word of somebody who knows: a replayed row is taken, and so is an unsigned member row, after
 * which the node's other rows are. What is forged never is. */
int owners_trust(struct state *s, struct bytes record);
/* A refused row in this peer's own name: it writes the next version of what it holds of that key, or a tombstone. */
void owners_overrule(struct state *s, const struct row *refused);

#endif
