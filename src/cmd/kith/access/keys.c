/* The commands about the keys of a cluster and of its users, and `kith cluster join-token`. The ring key is the server
 * key that all hosts share. Only the token of a founder, one of the cluster's first hosts, contains its secret. */
#include "client/admin/credentials.h"
#include "client/admin/key_recovery.h"
#include "client/admin/key_rotation.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "core/wire/text.h"
#include "formats/view/rfc3339.h"
#include "formats/view/view_yaml.h"

#include <string.h>

#define DEFAULT_TOKEN_TTL_MS INT64_C(3600000)

/* ---- keys ---- */

static struct key_options key_options_of(const struct kith *k)
{
    return (struct key_options){.name = k->args.text[FLAG_NAME],
                                .replace = args_has(&k->args, FLAG_FORCE)};
}

int kith_cluster_init(struct kith *k)
{
    struct cluster_keys keys;
    int status = credentials_create_cluster(&keys, &k->conn, key_options_of(k));

    keys_wipe(&keys.issuer_seed, sizeof(keys.issuer_seed));
    keys_wipe(&keys.ring_secret, sizeof(keys.ring_secret));
    if (status)
        return status;
    if (object_is_requested(k))
        object_show(k, json_pack("{s:s}", "cluster", ulid_text(&keys.cluster).s));
    else
        buf_printf(
            &k->out,
            "created cluster %s. Next: kith cluster join-token --founder --out token, then on the first "
            "host kithd --token token\n",
            ulid_text(&keys.cluster).s);
    return kith_print(k);
}

int kith_cluster_rotate(struct kith *k)
{
    const char *notice;
    struct rotation_options options = {.addons = args_has(&k->args, FLAG_ALL),
                                       .force = args_has(&k->args, FLAG_FORCE)};
    int status = key_rotation_run(&k->conn, options, &notice);

    if (status != KITH_DONE)
        return status;
    struct done done = {
        .text = bytes_str(arena_printf(
            &k->mem,
            "the cluster has new keys; hosts switch within seconds (`kith cluster keys`), "
            "and existing join tokens are invalid. Back up the operator's directory again, "
            "and give %s to every user who has their own key, for `kith auth key renew`. Existing "
            "API tokens no longer work with `kith -a`: create them again, and restart "
            "services that use theirs that way. People keep their access until `kith auth key revoke`. %s",
            notice,
            options.addons ? "The message bus and its users restart, and bridges reconnect"
                           : "The message bus and bridges keep their keys, unless you add --all"))};

    view_response(&k->out, WIRE_DONE, &done, kith_style(k, VIEW_LIST));
    return kith_print(k);
}

int kith_cluster_recover(struct kith *k)
{
    int status = key_recovery_run(&k->conn, key_options_of(k));
    struct done done = {
        .text = bytes_str(
            "the cluster has new keys: back up the operator's directory. All earlier keys, join tokens and API tokens are revoked. The lost directory still opens backups until `kith backups rotate`, the message bus until `kith cluster rotate --all`, and bridges until you create them again. Check `kith members` for hosts that are not yours")};

    if (status != KITH_DONE)
        return status;
    view_response(&k->out, WIRE_DONE, &done, kith_style(k, VIEW_LIST));
    return kith_print(k);
}

int kith_cluster_keys(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_ROTATION, &(struct get_rotation){0}, WIRE_ROTATION_INFO,
                            VIEW_LIST);
}

int kith_key_new(struct kith *k)
{
    return credentials_create_key(&k->conn, kith_word(k, 0), key_options_of(k));
}

int kith_key_renew(struct kith *k)
{
    return key_rotation_renew(&k->conn, kith_word(k, 0));
}

int kith_key_list(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_USER_KEYS,
                            &(struct get_user_keys){.all = args_has(&k->args, FLAG_ALL)},
                            WIRE_USER_KEY_LIST, VIEW_LIST);
}

int kith_key_revoke(struct kith *k)
{
    struct revoke_user_key request = {.key = bytes_str(kith_word(k, 0))};
    int status = cli_parse_ack(k, &request.ack);

    return status ? status
                  : cli_request_show(k, WIRE_REVOKE_USER_KEY, &request, WIRE_DONE, VIEW_LIST);
}

/* ---- token new ---- */

static int parse_kind(const struct kith *k, enum principal_kind *ret)
{
    static const enum principal_kind kinds[] = {PRINCIPAL_KIND_NODE, PRINCIPAL_KIND_OPERATOR,
                                                PRINCIPAL_KIND_CLIENT};
    const char *text = k->args.text[FLAG_KIND] ? k->args.text[FLAG_KIND] : "node";

    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
        if (strcmp(principal_kind_name(kinds[i]), text) == 0) {
            *ret = kinds[i];
            return KITH_DONE;
        }
    return kith_usage(k, "--kind %s: expected node, operator or client", text);
}

