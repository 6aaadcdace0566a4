#include "core/control/access/user_keys.h"

#include "core/control/common/reply.h"
#include "core/state/revoked_keys.h"
#include "core/wire/text.h"

#include <stdlib.h>

#define TOKEN_NAMES_BYTES 300u /* leaves room for the rest of a response */

struct admitted_user {
    struct bytes row_key;
    struct admission_row row;
    struct grant grant;
};

struct admitted_users {
    struct admitted_user *items;
    uint32_t count;
};

static int compare_by_name(const void *a, const void *b)
{
    const struct admitted_user *x = a, *y = b;
    int r = bytes_compare(x->row.name, y->row.name);

    return r ? r : bytes_compare(x->row_key, y->row_key);
}

/* Returns copies, which stay valid while rows are written. */
static struct admitted_users load_users(struct access_call *a)
{
    struct admitted_users users = {0};
    struct wire_error err;
    uint32_t capacity = 1;

    for (struct row row = {0}; state_walk(a->turn->state, TABLE_ID_ADMISSION, &row);)
        capacity++;
    users.items = arena_array(&a->mem, capacity, sizeof(*users.items));
    for (struct row row = {0}; state_walk(a->turn->state, TABLE_ID_ADMISSION, &row);) {
        struct admitted_user *u = &users.items[users.count];

        if (admission_row_decode(&u->row, arena_bytes(&a->mem, row.value), &a->mem, &err) != 0 ||
            u->row.kind == PRINCIPAL_KIND_NODE)
            continue;
        u->row_key = arena_bytes(&a->mem, row.key);
        u->grant = revoked_keys_read_grant(u->row.certificate, &a->mem);
        users.count++;
    }
    qsort(users.items, users.count, sizeof(*users.items), compare_by_name);
    return users;
}

void user_keys_get(struct access_call *a, const void *request)
{
    const struct get_user_keys *r = request;
    struct admitted_users users = load_users(a);
    struct user_key *keys = arena_array(&a->mem, users.count + 1, sizeof(*keys));
    struct user_key_list list = {.keys = keys};
    struct buf out = {0};

    for (uint32_t i = 0; i < users.count && list.keys_n < USER_KEY_LIST_KEYS_MAX_ITEMS; i++) {
        const struct admission_row *row = &users.items[i].row;

        if (r->all || !row->revoked)
            keys[list.keys_n++] = (struct user_key){.id = row->id,
                                                    .name = row->name,
                                                    .kind = row->kind,
                                                    .admitted_ms = row->admitted_ms,
                                                    .revoked = row->revoked,
                                                    .grant = users.items[i].grant.id};
    }
    user_key_list_encode(&out, &list);
    reply_send(a->turn, a->in, WIRE_USER_KEY_LIST, &out);
    buf_deinit(&out);
}

/* ---- the creators of tokens ---- */

/* Earlier versions recorded only a name. */
static struct token_creator get_creator(const struct token_row *token)
{
    return token->creator.at_ms
               ? token->creator
               : (struct token_creator){.person = token->created_by, .at_ms = token->created_ms};
}

struct token_creator user_keys_identify_creator(const struct access_call *a)
{
    const struct token_row *parent = a->in->permissions->token;
    const struct principal *who = &a->in->who;
    size_t suffix_len = sizeof(NAME_UNVERIFIED) - 1;
    struct token_creator creator = {.at_ms = a->turn->wall_us / KITH_MS,
                                    .rotation = a->turn->ring ? a->turn->ring->rotations : 0};

    if (parent) /* An instance's token is in another table, and belongs to no person. */
        return rolebook_find(&a->context->rolebook, TABLE_ID_TOKEN, rolebook_hash_of(parent))
                   ? get_creator(parent)
                   : creator;
    if (who->kind != PRINCIPAL_KIND_LOCAL)
        creator.key = who->id;
    else if (who->name.len > suffix_len)
        creator.person = bytes_of(who->name.data, who->name.len - suffix_len);
    return creator;
}

/* ---- enforcement ---- */

static uint32_t get_recovery(const struct turn *t)
{
    return t->ring ? t->ring->recovery : 0;
}

