#ifndef KITH_CONTROL_MESH_TRUST_H
#define KITH_CONTROL_MESH_TRUST_H
/*
 * Which certificates the mesh trusts. Each host publishes its CA in its own row (core/pki/mesh_authority.h), and the
 * daemon receives the CAs of admitted hosts that have not left and were not forgotten or revoked. A dead host may
 * return, and stays trusted.
 *
 * In TLS 1.3 a client learns that its certificate was refused only after it has sent the request, which then cannot be
 * retried. So a host publishes its row MESH_TRUST_NOTICE_MS before its HAProxy first starts. The row says
 * `outbound_only` until that HAProxy accepts connections.
 *
 * Nothing is derived, written or sent until this host uses the mesh, and never with --insecure.
 */
#include "core/control/common/context.h"
#include "core/pki/mesh_authority.h"

#define MESH_TRUST_FAILURES_MAX 5
#define MESH_TRUST_NOTICE_MS    1000

struct mesh_trust { /* valid when zeroed, with no keys */
    struct sign_pair identity;
    bool has_keys;
    bool has_authority; /* `authority` and `own_row` are set */
    bool cas_sent;      /* the daemon has received the list of CAs */
    bool cas_changed;   /* a CA, member or key has changed since then */
    unsigned failures;  /* consecutive MESH_TRUST_FAILS */
    struct mesh_authority authority;
    struct mesh_ca_row own_row;
    struct arena mem; /* backs `own_row` */
};

void mesh_trust_deinit(struct mesh_trust *m);
void mesh_trust_start(struct mesh_trust *m, const struct event_start *start);

/* Call for any changed row; irrelevant tables are ignored. Returns true if mesh_trust_sync() is due immediately. */
bool mesh_trust_on_row(struct mesh_trust *m, const struct row *row);

enum mesh_trust_status {
    MESH_TRUST_UNKNOWN, /* also while HAProxy starts */
    MESH_TRUST_WORKS,
    MESH_TRUST_NO_INBOUND, /* HAProxy works, but accepts no connections from other hosts */
    MESH_TRUST_FAILS
};

/* Updates this host's row, and sends changes to the daemon. `used`: this host calls or runs services in the mesh.
 * `status`: whether other hosts can reach them. */
void mesh_trust_sync(struct mesh_trust *m, struct context *c, struct turn *t, bool used,
                     enum mesh_trust_status status);
/* Like mesh_trust_sync(), for the call once a second. After MESH_TRUST_FAILURES_MAX consecutive failures this host's
 * row has `outbound_only` set, and other hosts connect to its instances without TLS. */
void mesh_trust_tick(struct mesh_trust *m, struct context *c, struct turn *t, bool used,
                     enum mesh_trust_status status);

/* Whether the HAProxy of this or another live host is loading endpoints that have changed since. */
bool mesh_trust_has_stale_reload(const struct context *c);

#endif
