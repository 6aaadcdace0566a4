#include "core/gossip/membership/rekey.h"

#include "lib/base/mem.h"
#include "lib/base/token_bucket.h"

#define CHAIN_ROW_KEY    "news" /* key of the row in TABLE_ID_ROTATION that lists all rotations */
#define ROTATION_ROW_TTL KITH_HOUR /* far longer than a row takes to reach a live member */
/* a peer that has received nothing for this long is isolated */
#define ISOLATED_AFTER (3 * KITH_SEC)

#define OLDER_HOSTS "hosts with an earlier version of Kith would be locked out: upgrade them first"

/* Any sender may announce a rotation, and each announcement costs a signature check. */
static const struct token_rate verify_rate = {20, 40};

struct rekey {
    struct gossip_ctx *core;
    struct peer_keyring keyring;
    struct key32 first_issuer, first_ring; /* the original public keys */
    struct key32 first_secret;             /* of the ring */
    uint32_t active_rotation;              /* number of the rotation whose key the sockets use */
    kith_time switch_at_us, push_at_us;
    struct token_bucket verify_budget;
};

struct rekey *rekey_new(struct gossip_ctx *core)
{
    struct rekey *r = mem_alloc(sizeof(*r));

    r->core = core;
    r->switch_at_us = r->push_at_us = KITH_NEVER;
    return r;
}

void rekey_free(struct rekey *r)
{
    peer_keyring_deinit(&r->keyring);
    keys_wipe(&r->first_secret, sizeof(r->first_secret));
    mem_free(r);
}

void rekey_start(struct rekey *r, const struct event_start *start)
{
    peer_keyring_load(&r->keyring, start);
}

void rekey_set_issuer(struct rekey *r, const struct key32 *issuer)
{
    r->first_issuer = *issuer;
}

const struct peer_keyring *rekey_keyring(const struct rekey *r)
{
    return &r->keyring;
}

/* ---- rotation numbers of the members ---- */

static uint32_t rotation_number_of(const struct turn *t, const struct ulid *node)
{
    struct rotated_row decoded = {0};
    struct arena mem = {0};
    struct wire_error err;
    struct row row;

    if (state_get_into(t->state, TABLE_ID_ROTATED, ulid_bytes(node), &row))
        (void)rotated_row_decode(&decoded, row.value, &mem, &err);
    arena_deinit(&mem);
    return decoded.number;
}

static void publish_active_rotation(const struct rekey *r, struct turn *t)
{
    struct buf value = {0};

    if (rotation_number_of(t, &r->core->self) == r->active_rotation)
        return;
    rotated_row_encode(&value, &(struct rotated_row){r->active_rotation});
    (void)state_put(t->state, TABLE_ID_ROTATED, ulid_bytes(&r->core->self), buf_bytes(&value),
                    /* major= */ 0, /* expires_ms= */ 0);
    buf_deinit(&value);
}

/* An iterator over the members that may have the ring's secret, including this peer. */
struct host_iter {
    struct row row; /* cursor; zeroed at the start */
    struct key32 key, sign_key;
    const struct member *member;
};

static bool next_host(struct host_iter *h, const struct rekey *r, const struct turn *t)
{
    struct admission_row admission;

    while (peer_keyring_walk_hosts(t->state, &h->row, &h->key, &admission)) {
        h->sign_key = admission.key;
        h->member = members_get(r->core->members, &admission.id);
        if (h->member && h->member->row && !h->member->forgotten && !admission.revoked &&
            !peer_keyring_is_revoked(&r->keyring, &h->key))
            return true;
    }
    return false;
}

static bool is_lagging(const struct host_iter *h, const struct rekey *r, const struct turn *t)
{
    return rotation_number_of(t, &h->member->id) < r->keyring.chain.n;
}

/* ---- majorities ---- */

/* Like next_host(), without the members that have left. */
static bool next_counted_host(struct host_iter *h, const struct rekey *r, const struct turn *t)
{
    while (next_host(h, r, t)) {
        if (h->member->state != MEMBER_STATE_LEFT)
            return true;
    }
    return false;
}