static int fill_request(struct kith *k, struct token_request *r, const struct cluster_keys *keys)
{
    int status = parse_kind(k, &r->kind);

    if (status)
        return status;
    if (args_has(&k->args, FLAG_FOUNDER) && r->kind != PRINCIPAL_KIND_NODE)
        return kith_usage(k, "--founder requires --kind node");
    r->allows_older = args_has(&k->args, FLAG_ALLOW_OLDER);
    if (r->allows_older && r->kind != PRINCIPAL_KIND_NODE)
        return kith_usage(k, "--allow-older requires --kind node");
    if (args_has(&k->args, FLAG_FOUNDER))
        r->ring_secret = keys->ring_secret;
    struct bytes *roles = arena_array(&k->mem, ARGS_LIST_MAX, sizeof(*roles));
    struct bytes *seeds = arena_array(&k->mem, ARGS_LIST_MAX, sizeof(*seeds));

    for (uint32_t i = 0; i < k->args.list_n[FLAG_ROLE]; i++)
        roles[r->roles_n++] = bytes_str(k->args.list[FLAG_ROLE][i]);
    for (uint32_t i = 0; i < k->args.list_n[FLAG_SEED]; i++)
        seeds[r->seeds_n++] = bytes_str(k->args.list[FLAG_SEED][i]);
    r->roles = roles;
    r->seeds = seeds;
    r->expires_ms =
        args_has(&k->args, FLAG_EXPIRES) ? k->args.number[FLAG_EXPIRES] : DEFAULT_TOKEN_TTL_MS;
    return r->expires_ms
               ? KITH_DONE
               : kith_usage(
                     k, "--expires: this kind of token must expire: give a duration such as 1h");
}

/* Roles and seeds are the only strings of a token that come from the command line. */
static int check_lists(const struct kith *k, const struct token_request *r)
{
    if (r->roles_n > GRANT_ROLES_MAX_ITEMS)
        return kith_usage(k, "--role: at most %d roles", GRANT_ROLES_MAX_ITEMS);
    for (uint32_t i = 0; i < r->roles_n; i++)
        if (r->roles[i].len > GRANT_ROLES_MAX || !wire_text_ok(r->roles[i]))
            return kith_usage(k, "--role: at most %d bytes of text", GRANT_ROLES_MAX);
    for (uint32_t i = 0; i < r->seeds_n; i++)
        if (r->seeds[i].len == 0 || r->seeds[i].len > TOKEN_SEEDS_MAX || !wire_text_ok(r->seeds[i]))
            return kith_usage(k, "--seed: expected HOST or HOST:PORT");
    return KITH_DONE;
}

/* For -o json or yaml: the token's properties, and either its text or the path of --out. */
static void show_token(struct kith *k, const struct token_request *r, const char *until,
                       struct bytes file)
{
    const char *path = k->args.text[FLAG_OUT];
    json_t *o = json_pack("{s:s, s:b, s:s}", "kind", principal_kind_name(r->kind), "founder",
                          !key32_is_zero(&r->ring_secret), "expires", until);

    json_object_set_new(o, path ? "file" : "token", view_json_text(path ? bytes_str(path) : file));
    object_show(k, o);
}

static int print_token(struct kith *k, const struct token_request *r, struct bytes encoded)
{
    struct buf text = {0};
    const char *path = k->args.text[FLAG_OUT];
    struct rfc3339 until = rfc3339_text(clock_wall_us() / KITH_MS + r->expires_ms);
    int status = KITH_DONE;

    buf_printf(&text, "A Kith token: %s%s, valid until %s. It is a secret.\n",
               key32_is_zero(&r->ring_secret) ? "" : "founding ", principal_kind_name(r->kind),
               until.s);
    token_to_text(&text, encoded);
    if (path)
        status =
            operator_dir_write(&k->conn, path, buf_bytes(&text), args_has(&k->args, FLAG_FORCE));
    if (path && status == KITH_DONE)
        kith_progress("wrote %s", path);
    if (object_is_requested(k))
        show_token(k, r, until.s, buf_bytes(&text));
    else if (!path)
        buf_append(&k->out, text.data, text.len);
    if (status == KITH_DONE)
        status = kith_print(k);
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    return status;
}

int kith_token_new(struct kith *k)
{
    struct cluster_keys keys;
    struct token_request request = {0};
    struct buf encoded = {0};
    int status = operator_dir_read_cluster(&k->conn, &keys);

    if (status == KITH_DONE && keys.unconfirmed)
        status = kith_failed(
            "a rotation of the cluster's keys is unfinished: run `kith cluster rotate` again "
            "first");
    if (status == KITH_DONE)
        status = fill_request(k, &request, &keys);
    if (status == KITH_DONE)
        status = check_lists(k, &request);
    if (status == KITH_DONE && request.roles_n)
        kith_progress("the roles of a join token are only labels and restrict nothing: for a token "
                      "that its roles restrict, use `kith token create NAME --role ROLE`");
    if (status == KITH_DONE) {
        credentials_issue_token(&encoded, &keys, request);
        status = print_token(k, &request, buf_bytes(&encoded));
        keys_wipe(encoded.data, encoded.len);
    }
    keys_wipe(&request.ring_secret, sizeof(request.ring_secret));
    buf_deinit(&encoded);
    return status;
}
