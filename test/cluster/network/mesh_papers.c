/*
 * Generates mesh certificates, for HAProxy tests that need no cluster. HOST is a number from 1 to 65535.
 *
 *   mesh-papers authority HOST
 *       the host's CA certificate
 *   mesh-papers identity HOST SERVICE INSTANCE LIFE
 *       the current key and certificate of an instance (a number); LIFE is in seconds
 *   mesh-papers name HOST SERVICE INSTANCE
 *       the instance's DNS name
 *   mesh-papers `folder` HOST NET N [M]
 *       writes the host's HAProxy files into the working directory, as kithd does. Hosts 1 to N
 *       are members at NET.1 to NET.N. All of them, or the first M, run `api` on port 8080
 *   mesh-papers forged HOST CN DNS
 *       a key and certificate that no honest host would issue
 */
#include "core/mesh/haproxy_config.h"
#include "core/mesh/haproxy_tls.h"
#include "core/pki/armor.h"
#include "core/pki/mesh_identity.h"
#include "lib/base/arena.h"
#include "lib/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static struct ulid id_of(uint32_t number)
{
    return (struct ulid){{[14] = (uint8_t)(number >> 8), [15] = (uint8_t)number}};
}

static struct ulid number_id(const char *number)
{
    return id_of((uint32_t)strtoul(number, NULL, 10));
}

static struct key32 seed_of(const struct ulid *id)
{
    struct key32 seed;

    memset(seed.b, id->b[15], sizeof(seed.b));
    seed.b[0] ^= id->b[14];
    return seed;
}

static void print_authority(struct buf *out, const struct mesh_authority *a)
{
    struct key32 seed = seed_of(&a->node);
    struct ulid cluster = {0};
    struct sign_pair identity;
    struct mesh_ca_row row;
    struct arena mem = {0};

    keys_make_sign_pair(&identity, &seed);
    mesh_authority_make_row(&row, a, &cluster, &identity, &mem);
    mesh_authority_write_cert(out, &row, &a->node);
    arena_deinit(&mem);
}

static void write_file(struct bytes name, struct bytes text)
{
    char *path = bytes_to_str(name);
    FILE *f = fopen(path, "w");

    if (!f || (text.len && fwrite(text.data, 1, text.len, f) != text.len) || fclose(f) != 0)
        exit(1);
    mem_free(path);
}

static struct mesh_peer peer_of(const struct ulid *id, struct arena *mem)
{
    struct mesh_peer ret = {.node = *id};
    struct key32 seed = seed_of(id);
    struct ulid cluster = {0};
    struct mesh_authority a;
    struct sign_pair identity;

    keys_make_sign_pair(&identity, &seed);
    mesh_authority_derive(&a, id, &seed);
    mesh_authority_make_row(&ret.ca, &a, &cluster, &identity, mem);
    ret.identity = identity.public_key;
    return ret;
}

/* As the registry tells it. */
static void take(struct mesh *m, const struct mesh_authority *self, const char *net, uint32_t hosts,
                 uint32_t instances)
{
    struct arena mem = {0};
    struct mesh_peer *peers = arena_array(&mem, hosts, sizeof(*peers));
    struct lookup_endpoint *endpoints = arena_array(&mem, hosts, sizeof(*endpoints));
    struct effect_mesh_trust trust = {
        .self = self->node, .secret = self->seed, .peers = peers, .peers_n = hosts};

    for (uint32_t i = 0; i < hosts; i++) {
        struct ulid id = id_of(i + 1);
        struct bytes addr = bytes_str(arena_printf(&mem, "%s.%u", net, i + 1));

        peers[i] = peer_of(&id, &mem);
        endpoints[i] = (struct lookup_endpoint){
            .instance = id, .node = id, .addr = addr, .port = 8080, .weight = LOOKUP_WEIGHT};
        if (ulid_equal(&id, &self->node))
            trust.bind = trust.local_addr = addr;
    }
    struct lookup_service api = {
        .name = bytes_str("api"), .endpoints = endpoints, .endpoints_n = instances};
    struct lookup_mesh mesh = {
        .service = api.name,
        .address = bytes_str(arena_printf(&mem, "127.77.0.%u:5480", self->node.b[15])),
        .spec = {.kind = MESH_KIND_HTTP}};

    mesh_apply_trust(m, &trust);
    mesh_apply_lookup(m, &(struct effect_lookup){.services = &api,
                                                 .services_n = 1,
                                                 .full_end = true,
                                                 .mesh_used = true,
                                                 .mesh = &mesh,
                                                 .mesh_n = 1});
    arena_deinit(&mem);
}