static bool is_majority_alive(const struct rekey *r, const struct turn *t)
{
    uint32_t hosts = 0, alive = 0;

    for (struct host_iter h = {0}; next_counted_host(&h, r, t); hosts++)
        alive += h.member->state == MEMBER_STATE_ALIVE;
    return alive > hosts / 2;
}

/* Returns the issuer from which the notice is verified, or zero if it has a new recovery without a majority. A member
 * must not fall back to its first issuer, because a thief of that key could then declare a recovery. */
static struct key32 choose_root(const struct rekey *r, const struct turn *t,
                                const struct rotation_notice *news)
{
    struct rotations chain = {news->rotations, news->rotations_n};
    uint32_t recovery = rotation_find_recovery(chain), hosts = 0, approvals = 0;

    if (recovery <= r->keyring.chain.n || !r->core->is_member)
        return r->first_issuer;
    for (struct host_iter h = {0}; next_counted_host(&h, r, t); hosts++)
        approvals += rotation_is_approved_by(news, chain.all[recovery - 1].body, &h.sign_key);
    return approvals > hosts / 2 ? rotation_at(chain, recovery).issuer : (struct key32){{0}};
}

/* ---- switching keys ---- */

static void emit_ring_keys(struct turn *t, const struct curve_pair *ring, uint64_t wait)
{
    struct effect effect = {.kind = EFFECT_RING, .wait = wait};

    effect.ring = (struct effect_ring){ring->public_key, ring->secret};
    effects_add(t->out, &effect);
}

/* Adds jitter, so that the peers do not all push at the same time. */
static void schedule_push(struct rekey *r, struct turn *t)
{
    kith_time every_us =
        REKEY_PUSH_INTERVAL * (kith_time)((members_alive_count(r->core->members) + 3) / 4);

    r->push_at_us = t->now_us + REKEY_PUSH_INTERVAL / 2 + rng_between(t->rng, 0, every_us);
}

void rekey_activate(struct rekey *r, struct turn *t, const struct curve_pair *first, uint64_t wait)
{
    struct curve_pair derived;

    r->first_ring = first->public_key;
    r->first_secret = first->secret;
    r->active_rotation = r->keyring.chain.n;
    emit_ring_keys(t, r->active_rotation ? &r->keyring.ring : first, wait);
    if (!r->active_rotation)
        return;
    /* A token issued after a rotation carries the latest public key, which was stored as is. Derive the original one
     * from the secret. */
    keys_curve_pair_from_secret(&derived, &first->secret);
    r->first_ring = derived.public_key;
    keys_wipe(&derived, sizeof(derived));
    r->push_at_us = t->now_us;
}

static void switch_keys(struct rekey *r, struct turn *t)
{
    r->switch_at_us = KITH_NEVER;
    r->active_rotation = r->keyring.chain.n;
    emit_ring_keys(t, &r->keyring.ring, state_unstored_token(t->state));
    publish_active_rotation(r, t);
    schedule_push(r, t);
    effect_log(t->out, LOG_INFO_,
               "the cluster's keys were rotated: this host has those of rotation %u",
               (unsigned)r->active_rotation);
}

/* ---- applying a rotation ---- */

static void put_row(const struct rekey *r, struct turn *t, struct bytes key, struct buf *value)
{
    (void)state_put(t->state, TABLE_ID_ROTATION, key, buf_bytes(value), r->keyring.chain.n,
                    (t->wall_us + ROTATION_ROW_TTL) / KITH_MS);
    buf_reset(value);
}

/* If a row cannot be written or does not arrive, a direct push delivers the rotation a few seconds later. */
static void publish_rotation(const struct rekey *r, struct turn *t)
{
    const struct key32 *secret = &r->keyring.ring.secret;
    uint8_t sealed[SEALED_KEY_BYTES];
    struct buf value = {0};

    for (struct host_iter h = {0}; next_host(&h, r, t);) {
        if (h.member->state != MEMBER_STATE_ALIVE ||
            !sealed_key_make(sealed, secret, &h.key, secret))
            continue;
        ring_secret_row_encode(&value, &(struct ring_secret_row){bytes_of(sealed, sizeof(sealed))});
        put_row(r, t, bytes_of(h.key.b, sizeof(h.key.b)), &value);
    }
    if (peer_keyring_serialize(&value, &r->keyring, t->state, /* host= */ NULL))
        put_row(r, t, bytes_str(CHAIN_ROW_KEY), &value);
    buf_deinit(&value);
}

