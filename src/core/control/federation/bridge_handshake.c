#include "core/control/federation/bridge_handshake.h"

#include "core/control/common/context.h"
#include "core/control/federation/gateways.h"
#include "core/control/federation/residency.h"
#include "core/control/kv/joining.h"
#include "core/pki/certificate.h"
#include "lib/base/mem.h"

#include <string.h>

#define GREETING_CONTEXT "kith bridge"
/* By then an invitation has reached all gateways of its cluster. */
#define GREETING_SPREADS (2 * KITH_SEC)

/* Builds the message that the token's key signs for a join. */
static void write_claim(struct buf *out, const struct ulid *cluster, const struct key32 *issuer,
                        const struct key32 *gate)
{
    buf_append(out, cluster->b, sizeof(cluster->b));
    buf_append(out, issuer->b, sizeof(issuer->b));
    buf_append(out, gate->b, sizeof(gate->b));
}

/* Returns this cluster's gateway addresses: the configured ones, or else the members' own. */
static uint32_t own_gateways(const struct context *c, const struct bridge *of,
                             const struct bytes **ret, struct arena *mem)
{
    if (!of->row.own_n)
        return gateways_own(c->catalog.members, ret, mem);
    *ret = of->row.own;
    return of->row.own_n;
}

static struct bytes own_certificate(struct bridges *b, struct turn *t, struct arena *mem)
{
    struct admission_row says;
    struct wire_error err;

    if (key32_is_zero(&b->curve) && keys_curve_public(&b->curve, &b->identity))
        return (struct bytes){0};
    const struct row *row =
        state_get(t->state, TABLE_ID_ADMISSION, bytes_of(b->curve.b, sizeof(b->curve.b)));

    return row && admission_row_decode(&says, row->value, mem, &err) == 0 ? says.certificate
                                                                          : (struct bytes){0};
}

bool greeting_say(struct bridges *b, struct context *c, struct turn *t, const struct bridge *of,
                  struct bridge_link *k)
{
    uint8_t proof[KEYS_SIGNATURE_BYTES];
    struct arena mem = {0};
    struct curve_pair gate;
    struct buf out = {0};
    struct bridge_hello hello = {.certificate = own_certificate(b, t, &mem)};
    bool can = hello.certificate.len && bridges_gate(b, t, &gate);

    struct residency_row own;

    if (can) {
        residency_read(t, &own, &mem);
        hello.place = own.place;
        hello.relay = relays_authority(b, t, &mem);
        hello.issuer = t->ring->issuer;
        hello.gateway = gate.public_key;
        hello.gateways_n = own_gateways(c, of, &hello.gateways, &mem);
        if (!key32_is_zero(&of->row.secret)) {
            struct sign_pair pair;

            keys_sign_pair(&pair, &of->row.secret);
            write_claim(&out, &t->post->cluster, &hello.issuer, &hello.gateway);
            keys_sign(proof, GREETING_CONTEXT, buf_bytes(&out), &pair);
            hello.invite = pair.public_key;
            hello.proof = bytes_of(proof, sizeof(proof));
            buf_reset(&out);
            keys_wipe(&pair, sizeof(pair));
        }
        bridge_hello_encode(&out, &hello);
        bridge_link_send(t, k, WIRE_BRIDGE_HELLO, &out);
        k->hello_us = t->now_us;
    }
    buf_deinit(&out);
    arena_deinit(&mem);
    return can;
}

/* ---- the accepting side ---- */

static void send_refusal(struct turn *t, const struct event_frame *e,
                         const struct bridge_refused *refused)
{
    struct buf out = {0};

    if (!e->route)
        return;
    bridge_refused_encode(&out, refused);
    post_reply(t->post, t->out, e->route, WIRE_BRIDGE_REFUSED, buf_bytes(&out), 0);
    buf_deinit(&out);
}

