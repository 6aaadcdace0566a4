/* Consul's tokens: /v1/acl/token, bootstrap, login and logout. */
#include "api/consul/acl.h"
#include "api/consul/consul.h"
#include "api/consul/consul_keys.h"
#include "api/http/http_auth.h"
#include "api/http/login.h"
#include "formats/view/rfc3339.h"
#include "lib/base/json_writer.h"
#include "lib/os/clock.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define BOOTSTRAP "bootstrap" /* name of the bootstrap token */
#define UUID_LEN  36

/* ---- reads ---- */

/* `secret` is empty if unknown. */
static void write_token(struct buf *out, const struct exchange *x, const struct token_row *token,
                        struct bytes secret)
{
    json_open(out, '{');
    json_put_text(out, "AccessorID", token->accessor);
    json_put_text(out, "SecretID", secret.len ? secret : bytes_str("<hidden>"));
    json_put_text(out, "Description", token->description.len ? token->description : token->name);
    acl_write_links(out, x, token->roles, token->roles_n);
    json_put_bool(out, "Local", token->local);
    if (token->login.len)
        json_put_text(out, "AuthMethod", token->login);
    if (token->expires_ms)
        json_put_string(out, "ExpirationTime", rfc3339_text(token->expires_ms).s);
    json_put_string(out, "CreateTime", rfc3339_text(token->created_ms).s);
    acl_write_version(out, token->created_ms, token->changed_ms);
    json_close(out, '}');
}

static bool is_valid_token(const struct rolebook_entry *e)
{
    return e && rolebook_token_state(&e->token, clock_wall_us()) == BEARER_GOOD;
}

static bool is_anonymous(const struct exchange *x)
{
    return bytes_equal_str(x->match.args[0], ACL_ANONYMOUS_ID);
}

/* The anonymous token links the roles that `role` includes. `role` may be NULL. */
static void write_anonymous(struct buf *out, const struct exchange *x, const struct role_row *role)
{
    struct token_row token = {.accessor = bytes_str(ACL_ANONYMOUS_ID),
                              .description = bytes_str("Anonymous Token"),
                              .roles = role ? role->includes : NULL,
                              .roles_n = role ? role->includes_n : 0};

    write_token(out, x, &token, bytes_str(ROLEBOOK_ANONYMOUS));
}

static const struct role_row *anonymous_role(const struct exchange *x)
{
    const struct rolebook_entry *e =
        rolebook_find(&x->hub->rolebook, TABLE_ID_ROLE, bytes_str(ROLEBOOK_ANONYMOUS));

    return e ? &e->role : NULL;
}

/* Returns the token that the path names, or NULL after setting an error response. */
static const struct rolebook_entry *find_token(struct exchange *x)
{
    const struct rolebook_entry *e = rolebook_find_accessor(&x->hub->rolebook, x->match.args[0]);

    if (is_valid_token(e) && e->table == TABLE_ID_TOKEN)
        return e;
    response_error(x, 403, "not_found", "ACL not found: no token has this AccessorID");
    return NULL;
}

void acl_token_get(struct exchange *x)
{
    const struct rolebook_entry *e;

    if (!acl_begin_read(x))
        return;
    if (is_anonymous(x))
        write_anonymous(response_json(x), x, anonymous_role(x));
    else if ((e = find_token(x)) != NULL)
        write_token(response_json(x), x, &e->token, /* secret= */ (struct bytes){0});
}

/* True if the query parameter is absent, or is the ID of a policy or role that the token links. */
static bool has_link(const struct exchange *x, const struct token_row *token, const char *parameter,
                     const char *kind)
{
    struct bytes id = target_get(&x->target, parameter);
    const struct role_row *role = id.len ? acl_find_by_id(&x->hub->rolebook, kind, id) : NULL;

    for (uint32_t i = 0; role && i < token->roles_n; i++) {
        if (bytes_equal(token->roles[i], role->name))
            return true;
    }
    return !id.len;
}

