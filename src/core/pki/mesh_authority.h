#ifndef KITH_TRUST_MESH_AUTHORITY_H
#define KITH_TRUST_MESH_AUTHORITY_H
/*
 * Each host is its own X.509 CA, limited to the mesh names of its services. These are in the domain NODE.mesh.kith,
 * where NODE is the host's id in lower case, because host names need not be unique.
 *
 * The CA's key is derived from the host's secret, so it survives a restart without being stored. Other hosts receive
 * the public key, signed with the host's own key, and build the certificate themselves. So no host can publish another
 * host's CA, or a CA that is valid for more names.
 *
 * A program that verifies a name must trust only the CA of that very host. HAProxy also matches the common name, which
 * name constraints do not cover.
 */
#include "core/pki/x509.h"
#include "core/wire/gen/trust.h"

struct mesh_authority {
    struct ulid node;
    struct key32 seed; /* secret, like `pair` */
    struct sign_pair pair;
};

/* Derives the CA from the seed of the node's identity. */
void mesh_authority_derive(struct mesh_authority *ret, const struct ulid *node,
                           const struct key32 *node_seed);
/* Builds the CA from its own seed, for callers that do not have the node's seed. */
void mesh_authority_init(struct mesh_authority *ret, const struct ulid *node,
                         const struct key32 *seed);

/* Builds the signed row that publishes the CA. `identity` is the node's key pair. *ret points into `mem`. */
void mesh_authority_make_row(struct mesh_ca_row *ret, const struct mesh_authority *authority,
                             const struct ulid *cluster, const struct sign_pair *identity,
                             struct arena *mem);

/* Verifies that the row is signed both by the node, whose public key is `identity`, and by the CA's key. */
bool mesh_authority_check(const struct mesh_ca_row *row, const struct ulid *node,
                          const struct ulid *cluster, const struct key32 *identity);

/* Appends the CA certificate as PEM. The row must have been verified. */
void mesh_authority_write_cert(struct buf *out, const struct mesh_ca_row *row,
                               const struct ulid *node);

/* An id as a DNS label, in lower case. */
struct ulid_text mesh_label(const struct ulid *id);

/* The domain of a node's names. Its first label, the id, is the CA's common name. */
#define MESH_DOMAIN ".mesh.kith"
struct mesh_domain {
    char s[ULID_TEXT_LEN + sizeof(MESH_DOMAIN)];
};
struct mesh_domain mesh_domain(const struct ulid *node);

#endif
