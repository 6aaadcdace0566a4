#include "core/pki/rotation.h"

#define CONTEXT         "kith rotation"
#define REVOKED_CONTEXT "kith revoked"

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

int rotation_check(struct rotations received, struct rotations known, const struct ulid *cluster,
                   const struct key32 *first_issuer)
{
    for (uint32_t i = 0; i < received.n && i < known.n; i++) {
        if (!bytes_equal(received.all[i].body, known.all[i].body) ||
            !bytes_equal(received.all[i].signature, known.all[i].signature))
            return ROTATION_FORKED;
    }
    if (received.n <= known.n)
        return ROTATION_KNOWN;
    struct key32 issuer = known.n ? rotation_at(known, known.n).issuer : *first_issuer;

    for (uint32_t i = known.n; i < received.n; i++) {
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

bool rotation_encode_news(struct buf *out, struct rotations r, struct bytes revoked,
                          const struct key32 *ring_secret, const struct key32 *to)
{
    uint8_t sealed[SEALED_KEY_BYTES];

    if (to && !sealed_key_make(sealed, ring_secret, to, /* own= */ ring_secret))
        return false;
    rotation_notice_encode(
        out, &(struct rotation_notice){.rotations = r.all,
                                       .rotations_n = r.n,
                                       .sealed_secret = bytes_of(sealed, to ? sizeof(sealed) : 0),
                                       .revoked = revoked,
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
