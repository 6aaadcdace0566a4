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

/* Whether the table's rows are signed. That applies to all own tables (those in which each row belongs to one node)
 * except command events: a decision about a batch carries the events of its executor, which may fail before it signs
 * them. The events carry no more authority than the commands, which any member may write. */
bool owners_table_is_signed(enum table_id table);

/* Enables signing and verification. Call after loading the stored rows and setting the incarnation. On the first
 * start with signatures, it verifies the stored rows and rewrites this host's own rows. */
void owners_start(struct state *s, const uint8_t secret[SIGNATURE_SECRET_BYTES]);
/* Sets the signature fields of this peer's member row. */
void owners_fill_member_row(const struct state *s, struct member_row *row);
/* Signs all unsigned local writes to own tables. Rows that callers read earlier stay valid, in their unsigned form. */
void owners_sign(struct state *s);

enum owners_refusal {
    OWNERS_FORGED,   /* the owner cannot have written the row */
    OWNERS_UNSIGNED, /* genuine only if the owner was downgraded to a release without signatures */
    /* No version of the row is held, and its signature is no newer than the collected tombstones. So the row was
     * deleted, unless this peer has missed it ever since. */
    OWNERS_REPLAYED,
};

struct refused_row {
    enum owners_refusal reason;
    struct row row;
    struct refused_row *next;
};

/* Returns the rows that state_merge() has refused for these reasons in this step and since the last call, oldest
 * first, or NULL. They are valid until the next state_begin_step(). */
const struct refused_row *owners_take_refused(struct state *s);
/* Like state_merge(), for a record that was confirmed as genuine. Accepts a replayed row, and also an unsigned
 * member row, after which the node's other rows are accepted. Never accepts a forged row. */
int owners_merge_trusted(struct state *s, struct bytes record);
/* Supersedes a refused row that names this peer as its owner: writes a new version of the held row, or a tombstone
 * if none is held. */
void owners_supersede(struct state *s, const struct row *refused);

#endif
