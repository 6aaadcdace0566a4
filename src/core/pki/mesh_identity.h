#ifndef KITH_TRUST_MESH_IDENTITY_H
#define KITH_TRUST_MESH_IDENTITY_H
/*
 * An instance's identity in the mesh: a certificate that its host issues, and its key.
 *
 *   DNS  INSTANCE.SERVICE.NODE.mesh.kith   (ids in lower case), also with the prefix CALLER., which names the caller
 *   URI  spiffe://NODE.mesh.kith/SERVICE/INSTANCE
 *   CN   SERVICE
 *
 * Without a service it is the host's own identity, for calls to other hosts: NODE.mesh.kith, spiffe://NODE.mesh.kith/,
 * CN NODE.
 *
 * The certificate is short-lived, and is derived only from the CA's key, the names and the time. Nothing is random or
 * stored, so it is the same after a restart. It is replaced after half of its lifetime, so the one in use is always
 * valid for at least that long. The moment differs by instance, so that not all are renewed at the same time.
 */
#include "core/pki/mesh_authority.h"

#define MESH_IDENTITY_LIFE_S (24 * 3600)
/* Certificates are backdated, because other clocks may be behind. */
#define MESH_IDENTITY_BACKDATE_S 3600

struct mesh_identity {
    struct bytes service; /* empty for the host's own identity */
    struct ulid instance;
    uint32_t life_s; /* lifetime, at least 2; 0: MESH_IDENTITY_LIFE_S */
};

/* Appends the identity's DNS name. */
void mesh_identity_write_name(struct buf *out, const struct mesh_identity *identity,
                              const struct ulid *node);

/* Appends the private key and the certificate for now_s, as PEM. Returns the time at which to renew them. */
int64_t mesh_identity_issue(struct buf *out, const struct mesh_identity *identity,
                            const struct mesh_authority *authority, int64_t now_s);

#endif
