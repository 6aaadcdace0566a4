/* The commands for access control: roles, API tokens, whoami and can. */
#include "client/connection/operator_dir.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/files.h"
#include "cmd/kith/object.h"
#include "core/auth/access_text.h"
#include "core/auth/rolebook.h"
#include "daemon/store/identity.h"
#include "formats/spec/role_file.h"
#include "formats/view/access_fields.h"
#include "formats/view/rfc3339.h"
#include "formats/view/view_yaml.h"

#include <unistd.h>

/* ---- roles ---- */

static int read_roles(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    return role_file_read(ret, text, mem, errors);
}

int kith_role_apply(struct kith *k)
{
    struct put_roles request = {.force = args_has(&k->args, FLAG_FORCE)};
    struct arena mem = {0}; /* the file must outlive resets of k->mem */
    int status = cli_parse_ack(k, &request.ack);

    if (status == KITH_DONE)
        status = files_read_other(kith_word(k, 0), read_roles, &request, &mem,
                                  "the roles were not changed");
    if (status == KITH_DONE)
        status = cli_request_show(k, WIRE_PUT_ROLES, &request, WIRE_DONE, VIEW_LIST);
    arena_deinit(&mem);
    return status;
}

int kith_role_list(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_ROLES, &(struct get_roles){0}, WIRE_ROLE_LIST, VIEW_LIST);
}

int kith_role_show(struct kith *k)
{
    struct get_roles request = {.name = bytes_str(kith_word(k, 0))};
    int status;

    if (!request.name.len)
        return kith_usage(k, "NAME must be a role that `kith auth role ls` shows");
    if (object_is_requested(k))
        return cli_request_show(k, WIRE_GET_ROLES, &request, WIRE_ROLE_LIST, VIEW_ONE);
    const struct role_list *response =
        cli_request(k, WIRE_GET_ROLES, &request, WIRE_ROLE_LIST, &status);

    if (!response)
        return status;
    for (uint32_t i = 0; i < response->roles_n; i++)
        role_file_write(&k->out, &response->roles[i]);
    return kith_print(k);
}

int kith_role_rm(struct kith *k)
{
    struct drop_role request = {.name = bytes_str(kith_word(k, 0)),
                                .force = args_has(&k->args, FLAG_FORCE)};
    int status = cli_parse_ack(k, &request.ack);

    return status ? status : cli_request_show(k, WIRE_DROP_ROLE, &request, WIRE_DONE, VIEW_LIST);
}

/* ---- tokens ---- */

static int read_request(struct kith *k, struct put_token *ret)
{
    struct token_row *token = &ret->token;
    const char *path = k->args.text[FLAG_OUT];

    token->name = bytes_str(kith_word(k, 0));
    ret->ttl_ms = args_has(&k->args, FLAG_EXPIRES) ? (uint64_t)k->args.number[FLAG_EXPIRES]
                                                   : ROLEBOOK_TOKEN_MS;
    if (!token->name.len)
        return kith_usage(k, "NAME is required: the user or program that the token is for");
    if (!args_split_list(&k->args, FLAG_ROLE, TOKEN_ROW_ROLES_MAX, TOKEN_ROW_ROLES_MAX_ITEMS,
                         &token->roles, &token->roles_n, &k->mem))
        return kith_usage(k, "--role: at most %d roles", TOKEN_ROW_ROLES_MAX_ITEMS);
    if (!token->roles_n)
        return kith_usage(k,
                          "give the token a role, such as --role viewer: `kith auth role ls` lists "
                          "them");
    if (path && !args_has(&k->args, FLAG_FORCE) && access(path, F_OK) == 0)
        return kith_failed("%s already exists: use another file, or replace it with --force", path);
    return cli_parse_ack(k, &ret->ack);
}

