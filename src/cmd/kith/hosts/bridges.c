/* The commands for bridges. A bridge is a link between two clusters: one cluster issues an invitation token, and the
 * other joins with it. The token's secret is generated here, and is never sent to a host of the inviting cluster. */
#include "client/admin/credentials.h"
#include "client/connection/operator_dir.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "core/pki/armor.h"
#include "core/wire/gen/bridge.h"
#include "daemon/store/identity.h"
#include "formats/view/rfc3339.h"
#include "formats/view/view_yaml.h"

#define TOKEN_ARMOR_LABEL "KITH BRIDGE"
#define TOKEN_LIFETIME_MS INT64_C(3600000)
#define TOKEN_FILE_MAX    65536 /* bytes */

int kith_bridges(struct kith *k)
{
    const char *name = kith_word(k, 0);

    return cli_request_show(k, WIRE_GET_BRIDGES, &(struct get_bridges){bytes_str(name ? name : "")},
                            WIRE_BRIDGE_LIST, VIEW_LIST);
}

static int read_flags(struct kith *k, const struct bytes **exports, uint32_t *exports_n,
                      const struct bytes **gateways, uint32_t *gateways_n)
{
    if (!args_split_list(&k->args, FLAG_EXPORT, INVITE_BRIDGE_EXPORTS_MAX,
                         BRIDGE_ROW_LOCAL_GATEWAYS_MAX_ITEMS, exports, exports_n, &k->mem))
        return kith_usage(k, "--export: at most %d services", BRIDGE_ROW_LOCAL_GATEWAYS_MAX_ITEMS);
    if (!args_split_list(&k->args, FLAG_GATEWAY, INVITE_BRIDGE_GATEWAYS_MAX,
                         BRIDGE_ROW_LOCAL_GATEWAYS_MAX_ITEMS, gateways, gateways_n, &k->mem))
        return kith_usage(k, "--gateway: up to %d addresses", BRIDGE_ROW_LOCAL_GATEWAYS_MAX_ITEMS);
    return KITH_DONE;
}

/* ---- new ---- */

static int print_token(struct kith *k, const struct bridge_invited *response, const char *name,
                       const struct key32 *secret)
{
    struct bridge_token token = {.cluster = response->cluster,
                                 .name = response->name,
                                 .issuer = response->issuer,
                                 .gateway = response->gateway,
                                 .gateways = response->gateways,
                                 .gateways_n = response->gateways_n,
                                 .secret = *secret,
                                 .expires_ms = response->expires_ms};
    struct buf encoded = {0}, text = {0};
    const char *path = k->args.text[FLAG_OUT];
    struct rfc3339 until = rfc3339_text(response->expires_ms);
    int status = KITH_DONE;

    bridge_token_encode(&encoded, &token);
    buf_printf(&text,
               "A single-use token for the cluster %s to join this one, valid until %s. It is a "
               "secret.\n"
               "On that cluster, run: kith bridge join FILE\n",
               name, until.s);
    armor_write(&text, TOKEN_ARMOR_LABEL, buf_bytes(&encoded));
    if (path)
        status =
            operator_dir_write(&k->conn, path, buf_bytes(&text), args_has(&k->args, FLAG_FORCE));
    if (path && status == KITH_DONE)
        kith_progress("wrote %s", path);
    if (object_is_requested(k))
        object_show(k, json_pack("{s:s, s:s, s:o}", "name", name, "expires", until.s,
                                 path ? "file" : "token",
                                 view_json_text(path ? bytes_str(path) : buf_bytes(&text))));
    else if (!path)
        buf_append(&k->out, text.data, text.len);
    if (status == KITH_DONE)
        status = kith_print(k);
    keys_wipe(encoded.data, encoded.len);
    keys_wipe(text.data, text.len);
    buf_deinit(&encoded);
    buf_deinit(&text);
    return status;
}

/* Prints the addresses that the other cluster will connect to, because a wrong one is not visible in the encoded
 * token. */
static void print_gateways(const struct bridge_invited *response)
{
    for (uint32_t i = 0; i < response->gateways_n; i++)
        kith_progress("gateway " BYTES_FMT, BYTES_ARG(response->gateways[i]));
    if (response->gateways_n == 0)
        kith_progress("no host has a usable gateway address: give one with --gateway HOST:PORT");
    else if (response->private_only)
        kith_progress(
            "these are private addresses: for a cluster in another network, give a reachable one "
            "with --gateway HOST:PORT");
}

int kith_bridge_new(struct kith *k)
{
    const char *name = kith_word(k, 0);
    struct invite_bridge request = {.name = bytes_str(name)};
    struct key32 secret;
    struct sign_pair pair;
    int status =
        read_flags(k, &request.exports, &request.exports_n, &request.gateways, &request.gateways_n);

    if (status)
        return status;
    if (request.name.len > INVITE_BRIDGE_NAME_MAX)
        return kith_usage(k, "NAME: up to 16 lower case letters, digits and inner hyphens");
    if (args_has(&k->args, FLAG_EXPIRES) && !k->args.number[FLAG_EXPIRES])
        return kith_usage(k, "--expires: an invitation must expire: give a duration such as 1h");
    identity_random(&secret, sizeof(secret));
    keys_make_sign_pair(&pair, &secret);
    request.invite = pair.public_key;
    request.expires_ms =
        clock_wall_us() / KITH_MS +
        (args_has(&k->args, FLAG_EXPIRES) ? k->args.number[FLAG_EXPIRES] : TOKEN_LIFETIME_MS);
    const struct bridge_invited *response =
        cli_request(k, WIRE_INVITE_BRIDGE, &request, WIRE_BRIDGE_INVITED, &status);

    if (response) {
        print_gateways(response);
        status = print_token(k, response, name, &secret);
    }
    keys_wipe(&pair, sizeof(pair));
    keys_wipe(&secret, sizeof(secret));
    return status;
}

