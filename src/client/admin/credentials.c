#include "client/admin/credentials.h"

#include "core/pki/certificate.h"
#include "daemon/store/identity.h"
#include "lib/os/file.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define DAY_MS INT64_C(86400000)
/* Long-lived, because the operator's key is stored next to the keys that could renew it anyway. */
#define OWN_TOKEN_MS   (10 * 365 * DAY_MS)
#define NAME_MAX_BYTES 64

static struct key32 random_key(void)
{
    struct key32 key;

    identity_random(&key, sizeof(key));
    return key;
}

static struct bytes owner_name(struct key_options options)
{
    const char *user = getenv("USER");
    const char *name = user && *user ? user : "operator";

    return bytes_str(options.name ? options.name : name);
}

int credentials_check_name(struct key_options options)
{
    return owner_name(options).len > NAME_MAX_BYTES
               ? kith_usage_error("--name: at most %d bytes", NAME_MAX_BYTES)
               : 0;
}

int credentials_read_file(struct buf *ret, const char *path, size_t max)
{
    int r = file_read(ret, strcmp(path, "-") == 0 ? "/dev/stdin" : path, max);

    if (r == FILE_ABSENT)
        return kith_failed("there is no file %s", path);
    return r < 0 ? kith_failed("cannot read %s: %s", path, strerror(-r)) : KITH_DONE;
}

/* ---- tokens ---- */

void credentials_issue_token(struct buf *out, const struct cluster_keys *keys,
                             struct token_request request)
{
    struct sign_pair issuer, latest;
    struct curve_pair ring;

    keys_make_sign_pair(&issuer, &keys->issuer_seed);
    keys_make_sign_pair(&latest, &keys->latest_issuer_seed);
    keys_curve_pair_from_secret(&ring,
                                keys->rotations_n ? &keys->latest_ring_secret : &keys->ring_secret);
    request.issuer = &issuer;
    request.id = connection_new_id();
    request.cluster = keys->cluster;
    request.seed = random_key();
    request.issued_ms = clock_wall_us() / KITH_MS;
    request.expires_ms += request.issued_ms; /* given as a duration */
    request.ring_public = ring.public_key;
    request.rotations = (struct rotations){keys->rotations, keys->rotations_n};
    request.latest_issuer = &latest;
    request.latest_ring_secret = keys->latest_ring_secret;
    token_make(out, &request);
    keys_wipe(&issuer, sizeof(issuer));
    keys_wipe(&latest, sizeof(latest));
    keys_wipe(&ring, sizeof(ring));
    keys_wipe(&request, sizeof(request));
}

void credentials_issue_host_token(struct buf *out, const struct cluster_keys *keys,
                                  const struct bytes *seeds, uint32_t seeds_n, bool founder,
                                  bool allows_older)
{
    struct token_request request = {.kind = PRINCIPAL_KIND_NODE,
                                    .seeds = seeds,
                                    .seeds_n = seeds_n,
                                    .expires_ms = DAY_MS,
                                    .allows_older = allows_older};

    if (founder)
        request.ring_secret = keys->ring_secret;
    credentials_issue_token(out, keys, request);
    keys_wipe(&request, sizeof(request));
}

/* ---- keys ---- */

void credentials_print_key(struct buf *out, const struct identity *who, enum principal_kind kind)
{
    buf_printf(out, "The key of " BYTES_FMT ", %s of the Kith cluster %s. It is a secret.\n",
               BYTES_ARG(who->name), principal_kind_name(kind), ulid_text(&who->cluster).s);
    keyfile_write_identity(out, who);
}

void credentials_print_cluster(struct buf *out, const struct cluster_keys *keys)
{
    buf_printf(
        out,
        "The keys of the Kith cluster %s. Anyone who holds them can grant access to it: keep "
        "them safe.\n",
        ulid_text(&keys->cluster).s);
    keyfile_write_cluster(out, keys);
}

/* A new identity, whose certificate is signed with the token's key. */
static void print_new_key(struct buf *out, const struct token *token, const struct grant *grant,
                          struct bytes name)
{
    struct identity who = {.id = connection_new_id(),
                           .seed = random_key(),
                           .created_ms = clock_wall_us() / KITH_MS,
                           .name = name,
                           .cluster = grant->cluster,
                           .ring_public = token->ring_public,
                           .rotation = token->rotation};
    struct sign_pair pair;
    struct buf certificate = {0};

    keys_make_sign_pair(&pair, &who.seed);
    certificate_make(&certificate, token, grant,
                     &(struct certificate_subject){
                         .id = who.id, .pair = &pair, .name = name, .issued_ms = who.created_ms});
    who.certificate = buf_bytes(&certificate);
    credentials_print_key(out, &who, grant->kind);
    keys_wipe(&pair, sizeof(pair));
    keys_wipe(&who, sizeof(who));
    buf_deinit(&certificate);
}

