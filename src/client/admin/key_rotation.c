#include "client/admin/key_rotation.h"

#include "client/admin/credentials.h"
#include "core/pki/armor.h"
#include "core/pki/certificate.h"
#include "core/state/members.h"
#include "daemon/store/identity.h"
#include "lib/os/file.h"

#include <string.h>

#define NOTICE_FILE "rotations"

static struct rotations rotations_of(const struct cluster_keys *keys)
{
    return (struct rotations){keys->rotations, keys->rotations_n};
}

/* Wipes and frees the text. */
static int replace_file(const char *path, struct buf *text, mode_t mode)
{
    int r = file_write(path, buf_bytes(text), mode);

    keys_wipe(text->data, text->len);
    buf_deinit(text);
    return r ? kith_failed("cannot write %s: %s", path, strerror(-r)) : KITH_DONE;
}

static const char *make_operator_path(const struct connection *conn, const char *file,
                                      struct arena *mem)
{
    struct buf path = {0};

    operator_dir_path(conn, &path, file);
    const char *text = arena_str(mem, buf_bytes(&path));

    buf_deinit(&path);
    return text;
}

/* ---- a user's key ---- */

struct own_key {
    const char *path;
    struct identity who;
    struct certificate certificate;
    struct grant grant;
};

/* Returns false if the key file is missing or invalid. */
static bool read_own_key(struct own_key *ret, const struct connection *conn, struct arena *mem)
{
    struct buf text = {0};
    struct wire_error err;
    bool found = operator_dir_read_key(conn, &text) &&
                 keyfile_read_identity(&ret->who, buf_bytes(&text), mem) == 0 &&
                 certificate_decode(&ret->certificate, ret->who.certificate, mem, &err) == 0 &&
                 grant_decode(&ret->grant, ret->certificate.grant.body, mem, &err) == 0;

    ret->path = conn->options.key_file;
    if (!ret->path)
        ret->path = make_operator_path(conn, OPERATOR_DIR_OPERATOR_FILE, mem);
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    return found;
}

static int write_own_key(struct own_key *own, struct rotations chain)
{
    struct buf certificate = {0}, text = {0};

    certificate_encode(&certificate, &own->certificate);
    own->who.certificate = buf_bytes(&certificate);
    own->who.ring_public = rotation_at(chain, chain.n).ring_public;
    own->who.rotation = chain.n;
    credentials_print_key(&text, &own->who, own->grant.kind);
    buf_deinit(&certificate);
    return replace_file(own->path, &text, 0600);
}

/* The ring key in the file identifies the chain of rotations that it has followed so far. */
static int follow_rotations(struct own_key *own, struct rotations chain, const char *path)
{
    struct key32 chain_key = rotation_at(chain, own->who.rotation).ring_public;

    if (rotation_check(chain, (struct rotations){0}, &own->who.cluster, &own->grant.issuer) != 0 ||
        (own->who.rotation && chain.n >= own->who.rotation &&
         !keys_equal(&chain_key, &own->who.ring_public)))
        return kith_failed("%s is not signed by the cluster that %s is for", path, own->path);
    if (chain.n <= own->who.rotation) {
        kith_progress("%s already has these keys, or newer ones", own->path);
        return KITH_DONE;
    }
    int status = write_own_key(own, chain);

    if (status == KITH_DONE)
        kith_progress("wrote %s", own->path);
    return status;
}

int key_rotation_renew(struct connection *conn, const char *notice_path)
{
    struct buf text = {0}, encoded = {0};
    struct wire_error err;
    struct rotation_notice news;
    struct own_key own;
    int status = credentials_read_file(&text, notice_path, KEYFILE_MAX_BYTES);

    if (status != KITH_DONE) {
        buf_deinit(&text);
        return status;
    }
    if (armor_read(&encoded, ROTATION_LABEL, buf_bytes(&text)) != 0 ||
        rotation_notice_decode(&news, buf_bytes(&encoded), conn->mem, &err) != 0)
        status = kith_failed("%s is not the file `" NOTICE_FILE "` that `kith cluster rotate` "
                             "wrote, or it is damaged",
                             notice_path);
    else if (!read_own_key(&own, conn, conn->mem))
        status = kith_failed("there is no key to renew: name yours with --key, or create one "
                             "with `kith auth key create`");
    else
        status = follow_rotations(&own, (struct rotations){news.rotations, news.rotations_n},
                                  notice_path);
    keys_wipe(&own, sizeof(own));
    buf_deinit(&text);
    buf_deinit(&encoded);
    return status;
}

