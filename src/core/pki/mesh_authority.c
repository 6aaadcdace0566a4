#include "core/pki/mesh_authority.h"

#include "core/pki/armor.h"
#include "lib/base/arena.h"

#include <string.h>

#define KEY_CONTEXT     "kith mesh authority key"
#define BINDING_CONTEXT "kith mesh authority"

struct ulid_text mesh_label(const struct ulid *id)
{
    struct ulid_text ret = ulid_text(id);

    for (char *c = ret.s; *c; c++)
        *c = (char)(*c | 0x20); /* lower case; digits already have this bit set */
    return ret;
}

struct mesh_domain mesh_domain(const struct ulid *node)
{
    struct ulid_text label = mesh_label(node);
    struct mesh_domain ret;

    memcpy(ret.s, label.s, ULID_TEXT_LEN);
    memcpy(ret.s + ULID_TEXT_LEN, MESH_DOMAIN, sizeof(MESH_DOMAIN));
    return ret;
}

void mesh_authority_init(struct mesh_authority *ret, const struct ulid *node,
                         const struct key32 *seed)
{
    ret->node = *node;
    ret->seed = *seed;
    keys_make_sign_pair(&ret->pair, seed);
}

void mesh_authority_derive(struct mesh_authority *ret, const struct ulid *node,
                           const struct key32 *node_seed)
{
    struct key32 seed;

    keys_mac(&seed, bytes_of(node_seed->b, sizeof(node_seed->b)), KEY_CONTEXT, ulid_bytes(node));
    mesh_authority_init(ret, node, &seed);
    keys_wipe(&seed, sizeof(seed));
}

/* The certificate never expires: trust depends on membership, not on a date. */
static void write_ca_body(struct buf *out, const struct ulid *node, const struct key32 *key)
{
    struct mesh_domain domain = mesh_domain(node);
    struct bytes name = bytes_of(domain.s, ULID_TEXT_LEN);

    x509_write_body(out, &(struct x509){.issuer = name,
                                        .subject = name,
                                        .issuer_key = key,
                                        .key = key,
                                        .until_s = X509_NO_EXPIRY,
                                        .domain = bytes_str(domain.s)});
}

static void write_key_binding(struct buf *out, const struct ulid *node, const struct ulid *cluster,
                              const struct key32 *key)
{
    buf_append(out, cluster->b, sizeof(cluster->b));
    buf_append(out, node->b, sizeof(node->b));
    buf_append(out, key->b, sizeof(key->b));
}

void mesh_authority_make_row(struct mesh_ca_row *ret, const struct mesh_authority *authority,
                             const struct ulid *cluster, const struct sign_pair *identity,
                             struct arena *mem)
{
    uint8_t ca_sig[KEYS_SIGNATURE_BYTES], node_sig[KEYS_SIGNATURE_BYTES];
    const struct key32 *key = &authority->pair.public_key;
    struct buf text = {0};

    write_ca_body(&text, &authority->node, key);
    keys_sign_plain(ca_sig, buf_bytes(&text), &authority->pair);
    buf_reset(&text);
    write_key_binding(&text, &authority->node, cluster, key);
    keys_sign(node_sig, BINDING_CONTEXT, buf_bytes(&text), identity);
    buf_deinit(&text);
    *ret = (struct mesh_ca_row){
        .key = *key,
        .signature = arena_bytes(mem, bytes_of(ca_sig, sizeof(ca_sig))),
        .host_signature = arena_bytes(mem, bytes_of(node_sig, sizeof(node_sig))),
    };
}

bool mesh_authority_check(const struct mesh_ca_row *row, const struct ulid *node,
                          const struct ulid *cluster, const struct key32 *identity)
{
    struct buf text = {0};

    write_key_binding(&text, node, cluster, &row->key);
    bool good = keys_verify(row->host_signature, BINDING_CONTEXT, buf_bytes(&text), identity);

    buf_reset(&text);
    write_ca_body(&text, node, &row->key);
    good = good && keys_verify_plain(row->signature, buf_bytes(&text), &row->key);
    buf_deinit(&text);
    return good;
}

void mesh_authority_write_cert(struct buf *out, const struct mesh_ca_row *row,
                               const struct ulid *node)
{
    struct buf text = {0}, der = {0};

    write_ca_body(&text, node, &row->key);
    x509_write_certificate(&der, buf_bytes(&text), row->signature.data);
    armor_write(out, X509_LABEL, buf_bytes(&der));
    buf_deinit(&text);
    buf_deinit(&der);
}
