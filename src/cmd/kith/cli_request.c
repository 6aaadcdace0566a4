#include "cmd/kith/cli_request.h"

#include "client/connection/operator_dir.h"
#include "client/connection/suggest.h"
#include "cmd/kith/short_names.h"
#include "core/wire/text.h"
#include "formats/spec/units.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *getenv_nonempty(const char *name)
{
    const char *value = getenv(name);

    return value && *value ? value : NULL;
}

const char *cli_named_context(const struct kith *k)
{
    return k->args.text[FLAG_CONTEXT] ? k->args.text[FLAG_CONTEXT]
                                      : getenv_nonempty("KITH_CONTEXT");
}

static const char *named_address(const struct kith *k)
{
    if (k->args.text[FLAG_ADDR])
        return k->args.text[FLAG_ADDR];
    return args_has(&k->args, FLAG_CONTEXT) ? NULL : getenv_nonempty("KITH_ADDR");
}

static bool is_command_among(const struct kith *k, const char *const *names)
{
    for (; *names; names++) {
        if (bytes_equal_str(bytes_of(k->verb->name, strcspn(k->verb->name, " ")), *names))
            return true;
    }
    return false;
}

static int load_context(struct kith *k)
{
    const char *name = cli_named_context(k), *base = operator_dir_base(&k->conn, &k->mem);

    if (is_command_among(k, (const char *[]){"context", "remote", NULL}) ||
        (k->verb->flags & FLAGS_SETUP))
        return KITH_DONE;
    /* Inside a service, use the local daemon regardless of the user's current context. */
    if (!name && base && !k->conn.options.address && !getenv_nonempty("KITH_INSTANCE"))
        name = contexts_current(base, &k->mem);
    if (!name || strcmp(name, CONTEXTS_LOCAL) == 0)
        return KITH_DONE;
    int status = operator_dir_load_context(&k->conn, name, &k->context, /* may_be_new= */ false);

    if (status == KITH_DONE && k->context.hosts_n > 1 && !k->conn.options.address &&
        is_command_among(
            k, (const char *[]){"leave", "join", "backup", "register", "deregister", NULL}))
        return kith_usage(
            k, "`kith %s` acts on one host, and context %s has several: choose one, such as -a %s",
            k->typed_name, name, k->context.hosts[0]);
    return status;
}

void cli_suggest_names(struct kith *k)
{
    /* If true, short_names_retry() has already handled a correctly spelled short name. */
    bool retried = (k->verb->flags & FLAG_BIT(FLAG_STACK)) && !k->conn.change_accepted;

    if (bytes_starts(bytes_str(k->verb->name), bytes_str("volume ")))
        suggest_volume(&k->conn, kith_word(k, 0));
    else
        suggest_names(&k->conn, k->args.words, (size_t)k->args.words_n, retried);
}

static int report_not_found(void *user, const struct failed *refusal)
{
    struct kith *k = user;

    short_names_retry(k);
    int status =
        kith_failed_with(fail_code_name(refusal->code), BYTES_FMT, BYTES_ARG(refusal->text));

    cli_suggest_names(k);
    return status;
}

int cli_configure(struct kith *k)
{
    int64_t timeout_ms = k->args.number[FLAG_TIMEOUT];

    k->conn = (struct connection){
        .options =
            {
                .address = named_address(k),
                .directory = k->args.text[FLAG_DIR],
                .key_file = k->args.text[FLAG_KEY],
                .insecure = args_has(&k->args, FLAG_INSECURE),
                .has_timeout = args_has(&k->args, FLAG_TIMEOUT),
                .timeout_ms = timeout_ms > INT32_MAX ? INT32_MAX : (int)timeout_ms,
            },
        .context = &k->context,
        .mem = &k->mem,
        .report_not_found = report_not_found,
        .user = k,
    };
    struct bytes user = kith_login_name(&k->mem, BEARER_REQUEST_USER_MAX);

    if (user.len)
        memcpy(k->conn.options.user, user.data, user.len);
    return load_context(k);
}