void greeting_refuse(struct turn *t, const struct event_frame *e, bool final, bool ended,
                     const char *why)
{
    send_refusal(t, e,
                 &(struct bridge_refused){.why = bytes_str(why), .final = final, .ended = ended});
}

static bool proves(const struct bridge_hello *hello, const struct ulid *cluster)
{
    struct buf claim = {0};

    write_claim(&claim, cluster, &hello->issuer, &hello->gateway);
    bool good = keys_verify(hello->proof, GREETING_CONTEXT, buf_bytes(&claim), &hello->invite);

    buf_deinit(&claim);
    return good;
}

/* Returns why the cluster may not join with this invitation, or NULL. */
static const char *what_speaks_against(const struct turn *t, const struct bridge *b,
                                       const struct bridge_hello *hello, const struct ulid *cluster)
{
    if (!ulid_is_zero(&b->row.cluster))
        return "this token has been used: create another one with `kith bridge new`";
    if (b->row.expires_ms < t->wall_us / KITH_MS)
        return "this token has expired: create another one with `kith bridge new`";
    return proves(hello, cluster) ? NULL : "this is not the token's key";
}

/* Finds the bridge for a hello: an existing bridge to that cluster, or a valid invitation. Otherwise sends a refusal
 * and returns false. */
static bool find_bridge(struct turn *t, const struct event_frame *e,
                        const struct bridge_hello *hello, const struct ulid *cluster,
                        struct bridge *ret, struct arena *mem)
{
    bool known = bridge_rows_of_cluster(t, cluster, ret, mem);

    if (known && key32_is_zero(&hello->invite))
        return true;
    if (known && key32_compare(&ret->row.invite, &hello->invite) == 0)
        return true; /* The welcome was lost, or a second gateway of that cluster is joining. */
    if (known) {
        greeting_refuse(t, e, /* final= */ true, /* ended= */ false,
                        "there is a bridge between these two clusters already");
        return false;
    }
    if (key32_is_zero(&hello->invite) || !bridge_rows_of_invite(t, &hello->invite, ret, mem)) {
        bool ended = bridge_rows_ended(t, cluster) && key32_is_zero(&hello->invite);
        const char *why = ended ? "the bridge was removed" : "no such bridge is known here";

        /* The invitation may not have reached this gateway yet. */
        send_refusal(t, e,
                     &(struct bridge_refused){.why = bytes_str(why),
                                              .final = ended,
                                              .ended = ended,
                                              .unknown = !key32_is_zero(&hello->invite)});
        return false;
    }
    const char *why = what_speaks_against(t, ret, hello, cluster);

    if (why)
        greeting_refuse(t, e, /* final= */ true, /* ended= */ false, why);
    return !why;
}

static bool is_certified(const struct event_frame *e, const struct envelope *from,
                         const struct bridge_hello *hello, const struct key32 *issuer,
                         struct arena *mem)
{
    struct certificate_trust trust = {
        .cluster = from->cluster, .issuers = {*issuer}, .issuers_n = 1};
    struct certificate_facts facts;

    return certificate_verify(&facts, hello->certificate, &trust, CERTIFICATE_ANY_TIME, mem) == 0 &&
           facts.body.kind == PRINCIPAL_KIND_NODE && keys_equal(&facts.curve, &e->key) &&
           ulid_equal(&facts.body.id, &from->sender);
}

static bool same_texts(const struct bytes *a, uint32_t a_n, const struct bytes *b, uint32_t b_n)
{
    uint32_t i = 0;

    while (i < a_n && i < b_n && bytes_equal(a[i], b[i]))
        i++;
    return a_n == b_n && i == a_n;
}

