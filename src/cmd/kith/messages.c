/* `kith bus show`: shows the addresses of the message bus, or writes credentials for it. In the daemon's response
 * (struct bus), `token_holder` is set if the request used a token, and `revision` is the revision of the key's
 * permissions, or empty for full access. */
#include "addons/bus/server/bus_growing.h"
#include "client/connection/operator_dir.h"
#include "cmd/kith/cli_request.h"
#include "core/auth/authority.h"
#include "core/wire/gen/holder.h"
#include "formats/view/view.h"
#include "lib/base/subject.h"

#define NAMES_PER_FLAG (GET_BUS_KEY_REQUIRED_MAX_ITEMS / 2)

static int write_credential_file(struct kith *k, const char *dir, const char *name,
                                 struct bytes content)
{
    struct buf path = {0};

    buf_printf(&path, "%s/%s", dir, name);
    int status =
        operator_dir_write(&k->conn, buf_cstr(&path), content, args_has(&k->args, FLAG_FORCE));

    buf_deinit(&path);
    return status;
}

static void print_list(struct buf *out, const struct bytes *items, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        buf_printf(out, "%s" BYTES_FMT, i ? "," : "", BYTES_ARG(items[i]));
}

/* Prints example commands for the NATS CLI and mosquitto_sub. */
static void print_examples(struct kith *k, const char *dir, const struct bus *info)
{
    buf_str(&k->out, "nats --server ");
    print_list(&k->out, info->servers, info->servers_n);
    buf_printf(&k->out, " --nkey %s/messages.nk --tlsca %s/messages-ca.pem", dir, dir);
    if (info->revision.len)
        buf_printf(&k->out, " --inbox-prefix '_INBOX." BYTES_FMT "'", BYTES_ARG(info->user));
    buf_byte(&k->out, '\n');
    if (!info->mqtt_n)
        return;
    struct bytes at = info->mqtt[0];
    size_t host = at.len;

    while (host && at.data[host - 1] != ':')
        host--;
    buf_printf(&k->out,
               "mosquitto_sub -h %.*s -p %.*s -u '" BYTES_FMT
               "' -P \"$(cat %s/messages-password)\" --cafile %s/messages-ca.pem -t 'orders/#'\n",
               (int)(host ? host - 1 : 0), (const char *)at.data, (int)(at.len - host),
               (const char *)at.data + host, BYTES_ARG(info->user), dir, dir);
}

static int write_key(struct kith *k, const char *dir, const char *service, const struct bus *info)
{
    if (!info->key.len)
        return kith_failed("this host does not have the cluster's keys yet: try again");
    if (service && !bytes_equal_str(info->user, service)) /* the key would have all permissions */
        return kith_failed(
            "the daemon of this host is too old to issue a service's key: upgrade it");
    int status = write_credential_file(k, dir, "messages.nk", info->key);

    if (status == 0)
        status = write_credential_file(k, dir, "messages-ca.pem", info->ca_cert);
    if (status == 0 && info->mqtt_n)
        status = write_credential_file(k, dir, "messages-password", info->password);
    if (status)
        return status;
    if (service)
        kith_progress("the key of the service %s is in %s. For example:", service, dir);
    else if (info->token_holder)
        kith_progress(
            "a key with the permissions and lifetime of your token is in %s. For example:", dir);
    else
        kith_progress("a key with all permissions is in %s. For example:", dir);
    print_examples(k, dir, info);
    return kith_print(k);
}

/* Requests a bus key for the caller's token, including the objects of --topics and --streams. On failure, prints the
 * error, sets *ret_status and returns NULL. */
static const struct bus *request_token_key(struct kith *k, int *ret_status)
{
    struct access_rule needs[2 * NAMES_PER_FLAG];
    struct get_bus_key request = {.required = needs};
    const struct bytes *topics, *streams;
    uint32_t topics_n, streams_n;

    if (!args_split_list(&k->args, FLAG_TOPICS, ACCESS_OBJECT_NAME_MAX, NAMES_PER_FLAG, &topics,
                         &topics_n, &k->mem) ||
        !args_split_list(&k->args, FLAG_STREAMS, ACCESS_OBJECT_NAME_MAX, NAMES_PER_FLAG, &streams,
                         &streams_n, &k->mem)) {
        *ret_status = kith_usage(k, "--topics and --streams: up to %d names each", NAMES_PER_FLAG);
        return NULL;
    }
    for (uint32_t i = 0; i < topics_n; i++)
        needs[request.required_n++] =
            (struct access_rule){ACCESS_PERMISSION_READ, authority_topic_object(topics[i])};
    for (uint32_t i = 0; i < streams_n; i++) {
        if (!subject_is_stream(streams[i])) {
            *ret_status = kith_usage(k, "--streams: give the full name of each, without a *");
            return NULL;
        }
        needs[request.required_n++] = (struct access_rule){
            ACCESS_PERMISSION_SEE, authority_object(OBJECT_KIND_STREAM, streams[i])};
    }
    return cli_request(k, WIRE_GET_BUS_KEY, &request, WIRE_BUS, ret_status);
}

int kith_messages(struct kith *k)
{
    const char *dir = kith_word(k, 0), *service = kith_word(k, 1);
    int status;
    const struct bus *info = connection_find_bus(&k->conn, service, &status);

    if (info && info->token_holder && dir && !service)
        info = request_token_key(k, &status);
    if (!info)
        return status;
    if (dir)
        return write_key(k, dir, service, info);
    view_response(&k->out, WIRE_BUS, info, kith_style(k, VIEW_LIST));
    if (!info->token_holder)
        bus_growing_warn(bus_growing_read(&k->conn));
    return kith_print(k);
}