static bool matches_list_query(const struct exchange *x, const struct token_row *token)
{
    struct bytes method = target_get(&x->target, "authmethod");

    return has_link(x, token, "policy", ACL_POLICY) && has_link(x, token, "role", ACL_ROLE) &&
           (!method.len || bytes_equal(method, token->login));
}

void acl_token_list(struct exchange *x)
{
    if (!acl_begin_read(x))
        return;
    struct buf *out = response_json(x);

    json_open(out, '[');
    if (matches_list_query(x, &(struct token_row){0}))
        write_anonymous(out, x, anonymous_role(x));
    for (const struct rolebook_entry *e = rolebook_first(&x->hub->rolebook, TABLE_ID_TOKEN); e;
         e = rolebook_next(e)) {
        if (is_valid_token(e) && matches_list_query(x, &e->token))
            write_token(out, x, &e->token, /* secret= */ (struct bytes){0});
    }
    json_close(out, ']');
}

void acl_token_self(struct exchange *x)
{
    struct bytes admin = bytes_str(ROLEBOOK_ADMIN), secret = http_auth_token(x);
    struct bearer_uuid accessor = bearer_uuid(ulid_bytes(&x->hub->self));
    struct token_row host_token = {.accessor = bytes_str(accessor.s),
                                   .description = bytes_str("The token of this host, http.token"),
                                   .roles = &admin,
                                   .roles_n = 1,
                                   .local = true};

    if (x->identity == EXCHANGE_API_TOKEN)
        write_token(response_json(x), x, x->hub->subject.token, secret);
    else if (x->identity == EXCHANGE_HOST_TOKEN)
        write_token(response_json(x), x, &host_token, secret);
    else if (x->hub->rolebook.has_anonymous)
        write_anonymous(response_json(x), x, anonymous_role(x));
    else
        consul_refuse_acl(x);
}

/* ---- creation ---- */

static void on_token_written(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    const struct bytes *secret = x->work;
    struct token_list reply;
    struct wire_error err;

    if (kind != WIRE_TOKEN_LIST || token_list_decode(&reply, payload, &x->mem, &err) ||
        !reply.tokens_n)
        response_error(x, 500, "internal", "cannot parse the daemon's response");
    else
        write_token(response_json(x), x, &reply.tokens[0], secret ? *secret : (struct bytes){0});
}

/* Generates a random secret if `secret` is empty. */
static void create_token(struct exchange *x, struct put_token *request, struct bytes secret)
{
    struct bytes *saved_secret = x->work = arena_alloc(&x->mem, sizeof(*saved_secret));

    *saved_secret = secret.len ? secret : acl_random_uuid(&x->mem);
    (void)bearer_hash_text(&request->hash, *saved_secret, &x->hub->cluster);
    acl_send_request(x, WIRE_PUT_TOKEN, request, on_token_written);
}

static int read_uuid(struct consul_reader *r, json_t *body, const char *name, struct bytes *ret)
{
    struct ulid id;

    if (consul_read_member(r, body, name, ROLE_ROW_LABEL_MAX, ret))
        return 1;
    if (ret->len && (ret->len != UUID_LEN || consul_read_uuid(*ret, &id) != 0))
        return consul_refuse(r, "AccessorID and SecretID must be UUIDs");
    if (bytes_starts(*ret, bytes_str("00000000-0000-0000-0000-0000000000")))
        return consul_refuse(r, "UUIDs that begin with so many zeros are reserved");
    return 0;
}

/* Parses RFC 3339, ignoring fractions of a second. */
static int read_time(struct consul_reader *r, json_t *value, int64_t *ret_ms)
{
    struct tm parsed = {0}, zone = {0};
    const char *rest = json_is_string(value)
                           ? strptime(json_string_value(value), "%Y-%m-%dT%H:%M:%S", &parsed)
                           : NULL;

    if (rest && *rest == '.')
        rest += 1 + strspn(rest + 1, "0123456789");
    rest = rest ? strptime(rest, "%z", &zone) : NULL;
    if (!rest || *rest)
        return consul_refuse(r, "ExpirationTime must be a time such as 2027-01-31T12:00:00Z");
    *ret_ms = ((int64_t)timegm(&parsed) - zone.tm_gmtoff) * 1000;
    if (parsed.tm_year == 1 - 1900) /* Go's zero time, which means unset */
        *ret_ms = 0;
    else if (*ret_ms <= 0)
        return consul_refuse(r, "ExpirationTime has passed");
    return 0;
}

