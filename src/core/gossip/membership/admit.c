/*
 * A frame is checked in this order: is it from this peer itself (which may be in its own seed list), is the key
 * admitted, does the sender's id match the key, is the sender a clone, and may it send this kind of message.
 */
#include "core/gossip/membership/admit.h"

#include "core/auth/authority.h"
#include "core/gossip/membership/hello.h"
#include "lib/base/mem.h"
#include "lib/base/tree.h"

struct admitted_key {
    struct key32 key;
    struct ulid id;
    enum principal_kind kind;
    bool revoked;
    char *name;
    TREE_ENTRY(admitted_key) by_key;
    TREE_ENTRY(admitted_key) by_id;
};

static int compare_key(const struct admitted_key *a, const struct admitted_key *b)
{
    return key32_compare(&a->key, &b->key);
}

static int compare_id(const struct admitted_key *a, const struct admitted_key *b)
{
    int r = ulid_compare(&a->id, &b->id);
    return r != 0 ? r : compare_key(a, b);
}

TREE_DEFINE(key_tree, admitted_key, by_key, compare_key)
TREE_DEFINE(id_tree, admitted_key, by_id, compare_id)

/* A sender with an unknown key whose refusal has not been logged yet. */
struct unknown_sender {
    struct key32 key;
    struct ulid id;
    const char *message_kind;
    char *from;
    kith_time log_at_us;
};

struct admit {
    struct gossip_ctx *core;
    struct unknown_sender unknown_senders[ADMIT_UNKNOWN_MAX];
    uint32_t unknown_senders_n;
    struct key_tree keys;
    struct id_tree ids;
    struct hello_context hello;
    struct hello_sender sender; /* of the frame last passed to admit_authenticate() */
    struct ring_keys ring;
};

struct admit *admit_new(struct gossip_ctx *core, const struct peer_keyring *keyring)
{
    struct admit *a = mem_alloc(sizeof(*a));
    a->core = core;
    a->hello.core = core;
    a->hello.keyring = keyring;
    return a;
}

void admit_free(struct admit *a)
{
    struct admitted_key *k, *next;
    TREE_FOREACH_SAFE(k, key_tree, &a->keys, next)
    {
        TREE_REMOVE(key_tree, &a->keys, k);
        mem_free(k->name);
        mem_free(k);
    }
    for (uint32_t i = 0; i < a->unknown_senders_n; i++)
        mem_free(a->unknown_senders[i].from);
    keys_wipe(&a->hello.ring_secret, sizeof(a->hello.ring_secret));
    keys_wipe(&a->ring, sizeof(a->ring));
    mem_free(a);
}

void admit_set_issuer(struct admit *a, const struct ulid *cluster, const struct key32 *issuer)
{
    a->hello.trust.cluster = *cluster;
    a->hello.trust.issuers[0] = *issuer;
    a->hello.trust.issuers_n = 1;
    a->ring.issuer = *issuer;
}

void admit_set_ring(struct admit *a, const struct key32 *ring_public,
                    const struct key32 *ring_secret)
{
    a->hello.ring_public = *ring_public;
    a->hello.ring_secret = *ring_secret;
    a->ring.secret = *ring_secret;
    (void)admit_ring_keys(a); /* the current step must already see the stored rotations */
}

const struct ring_keys *admit_ring_keys(struct admit *a)
{
    a->ring.latest = a->hello.keyring->ring.public_key;
    a->ring.latest_issuer = a->hello.keyring->issuer;
    a->ring.rotations = a->hello.keyring->chain.n;
    a->ring.chain = a->hello.keyring->chain.all;
    a->ring.recovery = a->hello.keyring->recovery;
    if (a->ring.recovery)
        a->ring.issuer = a->hello.keyring->root;
    if (!key32_is_zero(&a->hello.keyring->addon_secret))
        a->ring.secret = a->hello.keyring->addon_secret;
    return &a->ring;
}

static struct admitted_key *find_key(struct admit *a, const struct key32 *key)
{
    struct admitted_key search = {.key = *key};
    return TREE_FIND(key_tree, &a->keys, &search);
}

