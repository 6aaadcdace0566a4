#include "core/control/federation/bridge_rotation.h"

#include "core/state/turn.h"

#define PROOF_CONTEXT "kith gateway membership"

struct membership { /* The signed bytes. */
    struct ulid node;
    struct key32 curve;
};

static struct rotation read_rotation(const struct bridge_row *row)
{
    return rotation_at(
        (struct rotations){&(struct signed_part){.body = row->rotation}, row->rotation.len > 0}, 1);
}

struct rotations bridge_rotation_get_chain(const struct turn *t)
{
    struct rotations chain = {t->ring->chain, t->ring->rotations};

    return t->ring->recovery || rotation_find_addon_change(chain) ? chain : (struct rotations){0};
}

struct bytes bridge_rotation_sign(const struct turn *t, const struct ulid *node,
                                  const struct key32 *curve, struct arena *mem)
{
    uint8_t *proof = arena_alloc(mem, KEYS_SIGNATURE_BYTES);
    struct membership claim = {*node, *curve};
    struct sign_pair member;

    rotation_make_member_pair(&member, &t->ring->secret);
    keys_sign(proof, PROOF_CONTEXT, bytes_of(&claim, sizeof(claim)), &member);
    keys_wipe(&member, sizeof(member));
    return bytes_of(proof, KEYS_SIGNATURE_BYTES);
}

void bridge_rotation_follow(struct bridge_row *row, struct rotations chain)
{
    struct rotations known = {chain.all, read_rotation(row).number};

    if (chain.n <= known.n)
        return;
    /* The pinned issuer is outdated after a rotation, so it must not start a recovery. */
    if (known.n && (!bytes_equal(chain.all[known.n - 1].body, row->rotation) ||
                    rotation_find_recovery(chain) > known.n))
        return;
    if (rotation_check(chain, known, &row->cluster, &row->issuer) != 0)
        return;
    row->rotation = chain.all[chain.n - 1].body;
}

bool bridge_rotation_needs_proof(const struct bridge_row *row)
{
    return read_rotation(row).addon_secret.len > 0;
}

bool bridge_rotation_verify(const struct bridge_row *row, struct bytes proof,
                            const struct ulid *node, const struct key32 *curve)
{
    struct membership claim = {*node, *curve};
    struct rotation latest = read_rotation(row);

    return keys_verify(proof, PROOF_CONTEXT, bytes_of(&claim, sizeof(claim)), &latest.member_key);
}
