/* Handles the requests that create, change, revoke and list tokens. A token's accessor is its public identifier. */
#include "core/control/access/access_requests.h"
#include "core/control/access/user_keys.h"
#include "core/control/common/reply.h"
#include "core/wire/text.h"

#include <stdlib.h>

/* Major versions of a token's row. A later state wins over concurrent writes of an earlier one. */
enum { MAJOR_VALID, MAJOR_REVOKED, MAJOR_DELETED };

#define UUID_LEN (sizeof(struct bearer_uuid) - 1)

static int write_token(struct turn *t, struct bytes hash, const struct token_row *token)
{
    int64_t retention_ms = token->created_ms < token->expires_ms - TOKEN_LONG_RETENTION_MS
                               ? TOKEN_LONG_RETENTION_MS
                               : TOKEN_RETENTION_MS;
    struct buf value = {0};

    token_row_encode(&value, token);
    int r = state_put(t->state, TABLE_ID_TOKEN, hash, buf_bytes(&value),
                      token->revoked_ms ? MAJOR_REVOKED : MAJOR_VALID,
                      token->expires_ms ? token->expires_ms + retention_ms : 0);

    buf_deinit(&value);
    return r;
}

static void encode_list(struct access_call *a, const struct token_row *tokens, uint32_t n,
                        struct buf *out)
{
    struct token_list response = {.tokens = tokens,
                                  .tokens_n = n,
                                  .cluster = a->context->token_origin.cluster,
                                  .ring_public = a->context->token_origin.ring_public};

    token_list_encode(out, &response);
}

/* ---- create and change ---- */

/* At TOKENS_MAX, deletes the revoked and expired tokens. Returns whether another token fits. */
static bool reclaim_capacity(struct access_call *a)
{
    const struct rolebook *rolebook = &a->context->rolebook;
    uint32_t count = rolebook->tokens_n;

    if (count < TOKENS_MAX)
        return true;
    for (const struct rolebook_entry *e = rolebook_first(rolebook, TABLE_ID_TOKEN); e;
         e = rolebook_next(e)) {
        if (rolebook_token_state(&e->token, a->turn->wall_us) != BEARER_GOOD)
            count -= state_delete(a->turn->state, TABLE_ID_TOKEN, e->key, MAJOR_DELETED) == 0;
    }
    return count < TOKENS_MAX;
}

/* Returns NULL if the token's roles are valid, or an error message. */
static const char *validate_roles(struct access_call *a, const struct token_row *token)
{
    const struct rolebook *rolebook = &a->context->rolebook;
    struct authority_subject who;

    for (uint32_t i = 0; i < token->roles_n; i++) {
        if (!rolebook_has_role(rolebook, token->roles[i]))
            return arena_printf(&a->mem,
                                "there is no role " BYTES_FMT ": `kith auth role ls` lists them",
                                BYTES_ARG(token->roles[i]));
    }
    if (!rolebook_make_subject(rolebook, token->name, token->roles, token->roles_n, &who))
        return "a token has at most 128 roles, counting included roles";
    return NULL;
}

/* Builds the row of a new token. Returns NULL on success, or an error message. */
static const char *build_new_token(struct access_call *a, const struct put_token *r,
                                   struct token_row *ret)
{
    struct bytes hash = bytes_of(r->hash.b, sizeof(r->hash.b));
    int64_t now_ms = a->turn->wall_us / KITH_MS;

