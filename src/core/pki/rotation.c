#include "core/pki/rotation.h"

#define CONTEXT          "kith rotation"
#define REVOKED_CONTEXT  "kith revoked"
#define CHAIN_CONTEXT    "kith rotations"
#define APPROVAL_CONTEXT "kith recovery"
#define MEMBER_CONTEXT   "kith member"

struct signed_part rotation_sign(const struct rotation *rotation, const struct sign_pair *previous,
                                 struct arena *mem)
{
    uint8_t *signature = arena_alloc(mem, KEYS_SIGNATURE_BYTES);
    struct buf body = {0};

    rotation_encode(&body, rotation);
    keys_sign(signature, CONTEXT, buf_bytes(&body), previous);
    struct signed_part part = {.body = arena_bytes(mem, buf_bytes(&body)),
                               .signature = bytes_of(signature, KEYS_SIGNATURE_BYTES)};

    buf_deinit(&body);
    return part;
}

struct rotation rotation_at(struct rotations r, uint32_t number)
{
    struct rotation rotation = {0};
    struct arena mem = {0};
    struct wire_error err;

    if (number >= 1 && number <= r.n)
        (void)rotation_decode(&rotation, r.all[number - 1].body, &mem, &err);
    arena_deinit(&mem);
    return rotation;
}

/* ---- recovery ---- */

uint32_t rotation_find_recovery(struct rotations r)
{
    for (uint32_t number = r.n; number > 0; number--) {
        struct rotation rotation = rotation_at(r, number);

        if (!key32_is_zero(&rotation.recovers))
            return number;
    }
    return 0;
}

struct key32 rotation_hash_chain(struct rotations r)
{
    struct buf encoded = {0};
    struct key32 hash;

    for (uint32_t i = 0; i < r.n; i++)
        signed_part_encode(&encoded, &r.all[i]);
    keys_mac(&hash, bytes_str(CHAIN_CONTEXT), CHAIN_CONTEXT, buf_bytes(&encoded));
    buf_deinit(&encoded);
    return hash;
}

struct host_approval rotation_approve(struct bytes body, const struct sign_pair *host,
                                      struct arena *mem)
{
    uint8_t *signature = arena_alloc(mem, KEYS_SIGNATURE_BYTES);

    keys_sign(signature, APPROVAL_CONTEXT, body, host);
    return (struct host_approval){host->public_key, bytes_of(signature, KEYS_SIGNATURE_BYTES)};
}

bool rotation_is_approved_by(const struct rotation_notice *news, struct bytes body,
                             const struct key32 *host)
{
    for (uint32_t i = 0; i < news->approvals_n; i++) {
        if (keys_equal(&news->approvals[i].host, host))
            return keys_verify(news->approvals[i].signature, APPROVAL_CONTEXT, body, host);
    }
    return false;
}

/* ---- the add-on secret ---- */

void rotation_make_member_pair(struct sign_pair *ret, const struct key32 *addon_secret)
{
    struct key32 seed;

    keys_mac(&seed, bytes_of(addon_secret->b, sizeof(addon_secret->b)), MEMBER_CONTEXT,
             (struct bytes){0});
    keys_make_sign_pair(ret, &seed);
    keys_wipe(&seed, sizeof(seed));
}

void rotation_set_addon_secret(struct rotation *rotation, const struct key32 *secret,
                               struct arena *mem)
{
    uint8_t *sealed = arena_alloc(mem, SEALED_KEY_BYTES);
    struct sign_pair member;

    (void)sealed_key_make(sealed, secret, &rotation->ring_public, /* own= */ secret);
    rotation_make_member_pair(&member, secret);
    rotation->addon_secret = bytes_of(sealed, SEALED_KEY_BYTES);
    rotation->member_key = member.public_key;
    keys_wipe(&member, sizeof(member));
}