static int write_cluster(struct connection *conn, const struct cluster_keys *keys,
                         struct key_options options)
{
    struct buf path = {0}, text = {0};

    operator_dir_path(conn, &path, OPERATOR_DIR_CLUSTER_FILE);
    credentials_print_cluster(&text, keys);
    int status = operator_dir_write(conn, buf_cstr(&path), buf_bytes(&text), options.replace);

    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    buf_deinit(&path);
    return status;
}

static int write_key(struct connection *conn, const struct token *token, const struct grant *grant,
                     struct key_options options)
{
    struct buf path = {0}, text = {0};

    operator_dir_path(conn, &path, OPERATOR_DIR_OPERATOR_FILE);
    print_new_key(&text, token, grant, owner_name(options));
    int status = operator_dir_write(conn, buf_cstr(&path), buf_bytes(&text), options.replace);

    if (status == KITH_DONE)
        kith_progress("wrote %s", buf_cstr(&path));
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    buf_deinit(&path);
    return status;
}

int credentials_create_own_key(struct connection *conn, const struct cluster_keys *keys,
                               struct key_options options)
{
    struct buf encoded = {0};
    struct token token;
    struct grant grant;

    credentials_issue_token(&encoded, keys,
                            (struct token_request){.kind = PRINCIPAL_KIND_OPERATOR,
                                                   .expires_ms = OWN_TOKEN_MS,
                                                   .single_key = true});
    int problem =
        token_open(&token, &grant, buf_bytes(&encoded), clock_wall_us() / KITH_MS, conn->mem);
    int status = problem ? kith_failed("%s", token_problem_text(problem))
                         : write_key(conn, &token, &grant, options);

    keys_wipe(encoded.data, encoded.len);
    buf_deinit(&encoded);
    return status;
}

/* Runs before anything is written, so that the directory never mixes the files of two clusters. */
static int check_no_key_exists(struct connection *conn, struct key_options options)
{
    struct buf path = {0};
    struct stat st;

    if (!operator_dir_path(conn, &path, OPERATOR_DIR_OPERATOR_FILE))
        return kith_failed(
            "there is no home directory: name the operator's directory with --dir or KITH_DIR");
    int status = KITH_DONE;

    if (!options.replace && stat(buf_cstr(&path), &st) == 0)
        status = kith_failed(
            "%s already exists: use another directory with --dir, or replace it with --force",
            buf_cstr(&path));
    buf_deinit(&path);
    return status;
}

int credentials_create_cluster(struct cluster_keys *ret, struct connection *conn,
                               struct key_options options)
{
    int status = credentials_check_name(options);

    *ret = (struct cluster_keys){.cluster = connection_new_id(),
                                 .issuer_seed = random_key(),
                                 .ring_secret = random_key(),
                                 .created_ms = clock_wall_us() / KITH_MS};
    if (status == KITH_DONE)
        status = check_no_key_exists(conn, options);
    if (status == KITH_DONE)
        status = write_cluster(conn, ret, options);
    return status == KITH_DONE ? credentials_create_own_key(conn, ret, options) : status;
}

static int redeem_token(struct connection *conn, struct bytes text, const char *path,
                        struct key_options options)
{
    struct buf encoded = {0};
    struct token token;
    struct grant grant;
    int problem = token_from_text(&encoded, text), status;

    if (!problem)
        problem =
            token_open(&token, &grant, buf_bytes(&encoded), clock_wall_us() / KITH_MS, conn->mem);
    if (problem)
        status = kith_failed("%s: %s", path, token_problem_text(problem));
    else if (grant.kind == PRINCIPAL_KIND_NODE)
        status = kith_failed(
            "%s is a host's token: give it to kithd with --token; for a user, create one with "
            "`kith cluster join-token --kind operator`",
            path);
    else
        status = write_key(conn, &token, &grant, options);
    buf_deinit(&encoded);
    return status;
}

int credentials_create_key(struct connection *conn, const char *token_path,
                           struct key_options options)
{
    struct buf text = {0};
    int status = credentials_check_name(options);

    if (status == KITH_DONE)
        status = check_no_key_exists(conn, options);
    if (status == KITH_DONE)
        status = credentials_read_file(&text, token_path, KEYFILE_MAX_BYTES);
    if (status == KITH_DONE)
        status = redeem_token(conn, buf_bytes(&text), token_path, options);
    buf_deinit(&text);
    return status;
}
