#include "core/control/access/access_requests.h"

#include "core/auth/access_text.h"
#include "core/auth/claim_rules.h"
#include "core/control/access/bus_tokens.h"
#include "core/control/access/user_keys.h"
#include "core/control/common/reply.h"
#include "core/control/federation/bridge_permissions.h"
#include "core/control/secrets/sealing.h"
#include "core/wire/frame.h"
#include "core/wire/text.h"
#include "lib/base/name_syntax.h"

#define ROLE_PREFIX "role:" /* selects a role when a token has the same name */

void access_respond(struct access_call *a, const struct ack *ack, enum wire_kind kind,
                    struct buf *payload)
{
    struct confirm_rows rows = {0};

    if (ack->kind != ACK_KIND_LOCAL)
        confirm_add_local_writes(&rows, a->turn);
    confirm_respond(a->context, a->turn, a->in, ack, &rows, kind, buf_bytes(payload));
    confirm_rows_deinit(&rows);
    buf_deinit(payload);
}

void access_respond_done(struct access_call *a, const struct ack *ack, const char *format, ...)
{
    struct buf out = {0};
    va_list args;

    va_start(args, format);
    done_encode(&out,
                &(struct done){.text = wire_text_format(&a->mem, DONE_TEXT_MAX, format, args)});
    va_end(args);
    access_respond(a, ack, WIRE_DONE, &out);
}

int access_write_row(struct turn *t, enum table_id table, struct bytes name, struct bytes value)
{
    uint64_t major = state_major(t->state, table, name);

    return value.len ? state_put(t->state, table, name, value, major, /* expires_ms= */ 0)
                     : state_delete(t->state, table, name, major + 1);
}

static void send_response(struct access_call *a, enum wire_kind kind, const void *response)
{
    struct buf out = {0};

    wire_encode(&out, frame_kind(kind)->type, response);
    reply_send(a->turn, a->in, kind, &out);
    buf_deinit(&out);
}

/* ---- permission queries ---- */

static const char *auth_method_name(const struct incoming *in)
{
    if (in->permissions->token)
        return "token";
    if (in->socket == SOCKET_LOCAL)
        return in->who.kind == PRINCIPAL_KIND_LOCAL ? "socket" : "nothing";
    return "key";
}

/* Responds with `identity_response`: the caller's name, authentication method and roles. */
static void handle_get_identity(struct access_call *a, const void *request)
{
    const struct authority_subject *who = a->in->permissions;
    struct role_row *roles = arena_array(&a->mem, who->roles_n, sizeof(*roles));
    struct identity_response response = {.name = who->name,
                                         .auth_method = bytes_str(auth_method_name(a->in)),
                                         .roles = roles,
                                         .roles_n = who->roles_n,
                                         .limits = who->limits};

    (void)request;
    for (uint32_t i = 0; i < who->roles_n; i++)
        roles[i] = authority_describe_role(&who->roles[i], &a->mem);
    if (who->token) {
        response.accessor = who->token->accessor;
        response.expires_ms = who->token->expires_ms;
    }
    send_response(a, WIRE_IDENTITY_RESPONSE, &response);
}

/* Finds a token by accessor, or else the newest valid token with that name. */
static const struct rolebook_entry *find_token(const struct access_call *a, struct bytes who)
{
    const struct rolebook *r = &a->context->rolebook;
    const struct rolebook_entry *found = rolebook_find_accessor(r, who);

    if (found)
        return found;
    for (const struct rolebook_entry *e = rolebook_first(r, TABLE_ID_TOKEN); e;
         e = rolebook_next(e)) {
        if (bytes_equal(e->token.name, who) && !rolebook_token_state(&e->token, a->turn->wall_us) &&
            (!found || e->token.created_ms > found->token.created_ms))
            found = e;
    }
    return found;
}

