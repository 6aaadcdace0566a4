#include "core/gossip/membership/rekey.h"

#include "lib/base/mem.h"
#include "lib/base/token_bucket.h"

#define NEWS_KEY   "news"         /* key in TABLE_ID_ROTATION */
#define BOXES_LAST KITH_HOUR      /* far longer than a row takes to reach a live member */
#define COMPANY    (3 * KITH_SEC) /* a peer that has received nothing for this long is isolated */

/* Any sender may deliver a ring_news, and each one costs a signature check. */
static const struct token_rate checks_rate = {20, 40};

struct rekey {
    struct core *core;
    struct rotated known;
    struct key32 first_issuer, first_ring; /* the original public keys */
    uint32_t served;                       /* number of the rotation whose key the sockets use */
    kith_time switch_us, knock_us;
    struct token_bucket checks;
};

struct rekey *rekey_new(struct core *core)
{
    struct rekey *r = mem_alloc(sizeof(*r));

    r->core = core;
    r->switch_us = r->knock_us = KITH_NEVER;
    return r;
}

void rekey_free(struct rekey *r)
{
    rotated_deinit(&r->known);
    mem_free(r);
}

void rekey_start(struct rekey *r, const struct event_start *start)
{
    rotated_start(&r->known, start);
}

void rekey_trust(struct rekey *r, const struct key32 *issuer)
{
    r->first_issuer = *issuer;
}

const struct rotated *rekey_known(const struct rekey *r)
{
    return &r->known;
}

/* ---- rotation numbers of the members ---- */

static uint32_t number_of(const struct turn *t, const struct ulid *node)
{
    struct rotated_row says = {0};
    struct arena mem = {0};
    struct wire_error err;
    struct row row;

    if (state_look(t->state, TABLE_ID_ROTATED, ulid_bytes(node), &row))
        (void)rotated_row_decode(&says, row.value, &mem, &err);
    arena_deinit(&mem);
    return says.number;
}

static void say_number(const struct rekey *r, struct turn *t)
{
    struct buf value = {0};

    if (number_of(t, &r->core->self) == r->served)
        return;
    rotated_row_encode(&value, &(struct rotated_row){r->served});
    (void)state_put(t->state, TABLE_ID_ROTATED, ulid_bytes(&r->core->self), buf_bytes(&value),
                    /* major= */ 0, /* expires_ms= */ 0);
    buf_deinit(&value);
}

/* An iterator over the members that may have the ring's secret, including this peer. */
struct host {
    struct row row; /* cursor; zeroed at the start */
    struct key32 key;
    const struct member *member;
};

static bool next_host(struct host *h, const struct rekey *r, const struct turn *t)
{
    struct admission_row admission;

    while (rotated_walk_hosts(t->state, &h->row, &h->key, &admission)) {
        h->member = members_get(r->core->members, &admission.id);
        if (h->member && h->member->row && !h->member->forgotten && !admission.revoked &&
            !rotated_excludes(&r->known, &h->key))
            return true;
    }
    return false;
}

static bool is_behind(const struct host *h, const struct rekey *r, const struct turn *t)
{
    return number_of(t, &h->member->id) < r->known.chain.n;
}

/* ---- switching keys ---- */

static void serve(struct turn *t, const struct curve_pair *ring, uint64_t wait)
{
    struct effect effect = {.kind = EFFECT_RING, .wait = wait};

    effect.ring = (struct effect_ring){ring->public_key, ring->secret};
    effects_add(t->out, &effect);
}

/* Adds jitter, so that the peers do not all push at the same time. */
static void knock_later(struct rekey *r, struct turn *t)
{
    kith_time every_us = REKEY_KNOCK * (kith_time)((members_alive(r->core->members) + 3) / 4);

    r->knock_us = t->now_us + REKEY_KNOCK / 2 + rng_between(t->rng, 0, every_us);
}

void rekey_enter(struct rekey *r, struct turn *t, const struct curve_pair *first, uint64_t wait)
{
    struct curve_pair derived;

    r->first_ring = first->public_key;
    r->served = r->known.chain.n;
    serve(t, r->served ? &r->known.ring : first, wait);
    if (!r->served)
        return;
    /* A token issued after a rotation carries the latest public key, which was stored as is. Derive the original one
     * from the secret. */
    keys_curve_pair_from_secret(&derived, &first->secret);
    r->first_ring = derived.public_key;
    keys_wipe(&derived, sizeof(derived));
    r->knock_us = t->now_us;
}

static void change_over(struct rekey *r, struct turn *t)
{
    r->switch_us = KITH_NEVER;
    r->served = r->known.chain.n;
    serve(t, &r->known.ring, state_unstored(t->state));
    say_number(r, t);
    knock_later(r, t);
    effect_log(t->out, LOG_INFO_,
               "the cluster's keys were rotated: this host has those of rotation %u",
               (unsigned)r->served);
}

/* ---- applying a rotation ---- */