static bool is_user_covered(const struct turn *t, struct revoked_keys revoked,
                            const struct admitted_user *u)
{
    return revoked_keys_cover_key(revoked, &u->row.id) ||
           revoked_keys_cover_grant(revoked, &u->grant, u->row.admitted_ms) ||
           (get_recovery(t) && !keys_equal(&u->grant.issuer, &t->ring->issuer));
}

static void mark_user_revoked(struct turn *t, struct admitted_user *u)
{
    struct buf value = {0};

    u->row.revoked = true;
    admission_row_encode(&value, &u->row);
    (void)state_put(t->state, TABLE_ID_ADMISSION, u->row_key, buf_bytes(&value), /* major= */ 0,
                    /* expires_ms= */ 0);
    buf_deinit(&value);
}

static bool is_key_revoked(struct admitted_users users, const struct ulid *id)
{
    for (uint32_t i = 0; i < users.count && !ulid_is_zero(id); i++) {
        if (users.items[i].row.revoked && ulid_equal(&users.items[i].row.id, id))
            return true;
    }
    return false;
}

/* Appends the names of the API tokens that it revokes to `names`, unless that is NULL. */
static void apply_revocations(struct access_call *a, struct revoked_keys revoked, struct buf *names)
{
    struct admitted_users users = load_users(a);

    for (uint32_t i = 0; i < users.count; i++) {
        if (!users.items[i].row.revoked && is_user_covered(a->turn, revoked, &users.items[i]))
            mark_user_revoked(a->turn, &users.items[i]);
    }
    for (const struct rolebook_entry *e = rolebook_first(&a->context->rolebook, TABLE_ID_TOKEN); e;
         e = rolebook_next(e)) {
        struct token_creator creator = get_creator(&e->token);
        bool is_covered = creator.rotation < get_recovery(a->turn) ||
                          is_key_revoked(users, &creator.key) ||
                          revoked_keys_cover_person(revoked, &creator);

        if (is_covered && token_mark_revoked(a, e) && names)
            buf_printf(names, "%s" BYTES_FMT, names->len ? ", " : "",
                       BYTES_ARG(e->token.name.len ? e->token.name : e->token.accessor));
    }
}

uint32_t user_keys_enforce(struct context *c, struct turn *t)
{
    struct access_call a = {.context = c, .turn = t};
    struct revoked_keys revoked = revoked_keys_load(t->state, &a.mem);

    if (revoked.count || get_recovery(t))
        apply_revocations(&a, revoked, /* names= */ NULL);
    arena_deinit(&a.mem);
    return revoked.count + (get_recovery(t) << 16);
}

/* ---- revoke ---- */

/* Returns the number of valid keys that match. An id takes precedence, because owners choose their names. */
static uint32_t find_user(struct admitted_users users, struct bytes name_or_id,
                          const struct admitted_user **ret)
{
    uint32_t n = 0;

    for (uint32_t i = 0; i < users.count; i++) {
        const struct admitted_user *u = &users.items[i];

        if (bytes_equal_str(name_or_id, ulid_text(&u->row.id).s)) {
            *ret = u;
            return !u->row.revoked;
        }
        if (bytes_equal(u->row.name, name_or_id) && (!u->row.revoked || !n)) {
            *ret = u;
            n += !u->row.revoked;
        }
    }
    return n;
}

static bool has_created_tokens(const struct access_call *a, struct bytes person)
{
    for (const struct rolebook_entry *e = rolebook_first(&a->context->rolebook, TABLE_ID_TOKEN);
         e && person.len; e = rolebook_next(e)) {
        if (!e->token.revoked_ms && bytes_equal(get_creator(&e->token).person, person))
            return true;
    }
    return false;
}

static const char *describe_siblings(struct admitted_users users, const struct admitted_user *user)
{
    for (uint32_t i = 0; user && i < users.count; i++) {
        const struct admitted_user *u = &users.items[i];

        if (u != user && !u->row.revoked && ulid_equal(&u->grant.id, &user->grant.id))
            return " Other keys from the same join token stay valid: see `kith auth key ls -o wide`.";
    }
    return "";
}

