#include "core/control/secrets/sealing.h"

#include <string.h>

/* The limit in proto/secret.toml. Normal operation never reaches it. */
#define GENERATION_MAX ((UINT64_C(1) << 48) - 1)

/* One pass over the pending work. It does the work if `apply` is set, and otherwise only counts it. */
struct sealing_pass {
    const struct context *c;
    struct turn *t;
    bool apply;
    struct sealing_key latest; /* the newest key that this host holds; zero if none */
    struct curve_pair pair;    /* key pair of `latest` */
    uint64_t generation;       /* the highest generation that any host holds */
    bool needs_rotation;       /* a removed host or an earlier issuer holds `latest` */
    bool issuer_holds;         /* an issuer has a box of `latest` */
    uint32_t rank;             /* live holders with a lower id */
    uint32_t pending, budget_used;
};

void sealing_start(struct sealing *s, struct context *c, const struct turn *t,
                   const struct event_start *start)
{
    struct sign_pair identity = {0};

    s->insecure = start->insecure;
    if (!start->insecure)
        memcpy(identity.secret, start->sign_secret, sizeof(identity.secret));
    keys_make_curve_pair(&c->host_key_pair, &identity);
    keys_wipe(&identity, sizeof(identity));
    s->next_pass_us = t->now_us + SEALING_DELAY;
}

static bool has_secrets(const struct state *state)
{
    struct row row = {0};

    return state_walk(state, TABLE_ID_SECRET, &row);
}

void sealing_on_row(struct sealing *s, struct context *c, const struct turn *t,
                    const struct row *row)
{
    if (row->table == TABLE_ID_SECRET || row->table == TABLE_ID_SEALING_KEY)
        c->dirty = true; /* an instance may be waiting for this secret */
    else if (row->table != TABLE_ID_ADMISSION && row->table != TABLE_ID_MEMBER &&
             row->table != TABLE_ID_VERDICT && row->table != TABLE_ID_ROTATED)
        return;
    if (!has_secrets(t->state))
        return;
    s->next_pass_us =
        kith_time_min(s->next_pass_us ? s->next_pass_us : KITH_NEVER, t->now_us + SEALING_DELAY);
    c->deadline_us = kith_time_min(c->deadline_us, s->next_pass_us);
}

/* ---- hosts ---- */

enum holder_status {
    HOLDER_UNKNOWN, /* this host, not a host at all, or its rows have not arrived */
    HOLDER_MEMBER,
    HOLDER_REMOVED,
};

static enum holder_status classify_host(const struct sealing_pass *p, const struct key32 *host,
                                        const struct member **ret)
{
    struct admission_row admission;
    struct arena mem = {0};
    struct wire_error err;
    struct row row;
    bool is_other_host =
        !keys_equal(host, &p->c->host_key_pair.public_key) &&
        state_get_into(p->t->state, TABLE_ID_ADMISSION, bytes_of(host->b, sizeof(host->b)), &row) &&
        admission_row_decode(&admission, row.value, &mem, &err) == 0 &&
        admission.kind == PRINCIPAL_KIND_NODE;

    arena_deinit(&mem);
    if (!is_other_host)
        return HOLDER_UNKNOWN;
    *ret = members_get(p->c->catalog.members, &admission.id);
    if (admission.revoked || (*ret && (*ret)->forgotten))
        return HOLDER_REMOVED;
    return *ret && (*ret)->row ? HOLDER_MEMBER : HOLDER_UNKNOWN;
}

static void find_latest(struct sealing_pass *p)
{
    const struct curve_pair *own = &p->c->host_key_pair;
    struct keyring_box b;
    struct curve_pair pair;

    for (struct row row = {0}; keyring_walk(p->t->state, &row, &b);) {
        if (b.key.generation > p->generation)
            p->generation = b.key.generation;
        if (keys_equal(&b.id.recipient, &own->public_key) &&
            keyring_is_before(&p->latest, &b.key) &&
            keyring_open(&pair, p->t->state, own, &b.id.key)) {
            p->latest = b.key;
            p->pair = pair;
        }
    }
    keys_wipe(&pair, sizeof(pair));
}