/* Sends an error response and returns false if no token or role has that name, or the token is invalid. */
static bool find_subject(struct access_call *a, struct bytes name, struct authority_subject *ret)
{
    const struct rolebook *r = &a->context->rolebook;
    const struct rolebook_entry *e = find_token(a, name);
    struct bytes prefix = bytes_str(ROLE_PREFIX);
    enum bearer_problem problem =
        e ? rolebook_token_state(&e->token, a->turn->wall_us) : BEARER_GOOD;

    if (problem) {
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED, "%s", bearer_problem_text(problem));
        return false;
    }
    if (e) {
        rolebook_make_subject(r, e->token.name, e->token.roles, e->token.roles_n, ret);
        ret->token = &e->token;
        return true;
    }
    if (bytes_starts(name, prefix))
        name = bytes_of(name.data + prefix.len, name.len - prefix.len);
    if (rolebook_has_role(r, name))
        return rolebook_make_subject(r, name, &name, 1, ret);
    turn_fail(a->turn, a->in, FAIL_CODE_NOT_FOUND,
              "there is no valid token or role " BYTES_FMT
              ": `kith token ls` and `kith auth role ls` list them",
              BYTES_ARG(name));
    return false;
}

/* Sends an error response and returns false if the query cannot be evaluated. */
static bool evaluate_bridge_query(struct access_call *a, const struct check_permission *r,
                                  struct authority_verdict *ret, struct buf *text)
{
    size_t skip = sizeof(ROLEBOOK_BRIDGE) - 1;
    struct bytes name = bytes_of(r->principal.data + skip, r->principal.len - skip);
    struct bridge bridge;

    if (!bridge_rows_find(a->turn, name, &bridge, &a->mem)) {
        turn_fail(a->turn, a->in, FAIL_CODE_NOT_FOUND,
                  "there is no bridge " BYTES_FMT ": `kith bridge ls` lists them", BYTES_ARG(name));
        return false;
    }
    if (r->required.object.prefix && r->required.object.kind != OBJECT_KIND_CLUSTER &&
        r->required.object.kind != OBJECT_KIND_ACCESS) {
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED,
                  "for another cluster, give a single name without a *");
        return false;
    }
    bridge_permissions_explain(a->context, a->turn, &bridge, &r->required, ret, text);
    return true;
}

/* Sends an error response and returns false if the query cannot be evaluated. */
static bool evaluate_query(struct access_call *a, const struct check_permission *r,
                           struct authority_verdict *ret, struct buf *text)
{
    const struct authority_subject *who = a->in->permissions;
    struct authority_subject other;

    if (bytes_starts(r->principal, bytes_str(ROLEBOOK_BRIDGE)) && !find_token(a, r->principal))
        return evaluate_bridge_query(a, r, ret, text);
    if (r->principal.len && !find_subject(a, r->principal, &other))
        return false;
    if (r->principal.len)
        who = &other;
    authority_allows(who, r->required.permission, r->required.object, ret);
    access_explain(text, who, &r->required, ret);
    return true;
}

/* Handles `check_permission`, which asks whether a principal has a permission. The response is
 * `permission_response`. */
static void handle_permission_query(struct access_call *a, const void *request)
{
    struct authority_verdict verdict;
    struct buf text = {0}, rule = {0};

    if (!evaluate_query(a, request, &verdict, &text))
        return;
    if (verdict.role.len)
        access_print_rule(&rule, &verdict.rule);
    send_response(
        a, WIRE_PERMISSION_RESPONSE,
        &(struct permission_response){
            .allowed = verdict.allowed,
            .role = verdict.role,
            .rule = wire_text_sanitize(&a->mem, buf_bytes(&rule), PERMISSION_RESPONSE_RULE_MAX),
            .text = wire_text_sanitize(&a->mem, buf_bytes(&text), PERMISSION_RESPONSE_TEXT_MAX)});
    buf_deinit(&text);
    buf_deinit(&rule);
}

/* ---- logins ---- */

