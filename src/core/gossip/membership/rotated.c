#include "core/gossip/membership/rotated.h"

#include <string.h>

#define ROTATED_LOCAL_ROW "ring/rotated" /* a ring_news, sealed to this host */

static bool read_stored(struct ring_news *ret, const struct event_start *start, struct arena *mem)
{
    struct wire_error err;

    for (size_t i = 0; i < start->locals_n; i++) {
        if (bytes_equal_str(start->locals[i].name, ROTATED_LOCAL_ROW))
            return ring_news_decode(ret, start->locals[i].value, mem, &err) == 0;
    }
    return false;
}

uint32_t rotated_stored_count(const struct event_start *start)
{
    struct arena mem = {0};
    struct ring_news news;
    uint32_t n = read_stored(&news, start, &mem) ? news.rotations_n : 0;

    arena_deinit(&mem);
    return n;
}

static bool adopt_rotations(struct rotated *r, const struct ring_news *news,
                            const struct curve_pair *recipient)
{
    struct curve_pair ring;

    if (!rotation_unseal_ring_key(&ring, news, recipient))
        return false;
    arena_deinit(&r->mem);
    struct signed_part *all = arena_array(&r->mem, news->rotations_n, sizeof(*all));

    for (uint32_t i = 0; i < news->rotations_n; i++)
        all[i] = (struct signed_part){arena_bytes(&r->mem, news->rotations[i].body),
                                      arena_bytes(&r->mem, news->rotations[i].signature)};
    r->chain = (struct rotations){all, news->rotations_n};
    r->revoked = arena_bytes(&r->mem, news->revoked);
    r->issuer = rotation_at(r->chain, r->chain.n).issuer;
    r->ring = ring;
    keys_wipe(&ring, sizeof(ring));
    return true;
}

void rotated_start(struct rotated *r, const struct event_start *start)
{
    struct sign_pair identity = {0};
    struct arena mem = {0};
    struct ring_news news;

    if (start->insecure)
        return;
    memcpy(identity.secret, start->sign_secret, sizeof(identity.secret));
    keys_make_curve_pair(&r->own, &identity);
    keys_wipe(&identity, sizeof(identity));
    if (read_stored(&news, start, &mem))
        (void)adopt_rotations(r, &news, &r->own);
    arena_deinit(&mem);
}

void rotated_deinit(struct rotated *r)
{
    arena_deinit(&r->mem);
    keys_wipe(r, sizeof(*r));
}

int rotated_apply(struct rotated *r, struct turn *t, const struct ring_news *news,
                  const struct key32 *first_issuer, const struct curve_pair *recipient)
{
    struct rotations received = {news->rotations, news->rotations_n};
    int problem = rotation_check(received, r->chain, &t->post->cluster, first_issuer);
    struct buf value = {0};

    if (problem != 0)
        return problem;
    if (!adopt_rotations(r, news, recipient))
        return ROTATED_UNDECRYPTABLE;
    if (rotated_encode_news(&value, r, t->state, &r->own.public_key))
        state_put_local(t->state, bytes_str(ROTATED_LOCAL_ROW), buf_bytes(&value));
    buf_deinit(&value);
    return 0;
}

bool rotated_walk_hosts(const struct state *state, struct row *row, struct key32 *ret_key,
                        struct admission_row *ret)
{
    struct arena mem = {0};
    struct wire_error err;
    bool found = false;

    while (!found && state_walk(state, TABLE_ID_ADMISSION, row))
        found = admission_row_decode(ret, row->value, &mem, &err) == 0 &&
                ret->kind == PRINCIPAL_KIND_NODE;
    if (found)
        memcpy(ret_key->b, row->key.data, sizeof(ret_key->b));
    arena_deinit(&mem);
    return found;
}

bool rotated_is_revoked(const struct rotated *r, const struct key32 *host)
{
    for (size_t at = 0; at + ROTATION_KEY_PREFIX_BYTES <= r->revoked.len;
         at += ROTATION_KEY_PREFIX_BYTES) {
        if (memcmp(r->revoked.data + at, host->b, ROTATION_KEY_PREFIX_BYTES) == 0)
            return true;
    }
    return false;
}

static void list_revoked(struct buf *out, const struct rotated *r, const struct state *state)
{
    struct admission_row admission;
    struct key32 host;

    buf_append(out, r->revoked.data, r->revoked.len);
    for (struct row row = {0}; rotated_walk_hosts(state, &row, &host, &admission);) {
        if (admission.revoked && !rotated_is_revoked(r, &host) &&
            out->len + ROTATION_KEY_PREFIX_BYTES <= RING_NEWS_REVOKED_MAX)
            buf_append(out, host.b, ROTATION_KEY_PREFIX_BYTES);
    }
}

bool rotated_encode_news(struct buf *out, const struct rotated *r, const struct state *state,
                         const struct key32 *host)
{
    struct buf revoked = {0};

    list_revoked(&revoked, r, state);
    bool encoded = rotation_encode_news(out, r->chain, buf_bytes(&revoked), &r->ring.secret, host);

    buf_deinit(&revoked);
    return encoded;
}