static bool has_live_peers(const struct rekey *r, const struct turn *t)
{
    return r->core->counts.probes_answered > 0 &&
           t->now_us < r->core->last_contact_us + ISOLATED_AFTER;
}

/* `in_registry`: the other members get the rotation from the registry, so it need not be published here. Returns the
 * result of peer_keyring_apply(). */
static int apply_rotation(struct rekey *r, struct turn *t, const struct rotation_notice *news,
                          const struct curve_pair *recipient, bool in_registry)
{
    struct key32 root = choose_root(r, t, news);

    if (key32_is_zero(&root))
        return ROTATION_FORGED;
    int problem = peer_keyring_apply(&r->keyring, t, news, &root,
                                     recipient ? recipient : &r->keyring.host_pair);

    if (problem != 0 || !r->core->is_member)
        return problem;
    bool switch_with_peers = in_registry || has_live_peers(r, t);

    if (switch_with_peers && !in_registry)
        publish_rotation(r, t);
    r->switch_at_us = t->now_us + (switch_with_peers ? REKEY_DELAY : 0);
    return 0;
}

static int apply_encoded(struct rekey *r, struct turn *t, struct bytes encoded,
                         const struct curve_pair *recipient)
{
    struct arena mem = {0};
    struct wire_error err;
    struct rotation_notice news;
    int problem = r->core->insecure || rotation_notice_decode(&news, encoded, &mem, &err) != 0
                      ? ROTATION_FORGED
                      : apply_rotation(r, t, &news, recipient, /* in_registry= */ false);

    arena_deinit(&mem);
    return problem;
}

void rekey_apply_rotations(struct rekey *r, struct turn *t, struct bytes news,
                           const struct curve_pair *recipient)
{
    if (news.len > 0)
        (void)apply_encoded(r, t, news, recipient);
}

/* Applies a rotation once both of its rows have arrived: the list of rotations, and the secret sealed to this host. */
static void apply_from_rows(struct rekey *r, struct turn *t, const struct row *row)
{
    struct bytes own =
        bytes_of(r->keyring.host_pair.public_key.b, sizeof(r->keyring.host_pair.public_key.b));
    struct arena mem = {0};
    struct wire_error err;
    struct rotation_notice news;
    struct ring_secret_row sealed;
    struct row news_row, sealed_row;

    if (row->version.major <= r->keyring.chain.n || r->core->insecure ||
        !(bytes_equal(row->key, own) || bytes_equal_str(row->key, CHAIN_ROW_KEY)))
        return;
    if (state_get_into(t->state, TABLE_ID_ROTATION, bytes_str(CHAIN_ROW_KEY), &news_row) &&
        state_get_into(t->state, TABLE_ID_ROTATION, own, &sealed_row) &&
        rotation_notice_decode(&news, news_row.value, &mem, &err) == 0 &&
        ring_secret_row_decode(&sealed, sealed_row.value, &mem, &err) == 0) {
        news.sealed_secret = sealed.sealed_secret;
        (void)apply_rotation(r, t, &news, /* recipient= */ NULL, /* in_registry= */ true);
    }
    arena_deinit(&mem);
}

/* ---- pushing to lagging members ---- */

/* The member's row may be stale, so half of the attempts use a random key among those that it could have by now. */
static void push_rotation(const struct rekey *r, struct turn *t, const struct host_iter *h)
{
    uint32_t reported = rotation_number_of(t, &h->member->id),
             missed = r->keyring.chain.n - reported;
    uint32_t number =
        rng_below(t->rng, 2) ? reported : reported + (uint32_t)rng_below(t->rng, missed);
    struct key32 key = number ? rotation_at(r->keyring.chain, number).ring_public : r->first_ring;
    struct bytes uri = member_uri(h->member, ADDR_ROLE_PROBE);
    struct buf news = {0};

    if (uri.len > 0 && peer_keyring_serialize(&news, &r->keyring, t->state, &h->key))
        post_send_remote(t->post, t->out, uri, &key, WIRE_ROTATION_NOTICE, buf_bytes(&news));
    buf_deinit(&news);
}