/* Only the token goes to standard output, so that a script can capture it. */
static int show_created(struct kith *k, const struct token_row *token, struct buf *text)
{
    const char *path = k->args.text[FLAG_OUT];

    if (object_is_requested(k)) {
        json_t *o = columns_to_json(&access_token_columns, token);

        json_object_set_new(o, path ? "file" : "token",
                            view_json_text(path ? bytes_str(path) : buf_bytes(text)));
        object_show(k, o);
    } else if (!path) {
        buf_printf(&k->out, "%s\n", buf_cstr(text));
    }
    buf_byte(text, '\n');
    if (path && operator_dir_write(&k->conn, path, buf_bytes(text),
                                   args_has(&k->args, FLAG_FORCE)) != KITH_DONE)
        return kith_failed(
            "the token was created but not delivered; revoke it: kith token revoke " BYTES_FMT,
            BYTES_ARG(token->accessor));
    if (!object_is_requested(k))
        kith_progress("the token of " BYTES_FMT
                      " is a secret, and is not shown again. Its accessor is " BYTES_FMT
                      "; it %s%s",
                      BYTES_ARG(token->name), BYTES_ARG(token->accessor),
                      token->expires_ms ? "expires at " : "never expires",
                      token->expires_ms ? rfc3339_text(token->expires_ms).s : "");
    return kith_print(k);
}

int kith_token_create(struct kith *k)
{
    struct put_token request = {0};
    struct bearer_secret secret;
    struct buf text = {0};
    int status = read_request(k, &request);

    if (status)
        return status;
    identity_random(&secret, sizeof(secret));
    request.hash = bearer_hash(&secret);
    const struct token_list *response =
        cli_request(k, WIRE_PUT_TOKEN, &request, WIRE_TOKEN_LIST, &status);

    if (response && response->tokens_n) {
        bearer_print(&text, &(struct bearer_origin){response->cluster, response->ring_public},
                     &secret);
        status = show_created(k, &response->tokens[0], &text);
    }
    keys_wipe(&secret, sizeof(secret));
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    return status;
}

int kith_token_list(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_TOKENS,
                            &(struct get_tokens){.all = args_has(&k->args, FLAG_ALL)},
                            WIRE_TOKEN_LIST, VIEW_LIST);
}

int kith_token_revoke(struct kith *k)
{
    struct revoke_token request = {.token = bytes_str(kith_word(k, 0))};
    int status = cli_parse_ack(k, &request.ack);

    if (!request.token.len)
        return kith_usage(k, "give a NAME or ACCESSOR that `kith token ls` shows");
    if (bytes_starts(request.token, bytes_str(BEARER_PREFIX)) && request.token.len > 64)
        return kith_usage(
            k, "give its name or accessor, not the token itself: `kith auth whoami` with "
               "the token in $KITH_TOKEN shows them");
    return status ? status : cli_request_show(k, WIRE_REVOKE_TOKEN, &request, WIRE_DONE, VIEW_LIST);
}

/* ---- identity and permission checks ---- */

int kith_show_identity(struct kith *k, const struct identity_response *who)
{
    view_response(&k->out, WIRE_IDENTITY_RESPONSE, who, kith_style(k, VIEW_ONE));
    return kith_print(k);
}

int kith_whoami(struct kith *k)
{
    int status;
    const struct identity_response *who = cli_request(
        k, WIRE_GET_IDENTITY, &(struct get_identity){0}, WIRE_IDENTITY_RESPONSE, &status);

    return who ? kith_show_identity(k, who) : status;
}

int kith_can(struct kith *k)
{
    int first = kith_word(k, 2) ? 1 : 0, status;
    struct check_permission request = {.principal = bytes_str(first ? kith_word(k, 0) : "")};
    const char *why =
        access_read_object(&request.required.object, bytes_str(kith_word(k, first + 1)));

    if (!access_read_permission(&request.required.permission, bytes_str(kith_word(k, first))))
        return kith_usage(k, "'%s' is not a permission: use see, read, write, run or grant",
                          kith_word(k, first));
    if (why)
        return kith_usage(k, "'%s': %s", kith_word(k, first + 1), why);
    const struct permission_response *response =
        cli_request(k, WIRE_CHECK_PERMISSION, &request, WIRE_PERMISSION_RESPONSE, &status);

    if (!response)
        return status;
    if (!object_is_requested(k))
        buf_str(&k->out, response->allowed ? "yes: " : "no: ");
    view_response(&k->out, WIRE_PERMISSION_RESPONSE, response, kith_style(k, VIEW_ONE));
    status = kith_print(k);
    return status == KITH_DONE && !response->allowed ? KITH_FAILED : status;
}
