#ifndef KITH_TRUST_MESH_AUTHORITY_H
#define KITH_TRUST_MESH_AUTHORITY_H
/*
 * Each node is an X.509 authority of its own, for the names of its services in the mesh and no others: those in the
 * domain NODE.mesh.kith, where NODE is its id in lower case, since names of hosts may be taken twice.
 *
 * Its key comes from the node's secret, so it is the same after a restart and stands in no file. Others are told the
 * public half, for which the node vouches with its own key, and make the certificate themselves: so no node can tell
 * another's, or have one that is good for more.
 *
 * A program that looks for a name has to trust the authority of that very node, and not those of all: HAProxy also
 * takes the common name for it, which name constraints do not hold.
 */
#include "pki/x509.h"
#include "wire/gen/trust.h"

struct mesh_authority {
    struct ulid node;
    struct key32 seed; /* secret, as what is in the pair */
    struct sign_pair pair;
};

/* From the seed of the node's identity. */
void mesh_authority_derive(struct mesh_authority *ret, const struct ulid *node,
                           const struct key32 *node_seed);
/* The same from its own, for whoever is not given the node's. */
void mesh_authority_open(struct mesh_authority *ret, const struct ulid *node,
                         const struct key32 *seed);

/* What others are told. `identity` is the node's own pair. Points into mem. */
void mesh_authority_tell(struct mesh_authority_row *ret, const struct mesh_authority *authority,
                         const struct ulid *cluster, const struct sign_pair *identity,
                         struct arena *mem);

/* Whether this node said so, whose own public key is `identity`, and has the key. */
bool mesh_authority_check(const struct mesh_authority_row *row, const struct ulid *node,
                          const struct ulid *cluster, const struct key32 *identity);

/* Appends the certificate of a row that was checked, as PEM. */
void mesh_authority_certificate(struct buf *out, const struct mesh_authority_row *row,
                                const struct ulid *node);

/* An id as names have it: in lower case. */
struct ulid_text mesh_label(const struct ulid *id);

/* The domain of a node's names. Its first label, the id, is the common name of the authority. */
#define MESH_DOMAIN ".mesh.kith"
struct mesh_domain {
    char s[ULID_TEXT_LEN + sizeof(MESH_DOMAIN)];
};
struct mesh_domain mesh_domain(const struct ulid *node);

#endif