/* Picks the lagging members by reservoir sampling (Vitter, 1985). */
static void push_to_lagging(struct rekey *r, struct turn *t)
{
    struct host_iter sample[REKEY_PUSH_MAX];
    uint32_t lagging_count = 0;

    publish_active_rotation(r, t);
    for (struct host_iter h = {0}; next_host(&h, r, t);) {
        if (!is_lagging(&h, r, t) || ulid_equal(&h.member->id, &r->core->self))
            continue;
        uint64_t pos =
            lagging_count < REKEY_PUSH_MAX ? lagging_count : rng_below(t->rng, lagging_count + 1);

        if (pos < REKEY_PUSH_MAX)
            sample[pos] = h;
        lagging_count++;
    }
    for (uint32_t i = 0; i < lagging_count && i < REKEY_PUSH_MAX; i++)
        push_rotation(r, t, &sample[i]);
    r->push_at_us = KITH_NEVER;
    if (lagging_count > 0)
        schedule_push(r, t);
}

void rekey_on_row(struct rekey *r, struct turn *t, const struct row *row)
{
    if (row->table == TABLE_ID_ROTATION)
        apply_from_rows(r, t, row);
    else if ((row->table == TABLE_ID_MEMBER || row->table == TABLE_ID_ADMISSION) &&
             r->active_rotation > 0 && r->push_at_us == KITH_NEVER)
        schedule_push(r, t); /* the member may have joined behind a partition */
}

void rekey_on_time(struct rekey *r, struct turn *t)
{
    if (t->now_us >= r->switch_at_us)
        switch_keys(r, t);
    if (t->now_us >= r->push_at_us)
        push_to_lagging(r, t);
}

kith_time rekey_deadline(const struct rekey *r)
{
    return kith_time_min(r->switch_at_us, r->push_at_us);
}

/* ---- frames ---- */

static void handle_ring_news(struct rekey *r, struct turn *t, const struct incoming *in)
{
    if (!r->core->is_member ||
        !token_bucket_take(&r->verify_budget, verify_rate, t->now_us, 1, /* reserve_permille= */ 0))
        return;
    int problem = apply_encoded(r, t, in->payload, /* recipient= */ NULL);

    if (problem != 0 && problem != ROTATION_KNOWN)
        refusal_log_record(
            &r->core->refusal_log, t, REFUSAL_PAYLOAD, in->from, "announces new keys that %s",
            problem == PEER_KEYRING_UNDECRYPTABLE ? "this host cannot decrypt"
                                                  : "do not follow from this host's keys");
}

