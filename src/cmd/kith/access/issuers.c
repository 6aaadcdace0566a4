/* `kith auth issuer`: the commands for OpenID Connect issuers. */
#include "api/oidc/issuer.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/files.h"
#include "core/auth/claim_rules.h"
#include "formats/spec/issuer_file.h"

static int read_issuer(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    return issuer_file_read(ret, text, mem, errors);
}

/* The keys in the file are pinned. Without any, the issuer's current keys are stored, and hosts refresh them. */
static int fill_keys(struct login_row *issuer, struct arena *mem)
{
    struct buf keys = {0}, why = {0};
    json_t *json;
    bool found;

    issuer->refresh = !issuer->keys.len;
    if (issuer->refresh) {
        json = oidc_discover(arena_str(mem, issuer->issuer), &why);
        found = json && oidc_fetch_keys(&keys, json, /* ret_max_age_s= */ NULL, &why);
    } else {
        json = json_loads(arena_str(mem, issuer->keys), 0, /* error= */ NULL);
        found = oidc_public_keys(&keys, json, &why);
    }
    int status = found ? KITH_DONE : kith_failed("%s", buf_cstr(&why));

    issuer->keys = arena_bytes(mem, buf_bytes(&keys));
    json_decref(json);
    buf_deinit(&keys);
    buf_deinit(&why);
    return status;
}

/* An older daemon would store the rules without `all`, and they would admit nobody. */
static int require_support_for_all(struct kith *k)
{
    int status;
    const struct login_list *list =
        cli_request(k, WIRE_GET_LOGINS, &(struct get_logins){0}, WIRE_LOGIN_LIST, &status);

    if (!list)
        return status;
    return list->supports_all ? KITH_DONE : kith_failed(CLAIM_RULES_NEED_UPGRADE);
}

int kith_issuer_apply(struct kith *k)
{
    struct put_login request = {0};
    struct arena mem = {0}; /* the file must outlive resets of k->mem */
    int status = cli_parse_ack(k, &request.ack);

    if (status == KITH_DONE)
        status = files_read_other(kith_word(k, 0), read_issuer, &request.login, &mem,
                                  "the issuers were not changed");
    if (status == KITH_DONE && claim_rules_use_all(&request.login))
        status = require_support_for_all(k);
    if (status == KITH_DONE)
        status = fill_keys(&request.login, &mem);
    if (status == KITH_DONE)
        status = cli_request_show(k, WIRE_PUT_LOGIN, &request, WIRE_DONE, VIEW_LIST);
    arena_deinit(&mem);
    return status;
}

int kith_issuer_list(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_LOGINS, &(struct get_logins){0}, WIRE_LOGIN_LIST,
                            VIEW_LIST);
}

int kith_issuer_rm(struct kith *k)
{
    struct put_login request = {.login = {.name = bytes_str(kith_word(k, 0))}, .drop = true};
    int status = cli_parse_ack(k, &request.ack);

    return status ? status : cli_request_show(k, WIRE_PUT_LOGIN, &request, WIRE_DONE, VIEW_LIST);
}