    *ret = r->token;
    ret->created_ms = ret->changed_ms = now_ms;
    ret->created_by = wire_text_clip(a->in->who.name, TOKEN_ROW_CREATED_BY_MAX);
    ret->creator = user_keys_identify_creator(a);
    ret->revoked_ms = 0;
    if (r->ttl_ms)
        ret->expires_ms = now_ms + (int64_t)r->ttl_ms;
    if (!ret->accessor.len)
        ret->accessor = arena_bytes(&a->mem, bytes_str(bearer_uuid(hash).s));
    else if (ret->accessor.len != UUID_LEN ||
             rolebook_find_accessor(&a->context->rolebook, ret->accessor))
        return "its accessor is not a UUID, or belongs to another token";
    if (ret->expires_ms && ret->expires_ms <= now_ms)
        return "it would have expired already";
    if (state_get_any(a->turn->state, TABLE_ID_TOKEN, hash) ||
        rolebook_find(&a->context->rolebook, TABLE_ID_APP_TOKEN, hash))
        return "a current or previous token has this secret";
    if (!reclaim_capacity(a))
        return arena_printf(&a->mem, "a cluster has %u tokens at most: revoke some", TOKENS_MAX);
    return NULL;
}

static const char *build_changed_token(const struct access_call *a, const struct put_token *r,
                                       const struct rolebook_entry *existing, struct token_row *ret)
{
    enum bearer_problem problem =
        existing ? rolebook_token_state(&existing->token, a->turn->wall_us) : BEARER_UNKNOWN;

    if (problem)
        return bearer_problem_text(problem);
    *ret = existing->token;
    ret->name = r->token.name;
    ret->description = r->token.description;
    ret->roles = r->token.roles;
    ret->roles_n = r->token.roles_n;
    ret->changed_ms = a->turn->wall_us / KITH_MS;
    return NULL;
}

void tokens_put(struct access_call *a, const void *request)
{
    const struct put_token *r = request;
    struct bytes hash = bytes_of(r->hash.b, sizeof(r->hash.b));
    const struct rolebook_entry *existing =
        rolebook_find(&a->context->rolebook, TABLE_ID_TOKEN, hash);
    const char *why = validate_roles(a, &r->token);
    struct token_row token = {0};
    struct buf out = {0};

    if (!why)
        why =
            r->update ? build_changed_token(a, r, existing, &token) : build_new_token(a, r, &token);
    if (!why && write_token(a->turn, hash, &token) != 0)
        why = "this change cannot be stored";
    if (why) {
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED, "%s", why);
        return;
    }
    encode_list(a, &token, 1, &out);
    access_respond(a, &r->ack, WIRE_TOKEN_LIST, &out);
}

uint32_t tokens_remove_role(struct access_call *a, struct bytes role)
{
    struct bytes others[TOKEN_ROW_ROLES_MAX_ITEMS];
    uint32_t n = 0;

    for (const struct rolebook_entry *e = rolebook_first(&a->context->rolebook, TABLE_ID_TOKEN); e;
         e = rolebook_next(e)) {
        struct token_row token = e->token;

        token.roles = others;
        token.roles_n = 0;
        token.changed_ms = a->turn->wall_us / KITH_MS;
        for (uint32_t i = 0; i < e->token.roles_n; i++) {
            if (!bytes_equal(e->token.roles[i], role))
                others[token.roles_n++] = e->token.roles[i];
        }
        if (token.roles_n < e->token.roles_n &&
            rolebook_token_state(&token, a->turn->wall_us) == BEARER_GOOD)
            n += write_token(a->turn, e->key, &token) == 0;
    }
    return n;
}

/* ---- revoke ---- */

bool token_mark_revoked(struct access_call *a, const struct rolebook_entry *e)
{
    struct token_row token = e->token;

    token.revoked_ms = a->turn->wall_us / KITH_MS;
    return !e->token.revoked_ms && write_token(a->turn, e->key, &token) == 0;
}

uint32_t tokens_revoke_login(struct access_call *a, struct bytes login)
{
    uint32_t n = 0;

    for (const struct rolebook_entry *e = rolebook_first(&a->context->rolebook, TABLE_ID_TOKEN); e;
         e = rolebook_next(e))
        n += bytes_equal(e->token.login, login) && token_mark_revoked(a, e);
    return n;
}

bool token_can_grant(const struct token_row *token, const struct rolebook *roles, kith_time wall_us)
{
    struct authority_subject who;

    if (rolebook_token_state(token, wall_us) != BEARER_GOOD)
        return false;
    rolebook_make_subject(roles, token->name, token->roles, token->roles_n, &who);
    return authority_allows(&who, ACCESS_PERMISSION_GRANT, authority_wildcard(OBJECT_KIND_ACCESS),
                            /* why= */ NULL);
}