static const char *describe_unreachable(struct access_call *a)
{
    const struct members *members = a->context->catalog.members;
    const struct member *example = NULL;
    unsigned n = 0;

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state == MEMBER_STATE_DEAD && m->row && !m->forgotten && !n++)
            example = m;
    }
    if (!example)
        return "";
    return arena_printf(
        &a->mem, " Unreachable hosts accept them until they reconnect: " BYTES_FMT "%s.",
        BYTES_ARG(example->row->name), n > 1 ? arena_printf(&a->mem, " and %u more", n - 1) : "");
}

/* A login name need not match the name of its owner's key, so the operator has to judge these. */
static void print_unattributed_tokens(struct buf *out, const struct access_call *a)
{
    const char *separator = ". Created over ssh or on a host under other names, and still valid: ";

    for (const struct rolebook_entry *e = rolebook_first(&a->context->rolebook, TABLE_ID_TOKEN); e;
         e = rolebook_next(e)) {
        const struct token_row *token = &e->token;
        struct token_creator creator = get_creator(token);

        if (token->revoked_ms || token->login.len || !ulid_is_zero(&creator.key) ||
            (token->expires_ms && token->expires_ms <= a->turn->wall_us / KITH_MS))
            continue;
        if (out->len > TOKEN_NAMES_BYTES) {
            buf_printf(out, "%smore in `kith token ls`", separator);
            return;
        }
        buf_printf(out, "%s" BYTES_FMT " (by " BYTES_FMT ")", separator,
                   BYTES_ARG(token->name.len ? token->name : token->accessor),
                   BYTES_ARG(creator.person.len ? creator.person : token->created_by));
        separator = ", ";
    }
}

static void store_revocation(struct access_call *a, const struct revoke_user_key *r,
                             struct admitted_users users, const struct admitted_user *user)
{
    struct revocation_row row = {.person = r->key, .revoked_ms = a->turn->wall_us / KITH_MS};
    struct ulid unique = turn_ulid(a->turn);
    struct buf tokens = {0};

    if (user) {
        row.key = user->row.id;
        row.grant = user->grant.id;
        row.person = user->row.name;
    }
    if (revoked_keys_add(a->turn->state, &unique, &row) != 0) {
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED, "this change cannot be stored");
        return;
    }
    apply_revocations(a, (struct revoked_keys){&row, 1}, &tokens);
    if (!tokens.len)
        buf_str(&tokens, "none");
    print_unattributed_tokens(&tokens, a);
    access_respond_done(
        a, &r->ack,
        BYTES_FMT
        " is revoked, and existing join tokens are invalid.%s%s If they had cluster.keys or a founder's token, or copied a service's key for the message bus, also run `kith cluster rotate --all`. Remove their ssh access yourself. API tokens revoked: %s",
        BYTES_ARG(row.person), describe_unreachable(a), describe_siblings(users, user),
        buf_cstr(&tokens));
    buf_deinit(&tokens);
}

void user_keys_revoke(struct access_call *a, const void *request)
{
    const struct revoke_user_key *r = request;
    struct admitted_users users = load_users(a);
    const struct admitted_user *user = NULL;
    uint32_t n = find_user(users, r->key, &user);

    if (members_feature_level(a->context->catalog.members) < FEATURE_RECOVERY)
        turn_fail(
            a->turn, a->in, FAIL_CODE_REJECTED,
            "hosts with an earlier version of Kith would admit the person again: upgrade them first");
    else if (state_is_clock_ahead(a->turn->state)) /* It would invalidate future join tokens. */
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED,
                  "this host's clock is ahead: correct it, or use another host");
    else if (n > 1)
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED,
                  "%u keys have the name " BYTES_FMT ": give an id from `kith auth key ls`",
                  (unsigned)n, BYTES_ARG(r->key));
    else if (n || has_created_tokens(a, r->key))
        store_revocation(a, r, users, user);
    else if (user)
        access_respond_done(a, &r->ack, BYTES_FMT " was revoked already", BYTES_ARG(r->key));
    else
        turn_fail(
            a->turn, a->in, FAIL_CODE_NOT_FOUND,
            "no key has the name or id " BYTES_FMT
            ": see `kith auth key ls`. A key that was never used is not listed, and `kith cluster rotate` invalidates it",
            BYTES_ARG(r->key));
}