/* Stores the other side's advertised gateways. The address in use (`used`, may be NULL) stays in the list. */
static void learn_gateways(struct bridge *b, const struct bytes *told, uint32_t told_n,
                           const char *used, struct arena *mem)
{
    struct bytes *list = arena_array(mem, BRIDGE_ROW_GATEWAYS_MAX_ITEMS, sizeof(*list));
    uint32_t n = 0;
    bool has = !used;

    for (uint32_t i = 0; i < told_n && n + 1 < BRIDGE_ROW_GATEWAYS_MAX_ITEMS; i++) {
        struct bytes uri = gateways_uri(told[i], mem);

        if (uri.len)
            list[n++] = uri;
        has = has || (used && bytes_equal_str(uri, used));
    }
    if (!has)
        list[n++] = bytes_str(used);
    if (n == 0 || same_texts(list, n, b->row.gateways, b->row.gateways_n))
        return;
    b->row.gateways = list;
    b->row.gateways_n = n;
}

/* Returns the relay CA if it is valid. It is self-signed; the connection authenticates its sender. Earlier versions
 * send none. */
static const struct mesh_authority_row *checked_relay(const struct mesh_authority_row *row,
                                                      const struct ulid *cluster)
{
    return row && mesh_authority_check(row, cluster, cluster, &row->key) ? row : NULL;
}

static void drop_former(struct bridge_links *l, const struct ulid *node, const char *name)
{
    for (uint32_t i = l->count; i-- > 0;) {
        if (l->items[i].from && ulid_equal(&l->items[i].node, node) &&
            bytes_equal_str(bytes_str(l->items[i].name), name))
            bridge_links_drop(l, &l->items[i]);
    }
}

static void welcome(struct bridges *b, struct context *c, struct turn *t,
                    const struct event_frame *e, const struct envelope *from,
                    const struct bridge *of, struct arena *mem)
{
    struct bridge_welcome says = {0};
    struct buf out = {0};
    char *name = arena_str(mem, of->name);

    drop_former(b->links, &from->sender, name);
    struct bridge_link *k = bridge_links_add(b->links, of);

    if (!k) {
        greeting_refuse(t, e, /* final= */ false, /* ended= */ false,
                        "this gateway has too many connections");
        return;
    }
    k->node = from->sender;
    k->from = bytes_to_str(e->from);
    k->route = e->route;
    k->key = e->key;
    k->up = true;
    k->made_us = k->heard_us = t->now_us;
    says.gateways_n = own_gateways(c, of, &says.gateways, mem);
    struct residency_row own;

    residency_read(t, &own, mem);
    says.place = own.place;
    says.relay = relays_authority(b, t, mem);
    bridge_welcome_encode(&out, &says);
    bridge_link_send(t, k, WIRE_BRIDGE_WELCOME, &out);
    buf_deinit(&out);
}

/* Hellos are rate limited, because each costs signature checks. */
static bool is_read(struct bridges *b, const struct turn *t)
{
    if (t->now_us >= b->hellos_us + KITH_SEC) {
        b->hellos_us = t->now_us;
        b->hellos = 0;
    }
    return b->hellos++ < BRIDGES_HELLOS;
}

/* Proposes to assign the unused invitation to the joining cluster. That is decided only once, regardless of which
 * gateways receive hellos. A repeated hello then finds the updated row. */
static void let_in(struct key_store *store, struct context *c, struct turn *t,
                   const struct event_frame *e, const struct bridge *of)
{
    if (joining_ask(store, c, t, of->name, &of->row))
        effect_log(t->out, LOG_INFO_, "cluster %s wants to join as " BYTES_FMT,
                   ulid_text(&of->row.cluster).s, BYTES_ARG(of->name));
    else
        greeting_refuse(t, e, /* final= */ false, /* ended= */ false,
                        "too few hosts are alive to admit a cluster: the join will be retried");
}