/* Reads the fields that an update may also change. */
static int read_token(struct exchange *x, struct consul_reader *r, json_t *body,
                      struct token_row *ret)
{
    return consul_read_member(r, body, "Description", TOKEN_ROW_DESCRIPTION_MAX,
                              &ret->description) ||
           acl_read_links(x, r, body, &ret->roles, &ret->roles_n);
}

static int read_new_token(struct exchange *x, struct consul_reader *r, json_t *body,
                          struct put_token *ret, struct bytes *ret_secret)
{
    json_t *until = consul_get_field(body, "ExpirationTime");
    uint32_t ttl_ms = 0;
    int bad = read_token(x, r, body, &ret->token) ||
              read_uuid(r, body, "AccessorID", &ret->token.accessor) ||
              read_uuid(r, body, "SecretID", ret_secret) ||
              (until && read_time(r, until, &ret->token.expires_ms));

    if (!bad && consul_read_duration(r, body, "ExpirationTTL", &ttl_ms))
        r->why = "ExpirationTTL must be a duration such as 1h, at most 49 days";
    if (ret_secret->len && bytes_equal(*ret_secret, ret->token.accessor))
        consul_refuse(r, "the SecretID must differ from the AccessorID, which is not secret");
    ret->ttl_ms = ttl_ms;
    ret->token.local = json_is_true(consul_get_field(body, "Local"));
    return r->why != NULL;
}

void acl_token_create(struct exchange *x)
{
    struct consul_reader r = {.mem = &x->mem};
    struct put_token request = {0};
    struct bytes secret = {0};
    json_t *body = acl_begin_write(x);

    if (body && read_new_token(x, &r, body, &request, &secret))
        response_error(x, 400, "bad_request", "%s", r.why);
    else if (body)
        create_token(x, &request, secret);
    json_decref(body);
}

void acl_token_clone(struct exchange *x)
{
    struct consul_reader r = {.mem = &x->mem};
    json_t *body = acl_begin_write(x);
    const struct rolebook_entry *e = body ? find_token(x) : NULL;

    if (e) {
        struct put_token request = {.token = e->token};
        struct bytes description = {0};

        request.token.accessor = (struct bytes){0};
        (void)consul_read_member(&r, body, "Description", TOKEN_ROW_DESCRIPTION_MAX, &description);
        request.token.description = description.len ? description : e->token.description;
        if (r.why)
            response_error(x, 400, "bad_request", "%s", r.why);
        else
            create_token(x, &request, /* secret= */ (struct bytes){0});
    }
    json_decref(body);
}

static bool was_bootstrapped(const struct rolebook *book)
{
    const struct rolebook_entry *e = rolebook_first(book, TABLE_ID_TOKEN);

    while (e && !(bytes_equal_str(e->token.name, BOOTSTRAP) && is_valid_token(e)))
        e = rolebook_next(e);
    return e != NULL;
}

/* Consul gives the bootstrap token to the first caller. Here that could be any local process, so the grant
 * permission is required. */