static void find_holders(struct sealing_pass *p)
{
    struct keyring_box b;
    const struct member *m;

    for (struct row row = {0}; keyring_walk(p->t->state, &row, &b);) {
        if (!keys_equal(&b.id.key, &p->latest.public_key))
            continue;
        enum holder_status status = classify_host(p, &b.id.recipient, &m);

        p->needs_rotation = p->needs_rotation || status == HOLDER_REMOVED;
        p->rank += status == HOLDER_MEMBER && m->state == MEMBER_STATE_ALIVE &&
                   ulid_compare(&m->id, &p->c->self) < 0;
    }
    for (struct row row = {0}; p->t->ring && keyring_walk_issuers(p->t->state, &row, &b);) {
        if (!keys_equal(&b.id.key, &p->latest.public_key))
            continue;
        p->issuer_holds = true;
        p->needs_rotation = p->needs_rotation || b.key.generation < p->t->ring->rotations;
    }
}

static struct sealing_pass begin_pass(const struct context *c, struct turn *t)
{
    struct sealing_pass p = {.c = c, .t = t};

    find_latest(&p);
    find_holders(&p);
    return p;
}

/* ---- boxes ---- */

/* Returns true if one unit of work may be done now. Otherwise counts it as pending. */
static bool try_spend_budget(struct sealing_pass *p)
{
    if (p->apply && p->budget_used++ < SEALING_BOXES_PER_STEP)
        return true;
    p->pending++;
    return false;
}

static int put_box(const struct sealing_pass *p, enum keyring_holder holder,
                   const struct curve_pair *key, uint64_t generation, const struct key32 *to)
{
    struct keyring_box_id id = {(uint8_t)holder, key->public_key, *to};
    int64_t expires_ms =
        holder != KEYRING_LATER_KEY ? 0 : (p->t->wall_us + SEALING_RETIRED_TTL) / KITH_MS;
    uint8_t box[SEALED_KEY_BYTES];
    struct buf value = {0};

    if (!sealed_key_make(box, &key->secret, to, &p->c->host_key_pair.secret))
        return STATE_BAD;
    sealing_key_row_encode(&value,
                           &(struct sealing_key_row){bytes_of(box, sizeof(box)), generation});
    int r = state_put(p->t->state, TABLE_ID_SEALING_KEY, keyring_row_key(&id), buf_bytes(&value),
                      /* major= */ 0, expires_ms);

    buf_deinit(&value);
    return r;
}

/* The state machine has no cryptographic randomness, so the key is derived from this host's secret and a unique id. */
static int make_key(struct sealing_pass *p)
{
    const struct curve_pair *own = &p->c->host_key_pair;
    struct ulid nonce = turn_ulid(p->t);
    struct curve_pair pair;
    struct key32 secret;

    if (p->generation >= GENERATION_MAX)
        return STATE_BAD;
    keys_mac(&secret, bytes_of(own->secret.b, sizeof(own->secret.b)), "kith sealing key",
             ulid_bytes(&nonce));
    keys_curve_pair_from_secret(&pair, &secret);
    int r = put_box(p, KEYRING_HOST, &pair, p->generation + 1, &own->public_key);

    if (r == 0) {
        p->latest = (struct sealing_key){++p->generation, pair.public_key};
        p->pair = pair;
        p->needs_rotation = p->issuer_holds = false;
    }
    keys_wipe(&secret, sizeof(secret));
    keys_wipe(&pair, sizeof(pair));
    return r;
}

/* Replaces this host's boxes of earlier keys with boxes sealed to a later key. Each host does this for its own
 * boxes. */
static void retire_own_boxes(const struct sealing_pass *p)
{
    const struct curve_pair *own = &p->c->host_key_pair;
    struct state *state = p->t->state;
    struct keyring_box b;
    struct curve_pair old;

    for (struct row row = {0}; keyring_walk(state, &row, &b);) {
        if (!keys_equal(&b.id.recipient, &own->public_key) ||
            !keyring_is_before(&b.key, &p->latest))
            continue;
        if (keyring_open_retired(&old, state, own, &b.id.key) ||
            (keyring_open(&old, state, own, &b.id.key) &&
             put_box(p, KEYRING_LATER_KEY, &old, b.key.generation, &p->latest.public_key) == 0))
            (void)state_delete(state, TABLE_ID_SEALING_KEY, keyring_row_key(&b.id),
                               /* major= */ 0);
    }
    keys_wipe(&old, sizeof(old));
}