/* Returns a key of this id that is not revoked, or NULL. */
static struct admitted_key *find_valid_key(struct admit *a, const struct ulid *id)
{
    struct admitted_key search = {.id = *id};
    struct admitted_key *k = TREE_FROM(id_tree, &a->ids, &search);
    for (; k && ulid_equal(&k->id, id); k = TREE_NEXT(id_tree, &a->ids, k)) {
        if (!k->revoked)
            return k;
    }
    return NULL;
}

/* The id had keys, and all of them were revoked. */
static bool is_id_revoked(struct admit *a, const struct ulid *id)
{
    struct admitted_key search = {.id = *id};
    const struct admitted_key *k = TREE_FROM(id_tree, &a->ids, &search);
    return k && ulid_equal(&k->id, id) && !find_valid_key(a, id);
}

static void remove_key(struct admit *a, struct admitted_key *k)
{
    TREE_REMOVE(key_tree, &a->keys, k);
    TREE_REMOVE(id_tree, &a->ids, k);
    mem_free(k->name);
    mem_free(k);
}

/* Updates the allowlist of the daemon's PUB socket, which accepts only admitted keys. */
static void emit_admit_effect(struct turn *t, const struct key32 *key, bool allowed)
{
    struct effect effect = {.kind = EFFECT_ADMIT, .wait = t->out->wait};
    effect.admit = (struct effect_admit){.key = *key, .allow = allowed};
    effects_add(t->out, &effect);
}

void admit_apply_row(struct admit *a, struct turn *t, const struct row *row)
{
    struct admission_row admission;
    struct arena mem = {0};
    struct wire_error err;
    struct key32 key;

    if (row->key.len != sizeof(key.b))
        return;
    for (size_t i = 0; i < sizeof(key.b); i++)
        key.b[i] = row->key.data[i];
    struct admitted_key *k = find_key(a, &key);
    if (k)
        remove_key(a, k);
    bool allowed =
        row->value.len > 0 && admission_row_decode(&admission, row->value, &mem, &err) == 0;
    if (allowed) {
        k = mem_alloc(sizeof(*k));
        *k = (struct admitted_key){.key = key,
                                   .id = admission.id,
                                   .kind = admission.kind,
                                   .revoked = admission.revoked,
                                   .name = bytes_to_str(admission.name)};
        TREE_INSERT(key_tree, &a->keys, k);
        TREE_INSERT(id_tree, &a->ids, k);
        allowed = !admission.revoked;
    }
    emit_admit_effect(t, &key, allowed);
    arena_deinit(&mem);
}

void admit_self(struct admit *a, struct turn *t, const struct admission_row *row)
{
    struct key32 curve;
    if (keys_curve_public(&curve, &row->key) != 0 || find_key(a, &curve))
        return;
    hello_put_admission(t, &curve, row);
}

void admit_revoke(struct admit *a, struct turn *t, const struct ulid *id)
{
    struct admitted_key *k;
    while ((k = find_valid_key(a, id))) {
        struct bytes key = bytes_of(k->key.b, sizeof(k->key.b));
        const struct row *row = state_get(t->state, TABLE_ID_ADMISSION, key);
        struct admission_row admission;
        struct arena mem = {0};
        struct wire_error err;
        if (row && admission_row_decode(&admission, row->value, &mem, &err) == 0) {
            admission.revoked = true;
            hello_put_admission(t, &k->key, &admission);
        }
        arena_deinit(&mem);
        k->revoked = true; /* admit_apply_row() confirms this when it gets the row */
    }
}

/* With --insecure, members and senders outside the client lane are nodes. All other senders are operators. */
static void identify_insecure(struct admit *a, const struct envelope *e, struct principal *ret)
{
    bool node = members_get(a->core->members, &e->sender) || e->lane != WIRE_LANE_CLIENT;
    ret->kind = node ? PRINCIPAL_KIND_NODE : PRINCIPAL_KIND_OPERATOR;
    ret->name = bytes_str(node ? "" : "insecure");
}

/* A response to this peer's hello may come from a member whose admission row has not arrived yet. */
static bool is_hello_response(const struct envelope *e)
{
    return e->kind == WIRE_HELLO_OK || e->kind == WIRE_HELLO_REFUSED;
}

