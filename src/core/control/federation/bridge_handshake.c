#include "core/control/federation/bridge_handshake.h"

#include "core/control/common/context.h"
#include "core/control/federation/bridge_rotation.h"
#include "core/control/federation/gateways.h"
#include "core/control/federation/residency.h"
#include "core/control/kv/bridge_grant.h"
#include "core/pki/certificate.h"
#include "lib/base/mem.h"

#include <string.h>

#define SIGNATURE_CONTEXT "kith bridge"
/* Time for a new invitation to replicate to all gateways of its cluster. */
#define INVITE_SYNC_TIME (2 * KITH_SEC)

/* Builds the message that the token's key signs for a join. */
static void write_join_message(struct buf *out, const struct ulid *cluster,
                               const struct key32 *issuer, const struct key32 *gateway_key)
{
    buf_append(out, cluster->b, sizeof(cluster->b));
    buf_append(out, issuer->b, sizeof(issuer->b));
    buf_append(out, gateway_key->b, sizeof(gateway_key->b));
}

/* Returns this cluster's gateway addresses: the configured ones, or else the members' own. */
static uint32_t list_own_gateways(const struct context *c, const struct bridge *bridge,
                                  const struct bytes **ret, struct arena *mem)
{
    if (!bridge->row.local_gateways_n)
        return gateways_list_own(c->catalog.members, ret, mem);
    *ret = bridge->row.local_gateways;
    return bridge->row.local_gateways_n;
}

static struct bytes find_own_certificate(struct bridges *b, struct turn *t, struct arena *mem)
{
    struct admission_row admission;
    struct wire_error err;

    if (key32_is_zero(&b->curve) && keys_curve_public(&b->curve, &b->identity))
        return (struct bytes){0};
    const struct row *row =
        state_get(t->state, TABLE_ID_ADMISSION, bytes_of(b->curve.b, sizeof(b->curve.b)));

    return row && admission_row_decode(&admission, row->value, mem, &err) == 0
               ? admission.certificate
               : (struct bytes){0};
}