static void handle_get_rotation(const struct rekey *r, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct bytes *names = arena_array(&mem, ROTATION_INFO_PENDING_HOSTS_MAX_ITEMS, sizeof(*names));
    uint32_t n = r->keyring.chain.n;
    struct rotation_info info = {
        .cluster = t->post->cluster,
        .number = n,
        .created_ms = rotation_at(r->keyring.chain, n).created_ms,
        .ring_public = n ? r->keyring.ring.public_key : r->first_ring,
        .pending_hosts = names,
        .seal_to = r->keyring.host_pair.public_key,
        .supported = members_feature_level(r->core->members) >= FEATURE_ROTATION,
        .feature_level = members_feature_level(r->core->members),
    };
    struct buf out = {0};

    for (struct host_iter h = {0}; next_host(&h, r, t);) {
        if (!is_lagging(&h, r, t))
            info.hosts++;
        else if (info.pending_hosts_n < ROTATION_INFO_PENDING_HOSTS_MAX_ITEMS)
            names[info.pending_hosts_n++] = h.member->row->name;
    }
    rotation_info_encode(&out, &info);
    turn_reply(t, in, WIRE_ROTATION_INFO, buf_bytes(&out), /* wait= */ 0);
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* Returns an error message, or NULL if the rotation was applied or is already known. */
static const char *try_put_rotation(struct rekey *r, struct turn *t, const struct incoming *in,
                                    struct arena *mem)
{
    struct put_rotation request;
    struct rotation_notice news;
    struct wire_error err;

    if (put_rotation_decode(&request, in->payload, mem, &err) != 0 ||
        rotation_notice_decode(&news, request.notice, mem, &err) != 0)
        return "the rotation cannot be read";
    if (members_feature_level(r->core->members) < FEATURE_ROTATION)
        return OLDER_HOSTS;
    if (!request.force && news.rotations_n > r->keyring.chain.n && !is_majority_alive(r, t))
        return "this host sees no majority of the hosts, and the others could get different keys: bring them back, or use --force";
    int problem = apply_rotation(r, t, &news, /* recipient= */ NULL, /* in_registry= */ true);

    if (problem == 0)
        publish_rotation(r, t);
    if (problem == PEER_KEYRING_UNDECRYPTABLE)
        return "the new keys were encrypted for another host: run the command again";
    return problem == 0 || problem == ROTATION_KNOWN
               ? NULL
               : "this rotation is not signed with the cluster's latest keys, nor approved by a majority of its hosts";
}

static void handle_put_rotation(struct rekey *r, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct buf out = {0};
    const char *failure = try_put_rotation(r, t, in, &mem);

    done_encode(&out, &(struct done){.text = bytes_str("the cluster has new keys")});
    if (failure)
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", failure);
    else
        turn_reply(t, in, WIRE_DONE, buf_bytes(&out), state_unstored_token(t->state));
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* Only the owner of the daemon's socket gets here, and it can read this host's keys anyway. */
static void handle_approve_recovery(const struct rekey *r, struct turn *t,
                                    const struct incoming *in)
{
    struct approve_recovery request;
    struct wire_error err;

    if (approve_recovery_decode(&request, in->payload, /* mem= */ NULL, &err) != 0) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
        return;
    }
    if (members_feature_level(r->core->members) < FEATURE_RECOVERY) {
        turn_fail(t, in, FAIL_CODE_REJECTED, OLDER_HOSTS);
        return;
    }
    struct arena mem = {0};
    struct buf out = {0};
    struct bytes *names = arena_array(&mem, RECOVERY_INFO_HOSTS_MAX_ITEMS, sizeof(*names));
    struct host_approval approval;
    struct recovery_info info = {
        .cluster = t->post->cluster,
        .rotations = r->keyring.chain.all,
        .rotations_n = r->keyring.chain.n,
        .addon_secret =
            key32_is_zero(&r->keyring.addon_secret) ? r->first_secret : r->keyring.addon_secret,
        .hosts = names,
    };

    for (struct host_iter h = {0};
         info.hosts_n < RECOVERY_INFO_HOSTS_MAX_ITEMS && next_counted_host(&h, r, t);)
        names[info.hosts_n++] = h.member->row->name;
    if (request.rotation.len) {
        approval = rotation_approve(request.rotation, &r->keyring.identity, &mem);
        info.approval = &approval;
        effect_log(t->out, LOG_INFO_, "approved a recovery of the cluster's keys");
    }
    recovery_info_encode(&out, &info);
    turn_reply(t, in, WIRE_RECOVERY_INFO, buf_bytes(&out), /* wait= */ 0);
    keys_wipe(&info, sizeof(info));
    keys_wipe(out.data, out.len);
    buf_deinit(&out);
    arena_deinit(&mem);
}

bool rekey_receive(struct rekey *r, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (kind != WIRE_ROTATION_NOTICE && kind != WIRE_GET_ROTATION && kind != WIRE_PUT_ROTATION &&
        kind != WIRE_APPROVE_RECOVERY)
        return false;
    if (kind == WIRE_ROTATION_NOTICE)
        handle_ring_news(r, t, in);
    else if (r->core->insecure)
        turn_fail(t, in, FAIL_CODE_REJECTED, "this cluster runs with --insecure and has no keys");
    else if (!r->core->is_member)
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host has not joined its cluster yet");
    else if (kind == WIRE_APPROVE_RECOVERY)
        handle_approve_recovery(r, t, in);
    else if (kind == WIRE_GET_ROTATION)
        handle_get_rotation(r, t, in);
    else
        handle_put_rotation(r, t, in);
    return true;
}