/* Returns the first role of the login that does not exist; empty if all exist. */
static struct bytes find_unknown_role(const struct rolebook *rolebook,
                                      const struct login_row *login)
{
    for (uint32_t i = 0; i < login->claims_n; i++) {
        for (uint32_t k = 0; k < login->claims[i].roles_n; k++) {
            if (!rolebook_has_role(rolebook, login->claims[i].roles[k]))
                return login->claims[i].roles[k];
        }
    }
    return (struct bytes){0};
}

static bool supports_claim_lists(const struct access_call *a)
{
    return members_feature_level(a->context->catalog.members) >= FEATURE_CLAIM_LISTS;
}

/* Returns why the rules are refused, or NULL. Clients of version 0.4.0 do not check them. */
static const char *check_claim_rules(const struct access_call *a, const struct login_row *login)
{
    const char *why = NULL;

    if (claim_rules_use_all(login) && !supports_claim_lists(a))
        return CLAIM_RULES_NEED_UPGRADE;
    for (uint32_t i = 0; i < login->claims_n && !why; i++)
        why = claim_rules_check(&login->claims[i], login->issuer);
    return why;
}

static void handle_put_login(struct access_call *a, const void *request)
{
    const struct put_login *r = request;
    const struct rolebook *rolebook = &a->context->rolebook;
    struct bytes name = r->login.name, unknown = find_unknown_role(rolebook, &r->login);
    struct bytes secret = r->login.client_secret;
    bool exists = rolebook_find(rolebook, TABLE_ID_LOGIN, name) != NULL;
    const char *bad_rule = check_claim_rules(a, &r->login);
    struct buf value = {0};

    if (!r->drop)
        login_row_encode(&value, &r->login);
    if (r->drop && !exists)
        turn_fail(a->turn, a->in, FAIL_CODE_NOT_FOUND, "there is no issuer " BYTES_FMT,
                  BYTES_ARG(name));
    else if (bad_rule)
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED, "%s", bad_rule);
    else if (unknown.len)
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED, "there is no role " BYTES_FMT,
                  BYTES_ARG(unknown));
    else if (secret.len &&
             (!label_is_valid(secret) || !state_get(a->turn->state, TABLE_ID_SECRET, secret)))
        turn_fail(
            a->turn, a->in, FAIL_CODE_REJECTED,
            "client_secret_from: there is no secret of that name: create it with `kith secret set`");
    else if (!exists && rolebook->logins_n >= LOGINS_MAX)
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED, "a cluster has %u issuers at most",
                  LOGINS_MAX);
    else if (access_write_row(a->turn, TABLE_ID_LOGIN, name, buf_bytes(&value)) != 0)
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED, "this change cannot be stored");
    else if (r->drop)
        access_respond_done(a, &r->ack,
                            "login through " BYTES_FMT " is disabled; tokens revoked: %u",
                            BYTES_ARG(name), (unsigned)tokens_revoke_login(a, name));
    else
        access_respond_done(a, &r->ack, "login through " BYTES_FMT " is enabled", BYTES_ARG(name));
    buf_deinit(&value);
}

static void handle_get_logins(struct access_call *a, const void *request)
{
    struct login_row items[LOGINS_MAX];
    struct login_list response = {.logins = items, .supports_all = supports_claim_lists(a)};

    (void)request;
    for (const struct rolebook_entry *e = rolebook_first(&a->context->rolebook, TABLE_ID_LOGIN);
         e && response.logins_n < LOGINS_MAX; e = rolebook_next(e))
        items[response.logins_n++] = e->login;
    send_response(a, WIRE_LOGIN_LIST, &response);
}