void greeting_hear(struct bridges *b, struct key_store *store, struct context *c, struct turn *t,
                   const struct event_frame *e, const struct frame *frame)
{
    const struct envelope *from = &frame->envelope;
    struct arena mem = {0};
    struct bridge_hello hello;
    struct wire_error err;
    struct bridge of;

    if (!e->route || !is_read(b, t) || bridge_hello_decode(&hello, frame->payload, &mem, &err))
        ;
    else if (ulid_equal(&from->cluster, &t->post->cluster))
        greeting_refuse(t, e, /* final= */ true, /* ended= */ false,
                        "this is the same cluster: a bridge joins two");
    else if (find_bridge(t, e, &hello, &from->cluster, &of, &mem)) {
        bool joins = ulid_is_zero(&of.row.cluster);

        if (!is_certified(e, from, &hello, joins ? &hello.issuer : &of.row.issuer, &mem)) {
            greeting_refuse(
                t, e, /* final= */ false, /* ended= */ false,
                "the certificate was not issued by that cluster, or does not match the sender's key");
        } else if (revoked_has(&of, &from->sender)) {
            greeting_refuse(t, e, /* final= */ false, /* ended= */ false,
                            "this host's key was revoked by its cluster");
        } else {
            of.row.cluster = from->cluster;
            /* Pinned at the join, so that no single node can change its cluster's issuer later. */
            if (joins)
                of.row.issuer = hello.issuer;
            of.row.gateway = hello.gateway;
            of.row.relay = checked_relay(hello.relay, &from->cluster);
            of.row.place = residency_place(hello.place, &from->cluster, &of.row.issuer, &mem);
            learn_gateways(&of, hello.gateways, hello.gateways_n, /* used= */ NULL, &mem);
            if (joins) {
                let_in(store, c, t, e, &of);
            } else {
                bridge_rows_put(c, t, &of); /* Usually unchanged. */
                welcome(b, c, t, e, from, &of, &mem);
            }
        }
    }
    arena_deinit(&mem);
}

/* ---- responses to a hello ---- */

void greeting_welcomed(struct context *c, struct turn *t, struct bridge_link *k,
                       struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_welcome says;
    struct wire_error err;
    struct bridge b;

    if (k->uri && !bridge_welcome_decode(&says, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(k->name), &b, &mem)) {
        k->up = true;
        k->trip_us = t->now_us - k->hello_us;
        k->beat_us = 0;
        b.row.secret = (struct key32){{0}};
        b.row.why = (struct bytes){0};
        b.row.relay = checked_relay(says.relay, &k->cluster);
        b.row.place = residency_place(says.place, &b.row.cluster, &b.row.issuer, &mem);
        learn_gateways(&b, says.gateways, says.gateways_n, k->uri, &mem);
        bridge_rows_put(c, t, &b); /* Usually unchanged. */
    }
    arena_deinit(&mem);
}

/* Whether the other side still does not know its own token after INVITE_SPREAD. Hellos continue, in case it needs
 * longer. */
static bool is_lost(const struct turn *t, const struct bridge *of,
                    const struct bridge_refused *says)
{
    return says->unknown && !key32_is_zero(&of->row.secret) &&
           t->wall_us / KITH_MS > of->row.made_ms + GREETING_SPREADS / KITH_MS;
}

void greeting_refused(struct bridges *b, struct context *c, struct turn *t, struct bridge_link *k,
                      struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_refused says;
    struct wire_error err;
    struct bridge of;
    /* If the link was up, the remote gateway has lost it and needs a new hello. */
    bool greets = !k->up;

    k->up = false;
    if (k->uri && !bridge_refused_decode(&says, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(k->name), &of, &mem)) {
        if (says.ended)
            bridge_rows_end(c, t, &of);
        else if (greets && !k->refused)
            effect_log(t->out, LOG_WARN_, "bridge %s: the remote cluster reports: " BYTES_FMT,
                       k->name, BYTES_ARG(says.why));
        k->refused = k->refused || greets;
        bool lost = is_lost(t, &of, &says);

        if ((says.final || lost) && !says.ended) {
            of.row.why =
                lost
                    ? bytes_str(
                          "that cluster does not know this token: it was used or withdrawn; create another one with `kith bridge new`")
                    : says.why;
            if (says.final)
                of.row.secret = (struct key32){{0}};
            bridge_rows_put(c, t, &of);
        }
        b->fresh = true;
    }
    arena_deinit(&mem);
}