struct connection *cli_use_own_daemon(struct kith *k)
{
    static char path[PATH_MAX];
    /* the instance's directory, three levels below the data directory */
    const char *home = getenv("HOME");
    int len = snprintf(path, sizeof(path), "%s/../../../kithd.sock", home ? home : "");

    if (!k->args.text[FLAG_ADDR] && (size_t)len < sizeof(path) && access(path, F_OK) == 0)
        k->conn.options.address = k->args.text[FLAG_ADDR] = path;
    return &k->conn;
}

int cli_parse_upgrades(struct kith *k, struct apply *request)
{
    uint32_t count = k->args.list_n[FLAG_UPGRADE_DATA];
    struct bytes *names = arena_array(&k->mem, count, sizeof(*names));

    if (count > APPLY_UPGRADE_DATA_MAX_ITEMS)
        return kith_usage(k, "--upgrade-data: at most %u services",
                          (unsigned)APPLY_UPGRADE_DATA_MAX_ITEMS);
    for (uint32_t i = 0; i < count; i++)
        names[i] = wire_text_sanitize(&k->mem, bytes_str(k->args.list[FLAG_UPGRADE_DATA][i]),
                                      APPLY_UPGRADE_DATA_MAX);
    request->upgrade_data = names;
    request->upgrade_data_n = count;
    return KITH_DONE;
}

int cli_parse_ack(const struct kith *k, struct ack *ret)
{
    const char *ack = k->args.text[FLAG_ACK], *wait = k->args.text[FLAG_WAIT];
    bool converged = wait && strcmp(wait, "converged") == 0;
    uint64_t count;

    *ret = (struct ack){.kind = converged ? ACK_KIND_CONVERGED : ACK_KIND_LOCAL};
    if (!ack && args_has(&k->args, FLAG_ACK))
        return kith_usage(k, "--ack needs a value: N, majority or all");
    if (!ack)
        return KITH_DONE;
    if (converged)
        return kith_usage(k, "give --ack or --wait converged, not both");
    if (strcmp(ack, "majority") == 0)
        ret->kind = ACK_KIND_MAJORITY;
    else if (strcmp(ack, "all") == 0)
        ret->kind = ACK_KIND_ALL;
    else if (units_parse_uint(bytes_str(ack), &count) == 0 && count >= 1 && count <= UINT32_MAX)
        *ret = (struct ack){.kind = ACK_KIND_COUNT, .count = (uint32_t)count};
    else
        return kith_usage(k, "--ack %s: expected a number of hosts, majority or all", ack);
    return KITH_DONE;
}

int cli_request_show(struct kith *k, enum wire_kind kind, const void *request,
                     enum wire_kind expected, enum view_shape shape)
{
    int status;
    const void *response = cli_request(k, kind, request, expected, &status);

    if (!response)
        return status;
    view_response(&k->out, expected, response, kith_style(k, shape));
    return kith_print(k);
}

int cli_refuse_converged(const struct kith *k)
{
    const char *wait = k->args.text[FLAG_WAIT];

    return wait && strcmp(wait, "converged") == 0
               ? kith_usage(k, "`--wait converged` is not supported here: use --wait alone")
               : KITH_DONE;
}

int cli_request_show_long(struct kith *k, enum wire_kind kind, const void *request, int default_ms)
{
    int status;
    const struct done *done =
        cli_request_long(k, kind, request, WIRE_DONE, cli_timeout_ms(k, default_ms), &status);

    if (!done)
        return status;
    view_response(&k->out, WIRE_DONE, done, kith_style(k, VIEW_ONE));
    status = kith_print(k);
    if (done->warning.len)
        kith_progress("but " BYTES_FMT, BYTES_ARG(done->warning));
    return status;
}

int cli_print_result(void *user, struct bytes result)
{
    struct kith *k = user;

    (void)view_response(&k->out, WIRE_DONE, &(struct done){.text = result},
                        kith_style(k, VIEW_LIST));
    return kith_print(k);
}

struct operation_client cli_make_operation_client(struct kith *k)
{
    return (struct operation_client){.conn = &k->conn,
                                     .detach = args_has(&k->args, FLAG_DETACH),
                                     .print = cli_print_result,
                                     .user = k};
}