/* ---- the cluster's keys ---- */

void key_rotation_append(struct cluster_keys *keys, const struct key32 *addon_secret,
                         bool is_recovery, struct arena *mem)
{
    struct signed_part *all = arena_array(mem, keys->rotations_n + 1, sizeof(*all));
    struct sign_pair previous, next;
    struct curve_pair ring;

    for (uint32_t i = 0; i < keys->rotations_n; i++)
        all[i] = keys->rotations[i];
    keys_make_sign_pair(&previous,
                        keys->rotations_n ? &keys->latest_issuer_seed : &keys->issuer_seed);
    identity_random(&keys->latest_issuer_seed, sizeof(keys->latest_issuer_seed));
    identity_random(&keys->latest_ring_secret, sizeof(keys->latest_ring_secret));
    keys_make_sign_pair(&next, &keys->latest_issuer_seed);
    keys_curve_pair_from_secret(&ring, &keys->latest_ring_secret);
    struct rotation rotation = {.cluster = keys->cluster,
                                .number = keys->rotations_n + 1,
                                .issuer = next.public_key,
                                .ring_public = ring.public_key,
                                .created_ms = clock_wall_us() / KITH_MS};

    if (addon_secret)
        rotation_set_addon_secret(&rotation, addon_secret, mem);
    if (is_recovery) {
        rotation.recovers = rotation_hash_chain(rotations_of(keys));
        keys->issuer_seed = keys->latest_issuer_seed;
    }
    all[keys->rotations_n] = rotation_sign(&rotation, is_recovery ? &next : &previous, mem);
    keys->rotations = all;
    keys->rotations_n++;
    keys->unconfirmed = true;
    keys_wipe(&previous, sizeof(previous));
    keys_wipe(&next, sizeof(next));
    keys_wipe(&ring, sizeof(ring));
}

static void add_rotation(struct cluster_keys *keys, bool addons, struct arena *mem)
{
    struct curve_pair ring;
    struct key32 secret;

    keys_curve_pair_from_secret(&ring, &keys->latest_ring_secret);
    identity_random(&secret, sizeof(secret));
    bool has_secret = addons || rotation_open_addon_secret(&secret, rotations_of(keys), &ring);

    key_rotation_append(keys, has_secret ? &secret : NULL, /* is_recovery= */ false, mem);
    keys_wipe(&ring, sizeof(ring));
    keys_wipe(&secret, sizeof(secret));
}

int key_rotation_store(const struct connection *conn, const struct cluster_keys *keys,
                       struct arena *mem)
{
    struct buf text = {0};

    credentials_print_cluster(&text, keys);
    return replace_file(make_operator_path(conn, OPERATOR_DIR_CLUSTER_FILE, mem), &text, 0600);
}

static int write_notice(const struct connection *conn, const struct cluster_keys *keys,
                        struct arena *mem)
{
    struct buf encoded = {0}, text = {0};

    rotation_notice_encode(&encoded, &(struct rotation_notice){.rotations = keys->rotations,
                                                               .rotations_n = keys->rotations_n});
    buf_printf(&text, "The public keys of the Kith cluster %s, for `kith auth key renew`.\n",
               ulid_text(&keys->cluster).s);
    armor_write(&text, ROTATION_LABEL, buf_bytes(&encoded));
    buf_deinit(&encoded);
    return replace_file(make_operator_path(conn, NOTICE_FILE, mem), &text, 0644);
}

/* Updates the operator's key file. The new issuer also endorses the key, because a key that has never been used
 * remotely is not admitted yet. */
static int renew_own_key(const struct connection *conn, const struct cluster_keys *keys,
                         struct arena *mem)
{
    uint8_t endorsement[KEYS_SIGNATURE_BYTES];
    struct sign_pair issuer;
    struct own_key own;
    int status = KITH_DONE;

    if (read_own_key(&own, conn, mem) && ulid_equal(&own.who.cluster, &keys->cluster)) {
        keys_make_sign_pair(&issuer, &keys->latest_issuer_seed);
        keys_sign(endorsement, TOKEN_ENDORSE_CONTEXT, own.certificate.grant.body, &issuer);
        own.certificate.endorsement = bytes_of(endorsement, sizeof(endorsement));
        status = write_own_key(&own, rotations_of(keys));
    }
    keys_wipe(&issuer, sizeof(issuer));
    keys_wipe(&own, sizeof(own));
    return status;
}