static void put_row(const struct rekey *r, struct turn *t, struct bytes key, struct buf *value)
{
    (void)state_put(t->state, TABLE_ID_ROTATION, key, buf_bytes(value), r->known.chain.n,
                    (t->wall_us + BOXES_LAST) / KITH_MS);
    buf_reset(value);
}

/* If a row cannot be written or does not arrive, a direct push delivers the rotation a few seconds later. */
static void publish(const struct rekey *r, struct turn *t)
{
    const struct key32 *secret = &r->known.ring.secret;
    uint8_t box[SEALED_KEY_BYTES];
    struct buf value = {0};

    for (struct host h = {0}; next_host(&h, r, t);) {
        if (h.member->state != MEMBER_STATE_ALIVE || !sealed_key(box, secret, &h.key, secret))
            continue;
        ring_box_row_encode(&value, &(struct ring_box_row){bytes_of(box, sizeof(box))});
        put_row(r, t, bytes_of(h.key.b, sizeof(h.key.b)), &value);
    }
    if (rotated_tell(&value, &r->known, t->state, /* host= */ NULL))
        put_row(r, t, bytes_str(NEWS_KEY), &value);
    buf_deinit(&value);
}

static bool has_company(const struct rekey *r, const struct turn *t)
{
    return r->core->counts.probes_answered > 0 && t->now_us < r->core->heard_us + COMPANY;
}

/* `in_registry`: the other members get the rotation from the registry, so it need not be published here. Returns the
 * result of rotated_apply(). */
static int learn(struct rekey *r, struct turn *t, const struct ring_news *news,
                 const struct curve_pair *with, bool spread)
{
    int problem = rotated_learn(&r->known, t, news, &r->first_issuer, with ? with : &r->known.own);

    if (problem != 0 || !r->core->member)
        return problem;
    bool together = spread || has_company(r, t);

    if (together && !spread)
        publish(r, t);
    r->switch_us = t->now_us + (together ? REKEY_DELAY : 0);
    return 0;
}

static int learn_encoded(struct rekey *r, struct turn *t, struct bytes encoded,
                         const struct curve_pair *with)
{
    struct arena mem = {0};
    struct wire_error err;
    struct ring_news news;
    int problem = r->core->insecure || ring_news_decode(&news, encoded, &mem, &err) != 0
                      ? ROTATION_FORGED
                      : learn(r, t, &news, with, /* spread= */ false);

    arena_deinit(&mem);
    return problem;
}

void rekey_hear(struct rekey *r, struct turn *t, struct bytes news, const struct curve_pair *with)
{
    if (news.len > 0)
        (void)learn_encoded(r, t, news, with);
}

static void learn_by_rows(struct rekey *r, struct turn *t, const struct row *row)
{
    struct bytes own = bytes_of(r->known.own.public_key.b, sizeof(r->known.own.public_key.b));
    struct arena mem = {0};
    struct wire_error err;
    struct ring_news news;
    struct ring_box_row box;
    struct row news_row, box_row;

    if (row->version.major <= r->known.chain.n || r->core->insecure ||
        !(bytes_equal(row->key, own) || bytes_equal_str(row->key, NEWS_KEY)))
        return;
    if (state_look(t->state, TABLE_ID_ROTATION, bytes_str(NEWS_KEY), &news_row) &&
        state_look(t->state, TABLE_ID_ROTATION, own, &box_row) &&
        ring_news_decode(&news, news_row.value, &mem, &err) == 0 &&
        ring_box_row_decode(&box, box_row.value, &mem, &err) == 0) {
        news.box = box.box;
        (void)learn(r, t, &news, /* with= */ NULL, /* spread= */ true);
    }
    arena_deinit(&mem);
}

/* ---- pushing to lagging members ---- */

/* The member's row may be stale, so half of the attempts use a random key among those that it could have by now. */
static void knock_at(const struct rekey *r, struct turn *t, const struct host *h)
{
    uint32_t told = number_of(t, &h->member->id), left = r->known.chain.n - told;
    uint32_t number = rng_below(t->rng, 2) ? told : told + (uint32_t)rng_below(t->rng, left);
    struct key32 key = number ? rotation_at(r->known.chain, number).ring_public : r->first_ring;
    struct bytes uri = member_uri(h->member, ADDR_ROLE_PROBE);
    struct buf news = {0};

    if (uri.len > 0 && rotated_tell(&news, &r->known, t->state, &h->key))
        post_send_remote(t->post, t->out, uri, &key, WIRE_RING_NEWS, buf_bytes(&news));
    buf_deinit(&news);
}

/* Picks the lagging members by reservoir sampling (Vitter, 1985). */
static void knock(struct rekey *r, struct turn *t)
{
    struct host drawn[REKEY_KNOCKS];
    uint32_t behind = 0;

    say_number(r, t);
    for (struct host h = {0}; next_host(&h, r, t);) {
        if (!is_behind(&h, r, t) || ulid_equal(&h.member->id, &r->core->self))
            continue;
        uint64_t place = behind < REKEY_KNOCKS ? behind : rng_below(t->rng, behind + 1);

        if (place < REKEY_KNOCKS)
            drawn[place] = h;
        behind++;
    }
    for (uint32_t i = 0; i < behind && i < REKEY_KNOCKS; i++)
        knock_at(r, t, &drawn[i]);
    r->knock_us = KITH_NEVER;
    if (behind > 0)
        knock_later(r, t);
}