static void handle_get_client_secret(struct access_call *a, const void *request)
{
    const struct get_client_secret *r = request;
    const struct rolebook_entry *e = rolebook_find(&a->context->rolebook, TABLE_ID_LOGIN, r->login);
    struct client_secret response = {0};

    /* The socket's owner can read this host's key anyway. No role gives access to the value. */
    if (a->in->socket != SOCKET_LOCAL || a->in->who.kind != PRINCIPAL_KIND_LOCAL ||
        a->in->permissions->token) {
        turn_fail(a->turn, a->in, FAIL_CODE_NOT_ALLOWED,
                  "only the daemon itself reads a client secret");
        return;
    }
    if (!e || !label_is_valid(e->login.client_secret)) {
        turn_fail(a->turn, a->in, FAIL_CODE_NOT_FOUND, "the issuer has no client secret");
        return;
    }
    const char *why =
        sealing_open(&response.value, a->context, a->turn->state, e->login.client_secret, &a->mem);

    if (why)
        turn_fail(a->turn, a->in, FAIL_CODE_NOT_READY, "the issuer's client secret %s", why);
    else
        send_response(a, WIRE_CLIENT_SECRET, &response);
    if (response.value.len)
        keys_wipe((void *)(uintptr_t)response.value.data, response.value.len);
}

/* ---- key rotation ---- */

static void handle_prepare_rotation(struct access_call *a, const void *request)
{
    struct buf out = {0};

    (void)request;
    done_encode(&out, &(struct done){0});
    confirm_respond_if_majority(
        a->context, a->turn, a->in, WIRE_DONE, buf_bytes(&out),
        "no majority of the hosts responds, and the others could get different keys: bring them back, or use --force");
    buf_deinit(&out);
}

/* ---- dispatch ---- */

/* A request with `needs_cluster` is refused until this host has joined a cluster whose members all support roles. */
static const struct {
    enum wire_kind kind;
    bool needs_cluster;
    void (*handle)(struct access_call *a, const void *request);
} requests[] = {
    {WIRE_GET_IDENTITY, false, handle_get_identity},
    {WIRE_CHECK_PERMISSION, false, handle_permission_query},
    {WIRE_GET_ROLES, false, roles_get},
    {WIRE_PUT_ROLES, true, roles_put},
    {WIRE_DROP_ROLE, true, roles_drop},
    {WIRE_GET_TOKENS, false, tokens_get},
    {WIRE_PUT_TOKEN, true, tokens_put},
    {WIRE_REVOKE_TOKEN, false, tokens_revoke},
    {WIRE_GET_USER_KEYS, false, user_keys_get},
    {WIRE_REVOKE_USER_KEY, true, user_keys_revoke},
    {WIRE_PREPARE_ROTATION, true, handle_prepare_rotation},
    {WIRE_GET_BUS_KEY, true, bus_tokens_get_key},
    {WIRE_GET_LOGINS, false, handle_get_logins},
    {WIRE_PUT_LOGIN, true, handle_put_login},
    {WIRE_GET_CLIENT_SECRET, false, handle_get_client_secret},
};

bool access_receive(struct context *c, struct turn *t, const struct incoming *in)
{
    size_t i = 0, n = sizeof(requests) / sizeof(requests[0]);
    struct access_call a = {.context = c, .turn = t, .in = in};
    struct wire_error err;

    while (i < n && requests[i].kind != in->envelope->kind)
        i++;
    if (i == n || !in->permissions)
        return false;
    const struct wire_struct *type = frame_kind(requests[i].kind)->type;
    void *request = arena_alloc(&a.mem, type->size);

    if (wire_decode(request, type, in->payload, &a.mem, &err))
        reply_malformed(t, in, &err);
    else if (requests[i].needs_cluster && ulid_is_zero(&t->post->cluster))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host has not joined a cluster yet");
    else if (requests[i].needs_cluster && members_feature_level(c->catalog.members) < FEATURE_ROLES)
        turn_fail(
            t, in, FAIL_CODE_REJECTED,
            "some hosts run a version without roles: upgrade them first (`kith members -o wide` shows the versions)");
    else
        requests[i].handle(&a, request);
    arena_deinit(&a.mem);
    return true;
}
