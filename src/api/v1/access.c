/* API routes for access control: permissions, roles, tokens and single sign-on (docs/guides/secure/rbac.md). */
#include "api/http/login.h"
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "core/auth/access_text.h"
#include "daemon/store/identity.h"
#include "formats/spec/role_file.h"
#include "formats/spec/units.h"

/* ---- permission checks ---- */

/* Checks whether the subject `who` has the permission `may` on the object `on`. */
void native_can(struct exchange *x)
{
    struct check_permission request = {.principal = target_get(&x->target, "who")};
    const char *why = access_read_object(&request.required.object, target_get(&x->target, "on"));

    if (!access_read_permission(&request.required.permission, target_get(&x->target, "may")))
        response_error(x, 400, "bad_request", "may: expected see, read, write, run or grant");
    else if (why)
        response_error(x, 400, "bad_request", "on: %s", why);
    else
        native_request(x, WIRE_CHECK_PERMISSION, &request, native_one);
}

/* ---- roles ---- */

static void list_by_name(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    json_t *items = native_decode_items(x, kind, payload);

    if (items)
        native_respond_list(
            x, items,
            &(struct list_sort_key){.first = kind == WIRE_TOKEN_LIST ? "accessor" : "name"});
}

void native_roles(struct exchange *x)
{
    native_request(x, WIRE_GET_ROLES, &(struct get_roles){0}, list_by_name);
}

static int read_roles(void *ret, struct bytes text, struct arena *mem, struct spec_errors *errors)
{
    return role_file_read(ret, text, mem, errors);
}

void native_put_roles(struct exchange *x)
{
    struct put_roles request = {.force = target_flag(&x->target, "force")};

    if (native_parse_file(x, read_roles, &request, sizeof(request)))
        native_request(x, WIRE_PUT_ROLES, &request, native_one);
}

/* ---- tokens ---- */

void native_tokens(struct exchange *x)
{
    native_request(x, WIRE_GET_TOKENS, &(struct get_tokens){.all = target_flag(&x->target, "all")},
                   list_by_name);
}

static void on_token_created(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    static const struct response_header no_store[] = {{"Cache-Control", "no-store"}, {NULL, NULL}};
    json_t *items = native_decode_items(x, kind, payload), *token = json_array_get(items, 0);
    struct token_list response;
    struct wire_error err;
    struct buf text = {0};

    if (token && token_list_decode(&response, payload, &x->mem, &err) == 0) {
        bearer_print(&text, &(struct bearer_origin){response.cluster, response.ring_public},
                     x->work);
        json_object_set_new(token, "token", json_string(buf_cstr(&text)));
        native_respond(x, 200, json_incref(token));
        x->response.headers = no_store;
    }
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    json_decref(items);
}

static void issue_token(struct exchange *x, struct put_token *request)
{
    struct bearer_secret *secret = x->work = arena_alloc(&x->mem, sizeof(*secret));

    identity_random(secret, sizeof(*secret));
    request->hash = bearer_hash(secret);
    native_request(x, WIRE_PUT_TOKEN, request, on_token_created);
}

/* Removes `expires` from the body, and parses the rest as a token_row. */
static bool read_token(struct exchange *x, json_t *body, struct put_token *ret)
{
    const json_t *expires = json_object_get(body, "expires");
    int64_t lifetime_us = ROLEBOOK_TOKEN_MS * KITH_MS;
    struct token_row row = {0};

    if (expires &&
        (!json_is_string(expires) ||
         units_parse_duration_us(bytes_str(json_string_value(expires)), &lifetime_us) != 0 ||
         (lifetime_us && lifetime_us < KITH_MS))) {
        response_error(x, 400, "bad_request",
                       "expires: expected a duration such as \"30d\", or \"0\" for never");
        return false;
    }
    json_object_del(body, "expires");
    if (!native_read_object(x, &token_row_struct, &row, body))
        return false;
    if (!row.name.len || !row.roles_n ||
        json_object_size(body) > 2u + !!json_object_get(body, "description")) {
        response_error(x, 400, "bad_request",
                       "a token needs name and roles, and may have description and expires");
        return false;
    }
    *ret = (struct put_token){.token = row, .ttl_ms = (uint64_t)(lifetime_us / KITH_MS)};
    return true;
}

void native_create_token(struct exchange *x)
{
    json_t *body = native_parse_body(x);
    struct put_token request;

    if (body && read_token(x, body, &request))
        issue_token(x, &request);
    json_decref(body);
}

void native_revoke_token(struct exchange *x)
{
    struct bytes which = x->match.args_n ? x->match.args[0] : (struct bytes){0};

    native_request(x, WIRE_REVOKE_TOKEN, &(struct revoke_token){.token = which}, native_one);
}

/* ---- single sign-on ---- */

void native_issuers(struct exchange *x)
{
    native_request(x, WIRE_GET_LOGINS, &(struct get_logins){0}, list_by_name);
}

void native_drop_issuer(struct exchange *x)
{
    struct put_login request = {.login = {.name = x->match.args[0]}, .drop = true};

    native_request(x, WIRE_PUT_LOGIN, &request, native_one);
}

static json_t *bytes_to_json(struct bytes text)
{
    return json_stringn(text.len ? (const char *)text.data : "", text.len);
}

/* Lists the issuers for login. Needs no authentication, since a browser's redirect to the issuer reveals the same
 * values. */
void native_login_methods(struct exchange *x)
{
    json_t *all = json_array();

    for (const struct rolebook_entry *e = rolebook_first(&x->hub->rolebook, TABLE_ID_LOGIN); e;
         e = rolebook_next(e)) {
        json_t *scopes = json_array();

        for (uint32_t i = 0; i < e->login.scopes_n; i++)
            json_array_append_new(scopes, bytes_to_json(e->login.scopes[i]));
        json_array_append_new(all,
                              json_pack("{so so so so sb}", "name", bytes_to_json(e->login.name),
                                        "url", bytes_to_json(e->login.issuer), "client",
                                        bytes_to_json(e->login.client_id), "scopes", scopes,
                                        "confidential", e->login.client_secret.len > 0));
    }
    native_respond(x, 200, all);
}

static void show_authorization_endpoint(struct exchange *x, const json_t *metadata)
{
    const char *url = oidc_get_string(metadata, "authorization_endpoint");

    if (*url)
        native_respond(x, 200, json_pack("{ss}", "authorization_endpoint", url));
    else
        response_error(x, 404, "not_found", "the issuer has no authorization endpoint");
}

void native_login_endpoint(struct exchange *x)
{
    if (!login_resume(x))
        login_discover(x, x->match.args[0], show_authorization_endpoint);
}

void native_login(struct exchange *x)
{
    json_t *body = login_resume(x) ? NULL : native_parse_body(x);
    const char *issuer = "", *id_token;
    struct oidc_grant grant = {0};

    if (!body)
        return;
    if (json_unpack(body, "{s?s ss !}", "issuer", &issuer, "id_token", &id_token) == 0)
        login_with_token(x, bytes_str(issuer), bytes_str(id_token), issue_token);
    else if (json_unpack(body, "{s?s ss ss ss !}", "issuer", &issuer, "code", &grant.code,
                         "code_verifier", &grant.verifier, "redirect_uri",
                         &grant.redirect_uri) == 0)
        login_with_code(x, bytes_str(issuer), &grant, issue_token);
    else
        response_error(
            x, 400, "bad_request",
            "a login needs either id_token, or code, code_verifier and redirect_uri, and may name its issuer");
    json_decref(body);
}