/* ---- join ---- */

static int send_join_request(struct kith *k, struct bytes token, struct join_bridge *request)
{
    int status = read_flags(k, &request->exports, &request->exports_n, &request->gateways,
                            &request->gateways_n);

    if (status)
        return status;
    request->token = token;
    if (k->args.text[FLAG_AS])
        request->name = bytes_str(k->args.text[FLAG_AS]);
    if (request->name.len > JOIN_BRIDGE_NAME_MAX)
        return kith_usage(k, "--as: up to 16 lower case letters, digits and inner hyphens");
    return cli_request_show(k, WIRE_JOIN_BRIDGE, request, WIRE_DONE, VIEW_LIST);
}

int kith_bridge_join(struct kith *k)
{
    const char *path = kith_word(k, 0);
    struct buf text = {0}, token = {0};
    struct join_bridge request = {0};
    int status = credentials_read_file(&text, path, TOKEN_FILE_MAX);

    if (status == KITH_DONE && (armor_read(&token, TOKEN_ARMOR_LABEL, buf_bytes(&text)) ||
                                token.len > JOIN_BRIDGE_TOKEN_MAX))
        status =
            kith_failed("%s is not a token from `kith bridge create`, or it is incomplete", path);
    if (status == KITH_DONE)
        status = send_join_request(k, buf_bytes(&token), &request);
    keys_wipe(text.data, text.len);
    keys_wipe(token.data, token.len);
    buf_deinit(&text);
    buf_deinit(&token);
    return status;
}

/* Sends the export request directly to the daemon, without involving the message bus. */
int kith_bridge_export_here(struct kith *k)
{
    struct export_bridge request = {.name = bytes_str(kith_word(k, 0))};

    if (request.name.len > EXPORT_BRIDGE_NAME_MAX)
        return kith_usage(k, "NAME must be a cluster that `kith bridge ls` shows");
    if (!args_split_list(&k->args, FLAG_EXPORT, EXPORT_BRIDGE_SERVICES_MAX,
                         EXPORT_BRIDGE_SERVICES_MAX_ITEMS, &request.services, &request.services_n,
                         &k->mem) ||
        !args_split_list(&k->args, FLAG_KEYS, EXPORT_BRIDGE_KEYS_MAX, EXPORT_BRIDGE_KEYS_MAX_ITEMS,
                         &request.keys, &request.keys_n, &k->mem) ||
        !args_split_list(&k->args, FLAG_TOPICS, EXPORT_BRIDGE_TOPICS_MAX,
                         EXPORT_BRIDGE_TOPICS_MAX_ITEMS, &request.topics, &request.topics_n,
                         &k->mem) ||
        !args_split_list(&k->args, FLAG_STREAMS, EXPORT_BRIDGE_STREAMS_MAX,
                         EXPORT_BRIDGE_STREAMS_MAX_ITEMS, &request.streams, &request.streams_n,
                         &k->mem) ||
        !args_split_list(&k->args, FLAG_QUEUES, EXPORT_BRIDGE_QUEUES_MAX,
                         EXPORT_BRIDGE_QUEUES_MAX_ITEMS, &request.queues, &request.queues_n,
                         &k->mem))
        return kith_usage(k, "too many names, or the names are too long");
    return cli_request_show(k, WIRE_EXPORT_BRIDGE, &request, WIRE_DONE, VIEW_LIST);
}

int kith_bridge_export(struct kith *k)
{
    bool needs_bus = args_has(&k->args, FLAG_STREAMS) || args_has(&k->args, FLAG_QUEUES);

    return needs_bus ? kith_bus(k) : kith_bridge_export_here(k);
}

int kith_bridge_rm(struct kith *k)
{
    struct remove_bridge request = {.name = bytes_str(kith_word(k, 0))};

    if (request.name.len > REMOVE_BRIDGE_NAME_MAX)
        return kith_usage(k, "NAME must be a cluster that `kith bridge ls` shows");
    return cli_request_show(k, WIRE_REMOVE_BRIDGE, &request, WIRE_DONE, VIEW_LIST);
}

int kith_bridge_probe(struct kith *k)
{
    struct probe_bridge request = {.name = bytes_str(kith_word(k, 0) + 1)};
    bool all_reached = true;
    int status;

    if (request.name.len > PROBE_BRIDGE_NAME_MAX)
        return kith_usage(k, "@CLUSTER must be a cluster that `kith bridge ls` shows");
    const struct bridge_probed *response =
        cli_request(k, WIRE_PROBE_BRIDGE, &request, WIRE_BRIDGE_PROBED, &status);

    if (!response)
        return status;
    for (uint32_t i = 0; i < response->paths_n; i++)
        all_reached = all_reached && response->paths[i].reached;
    view_response(&k->out, WIRE_BRIDGE_PROBED, response, kith_style(k, VIEW_LIST));
    status = kith_print(k);
    return status != KITH_DONE ? status : all_reached ? KITH_DONE : KITH_FAILED;
}