bool bridge_handshake_start(struct bridges *b, struct context *c, struct turn *t,
                            const struct bridge *bridge, struct bridge_link *link)
{
    uint8_t proof[KEYS_SIGNATURE_BYTES];
    struct arena mem = {0};
    struct curve_pair gateway_keys;
    struct buf out = {0};
    struct bridge_hello hello = {.certificate = find_own_certificate(b, t, &mem)};
    bool ready = hello.certificate.len && bridges_get_gateway_keys(b, t, &gateway_keys);

    struct residency_row residency;

    if (ready) {
        struct rotations chain = bridge_rotation_get_chain(t);

        hello.rotations = chain.all;
        hello.rotations_n = chain.n;
        if (chain.n)
            hello.membership = bridge_rotation_sign(t, &c->self, &b->curve, &mem);
        residency_read(t, &residency, &mem);
        hello.location = residency.location;
        hello.relay_ca = relays_make_ca(b, t, &mem);
        hello.issuer = t->ring->issuer;
        hello.gateway = gateway_keys.public_key;
        hello.gateways_n = list_own_gateways(c, bridge, &hello.gateways, &mem);
        /* The row holds the token's secret key only until the join completes. */
        if (!key32_is_zero(&bridge->row.secret)) {
            struct sign_pair pair;

            keys_make_sign_pair(&pair, &bridge->row.secret);
            write_join_message(&out, &t->post->cluster, &hello.issuer, &hello.gateway);
            keys_sign(proof, SIGNATURE_CONTEXT, buf_bytes(&out), &pair);
            hello.invite = pair.public_key;
            hello.proof = bytes_of(proof, sizeof(proof));
            buf_reset(&out);
            keys_wipe(&pair, sizeof(pair));
        }
        bridge_hello_encode(&out, &hello);
        bridge_link_send(t, link, WIRE_BRIDGE_HELLO, &out);
        link->hello_us = t->now_us;
    }
    buf_deinit(&out);
    arena_deinit(&mem);
    return ready;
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

void bridge_handshake_refuse(struct turn *t, const struct event_frame *e, bool final, bool ended,
                             const char *why)
{
    send_refusal(t, e,
                 &(struct bridge_refused){.why = bytes_str(why), .final = final, .removed = ended});
}

static bool has_valid_proof(const struct bridge_hello *hello, const struct ulid *cluster)
{
    struct buf message = {0};

    write_join_message(&message, cluster, &hello->issuer, &hello->gateway);
    bool valid = keys_verify(hello->proof, SIGNATURE_CONTEXT, buf_bytes(&message), &hello->invite);

    buf_deinit(&message);
    return valid;
}

/* Returns why the cluster may not join with this invitation, or NULL. */
static const char *find_invite_error(const struct turn *t, const struct bridge *b,
                                     const struct bridge_hello *hello, const struct ulid *cluster)
{
    if (!ulid_is_zero(&b->row.cluster))
        return "this token has been used: create another one with `kith bridge create`";
    if (b->row.expires_ms < t->wall_us / KITH_MS)
        return "this token has expired: create another one with `kith bridge create`";
    return has_valid_proof(hello, cluster) ? NULL : "this is not the token's key";
}

/* Finds the bridge for a hello: an existing bridge to that cluster, or a valid invitation. Otherwise sends a refusal
 * and returns false. */
static bool find_bridge(struct turn *t, const struct event_frame *e,
                        const struct bridge_hello *hello, const struct ulid *cluster,
                        struct bridge *ret, struct arena *mem)
{
    bool has_bridge = bridge_rows_find_cluster(t, cluster, ret, mem);

    if (has_bridge && key32_is_zero(&hello->invite))
        return true;
    if (has_bridge && key32_compare(&ret->row.invite, &hello->invite) == 0)
        return true; /* The welcome was lost, or a second gateway of that cluster is joining. */
    if (has_bridge) {
        bridge_handshake_refuse(t, e, /* final= */ true, /* ended= */ false,
                                "there is a bridge between these two clusters already");
        return false;
    }
    if (key32_is_zero(&hello->invite) || !bridge_rows_find_invite(t, &hello->invite, ret, mem)) {
        bool ended = bridge_rows_is_removed(t, cluster) && key32_is_zero(&hello->invite);
        const char *why = ended ? "the bridge was removed" : "no such bridge is known here";

        /* The invitation may not have reached this gateway yet. */
        send_refusal(t, e,
                     &(struct bridge_refused){.why = bytes_str(why),
                                              .final = ended,
                                              .removed = ended,
                                              .unknown_token = !key32_is_zero(&hello->invite)});
        return false;
    }
    const char *why = find_invite_error(t, ret, hello, cluster);

    if (why)
        bridge_handshake_refuse(t, e, /* final= */ true, /* ended= */ false, why);
    return !why;
}

static bool is_remote_member(const struct event_frame *e, const struct envelope *from,
                             const struct bridge_hello *hello, const struct bridge_row *row,
                             struct arena *mem)
{
    struct certificate_trust trust = {
        .cluster = from->cluster, .issuers = {row->issuer}, .issuers_n = 1};
    struct certificate_facts facts;

    if (bridge_rotation_needs_proof(row))
        return bridge_rotation_verify(row, hello->membership, &from->sender, &e->key);
    return certificate_verify(&facts, hello->certificate, &trust, CERTIFICATE_ANY_TIME, mem) == 0 &&
           facts.body.kind == PRINCIPAL_KIND_NODE && keys_equal(&facts.curve, &e->key) &&
           ulid_equal(&facts.body.id, &from->sender);
}

static bool are_lists_equal(const struct bytes *a, uint32_t a_n, const struct bytes *b,
                            uint32_t b_n)
{
    uint32_t i = 0;

    while (i < a_n && i < b_n && bytes_equal(a[i], b[i]))
        i++;
    return a_n == b_n && i == a_n;
}

/* Stores the other side's advertised gateways. The address in use (`used`, may be NULL) stays in the list. */
static void update_remote_gateways(struct bridge *b, const struct bytes *advertised,
                                   uint32_t advertised_n, const char *used, struct arena *mem)
{
    struct bytes *list = arena_array(mem, BRIDGE_ROW_GATEWAYS_MAX_ITEMS, sizeof(*list));
    uint32_t n = 0;
    bool has_used = !used;

    for (uint32_t i = 0; i < advertised_n && n + 1 < BRIDGE_ROW_GATEWAYS_MAX_ITEMS; i++) {
        struct bytes uri = gateways_parse_uri(advertised[i], mem);

        if (uri.len)
            list[n++] = uri;
        has_used = has_used || (used && bytes_equal_str(uri, used));
    }
    if (!has_used)
        list[n++] = bytes_str(used);
    if (n == 0 || are_lists_equal(list, n, b->row.gateways, b->row.gateways_n))
        return;
    b->row.gateways = list;
    b->row.gateways_n = n;
}

/* Returns the relay CA if it is valid. It is self-signed; the connection authenticates its sender. Earlier versions
 * send none. */
static const struct mesh_ca_row *validate_relay_ca(const struct mesh_ca_row *row,
                                                   const struct ulid *cluster)
{
    return row && mesh_authority_check(row, cluster, cluster, &row->key) ? row : NULL;
}

static void drop_previous_links(struct bridge_links *l, const struct ulid *node, const char *name)
{
    for (uint32_t i = l->count; i-- > 0;) {
        if (l->items[i].source_addr && ulid_equal(&l->items[i].node, node) &&
            bytes_equal_str(bytes_str(l->items[i].name), name))
            bridge_links_drop(l, &l->items[i]);
    }
}

static void accept_link(struct bridges *b, struct context *c, struct turn *t,
                        const struct event_frame *e, const struct envelope *from,
                        const struct bridge *bridge, struct arena *mem)
{
    struct rotations chain = bridge_rotation_get_chain(t);
    struct bridge_welcome msg = {.rotations = chain.all, .rotations_n = chain.n};
    struct buf out = {0};
    char *name = arena_str(mem, bridge->name);

    drop_previous_links(b->links, &from->sender, name);
    struct bridge_link *link = bridge_links_add(b->links, bridge);

    if (!link) {
        bridge_handshake_refuse(t, e, /* final= */ false, /* ended= */ false,
                                "this gateway has too many connections");
        return;
    }
    link->node = from->sender;
    link->source_addr = bytes_to_str(e->from);
    link->route = e->route;
    link->key = e->key;
    link->gateway_key = bridge->row.gateway;
    link->up = true;
    link->created_us = link->received_us = t->now_us;
    msg.gateways_n = list_own_gateways(c, bridge, &msg.gateways, mem);
    struct residency_row residency;

    residency_read(t, &residency, mem);
    msg.location = residency.location;
    msg.relay_ca = relays_make_ca(b, t, mem);
    bridge_welcome_encode(&out, &msg);
    bridge_link_send(t, link, WIRE_BRIDGE_WELCOME, &out);
    buf_deinit(&out);
}

/* Hellos are rate limited, because each costs signature checks. */
static bool is_within_hello_limit(struct bridges *b, const struct turn *t)
{
    if (t->now_us >= b->hello_window_us + KITH_SEC) {
        b->hello_window_us = t->now_us;
        b->hellos_in_window = 0;
    }
    return b->hellos_in_window++ < BRIDGES_HELLOS_PER_SEC;
}

/* Proposes to assign the unused invitation to the joining cluster. That is decided only once, regardless of which
 * gateways receive hellos. A repeated hello then finds the updated row. */
static void propose_join(struct key_store *store, struct context *c, struct turn *t,
                         const struct event_frame *e, const struct bridge *bridge)
{
    if (bridge_grant_propose(store, c, t, bridge->name, &bridge->row))
        effect_log(t->out, LOG_INFO_, "cluster %s wants to join as " BYTES_FMT,
                   ulid_text(&bridge->row.cluster).s, BYTES_ARG(bridge->name));
    else
        bridge_handshake_refuse(
            t, e, /* final= */ false, /* ended= */ false,
            "too few hosts are alive to admit a cluster: the join will be retried");
}

void bridge_handshake_on_hello(struct bridges *b, struct key_store *store, struct context *c,
                               struct turn *t, const struct event_frame *e,
                               const struct frame *frame)
{
    const struct envelope *from = &frame->envelope;
    struct arena mem = {0};
    struct bridge_hello hello;
    struct wire_error err;
    struct bridge bridge;

    if (!e->route || !is_within_hello_limit(b, t) ||
        bridge_hello_decode(&hello, frame->payload, &mem, &err))
        ;
    else if (ulid_equal(&from->cluster, &t->post->cluster))
        bridge_handshake_refuse(t, e, /* final= */ true, /* ended= */ false,
                                "this is the same cluster: a bridge joins two");
    else if (find_bridge(t, e, &hello, &from->cluster, &bridge, &mem)) {
        bool is_joining = ulid_is_zero(&bridge.row.cluster);

        bridge.row.cluster = from->cluster;
        /* Pinned at the join, so that no single node can change its cluster's issuer later. */
        if (is_joining)
            bridge.row.issuer = hello.issuer;
        bridge_rotation_follow(&bridge.row, (struct rotations){hello.rotations, hello.rotations_n});
        if (!is_remote_member(e, from, &hello, &bridge.row, &mem)) {
            bridge_handshake_refuse(
                t, e, /* final= */ false, /* ended= */ false,
                "the certificate was not issued by that cluster, or does not match the sender's key");
        } else if (revocations_has(&bridge, &from->sender)) {
            bridge_handshake_refuse(t, e, /* final= */ false, /* ended= */ false,
                                    "this host's key was revoked by its cluster");
        } else {
            bridge.row.gateway = hello.gateway;
            bridge.row.relay_ca = validate_relay_ca(hello.relay_ca, &from->cluster);
            bridge.row.location =
                residency_verify_location(hello.location, &from->cluster, &bridge.row.issuer, &mem);
            update_remote_gateways(&bridge, hello.gateways, hello.gateways_n, /* used= */ NULL,
                                   &mem);
            if (is_joining) {
                propose_join(store, c, t, e, &bridge);
            } else {
                bridge_rows_put(c, t, &bridge); /* Usually unchanged. */
                accept_link(b, c, t, e, from, &bridge, &mem);
            }
        }
    }
    arena_deinit(&mem);
}

/* ---- responses to a hello ---- */

void bridge_handshake_on_welcome(struct context *c, struct turn *t, struct bridge_link *link,
                                 struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_welcome msg;
    struct wire_error err;
    struct bridge b;

    if (link->uri && !bridge_welcome_decode(&msg, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(link->name), &b, &mem)) {
        link->up = true;
        link->rtt_us = t->now_us - link->hello_us;
        link->heartbeat_us = 0;
        b.row.secret = (struct key32){{0}};
        b.row.why = (struct bytes){0};
        bridge_rotation_follow(&b.row, (struct rotations){msg.rotations, msg.rotations_n});
        b.row.relay_ca = validate_relay_ca(msg.relay_ca, &link->cluster);
        b.row.location =
            residency_verify_location(msg.location, &b.row.cluster, &b.row.issuer, &mem);
        update_remote_gateways(&b, msg.gateways, msg.gateways_n, link->uri, &mem);
        bridge_rows_put(c, t, &b); /* Usually unchanged. */
    }
    arena_deinit(&mem);
}

/* Whether the other side still does not know its own token after INVITE_SYNC_TIME. Hellos continue, in case
 * replication there takes longer. */
static bool is_token_unknown(const struct turn *t, const struct bridge *bridge,
                             const struct bridge_refused *msg)
{
    return msg->unknown_token && !key32_is_zero(&bridge->row.secret) &&
           t->wall_us / KITH_MS > bridge->row.created_ms + INVITE_SYNC_TIME / KITH_MS;
}

void bridge_handshake_on_refused(struct bridges *b, struct context *c, struct turn *t,
                                 struct bridge_link *link, struct bytes payload)
{
    struct arena mem = {0};
    struct bridge_refused msg;
    struct wire_error err;
    struct bridge bridge;
    /* If the link was up, the remote gateway has lost it and needs a new hello. */
    bool in_handshake = !link->up;

    link->up = false;
    if (link->uri && !bridge_refused_decode(&msg, payload, &mem, &err) &&
        bridge_rows_find(t, bytes_str(link->name), &bridge, &mem)) {
        if (msg.removed)
            bridge_rows_remove(c, t, &bridge);
        else if (in_handshake && !link->refusal_logged)
            effect_log(t->out, LOG_WARN_, "bridge %s: the remote cluster reports: " BYTES_FMT,
                       link->name, BYTES_ARG(msg.why));
        link->refusal_logged = link->refusal_logged || in_handshake;
        bool unknown_token = is_token_unknown(t, &bridge, &msg);

        if ((msg.final || unknown_token) && !msg.removed) {
            bridge.row.why =
                unknown_token
                    ? bytes_str(
                          "that cluster does not know this token: it was used or withdrawn; create another one with `kith bridge create`")
                    : msg.why;
            if (msg.final)
                bridge.row.secret = (struct key32){{0}};
            bridge_rows_put(c, t, &bridge);
        }
        b->dirty = true;
    }
    arena_deinit(&mem);
}
