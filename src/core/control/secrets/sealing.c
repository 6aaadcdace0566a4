#include "core/control/secrets/sealing.h"

#include <string.h>

#define GENERATION_MAX                                                                             \
    ((UINT64_C(1) << 48) -                                                                         \
     1) /* The limit in proto/secret.toml. Normal operation never reaches it. */

/* One pass over the pending work. It does the work if `apply` is set, and otherwise only counts it. */
struct pass {
    const struct context *c;
    struct turn *t;
    bool acts;
    struct sealing_key latest; /* the newest key that this host holds; zero if none */
    struct curve_pair pair;    /* key pair of `latest` */
    uint64_t generation;       /* the highest generation that any host holds */
    bool exposed;              /* a revoked or forgotten host holds `latest` */
    uint32_t rank;             /* live holders with a lower id */
    uint32_t undone, boxes;
};

void sealing_start(struct sealing *s, struct context *c, const struct turn *t,
                   const struct event_start *start)
{
    struct sign_pair identity = {0};

    s->insecure = start->insecure;
    if (!start->insecure)
        memcpy(identity.secret, start->sign_secret, sizeof(identity.secret));
    keys_curve_pair(&c->own_key, &identity);
    keys_wipe(&identity, sizeof(identity));
    s->at_us = t->now_us + SEALING_DELAY;
}

static bool any_secret(const struct state *state)
{
    struct row row = {0};

    return state_walk(state, TABLE_ID_SECRET, &row);
}

void sealing_row(struct sealing *s, struct context *c, const struct turn *t, const struct row *row)
{
    if (row->table == TABLE_ID_SECRET || row->table == TABLE_ID_SEALING_KEY)
        c->dirty = true; /* an instance may be waiting for this secret */
    else if (row->table != TABLE_ID_ADMISSION && row->table != TABLE_ID_MEMBER &&
             row->table != TABLE_ID_VERDICT)
        return;
    if (!any_secret(t->state))
        return;
    s->at_us = kith_time_min(s->at_us ? s->at_us : KITH_NEVER, t->now_us + SEALING_DELAY);
    c->deadline_us = kith_time_min(c->deadline_us, s->at_us);
}

/* ---- hosts ---- */

enum standing {
    STANDING_NONE, /* this host, not a host at all, or its rows have not arrived */
    STANDING_MEMBER,
    STANDING_GONE,
};

static enum standing standing_of(const struct pass *p, const struct key32 *host,
                                 const struct member **ret)
{
    struct admission_row admission;
    struct arena mem = {0};
    struct wire_error err;
    struct row row;
    bool known =
        !keys_equal(host, &p->c->own_key.public_key) &&
        state_look(p->t->state, TABLE_ID_ADMISSION, bytes_of(host->b, sizeof(host->b)), &row) &&
        admission_row_decode(&admission, row.value, &mem, &err) == 0 &&
        admission.kind == PRINCIPAL_KIND_NODE;

    arena_deinit(&mem);
    if (!known)
        return STANDING_NONE;
    *ret = members_get(p->c->catalog.members, &admission.id);
    if (admission.revoked || (*ret && (*ret)->forgotten))
        return STANDING_GONE;
    return *ret && (*ret)->row ? STANDING_MEMBER : STANDING_NONE;
}

static void find_latest(struct pass *p)
{
    const struct curve_pair *own = &p->c->own_key;
    struct keyring_box b;
    struct curve_pair pair;

    for (struct row row = {0}; keyring_walk(p->t->state, &row, &b);) {
        if (b.of.generation > p->generation)
            p->generation = b.of.generation;
        if (keys_equal(&b.place.to, &own->public_key) && keyring_is_before(&p->latest, &b.of) &&
            keyring_open(&pair, p->t->state, own, &b.place.key)) {
            p->latest = b.of;
            p->pair = pair;
        }
    }
    keys_wipe(&pair, sizeof(pair));
}

static void find_holders(struct pass *p)
{
    struct keyring_box b;
    const struct member *m;

    for (struct row row = {0}; keyring_walk(p->t->state, &row, &b);) {
        if (!keys_equal(&b.place.key, &p->latest.public_key))
            continue;
        enum standing is = standing_of(p, &b.place.to, &m);

        p->exposed = p->exposed || is == STANDING_GONE;
        p->rank += is == STANDING_MEMBER && m->state == MEMBER_STATE_ALIVE &&
                   ulid_compare(&m->id, &p->c->self) < 0;
    }
}

