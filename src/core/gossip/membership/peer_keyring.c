#include "core/gossip/membership/peer_keyring.h"

#include <string.h>

#define KEYRING_LOCAL_ROW "ring/rotated" /* a rotation_notice, sealed to this host */

static bool read_stored(struct rotation_notice *ret, const struct event_start *start,
                        struct arena *mem)
{
    struct wire_error err;

    for (size_t i = 0; i < start->local_rows_n; i++) {
        if (bytes_equal_str(start->local_rows[i].name, KEYRING_LOCAL_ROW))
            return rotation_notice_decode(ret, start->local_rows[i].value, mem, &err) == 0;
    }
    return false;
}

uint32_t peer_keyring_stored_count(const struct event_start *start)
{
    struct arena mem = {0};
    struct rotation_notice news;
    uint32_t n = read_stored(&news, start, &mem) ? news.rotations_n : 0;

    arena_deinit(&mem);
    return n;
}

static struct approvals copy_approvals(struct approvals from, struct arena *mem)
{
    struct host_approval *all = arena_array(mem, from.n + 1, sizeof(*all));

    for (uint32_t i = 0; i < from.n; i++)
        all[i] = (struct host_approval){from.all[i].host, arena_bytes(mem, from.all[i].signature)};
    return (struct approvals){all, from.n};
}

static bool adopt_rotations(struct peer_keyring *r, const struct rotation_notice *news,
                            const struct curve_pair *recipient)
{
    struct curve_pair ring;

    if (!rotation_unseal_ring_key(&ring, news, recipient))
        return false;
    uint32_t previous_recovery = r->recovery;
    /* The previous chain is not freed, because the current step still borrows it (struct ring_keys). */
    struct signed_part *all = arena_array(&r->mem, news->rotations_n, sizeof(*all));

    for (uint32_t i = 0; i < news->rotations_n; i++)
        all[i] = (struct signed_part){arena_bytes(&r->mem, news->rotations[i].body),
                                      arena_bytes(&r->mem, news->rotations[i].signature)};
    r->chain = (struct rotations){all, news->rotations_n};
    r->revoked = arena_bytes(&r->mem, news->revoked);
    r->issuer = rotation_at(r->chain, r->chain.n).issuer;
    r->ring = ring;
    r->recovery = rotation_find_recovery(r->chain);
    r->root = rotation_at(r->chain, r->recovery).issuer;
    (void)rotation_open_addon_secret(&r->addon_secret, r->chain, &ring);
    if (r->recovery != previous_recovery)
        r->approvals =
            copy_approvals((struct approvals){news->approvals, news->approvals_n}, &r->mem);
    keys_wipe(&ring, sizeof(ring));
    return true;
}

void peer_keyring_load(struct peer_keyring *r, const struct event_start *start)
{
    struct arena mem = {0};
    struct rotation_notice news;

    if (start->insecure)
        return;
    r->identity.public_key = start->sign_public;
    memcpy(r->identity.secret, start->sign_secret, sizeof(r->identity.secret));
    keys_make_curve_pair(&r->host_pair, &r->identity);
    if (read_stored(&news, start, &mem))
        (void)adopt_rotations(r, &news, &r->host_pair);
    arena_deinit(&mem);
}

void peer_keyring_deinit(struct peer_keyring *r)
{
    arena_deinit(&r->mem);
    keys_wipe(r, sizeof(*r));
}

int peer_keyring_apply(struct peer_keyring *r, struct turn *t, const struct rotation_notice *news,
                       const struct key32 *root, const struct curve_pair *recipient)
{
    struct rotations received = {news->rotations, news->rotations_n};
    int problem = rotation_check(received, r->chain, &t->post->cluster, root);
    struct buf value = {0};

    if (problem != 0)
        return problem;
    if (!adopt_rotations(r, news, recipient))
        return PEER_KEYRING_UNDECRYPTABLE;
    if (peer_keyring_serialize(&value, r, t->state, &r->host_pair.public_key))
        state_put_local(t->state, bytes_str(KEYRING_LOCAL_ROW), buf_bytes(&value));
    buf_deinit(&value);
    return 0;
}

bool peer_keyring_walk_hosts(const struct state *state, struct row *row, struct key32 *ret_key,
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

bool peer_keyring_is_revoked(const struct peer_keyring *r, const struct key32 *host)
{
    for (size_t at = 0; at + ROTATION_KEY_PREFIX_BYTES <= r->revoked.len;
         at += ROTATION_KEY_PREFIX_BYTES) {
        if (memcmp(r->revoked.data + at, host->b, ROTATION_KEY_PREFIX_BYTES) == 0)
            return true;
    }
    return false;
}

static void list_revoked(struct buf *out, const struct peer_keyring *r, const struct state *state)
{
    struct admission_row admission;
    struct key32 host;

    buf_append(out, r->revoked.data, r->revoked.len);
    for (struct row row = {0}; peer_keyring_walk_hosts(state, &row, &host, &admission);) {
        if (admission.revoked && !peer_keyring_is_revoked(r, &host) &&
            out->len + ROTATION_KEY_PREFIX_BYTES <= ROTATION_NOTICE_REVOKED_MAX)
            buf_append(out, host.b, ROTATION_KEY_PREFIX_BYTES);
    }
}

bool peer_keyring_serialize(struct buf *out, const struct peer_keyring *r,
                            const struct state *state, const struct key32 *host)
{
    struct buf revoked = {0};

    list_revoked(&revoked, r, state);
    bool encoded = rotation_encode_news(out, r->chain, r->approvals, buf_bytes(&revoked),
                                        &r->ring.secret, host);

    buf_deinit(&revoked);
    return encoded;
}