void rekey_row(struct rekey *r, struct turn *t, const struct row *row)
{
    if (row->table == TABLE_ID_ROTATION)
        learn_by_rows(r, t, row);
    else if ((row->table == TABLE_ID_MEMBER || row->table == TABLE_ID_ADMISSION) && r->served > 0 &&
             r->knock_us == KITH_NEVER)
        knock_later(r, t); /* the member may have joined behind a partition */
}

void rekey_time(struct rekey *r, struct turn *t)
{
    if (t->now_us >= r->switch_us)
        change_over(r, t);
    if (t->now_us >= r->knock_us)
        knock(r, t);
}

kith_time rekey_deadline(const struct rekey *r)
{
    return kith_time_min(r->switch_us, r->knock_us);
}

/* ---- frames ---- */

static void take_news(struct rekey *r, struct turn *t, const struct incoming *in)
{
    if (!r->core->member ||
        !token_bucket_take(&r->checks, checks_rate, t->now_us, 1, /* reserve_permille= */ 0))
        return;
    int problem = learn_encoded(r, t, in->payload, /* with= */ NULL);

    if (problem != 0 && problem != ROTATION_KNOWN)
        refusal_log_refuse(&r->core->refusal_log, t, REFUSAL_PAYLOAD, in->from,
                           "announces new keys that %s",
                           problem == ROTATED_SEALED ? "this host cannot decrypt"
                                                     : "do not follow from this host's keys");
}

static void answer(const struct rekey *r, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct bytes *names = arena_array(&mem, ROTATION_INFO_BEHIND_MAX_ITEMS, sizeof(*names));
    uint32_t n = r->known.chain.n;
    struct rotation_info says = {
        .cluster = t->post->cluster,
        .number = n,
        .made_ms = rotation_at(r->known.chain, n).made_ms,
        .ring_public = n ? r->known.ring.public_key : r->first_ring,
        .behind = names,
        .seal_to = r->known.own.public_key,
        .may = members_feature(r->core->members) >= FEATURE_ROTATION,
    };
    struct buf out = {0};

    for (struct host h = {0}; next_host(&h, r, t);) {
        if (!is_behind(&h, r, t))
            says.hosts++;
        else if (says.behind_n < ROTATION_INFO_BEHIND_MAX_ITEMS)
            names[says.behind_n++] = h.member->row->name;
    }
    rotation_info_encode(&out, &says);
    turn_reply(t, in, WIRE_ROTATION_INFO, buf_bytes(&out), /* wait= */ 0);
    buf_deinit(&out);
    arena_deinit(&mem);
}

/* Returns an error message, or NULL if the rotation was applied or is already known. */
static const char *put(struct rekey *r, struct turn *t, const struct incoming *in,
                       struct arena *mem)
{
    struct put_rotation request;
    struct ring_news news;
    struct wire_error err;

    if (put_rotation_decode(&request, in->payload, mem, &err) != 0 ||
        ring_news_decode(&news, request.news, mem, &err) != 0)
        return "the rotation cannot be read";
    if (members_feature(r->core->members) < FEATURE_ROTATION)
        return "hosts with an earlier version of Kith would be locked out: upgrade them first";
    int problem = learn(r, t, &news, /* with= */ NULL, /* spread= */ true);

    if (problem == 0)
        publish(r, t);
    if (problem == ROTATED_SEALED)
        return "the new keys were encrypted for another host: run the command again";
    return problem == 0 || problem == ROTATION_KNOWN
               ? NULL
               : "this rotation is not signed with the cluster's latest keys";
}

static void take_request(struct rekey *r, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct buf out = {0};
    const char *wrong = put(r, t, in, &mem);

    done_encode(&out, &(struct done){.text = bytes_str("the cluster has new keys")});
    if (wrong)
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", wrong);
    else
        turn_reply(t, in, WIRE_DONE, buf_bytes(&out), state_unstored(t->state));
    buf_deinit(&out);
    arena_deinit(&mem);
}

bool rekey_receive(struct rekey *r, struct turn *t, const struct incoming *in)
{
    uint32_t kind = in->envelope->kind;

    if (kind != WIRE_RING_NEWS && kind != WIRE_GET_ROTATION && kind != WIRE_PUT_ROTATION)
        return false;
    if (kind == WIRE_RING_NEWS)
        take_news(r, t, in);
    else if (r->core->insecure)
        turn_fail(t, in, FAIL_CODE_REJECTED, "this cluster runs with --insecure and has no keys");
    else if (!r->core->member)
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host has not joined its cluster yet");
    else if (kind == WIRE_GET_ROTATION)
        answer(r, t, in);
    else
        take_request(r, t, in);
    return true;
}