/* For frames on this peer's outgoing connections, which carry no key. */
static bool identify_by_connection(struct admit *a, struct turn *t, const struct event_frame *f,
                                   const struct envelope *e, const struct ulid *publisher,
                                   struct principal *ret)
{
    struct ulid_text text = ulid_text(&e->sender);
    if (f->socket == SOCKET_SUB && (!publisher || !ulid_equal(publisher, &e->sender))) {
        refusal_log_record(&a->core->refusal_log, t, REFUSAL_SENDER, f->from,
                           "publishes as %s, which is not the member known at this address",
                           text.s);
        return false;
    }
    struct admitted_key *k = find_valid_key(a, &e->sender);
    /* Accepting the rows of a revoked member, even in a hello_ok, would revive that member. */
    if (is_id_revoked(a, &e->sender)) {
        refusal_log_record(&a->core->refusal_log, t, REFUSAL_REVOKED, f->from,
                           "answers as %s, whose key was revoked", text.s);
        return false;
    }
    if (!k && !is_hello_response(e)) {
        refusal_log_record(&a->core->refusal_log, t, REFUSAL_KEY, f->from,
                           "answers as %s, which is not admitted", text.s);
        return false;
    }
    ret->kind = PRINCIPAL_KIND_NODE;
    ret->name = bytes_str(k ? k->name : "");
    return true;
}

static void record_unknown_key(struct admit *a, struct turn *t, const struct event_frame *f,
                               const struct envelope *e)
{
    refusal_log_count(&a->core->refusal_log, REFUSAL_KEY);
    for (uint32_t i = 0; i < a->unknown_senders_n; i++) {
        if (keys_equal(&a->unknown_senders[i].key, &f->key))
            return;
    }
    if (a->unknown_senders_n == ADMIT_UNKNOWN_MAX)
        return; /* counted, but not logged */
    a->unknown_senders[a->unknown_senders_n++] =
        (struct unknown_sender){.key = f->key,
                                .id = e->sender,
                                .message_kind = frame_kind_name(e->kind),
                                .from = bytes_to_str(f->from),
                                .log_at_us = t->now_us + ADMIT_LOG_DELAY};
}

void admit_on_time(struct admit *a, struct turn *t)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < a->unknown_senders_n; i++) {
        struct unknown_sender *u = &a->unknown_senders[i];
        if (u->log_at_us > t->now_us) {
            a->unknown_senders[kept++] = *u;
            continue;
        }
        struct ulid_text text = ulid_text(&u->id);
        if (!find_key(a, &u->key))
            refusal_log_write(
                &a->core->refusal_log, t, REFUSAL_KEY, bytes_str(u->from),
                "sends %s with a key that is not admitted (as %s); it needs a join token",
                u->message_kind, text.s);
        mem_free(u->from);
    }
    a->unknown_senders_n = kept;
}

/* The entries are in arrival order, so the first is due first. */
kith_time admit_deadline(const struct admit *a)
{
    return a->unknown_senders_n > 0 ? a->unknown_senders[0].log_at_us : KITH_NEVER;
}

static bool identify_by_key(struct admit *a, struct turn *t, const struct event_frame *f,
                            const struct envelope *e, struct principal *ret)
{
    struct refusal_log *refusal_log = &a->core->refusal_log;
    struct admitted_key *k = find_key(a, &f->key);
    struct ulid_text text = ulid_text(&e->sender);

    if (e->kind == WIRE_HELLO) {
        a->sender.revoked = (k && k->revoked) || peer_keyring_is_revoked(a->hello.keyring, &f->key);
        a->sender.admitted = k && !k->revoked && ulid_equal(&k->id, &e->sender);
        a->sender.known_client = a->sender.admitted && k->kind != PRINCIPAL_KIND_NODE;
        ret->kind = PRINCIPAL_KIND_UNAUTHENTICATED;
        return true;
    }
    /* A key rotation; its sender may have joined while this peer was away. */
    if (e->kind == WIRE_ROTATION_NOTICE) {
        ret->kind = PRINCIPAL_KIND_UNAUTHENTICATED;
        return true;
    }
    if (!k && e->kind ==
                  WIRE_BEARER_REQUEST) { /* the bearer token in the payload identifies the sender */
        ret->kind = PRINCIPAL_KIND_UNAUTHENTICATED;
        return true;
    }
    if (!k) {
        record_unknown_key(a, t, f, e);
        return false;
    }
    if (k->revoked) {
        refusal_log_record(refusal_log, t, REFUSAL_REVOKED, f->from,
                           "sends with the revoked key of %s (%s)", k->name, text.s);
        if (k->kind != PRINCIPAL_KIND_NODE && e->lane == WIRE_LANE_CLIENT)
            turn_fail(t, &(struct incoming){.envelope = e, .route = f->route},
                      FAIL_CODE_NOT_ALLOWED, "this key was revoked");
        return false;
    }
    if (!ulid_equal(&k->id, &e->sender)) {
        refusal_log_record(refusal_log, t, REFUSAL_SENDER, f->from,
                           "sends as %s with the key of %s", text.s, k->name);
        return false;
    }
    ret->kind = k->kind;
    ret->name = bytes_str(k->name);
    return true;
}

