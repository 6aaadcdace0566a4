/* The commands for realms: failover groups that are active in one cluster and on standby in another. */
#include "client/admin/takeover.h"
#include "cmd/kith/cli_request.h"
#include "core/wire/gen/bridge.h"

static int report_bad_name(struct kith *k)
{
    return kith_usage(k, "NAME must be a realm that `kith realm ls` shows");
}

/* Returns false if an argument is too long. */
static bool read_name_args(const struct kith *k, struct bytes *name, struct bytes *bridge)
{
    const char *cluster = kith_word(k, 1);

    *name = bytes_str(kith_word(k, 0));
    if (bridge)
        *bridge = bytes_str(cluster ? cluster : "");
    return name->len <= PUT_REALM_NAME_MAX && (!bridge || bridge->len <= PUT_REALM_BRIDGE_MAX);
}

int kith_standby(struct kith *k)
{
    const char *name = kith_word(k, 0);
    struct get_realms request = {.name = bytes_str(name ? name : "")};

    if (request.name.len > GET_REALMS_NAME_MAX)
        return report_bad_name(k);
    return cli_request_show(k, WIRE_GET_REALMS, &request, WIRE_REALM_LIST, VIEW_LIST);
}

/* A daemon of version 0.3.0 accepts the request, and ignores its interval. */
static int verify_interval(struct kith *k, struct bytes name)
{
    int status;
    const struct realm_list *stored = cli_request(
        k, WIRE_GET_REALMS, &(struct get_realms){.name = name}, WIRE_REALM_LIST, &status);

    if (!stored)
        return status;
    if (stored->realms_n && !stored->realms[0].interval_ms)
        return kith_failed(
            "this host runs an earlier version, so the realm copies no volumes: upgrade all hosts, and repeat the command");
    return KITH_DONE;
}

int kith_standby_new(struct kith *k)
{
    struct put_realm request = {0};

    if (!read_name_args(k, &request.name, &request.bridge))
        return kith_usage(k, "expected NAME CLUSTER: a name for the realm, and a cluster that "
                             "`kith bridge ls` shows");
    if (!args_split_list(&k->args, FLAG_SERVICES, PUT_REALM_SERVICES_MAX,
                         PUT_REALM_SERVICES_MAX_ITEMS, &request.services, &request.services_n,
                         &k->mem))
        return kith_usage(k, "--services: up to %d names", PUT_REALM_SERVICES_MAX_ITEMS);
    if (!args_split_list(&k->args, FLAG_KEYS, PUT_REALM_KEYS_MAX, PUT_REALM_KEYS_MAX_ITEMS,
                         &request.keys, &request.keys_n, &k->mem))
        return kith_usage(k, "--keys: up to %d key prefixes", PUT_REALM_KEYS_MAX_ITEMS);
    if (!args_split_list(&k->args, FLAG_QUEUES, PUT_REALM_QUEUES_MAX, PUT_REALM_QUEUES_MAX_ITEMS,
                         &request.queues, &request.queues_n, &k->mem))
        return kith_usage(k, "--queues: up to %d names", PUT_REALM_QUEUES_MAX_ITEMS);
    if (!args_split_list(&k->args, FLAG_ROLES, PUT_REALM_ROLES_MAX, PUT_REALM_ROLES_MAX_ITEMS,
                         &request.roles, &request.roles_n, &k->mem))
        return kith_usage(k, "--roles: up to %d names", PUT_REALM_ROLES_MAX_ITEMS);
    if (args_has(&k->args, FLAG_EVERY) &&
        (k->args.number[FLAG_EVERY] <= 0 || k->args.number[FLAG_EVERY] > UINT32_MAX))
        return kith_usage(k, "--every: expected 1s to 24h");
    request.interval_ms = (uint32_t)k->args.number[FLAG_EVERY];
    request.definitions_only = args_has(&k->args, FLAG_DEFINITIONS_ONLY);
    request.arbiter = bytes_str(k->args.text[FLAG_AUTO] ? k->args.text[FLAG_AUTO] : "");
    if (request.arbiter.len > PUT_REALM_ARBITER_MAX)
        return kith_usage(k, "--auto: CLUSTER must be one that `kith bridge ls` shows");
    int status = cli_request_show(k, WIRE_PUT_REALM, &request, WIRE_DONE, VIEW_LIST);

    return status == KITH_DONE && request.interval_ms ? verify_interval(k, request.name) : status;
}

int kith_standby_accept(struct kith *k)
{
    struct put_realm request = {.standby = true};

    if (!read_name_args(k, &request.name, &request.bridge))
        return kith_usage(k, "expected NAME CLUSTER: the realm's name in that cluster, and a "
                             "cluster that `kith bridge ls` shows");
    return cli_request_show(k, WIRE_PUT_REALM, &request, WIRE_DONE, VIEW_LIST);
}

int kith_standby_rm(struct kith *k)
{
    struct drop_realm request = {0};

    if (!read_name_args(k, &request.name, /* bridge= */ NULL))
        return report_bad_name(k);
    return cli_request_show(k, WIRE_DROP_REALM, &request, WIRE_DONE, VIEW_LIST);
}

int kith_takeover(struct kith *k)
{
    bool drill = args_has(&k->args, FLAG_DRILL);
    struct take_realm request = {.remote_lost = args_has(&k->args, FLAG_LOST),
                                 .force = args_has(&k->args, FLAG_FORCE),
                                 .test_duration_ms = drill ? k->args.number[FLAG_DRILL] : 0};

    if (!read_name_args(k, &request.name, /* bridge= */ NULL))
        return report_bad_name(k);
    if (drill && request.test_duration_ms <= 0)
        return kith_usage(k, "--drill: expected a duration such as 10m");
    int status = cli_refuse_converged(k);

    if (status == KITH_DONE)
        status = cli_request_show(k, WIRE_TAKE_REALM, &request, drill ? WIRE_CHANGED : WIRE_DONE,
                                  VIEW_LIST);
    return status == KITH_DONE && args_has(&k->args, FLAG_WAIT)
               ? takeover_await(&k->conn, request.name, drill)
               : status;
}

/* Reports the clusters' latest periodic comparison, which is normally a second or two old. */
int kith_verify(struct kith *k)
{
    struct get_realms request = {0};
    int status;

    if (!read_name_args(k, &request.name, /* bridge= */ NULL))
        return report_bad_name(k);
    const struct realm_list *response =
        cli_request(k, WIRE_GET_REALMS, &request, WIRE_REALM_LIST, &status);

    if (!response || !response->realms_n)
        return response ? KITH_FAILED : status;
    view_response(&k->out, WIRE_REALM_LIST, response, kith_style(k, VIEW_LIST));
    status = kith_print(k);
    const struct realm_info *realm = response->realms;

    for (uint32_t i = 0; i < realm->missing_n; i++)
        kith_progress("missing: " BYTES_FMT, BYTES_ARG(realm->missing[i]));
    return status != KITH_DONE                   ? status
           : realm->in_sync && !realm->missing_n ? KITH_DONE
                                                 : KITH_FAILED;
}