static struct pass begin(const struct context *c, struct turn *t)
{
    struct pass p = {.c = c, .t = t};

    find_latest(&p);
    find_holders(&p);
    return p;
}

/* ---- boxes ---- */

/* Returns true if one unit of work may be done now. Otherwise counts it as pending. */
static bool takes_on(struct pass *p)
{
    if (p->acts && p->boxes++ < SEALING_BOXES)
        return true;
    p->undone++;
    return false;
}

static int put_box(const struct pass *p, enum keyring_holder holder, const struct curve_pair *key,
                   uint64_t generation, const struct key32 *to)
{
    struct keyring_place place = {(uint8_t)holder, key->public_key, *to};
    int64_t expires_ms = holder == KEYRING_HOST ? 0 : (p->t->wall_us + SEALING_RETIRED) / KITH_MS;
    uint8_t box[SEALED_KEY_BYTES];
    struct buf value = {0};

    if (!sealed_key(box, &key->secret, to, &p->c->own_key.secret))
        return STATE_BAD;
    sealing_key_row_encode(&value,
                           &(struct sealing_key_row){bytes_of(box, sizeof(box)), generation});
    int r = state_put(p->t->state, TABLE_ID_SEALING_KEY, keyring_row_key(&place), buf_bytes(&value),
                      /* major= */ 0, expires_ms);

    buf_deinit(&value);
    return r;
}

/* The state machine has no cryptographic randomness, so the key is derived from this host's secret and a unique id. */
static int make_key(struct pass *p)
{
    const struct curve_pair *own = &p->c->own_key;
    struct ulid once = turn_ulid(p->t);
    struct curve_pair pair;
    struct key32 secret;

    if (p->generation >= GENERATION_MAX)
        return STATE_BAD;
    keys_mac(&secret, bytes_of(own->secret.b, sizeof(own->secret.b)), "kith sealing key",
             ulid_bytes(&once));
    keys_curve_pair_from_secret(&pair, &secret);
    int r = put_box(p, KEYRING_HOST, &pair, p->generation + 1, &own->public_key);

    if (r == 0) {
        p->latest = (struct sealing_key){++p->generation, pair.public_key};
        p->pair = pair;
        p->exposed = false;
    }
    keys_wipe(&secret, sizeof(secret));
    keys_wipe(&pair, sizeof(pair));
    return r;
}

/* Replaces this host's boxes of earlier keys with boxes sealed to a later key. Each host does this for its own
 * boxes. */
static void retire_own(const struct pass *p)
{
    const struct curve_pair *own = &p->c->own_key;
    struct state *state = p->t->state;
    struct keyring_box b;
    struct curve_pair old;

    for (struct row row = {0}; keyring_walk(state, &row, &b);) {
        if (!keys_equal(&b.place.to, &own->public_key) || !keyring_is_before(&b.of, &p->latest))
            continue;
        if (keyring_open_retired(&old, state, own, &b.place.key) ||
            (keyring_open(&old, state, own, &b.place.key) &&
             put_box(p, KEYRING_LATER_KEY, &old, b.of.generation, &p->latest.public_key) == 0))
            (void)state_delete(state, TABLE_ID_SEALING_KEY, keyring_row_key(&b.place),
                               /* major= */ 0);
    }
    keys_wipe(&old, sizeof(old));
}

static void give_to_members(struct pass *p)
{
    const struct member *m;
    struct key32 host;

    for (struct row row = {0}; state_walk(p->t->state, TABLE_ID_ADMISSION, &row);) {
        memcpy(host.b, row.key.data, sizeof(host.b));
        if (!keyring_is_held(p->t->state, &p->latest.public_key, &host) &&
            standing_of(p, &host, &m) == STANDING_MEMBER && takes_on(p))
            p->undone += put_box(p, KEYRING_HOST, &p->pair, p->latest.generation, &host) != 0;
    }
}

/* Deletes the boxes of removed hosts, but only for retired keys that this host can open. A box of a later key shows
 * its holders that they must rotate it, and a box of a key created during a partition may be the last copy. */
