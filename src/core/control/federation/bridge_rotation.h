#ifndef KITH_CONTROL_BRIDGE_ROTATION_H
#define KITH_CONTROL_BRIDGE_ROTATION_H
/*
 * Carries key rotations (core/pki/rotation.h) across a bridge. Each side sends its chain in the handshake. The other
 * side verifies it from the issuer that it pinned at the join, and stores the latest rotation. From then on, a gateway
 * proves its membership with that rotation's member key instead of a certificate, which an earlier issuer could sign.
 *
 * A recovery is not followed, since its approvals mean nothing to another cluster. The bridge must be created again.
 */
#include "core/control/federation/bridge_rows.h"
#include "core/pki/rotation.h"

/* The chain to send. It is empty while no rotation has a member key. */
struct rotations bridge_rotation_get_chain(const struct turn *t);
/* Signs this host's proof of membership, in `mem`. */
struct bytes bridge_rotation_sign(const struct turn *t, const struct ulid *node,
                                  const struct key32 *curve, struct arena *mem);

/* Advances row->rotation, which then borrows from `chain`, if that validly continues it. */
void bridge_rotation_follow(struct bridge_row *row, struct rotations chain);
/* Whether the remote cluster's gateways must present a proof. */
bool bridge_rotation_needs_proof(const struct bridge_row *row);
bool bridge_rotation_verify(const struct bridge_row *row, struct bytes proof,
                            const struct ulid *node, const struct key32 *curve);

#endif