static void seal_to_issuer(struct sealing_pass *p)
{
    const struct ring_keys *ring = p->t->ring;
    struct key32 issuer;

    /* The conversion fails in a cluster without keys. */
    if (ring && !p->issuer_holds &&
        keys_curve_public(&issuer, ring->rotations ? &ring->latest_issuer : &ring->issuer) == 0 &&
        try_spend_budget(p))
        p->pending += put_box(p, KEYRING_ISSUER, &p->pair, ring->rotations, &issuer) != 0;
}

/* The issuer opens retired keys through the latest one. */
static void delete_retired_issuer_boxes(struct sealing_pass *p)
{
    struct keyring_box b;
    struct curve_pair old;

    for (struct row row = {0}; p->issuer_holds && keyring_walk_issuers(p->t->state, &row, &b);) {
        if (keyring_open_retired(&old, p->t->state, &p->c->host_key_pair, &b.id.key) &&
            try_spend_budget(p))
            p->pending += state_delete(p->t->state, TABLE_ID_SEALING_KEY, keyring_row_key(&b.id),
                                       /* major= */ 0) != 0;
    }
    keys_wipe(&old, sizeof(old));
}

static void distribute_key(struct sealing_pass *p)
{
    const struct member *m;
    struct key32 host;

    seal_to_issuer(p);
    for (struct row row = {0}; state_walk(p->t->state, TABLE_ID_ADMISSION, &row);) {
        memcpy(host.b, row.key.data, sizeof(host.b));
        if (!keyring_is_held(p->t->state, &p->latest.public_key, &host) &&
            classify_host(p, &host, &m) == HOLDER_MEMBER && try_spend_budget(p))
            p->pending += put_box(p, KEYRING_HOST, &p->pair, p->latest.generation, &host) != 0;
    }
}

/* Deletes the boxes of removed hosts, but only for retired keys that this host can open. A box of a later key shows
 * its holders that they must rotate it, and a box of a key created during a partition may be the last copy. */
static void delete_revoked_boxes(struct sealing_pass *p)
{
    const struct member *m;
    struct keyring_box b;
    struct curve_pair old;

    for (struct row row = {0}; keyring_walk(p->t->state, &row, &b);) {
        if (keyring_is_before(&b.key, &p->latest) &&
            classify_host(p, &b.id.recipient, &m) == HOLDER_REMOVED &&
            keyring_open(&old, p->t->state, &p->c->host_key_pair, &b.id.key) && try_spend_budget(p))
            p->pending += state_delete(p->t->state, TABLE_ID_SEALING_KEY, keyring_row_key(&b.id),
                                       /* major= */ 0) != 0;
    }
    keys_wipe(&old, sizeof(old));
}

/* ---- secrets ---- */

static int put_secret(const struct sealing_pass *p, struct bytes name, struct secret_row secret,
                      const struct key32 *value_key, uint64_t major)
{
    uint8_t box[SEALED_KEY_BYTES];
    struct buf value = {0};

    if (!sealed_key_make(box, value_key, &p->latest.public_key, &p->c->host_key_pair.secret))
        return STATE_BAD;
    secret.key = bytes_of(box, sizeof(box));
    secret.sealed_to = p->latest.public_key;
    secret.generation = p->latest.generation;
    secret_row_encode(&value, &secret);
    int r = state_put(p->t->state, TABLE_ID_SECRET, name, buf_bytes(&value), major,
                      /* expires_ms= */ 0);

    buf_deinit(&value);
    return r;
}