static void take_from_gone(struct pass *p)
{
    const struct member *m;
    struct keyring_box b;
    struct curve_pair old;

    for (struct row row = {0}; keyring_walk(p->t->state, &row, &b);) {
        if (keyring_is_before(&b.of, &p->latest) &&
            standing_of(p, &b.place.to, &m) == STANDING_GONE &&
            keyring_open(&old, p->t->state, &p->c->own_key, &b.place.key) && takes_on(p))
            p->undone += state_delete(p->t->state, TABLE_ID_SEALING_KEY, keyring_row_key(&b.place),
                                      /* major= */ 0) != 0;
    }
    keys_wipe(&old, sizeof(old));
}

/* ---- secrets ---- */

static int put_secret(const struct pass *p, struct bytes name, struct secret_row secret,
                      const struct key32 *value_key, uint64_t major)
{
    uint8_t box[SEALED_KEY_BYTES];
    struct buf value = {0};

    if (!sealed_key(box, value_key, &p->latest.public_key, &p->c->own_key.secret))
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

static void seal_again(struct pass *p)
{
    struct secret_row secret;
    struct key32 key;

    for (struct row row = {0}; !p->undone && state_walk(p->t->state, TABLE_ID_SECRET, &row);) {
        if (keyring_secret(&secret, p->t->state, row.key) &&
            keyring_is_before(&(struct sealing_key){secret.generation, secret.sealed_to},
                              &p->latest) &&
            keyring_value_key(&key, p->t->state, &p->c->own_key, &secret) && takes_on(p))
            p->undone += put_secret(p, row.key, secret, &key, row.version.major) != 0;
    }
    keys_wipe(&key, sizeof(key));
}

/* Secrets are resealed last, once every member holds the new key. */
static void go_through(struct pass *p, bool acts)
{
    p->acts = acts;
    p->undone = 0;
    if (p->exposed && (!acts || make_key(p) != 0)) {
        p->undone++;
        return;
    }
    give_to_members(p);
    take_from_gone(p);
    seal_again(p);
}

/* Returns the time of the next pass, or 0 to wait for a change. */
static kith_time look(struct sealing *s, struct pass *p)
{
    kith_time now_us = p->t->now_us;

    retire_own(p);
    go_through(p, /* acts= */ false);
    if (p->undone && !s->since_us)
        s->since_us = now_us;
    kith_time turn_us = s->since_us + (kith_time)p->rank * SEALING_TURN;

    if (p->undone && now_us < turn_us)
        return turn_us;
    if (p->undone) {
        go_through(p, /* acts= */ true);
        retire_own(p);
    }
    if (p->undone) /* any row written above triggers an earlier pass */
        return now_us + SEALING_TURN;
    s->since_us = 0;
    return 0;
}

kith_time sealing_settle(struct sealing *s, const struct context *c, struct turn *t)
{
    if (s->at_us && !any_secret(t->state))
        s->at_us = s->since_us = 0;
    if (s->at_us && t->now_us >= s->at_us) {
        struct pass p = begin(c, t);

        s->at_us = p.latest.generation ? look(s, &p) : 0;
        keys_wipe(&p.pair, sizeof(p.pair));
    }
    return s->at_us ? s->at_us : KITH_NEVER;
}

/* A version above the stored one. It follows the wall clock, so that it also beats earlier writes across a
 * partition. */
static uint64_t next_major(const struct turn *t, struct bytes name)
{
    uint64_t held = state_major(t->state, TABLE_ID_SECRET, name);
    uint64_t now_ms = (uint64_t)(t->wall_us / KITH_MS);

    return now_ms > held ? now_ms : held + 1;
}

int sealing_put(const struct context *c, struct turn *t, struct bytes name,
                struct secret_row secret, const struct key32 *value_key)
{
    struct pass p = begin(c, t);
    int r = !p.latest.generation || p.exposed ? make_key(&p) : 0;

    if (r == 0) {
        p.acts = true;
        give_to_members(&p);
        retire_own(&p);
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

    if (!keyring_secret(&secret, state, name))
        return "is not set";
    if (!keyring_value_key(&key, state, &c->own_key, &secret))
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