/* Checks that the sender may send this message kind. A refused client request gets an error response, so that the
 * client need not time out. */
static bool authorize_frame(struct admit *a, struct turn *t, const struct event_frame *f,
                            const struct envelope *e, const struct principal *who)
{
    if (authority_may_send(who->kind, authority_verb_of(e->kind)))
        return true;
    if (f->route != 0 && e->lane == WIRE_LANE_CLIENT) {
        struct incoming in = {.who = *who, .envelope = e, .socket = f->socket, .route = f->route};
        turn_fail(t, &in, FAIL_CODE_NOT_ALLOWED, "a %s may not ask for %s",
                  principal_kind_name(who->kind), frame_kind_name(e->kind));
    }
    refusal_log_record(&a->core->refusal_log, t, REFUSAL_VERB, f->from, "a %s may not send %s",
                       principal_kind_name(who->kind), frame_kind_name(e->kind));
    return false;
}

/* True for this peer's own frames, and for those of a clone (another process with the same id), which are logged. */
static bool has_own_id(struct admit *a, struct turn *t, const struct event_frame *f,
                       const struct envelope *e)
{
    if (!ulid_equal(&e->sender, &a->core->self))
        return false;
    if (!ulid_equal(&e->boot, &a->core->boot_id))
        refusal_log_record(&a->core->refusal_log, t, REFUSAL_CLONE, f->from,
                           "another live host has this host's id: was its data directory copied?");
    return true;
}

/* Sends the clone the original's member row, which makes the clone exit (self_member.c). */
static void refuse_clone(struct admit *a, struct turn *t, const struct event_frame *f,
                         const struct envelope *e)
{
    struct ulid_text text = ulid_text(&e->sender);
    const struct row *row = state_get(t->state, TABLE_ID_MEMBER, ulid_bytes(&e->sender));
    refusal_log_record(
        &a->core->refusal_log, t, REFUSAL_CLONE, f->from,
        "is the second of two live hosts with the id %s: was a data directory copied?", text.s);
    if (f->route == 0 || !row || e->lane != WIRE_LANE_MEMBER)
        return;
    struct rows rows = {.records = &row->record, .records_n = 1};
    struct buf payload = {0};
    rows_encode(&payload, &rows);
    post_reply(t->post, t->out, f->route, WIRE_ROWS, buf_bytes(&payload), e->correlation);
    buf_deinit(&payload);
}

bool admit_authenticate(struct admit *a, struct turn *t, const struct event_frame *f,
                        const struct envelope *e, const struct ulid *publisher,
                        struct principal *ret)
{
    *ret = (struct principal){.id = e->sender};
    a->sender = (struct hello_sender){.key = f->key};
    if (f->socket == SOCKET_LOCAL) {
        *ret = (struct principal){.kind = PRINCIPAL_KIND_LOCAL, .name = bytes_str("local")};
        return authorize_frame(a, t, f, e, ret);
    }
    if (has_own_id(a, t, f, e))
        return false;
    if (a->core->insecure)
        identify_insecure(a, e, ret);
    else if (f->socket == SOCKET_SUB || f->route == 0) {
        if (!identify_by_connection(a, t, f, e, publisher, ret))
            return false;
    } else if (!identify_by_key(a, t, f, e, ret))
        return false;
    if (clone_check_is_banned(a->core->clone_check, &e->sender, &e->boot)) {
        refuse_clone(a, t, f, e);
        return false;
    }
    return authorize_frame(a, t, f, e, ret);
}

bool admit_receive(struct admit *a, struct turn *t, const struct incoming *in)
{
    if (in->envelope->kind != WIRE_HELLO)
        return false;
    hello_receive(&a->hello, &a->sender, t, in);
    return true;
}