static void reseal_secrets(struct sealing_pass *p)
{
    struct secret_row secret;
    struct key32 key;

    for (struct row row = {0}; !p->pending && state_walk(p->t->state, TABLE_ID_SECRET, &row);) {
        if (keyring_read_secret(&secret, p->t->state, row.key) &&
            keyring_is_before(&(struct sealing_key){secret.generation, secret.sealed_to},
                              &p->latest) &&
            keyring_open_value_key(&key, p->t->state, &p->c->host_key_pair, &secret) &&
            try_spend_budget(p))
            p->pending += put_secret(p, row.key, secret, &key, row.version.major) != 0;
    }
    keys_wipe(&key, sizeof(key));
}

/* Secrets are resealed last, once every member holds the new key. */
static void run_pass(struct sealing_pass *p, bool apply)
{
    p->apply = apply;
    p->pending = 0;
    if (p->needs_rotation && (!apply || make_key(p) != 0)) {
        p->pending++;
        return;
    }
    distribute_key(p);
    delete_revoked_boxes(p);
    delete_retired_issuer_boxes(p);
    reseal_secrets(p);
}

/* Returns the time of the next pass, or 0 to wait for a change. */
static kith_time reconcile_keys(struct sealing *s, struct sealing_pass *p)
{
    kith_time now_us = p->t->now_us;

    retire_own_boxes(p);
    run_pass(p, /* apply= */ false);
    if (p->pending && !s->pending_since_us)
        s->pending_since_us = now_us;
    kith_time takeover_us = s->pending_since_us + (kith_time)p->rank * SEALING_TAKEOVER;

    if (p->pending && now_us < takeover_us)
        return takeover_us;
    if (p->pending) {
        run_pass(p, /* apply= */ true);
        retire_own_boxes(p);
    }
    if (p->pending) /* any row written above triggers an earlier pass */
        return now_us + SEALING_TAKEOVER;
    s->pending_since_us = 0;
    return 0;
}

kith_time sealing_reconcile(struct sealing *s, const struct context *c, struct turn *t)
{
    if (s->next_pass_us && !has_secrets(t->state))
        s->next_pass_us = s->pending_since_us = 0;
    if (s->next_pass_us && t->now_us >= s->next_pass_us) {
        struct sealing_pass p = begin_pass(c, t);

        s->next_pass_us = p.latest.generation ? reconcile_keys(s, &p) : 0;
        keys_wipe(&p.pair, sizeof(p.pair));
    }
    return s->next_pass_us ? s->next_pass_us : KITH_NEVER;
}

/* A version above the stored one. It follows the wall clock, so that it also beats earlier writes across a
 * partition. */
static uint64_t next_major(const struct turn *t, struct bytes name)
{
    uint64_t stored = state_major(t->state, TABLE_ID_SECRET, name);
    uint64_t now_ms = (uint64_t)(t->wall_us / KITH_MS);

    return now_ms > stored ? now_ms : stored + 1;
}

int sealing_put(const struct context *c, struct turn *t, struct bytes name,
                struct secret_row secret, const struct key32 *value_key)
{
    struct sealing_pass p = begin_pass(c, t);
    int r = !p.latest.generation || p.needs_rotation ? make_key(&p) : 0;

    if (r == 0) {
        p.apply = true;
        distribute_key(&p);
        retire_own_boxes(&p);
        r = put_secret(&p, name, secret, value_key, next_major(t, name));
    }
    keys_wipe(&p.pair, sizeof(p.pair));
    return r;
}

const char *sealing_open(struct bytes *ret, const struct context *c, const struct state *state,
                         struct bytes name, struct arena *mem)
{
    struct secret_row secret;
    struct key32 key;

    if (!keyring_read_secret(&secret, state, name))
        return "is not set";
    if (!keyring_open_value_key(&key, state, &c->host_key_pair, &secret))
        return "is not sealed to this host yet: a host that holds it has to be up, or it has to be "
               "set again";
    bool opens = sealed_value_open(ret, name, secret.value, &key, mem);

    keys_wipe(&key, sizeof(key));
    return opens && ret->len <= SEALED_VALUE_MAX ? NULL : "is damaged and has to be set again";
}

int sealing_delete(struct turn *t, struct bytes name)
{
    return state_delete(t->state, TABLE_ID_SECRET, name, next_major(t, name));
}