/* Returns why the keys cannot be rotated in this cluster, or NULL. */
static const char *find_obstacle(const struct cluster_keys *keys, const struct rotation_info *peer,
                                 bool addons)
{
    struct key32 ring = rotation_at(rotations_of(keys), peer->number).ring_public;

    if (!ulid_equal(&peer->cluster, &keys->cluster))
        return "the keys in the operator's directory are those of another cluster";
    if (peer->number && !keys_equal(&ring, &peer->ring_public))
        return "the cluster's keys were rotated with another copy of the operator's directory: "
               "use that one";
    if (keys->unconfirmed && rotation_find_recovery(rotations_of(keys)) == keys->rotations_n)
        return "a recovery is unfinished: run `kith cluster recover --force`";
    if (keys->unconfirmed && addons &&
        rotation_find_addon_change(rotations_of(keys)) != keys->rotations_n)
        return "a rotation without --all is unfinished: run `kith cluster rotate` first";
    if (!peer->supported || (addons && peer->feature_level < FEATURE_RECOVERY))
        return "hosts with an earlier version of Kith would be locked out: upgrade them first";
    if (!keys->unconfirmed && keys->rotations_n == ROTATION_NOTICE_ROTATIONS_MAX_ITEMS)
        return "the cluster's keys have been rotated 120 times, which is the limit";
    return NULL;
}

int key_rotation_send(struct connection *conn, const struct cluster_keys *keys,
                      struct approvals approvals, const struct key32 *to, bool force)
{
    struct buf news = {0};
    int status = KITH_DONE;

    if (!rotation_encode_news(&news, rotations_of(keys), approvals,
                              /* revoked= */ (struct bytes){0}, &keys->latest_ring_secret, to))
        status = kith_failed("the host has no key to encrypt the new keys to");
    else if (connection_request(conn, WIRE_PUT_ROTATION,
                                &(struct put_rotation){.notice = buf_bytes(&news), .force = force},
                                WIRE_DONE, &status))
        status = KITH_DONE;
    buf_deinit(&news);
    return status;
}

static int check_majority(struct connection *conn)
{
    struct conn_result res =
        connection_try(conn, WIRE_PREPARE_ROTATION, &(struct prepare_rotation){0},
                       connection_timeout_ms(conn, CONN_TIMEOUT_MS));
    const struct failed *refusal = res.response;

    if (res.result != KITH_CLIENT_OK)
        return kith_failed("%s", kith_client_why(conn->client));
    return res.kind == WIRE_FAILED ? kith_failed(BYTES_FMT, BYTES_ARG(refusal->text)) : KITH_DONE;
}

static int rotate_keys(struct connection *conn, struct cluster_keys *keys,
                       struct rotation_info peer, struct rotation_options options,
                       struct arena *mem)
{
    const char *obstacle = find_obstacle(keys, &peer, options.addons);

    if (obstacle)
        return kith_failed("%s", obstacle);
    if (!options.force && peer.feature_level && check_majority(conn) != KITH_DONE)
        return KITH_FAILED;
    if (!keys->unconfirmed)
        add_rotation(keys, options.addons, mem);
    int status = key_rotation_store(conn, keys, mem);

    if (status == KITH_DONE)
        status = write_notice(conn, keys, mem);
    if (status != KITH_DONE)
        return status;
    status = key_rotation_send(conn, keys, (struct approvals){0}, &peer.seal_to, options.force);
    if (status != KITH_DONE) {
        kith_progress(
            "the new keys are in the operator's directory, but the cluster may not have "
            "them: run `kith cluster rotate` again. If the host then refuses your key, run "
            "`kith auth key renew %s` first",
            make_operator_path(conn, NOTICE_FILE, mem));
        return status;
    }
    keys->unconfirmed = false;
    status = renew_own_key(conn, keys, mem);
    return status == KITH_DONE ? key_rotation_store(conn, keys, mem) : status;
}

int key_rotation_run(struct connection *conn, struct rotation_options options,
                     const char **ret_notice)
{
    struct cluster_keys keys;
    struct arena mem = {0};
    int status;
    const struct rotation_info *peer = connection_request(
        conn, WIRE_GET_ROTATION, &(struct get_rotation){0}, WIRE_ROTATION_INFO, &status);

    if (!peer)
        return status;
    status = operator_dir_read_cluster(conn, &keys);
    if (status == KITH_DONE)
        status = rotate_keys(conn, &keys, *peer, options, &mem);
    *ret_notice = make_operator_path(conn, NOTICE_FILE, conn->mem);
    keys_wipe(&keys, sizeof(keys));
    arena_deinit(&mem);
    return status;
}
