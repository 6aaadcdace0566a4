#include "core/pki/rotation.h"

#define CONTEXT         "kith rotation"
#define REVOKED_CONTEXT "kith revoked"

struct signed_part rotation_sign(const struct rotation *says, const struct sign_pair *former,
                                 struct arena *mem)
{
    uint8_t *signature = arena_alloc(mem, KEYS_SIGNATURE_BYTES);
    struct buf body = {0};

    rotation_encode(&body, says);
    keys_sign(signature, CONTEXT, buf_bytes(&body), former);
    struct signed_part part = {.body = arena_bytes(mem, buf_bytes(&body)),
                               .signature = bytes_of(signature, KEYS_SIGNATURE_BYTES)};

    buf_deinit(&body);
    return part;
}

struct rotation rotation_at(struct rotations r, uint32_t number)
{
    struct rotation says = {0};
    struct arena mem = {0};
    struct wire_error err;

    if (number >= 1 && number <= r.n)
        (void)rotation_decode(&says, r.all[number - 1].body, &mem, &err);
    arena_deinit(&mem);
    return says;
}

int rotation_check(struct rotations told, struct rotations held, const struct ulid *cluster,
                   const struct key32 *first_issuer)
{
    for (uint32_t i = 0; i < told.n && i < held.n; i++) {
        if (!bytes_equal(told.all[i].body, held.all[i].body) ||
            !bytes_equal(told.all[i].signature, held.all[i].signature))
            return ROTATION_FORKED;
    }
    if (told.n <= held.n)
        return ROTATION_KNOWN;
    struct key32 issuer = held.n ? rotation_at(held, held.n).issuer : *first_issuer;

    for (uint32_t i = held.n; i < told.n; i++) {
        struct rotation says = rotation_at(told, i + 1);

        if (says.number != i + 1 || !ulid_equal(&says.cluster, cluster) ||
            !keys_verify(told.all[i].signature, CONTEXT, told.all[i].body, &issuer))
            return ROTATION_FORGED;
        issuer = says.issuer;
    }
    return 0;
}

static struct key32 proof_of(struct bytes revoked, const struct key32 *ring_secret)
{
    struct key32 proof;

    keys_mac(&proof, bytes_of(ring_secret->b, sizeof(ring_secret->b)), REVOKED_CONTEXT, revoked);
    return proof;
}

bool rotation_tell(struct buf *out, struct rotations r, struct bytes revoked,
                   const struct key32 *ring_secret, const struct key32 *to)
{
    uint8_t box[SEALED_KEY_BYTES];

    if (to && !sealed_key(box, ring_secret, to, /* own= */ ring_secret))
        return false;
    ring_news_encode(out, &(struct ring_news){.rotations = r.all,
                                              .rotations_n = r.n,
                                              .box = bytes_of(box, to ? sizeof(box) : 0),
                                              .revoked = revoked,
                                              .proof = proof_of(revoked, ring_secret)});
    return true;
}

bool rotation_open(struct curve_pair *ret, const struct ring_news *news,
                   const struct curve_pair *with)
{
    struct rotation latest =
        rotation_at((struct rotations){news->rotations, news->rotations_n}, news->rotations_n);
    struct key32 secret;

    if (!sealed_key_open(&secret, news->box, with))
        return false;
    keys_curve_pair_from_secret(ret, &secret);
    keys_wipe(&secret, sizeof(secret));
    struct key32 proof = proof_of(news->revoked, &ret->secret);

    return keys_equal(&ret->public_key, &latest.ring_public) && keys_equal(&proof, &news->proof);
}