void acl_bootstrap(struct exchange *x)
{
    struct consul_reader r = {.mem = &x->mem};
    struct bytes admin = bytes_str(ROLEBOOK_ADMIN), secret = {0};
    struct put_token request = {
        .token = {.name = bytes_str(BOOTSTRAP),
                  .description = bytes_str("Bootstrap Token (Global Management)"),
                  .roles = &admin,
                  .roles_n = 1}};
    json_t *body = acl_begin_write(x);

    if (body && was_bootstrapped(&x->hub->rolebook))
        response_error(
            x, 403, "not_allowed",
            "Permission denied: ACL bootstrap no longer allowed: `kith token revoke " BOOTSTRAP
            "` revokes the bootstrap token, and allows it again");
    else if (body && read_uuid(&r, body, "BootstrapSecret", &secret))
        response_error(x, 400, "bad_request", "%s", r.why);
    else if (body)
        create_token(x, &request, secret);
    json_decref(body);
}

/* ---- update and deletion ---- */

static void on_anonymous_written(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    (void)kind;
    (void)payload;
    write_anonymous(response_json(x), x, x->work);
}

static void update_anonymous(struct exchange *x, json_t *body, const struct token_row *token)
{
    const struct role_row *existing = anonymous_role(x);
    struct role_row *role = x->work = arena_alloc(&x->mem, sizeof(*role));

    if (existing)
        wire_copy(&x->mem, &role_row_struct, role, existing);
    role->name = bytes_str(ROLEBOOK_ANONYMOUS);
    role->includes = token->roles;
    role->includes_n = token->roles_n;
    if (json_array_size(consul_get_field(body, "Roles")))
        response_error(x, 400, "bad_request",
                       "the anonymous token can have policies and identities, but not roles");
    else
        acl_send_request(x, WIRE_PUT_ROLES, &(struct put_roles){.roles = role, .roles_n = 1},
                         on_anonymous_written);
}

void acl_token_update(struct exchange *x)
{
    struct consul_reader r = {.mem = &x->mem};
    struct put_token request = {.update = true};
    const struct rolebook_entry *e;
    json_t *body = acl_begin_write(x);

    if (!body)
        return;
    if (read_token(x, &r, body, &request.token)) {
        response_error(x, 400, "bad_request", "%s", r.why);
    } else if (is_anonymous(x)) {
        update_anonymous(x, body, &request.token);
    } else if ((e = find_token(x)) != NULL) {
        memcpy(request.hash.b, e->key.data, sizeof(request.hash.b));
        request.token.name = e->token.name;
        request.token.accessor = e->token.accessor; /* for the audit log */
        acl_send_request(x, WIRE_PUT_TOKEN, &request, on_token_written);
    }
    json_decref(body);
}

void acl_token_delete(struct exchange *x)
{
    json_t *body = acl_begin_write(x);

    if (body && is_anonymous(x))
        response_error(
            x, 400, "bad_request",
            "the anonymous token cannot be deleted: `kith auth role rm anonymous` removes "
            "its permissions");
    else if (body && find_token(x))
        acl_send_request(x, WIRE_REVOKE_TOKEN, &(struct revoke_token){.token = x->match.args[0]},
                         acl_respond_true);
    json_decref(body);
}

/* ---- logins ---- */

static void issue_login_token(struct exchange *x, struct put_token *request)
{
    create_token(x, request, /* secret= */ (struct bytes){0});
}

void acl_login(struct exchange *x)
{
    if (login_resume(x))
        return;
    struct consul_reader r = {.mem = &x->mem};
    struct bytes method = {0}, id_token = {0};
    json_t *body = consul_parse(buf_bytes(&x->body), &r.why);

    if (!body || consul_read_member(&r, body, "AuthMethod", ROLE_ROW_LABEL_MAX, &method) ||
        consul_read_member(&r, body, "BearerToken", LOGIN_PROOF_MAX, &id_token))
        response_error(x, 400, "bad_request", "%s", r.why);
    else
        login_with_token(x, method, id_token, issue_login_token);
    json_decref(body);
}

void acl_logout(struct exchange *x)
{
    if (x->identity == EXCHANGE_API_TOKEN && x->hub->subject.token->login.len)
        acl_send_request(x, WIRE_REVOKE_TOKEN, &(struct revoke_token){0}, acl_respond_true);
    else
        response_error(x, 403, "not_allowed",
                       "Permission denied: this token was not issued by a login");
}