static void write_proxy_files(const struct mesh_authority *self, const char *net, uint32_t hosts,
                              uint32_t instances)
{
    const struct haproxy_file *files;
    struct mesh m = {0};
    struct arena mem = {0};
    struct buf text = {0};

    take(&m, self, net, hosts, instances);
    for (uint32_t i = haproxy_tls_build_files(&files, &m, time(NULL), &mem); i-- > 0;)
        write_file(files[i].name, files[i].text);
    haproxy_write_config(&text, &m, &(struct haproxy_setup){0});
    write_file(bytes_str(HAPROXY_FILE), buf_bytes(&text));
    buf_deinit(&text);
    arena_deinit(&mem);
    mesh_deinit(&m);
}

static void print_forged(struct buf *out, const struct mesh_authority *a, const char *common,
                         const char *dns)
{
    struct buf secret = {0}, body = {0}, whole = {0}, uri = {0};
    uint8_t signature[KEYS_SIGNATURE_BYTES];
    struct mesh_domain domain = mesh_domain(&a->node);

    buf_printf(&uri, "spiffe://%s/x", domain.s); /* which is its own */
    x509_write_private_key(&secret, &a->seed);
    armor_write(out, X509_KEY_LABEL, buf_bytes(&secret));
    x509_write_body(&body, &(struct x509){.issuer = bytes_of(domain.s, ULID_TEXT_LEN),
                                          .subject = bytes_str(common),
                                          .issuer_key = &a->pair.public_key,
                                          .key = &a->pair.public_key,
                                          .until_s = X509_NO_EXPIRY,
                                          .dns = bytes_str(dns),
                                          .uri = buf_bytes(&uri)});
    keys_sign_plain(signature, buf_bytes(&body), &a->pair);
    x509_write_certificate(&whole, buf_bytes(&body), signature);
    armor_write(out, X509_LABEL, buf_bytes(&whole));
    buf_deinit(&secret);
    buf_deinit(&body);
    buf_deinit(&whole);
    buf_deinit(&uri);
}

int main(int argc, char **argv)
{
    if (argc < 3 || (strcmp(argv[1], "folder") == 0 && argc < 5))
        return 2;
    const char *what = argv[1];
    struct mesh_authority a;
    struct ulid node = number_id(argv[2]);
    struct key32 seed = seed_of(&node);
    struct buf out = {0};

    keys_init();
    mesh_authority_derive(&a, &node, &seed);
    if (strcmp(what, "authority") == 0) {
        print_authority(&out, &a);
    } else if (strcmp(what, "forged") == 0 && argc == 5) {
        print_forged(&out, &a, argv[3], argv[4]);
    } else if (strcmp(what, "folder") == 0) {
        uint32_t hosts = argc > 4 ? (uint32_t)strtoul(argv[4], NULL, 10) : 0;

        write_proxy_files(&a, argv[3], hosts,
                          argc > 5 ? (uint32_t)strtoul(argv[5], NULL, 10) : hosts);
    } else if (argc >= 5) {
        struct mesh_identity who = {.service = bytes_str(argv[3]), .instance = number_id(argv[4])};

        if (argc == 6) {
            who.life_s = (uint32_t)strtoul(argv[5], NULL, 10);
            (void)mesh_identity_issue(&out, &who, &a, time(NULL));
        } else {
            mesh_identity_write_name(&out, &who, &node);
        }
    }
    (void)fwrite(out.data, 1, out.len, stdout);
    buf_deinit(&out);
    return 0;
}
