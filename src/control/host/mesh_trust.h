#ifndef KITH_CONTROL_MESH_TRUST_H
#define KITH_CONTROL_MESH_TRUST_H
/*
 * Whose certificates count in the mesh: each member tells its authority in a row of its own (pki/mesh_authority.h)
 * once its mesh works, and the shell is told of those that were admitted and neither left nor were forgotten or
 * revoked. Whoever is dead may come back, and still counts.
 *
 * Nothing is derived, written or told until this host uses the mesh, and never with --insecure.
 */
#include "control/common/context.h"
#include "pki/mesh_authority.h"

#define MESH_TRUST_PATIENCE 5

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

/* A row changed; of others than these tables nothing is taken. */
void mesh_trust_row(struct mesh_trust *m, const struct row *row);

enum mesh_trust_works {
    MESH_TRUST_UNKNOWN,
    MESH_TRUST_WORKS,
    MESH_TRUST_SHUT, /* it does, but for others that would come in */
    MESH_TRUST_FAILS
};

/* Once a second. `used`: services are reached through the mesh from here, or are here. `works`: whether others reach
 * them. Where they did not MESH_TRUST_PATIENCE times in a row the row is taken back, and others speak to what is here
 * without certificates, as to a host without HAProxy. */
void mesh_trust_look(struct mesh_trust *m, struct context *c, struct turn *t, bool used,
                     enum mesh_trust_works works);

#endif