uint32_t rotation_find_addon_change(struct rotations r)
{
    struct key32 member = {{0}};
    uint32_t found = 0;

    for (uint32_t number = 1; number <= r.n; number++) {
        struct rotation rotation = rotation_at(r, number);

        if (key32_is_zero(&rotation.recovers) && !keys_equal(&rotation.member_key, &member))
            found = number;
        if (rotation.addon_secret.len)
            member = rotation.member_key;
    }
    return found;
}

bool rotation_open_addon_secret(struct key32 *ret, struct rotations r,
                                const struct curve_pair *ring)
{
    struct bytes sealed = rotation_at(r, r.n).addon_secret;

    if (!sealed.len && !rotation_find_addon_change(r))
        return false;
    /* An older client does not carry the secret over. That must not bring the original one back. */
    if (!sealed_key_open(ret, sealed, ring))
        *ret = ring->secret;
    return true;
}

/* ---- verification and notices ---- */

int rotation_check(struct rotations received, struct rotations known, const struct ulid *cluster,
                   const struct key32 *root)
{
    for (uint32_t i = 0; i < received.n && i < known.n; i++) {
        if (!bytes_equal(received.all[i].body, known.all[i].body) ||
            !bytes_equal(received.all[i].signature, known.all[i].signature))
            return ROTATION_FORKED;
    }
    if (received.n <= known.n)
        return ROTATION_KNOWN;
    struct key32 issuer = known.n ? rotation_at(known, known.n).issuer : *root;
    uint32_t recovery = rotation_find_recovery(received), verified_n = known.n;

    if (recovery > known.n) {
        struct rotation rotation = rotation_at(received, recovery);
        struct key32 hash = rotation_hash_chain((struct rotations){received.all, recovery - 1});

        if (!keys_equal(&rotation.issuer, root) || !keys_equal(&rotation.recovers, &hash))
            return ROTATION_FORGED;
        issuer = *root;
        verified_n = recovery - 1;
    }
    for (uint32_t i = verified_n; i < received.n; i++) {
        struct rotation rotation = rotation_at(received, i + 1);

        if (rotation.number != i + 1 || !ulid_equal(&rotation.cluster, cluster) ||
            !keys_verify(received.all[i].signature, CONTEXT, received.all[i].body, &issuer))
            return ROTATION_FORGED;
        issuer = rotation.issuer;
    }
    return 0;
}

static struct key32 revoked_list_mac(struct bytes revoked, const struct key32 *ring_secret)
{
    struct key32 proof;

    keys_mac(&proof, bytes_of(ring_secret->b, sizeof(ring_secret->b)), REVOKED_CONTEXT, revoked);
    return proof;
}

bool rotation_encode_news(struct buf *out, struct rotations r, struct approvals approvals,
                          struct bytes revoked, const struct key32 *ring_secret,
                          const struct key32 *to)
{
    uint8_t sealed[SEALED_KEY_BYTES];

    if (to && !sealed_key_make(sealed, ring_secret, to, /* own= */ ring_secret))
        return false;
    rotation_notice_encode(
        out, &(struct rotation_notice){.rotations = r.all,
                                       .rotations_n = r.n,
                                       .sealed_secret = bytes_of(sealed, to ? sizeof(sealed) : 0),
                                       .revoked = revoked,
                                       .approvals = approvals.all,
                                       .approvals_n = approvals.n,
                                       .proof = revoked_list_mac(revoked, ring_secret)});
    return true;
}

bool rotation_unseal_ring_key(struct curve_pair *ret, const struct rotation_notice *news,
                              const struct curve_pair *recipient)
{
    struct rotation latest =
        rotation_at((struct rotations){news->rotations, news->rotations_n}, news->rotations_n);
    struct key32 secret;

    if (!sealed_key_open(&secret, news->sealed_secret, recipient))
        return false;
    keys_curve_pair_from_secret(ret, &secret);
    keys_wipe(&secret, sizeof(secret));
    struct key32 proof = revoked_list_mac(news->revoked, &ret->secret);

    return keys_equal(&ret->public_key, &latest.ring_public) && keys_equal(&proof, &news->proof);
}
