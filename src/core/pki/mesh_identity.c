#include "core/pki/mesh_identity.h"

#include "core/pki/armor.h"
#include "lib/calendar/civil.h"

#include <string.h>

#define KEY_CONTEXT "kith mesh identity key"

void mesh_identity_write_name(struct buf *out, const struct mesh_identity *identity,
                              const struct ulid *node)
{
    if (!identity->service.len) {
        buf_str(out, mesh_domain(node).s);
        return;
    }
    buf_printf(out, "%s." BYTES_FMT ".%s", mesh_label(&identity->instance).s,
               BYTES_ARG(identity->service), mesh_domain(node).s);
}

/* The start of the renewal period that contains now_s. Periods last step_s, with an offset derived from the instance
 * id. */
static int64_t period_start_s(const struct mesh_identity *identity, int64_t now_s, int64_t step_s)
{
    uint64_t random;

    memcpy(&random, identity->instance.b + 8, sizeof(random));
    int64_t shift = (int64_t)(random % (uint64_t)step_s);

    return civil_floor_div(now_s - shift, step_s) * step_s + shift;
}

static void write_key_and_cert(struct buf *out, const struct x509 *c, const struct key32 *seed,
                               const struct mesh_authority *authority)
{
    uint8_t signature[KEYS_SIGNATURE_BYTES];
    struct buf body = {0}, der = {0}, secret = {0};

    x509_write_private_key(&secret, seed);
    armor_write(out, X509_KEY_LABEL, buf_bytes(&secret));
    keys_wipe(secret.data, secret.len);
    x509_write_body(&body, c);
    keys_sign_plain(signature, buf_bytes(&body), &authority->pair);
    x509_write_certificate(&der, buf_bytes(&body), signature);
    armor_write(out, X509_LABEL, buf_bytes(&der));
    buf_deinit(&body);
    buf_deinit(&der);
    buf_deinit(&secret);
}

int64_t mesh_identity_issue(struct buf *out, const struct mesh_identity *identity,
                            const struct mesh_authority *authority, int64_t now_s)
{
    int64_t life_s = identity->life_s ? identity->life_s : MESH_IDENTITY_LIFE_S,
            step_s = life_s / 2;
    int64_t from_s = period_start_s(identity, now_s, step_s);
    struct mesh_domain domain = mesh_domain(&authority->node);
    struct bytes node = bytes_of(domain.s, ULID_TEXT_LEN);
    struct buf dns = {0}, uri = {0}, kdf_input = {0};
    struct key32 seed;
    struct sign_pair pair;

    mesh_identity_write_name(&dns, identity, &authority->node);
    buf_printf(&uri, "spiffe://%s/", domain.s);
    if (identity->service.len)
        buf_printf(&uri, BYTES_FMT "/%s", BYTES_ARG(identity->service),
                   mesh_label(&identity->instance).s);
    buf_printf(&kdf_input, "%lld " BYTES_FMT, (long long)from_s, BYTES_ARG(buf_bytes(&dns)));
    keys_mac(&seed, bytes_of(authority->seed.b, sizeof(authority->seed.b)), KEY_CONTEXT,
             buf_bytes(&kdf_input));
    keys_make_sign_pair(&pair, &seed);
    write_key_and_cert(out,
                       &(struct x509){.issuer = node,
                                      .subject = identity->service.len ? identity->service : node,
                                      .issuer_key = &authority->pair.public_key,
                                      .key = &pair.public_key,
                                      .from_s = from_s - MESH_IDENTITY_BACKDATE_S,
                                      .until_s = from_s + life_s,
                                      .dns = buf_bytes(&dns),
                                      .uri = buf_bytes(&uri)},
                       &seed, authority);
    keys_wipe(&seed, sizeof(seed));
    keys_wipe(&pair, sizeof(pair));
    buf_deinit(&dns);
    buf_deinit(&uri);
    buf_deinit(&kdf_input);
    return from_s + step_s;
}
