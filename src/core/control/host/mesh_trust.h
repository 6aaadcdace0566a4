#ifndef KITH_CONTROL_MESH_TRUST_H
#define KITH_CONTROL_MESH_TRUST_H
/*
 * Which certificates the mesh trusts. Each host publishes its CA in its own row (core/pki/mesh_authority.h), and the
 * daemon receives the CAs of admitted hosts that have not left and were not forgotten or revoked. A dead host may
 * return, and stays trusted.
 *
 * In TLS 1.3 a client learns that its certificate was refused only after it has sent the request, which then cannot be
 * retried. So a host publishes its row MESH_TRUST_NOTICE_MS before its HAProxy first starts. The row says `shut` until
 * that HAProxy accepts connections.
 *
 * Nothing is derived, written or sent until this host uses the mesh, and never with --insecure.
 */
#include "core/control/common/context.h"
#include "core/pki/mesh_authority.h"

#define MESH_TRUST_TIMEOUT   5
#define MESH_TRUST_NOTICE_MS 1000

struct mesh_trust { /* a zeroed one is valid: without keys */
    struct sign_pair identity;
    bool keys;
    bool known;      /* `authority` and `own` are made */
    bool told;       /* the shell knows it as it was before `changed` */
    bool changed;    /* a row, a member or a key */
    unsigned failed; /* in a row */
    struct mesh_authority authority;
    struct mesh_authority_row own;
    struct arena mem; /* of `own` */
};

void mesh_trust_deinit(struct mesh_trust *m);
void mesh_trust_start(struct mesh_trust *m, const struct event_start *start);

/* A row changed; of others than these tables nothing is taken. True: mesh_trust_follow() is due at once. */
bool mesh_trust_row(struct mesh_trust *m, const struct row *row);

enum mesh_trust_works {
    MESH_TRUST_UNKNOWN, /* also while HAProxy starts */
    MESH_TRUST_WORKS,
    MESH_TRUST_SHUT, /* it does, but for others that would come in */
    MESH_TRUST_FAILS
};

/* Updates this host's row, and tells the shell of changes. `used`: services are reached through the mesh from here, or
 * are here. `works`: whether others reach them. */
void mesh_trust_follow(struct mesh_trust *m, struct context *c, struct turn *t, bool used,
                       enum mesh_trust_works works);
/* The same, once a second. After MESH_TRUST_TIMEOUT failures in a row this host's row says `shut`, and other hosts
 * connect to its instances without TLS. */
void mesh_trust_look(struct mesh_trust *m, struct context *c, struct turn *t, bool used,
                     enum mesh_trust_works works);

#endif