/* The last token with `grant` can be revoked like any other, since it may have been stolen. */
void tokens_revoke(struct access_call *a, const void *request)
{
    const struct revoke_token *r = request;
    const struct rolebook *rolebook = &a->context->rolebook;
    const struct token_row *own = a->in->permissions->token;
    struct bytes target = r->token.len || !own ? r->token : own->accessor;
    const struct rolebook_entry *by_accessor =
        target.len ? rolebook_find_accessor(rolebook, target) : NULL;
    uint32_t found = 0, n = 0;
    bool had_grant = false, others_grant = false;

    for (const struct rolebook_entry *e = rolebook_first(rolebook, TABLE_ID_TOKEN); e && target.len;
         e = rolebook_next(e)) {
        if (by_accessor ? e == by_accessor : bytes_equal(e->token.name, target)) {
            found++;
            had_grant = had_grant || token_can_grant(&e->token, rolebook, a->turn->wall_us);
            n += token_mark_revoked(a, e);
        } else {
            others_grant = others_grant || token_can_grant(&e->token, rolebook, a->turn->wall_us);
        }
    }
    const char *warning =
        had_grant && !others_grant
            ? "; warning: no token has the grant permission now, so create the next one with an operator's key or at a daemon's socket"
            : "";

    if (!target.len)
        turn_fail(a->turn, a->in, FAIL_CODE_BAD_REQUEST, "the request has no token: specify one");
    else if (by_accessor && !found)
        turn_fail(
            a->turn, a->in, FAIL_CODE_REJECTED,
            "the token of an instance is valid until its process exits: `kith restart SERVICE` issues a new one");
    else if (!found)
        turn_fail(a->turn, a->in, FAIL_CODE_NOT_FOUND,
                  "no token has the name or accessor " BYTES_FMT ": `kith token ls` lists them",
                  BYTES_ARG(target));
    else if (n > 1)
        access_respond_done(a, &r->ack, "%u tokens of " BYTES_FMT " are revoked%s", (unsigned)n,
                            BYTES_ARG(target), warning);
    else
        access_respond_done(a, &r->ack, "the token " BYTES_FMT " %s%s", BYTES_ARG(target),
                            n ? "is revoked" : "was revoked already", warning);
}

/* ---- list ---- */

static int compare_by_creation(const void *a, const void *b)
{
    const struct token_row *x = a, *y = b;

    if (x->created_ms != y->created_ms)
        return x->created_ms < y->created_ms ? -1 : 1;
    return bytes_compare(x->accessor, y->accessor);
}

void tokens_get(struct access_call *a, const void *request)
{
    const struct get_tokens *r = request;
    const struct rolebook *rolebook = &a->context->rolebook;
    uint32_t capacity = rolebook->tokens_n + rolebook->app_tokens_n, n = 0;
    struct token_row *items = arena_array(&a->mem, capacity + 1, sizeof(*items));
    struct buf out = {0};

    for (const struct rolebook_entry *e = rolebook_first(rolebook, TABLE_ID_TOKEN); e;
         e = rolebook_next(e)) {
        if (r->all || rolebook_token_state(&e->token, a->turn->wall_us) == BEARER_GOOD)
            items[n++] = e->token;
    }
    for (const struct rolebook_entry *e = rolebook_first(rolebook, TABLE_ID_APP_TOKEN); e && r->all;
         e = rolebook_next(e))
        items[n++] = e->token;
    qsort(items, n, sizeof(*items), compare_by_creation);
    encode_list(a, items, n < TOKEN_LIST_TOKENS_MAX_ITEMS ? n : TOKEN_LIST_TOKENS_MAX_ITEMS, &out);
    reply_send(a->turn, a->in, WIRE_TOKEN_LIST, &out);
    buf_deinit(&out);
}
