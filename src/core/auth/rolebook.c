#include "core/auth/rolebook.h"

#include "lib/base/mem.h"

#include <assert.h>
#include <string.h>

#define TEXT(s)                                                                                    \
    {                                                                                              \
        (const uint8_t *)(s), sizeof(s) - 1                                                        \
    }
#define ALL(what)                                                                                  \
    {                                                                                              \
        .kind = OBJECT_KIND_##what, .prefix = true                                                 \
    }
#define ROLE(called, what, says)                                                                   \
    {                                                                                              \
        .name = TEXT(called), .rules = (what), .rules_n = sizeof(what) / sizeof((what)[0]),        \
        .description = TEXT(says)                                                                  \
    }

static const struct access_rule see_all[] = {{ACCESS_PERMISSION_SEE, ALL(ANY)}};
static const struct access_rule write_all[] = {{ACCESS_PERMISSION_WRITE, ALL(ANY)}};
static const struct access_rule run_all[] = {{ACCESS_PERMISSION_RUN, ALL(ANY)}};
static const struct access_rule grant_all[] = {{ACCESS_PERMISSION_GRANT, ALL(ANY)}};
static const struct access_rule client_rules[] = {{ACCESS_PERMISSION_READ, ALL(ANY)},
                                                  {ACCESS_PERMISSION_SEE, ALL(ACCESS)},
                                                  {ACCESS_PERMISSION_SEE, ALL(SECRET)},
                                                  {ACCESS_PERMISSION_WRITE, ALL(EVENT)},
                                                  {ACCESS_PERMISSION_WRITE, ALL(TOPIC)}};

static const struct role_row builtin_roles[ROLEBOOK_BUILTIN_ROLES] = {
    ROLE(ROLEBOOK_ADMIN, grant_all, "built-in: can do everything"),
    ROLE("operator", run_all,
         "built-in: can do everything except change roles, tokens and bridges"),
    ROLE("viewer", see_all, "built-in: can see names and health"),
    ROLE(ROLEBOOK_CLIENT, client_rules, "built-in: can read, publish and subscribe"),
};

static inline int compare_entries(const struct rolebook_entry *a, const struct rolebook_entry *b)
{
    if (a->table != b->table)
        return a->table < b->table ? -1 : 1;
    return bytes_compare(a->key, b->key);
}

TREE_FUNCTIONS(rolebook_entries, rolebook_entry, by_key, compare_entries)

/* ---- rows ---- */

static uint32_t *table_counter(struct rolebook *r, enum table_id table)
{
    return table == TABLE_ID_ROLE    ? &r->roles_n
           : table == TABLE_ID_TOKEN ? &r->tokens_n
           : table == TABLE_ID_LOGIN ? &r->logins_n
           : table == TABLE_ID_STACK ? &r->stack_services_n
                                     : &r->app_tokens_n;
}

static void entry_free(struct rolebook_entry *e)
{
    arena_deinit(&e->mem);
    mem_free(e);
}

void rolebook_deinit(struct rolebook *r)
{
    struct rolebook_entry *e, *next;

    TREE_FOREACH_SAFE(e, rolebook_entries, &r->entries, next)
    {
        TREE_REMOVE(rolebook_entries, &r->entries, e);
        entry_free(e);
    }
    *r = (struct rolebook){0};
}

bool rolebook_has_table(enum table_id table)
{
    return table == TABLE_ID_ROLE || table == TABLE_ID_TOKEN || table == TABLE_ID_LOGIN ||
           table == TABLE_ID_APP_TOKEN || table == TABLE_ID_STACK;
}

static struct rolebook_entry *find_entry(const struct rolebook *r, enum table_id table,
                                         struct bytes key)
{
    struct rolebook_entry wanted = {.table = table, .key = key};

    return TREE_FIND(rolebook_entries, (struct rolebook_entries *)(uintptr_t)&r->entries, &wanted);
}

/* Returns NULL if the value cannot be decoded. */
static struct rolebook_entry *entry_new(enum table_id table, struct bytes key, struct bytes value)
{
    const struct wire_struct *type = table == TABLE_ID_ROLE    ? &role_row_struct
                                     : table == TABLE_ID_LOGIN ? &login_row_struct
                                     : table == TABLE_ID_STACK ? &stack_row_struct
                                                               : &token_row_struct;
    struct rolebook_entry *e = mem_alloc(sizeof(*e));
    struct wire_error err;

    /* Sized to fit, because there can be thousands of entries. */
    arena_reserve(&e->mem, ARENA_ALIGNED_SIZE(key.len) + 3 * ARENA_ALIGNED_SIZE(value.len));
    e->table = table;
    e->key = arena_bytes(&e->mem, key);
    if (wire_decode(&e->role, type, arena_bytes(&e->mem, value), &e->mem, &err) == 0)
        return e;
    entry_free(e);
    return NULL;
}

void rolebook_apply_row(struct rolebook *r, enum table_id table, struct bytes key,
                        struct bytes value)
{
    /* Strip the id of the issuing host. */
    if (table == TABLE_ID_APP_TOKEN && key.len > sizeof(struct ulid))
        key = bytes_of(key.data + sizeof(struct ulid), key.len - sizeof(struct ulid));
    if (table == TABLE_ID_STACK && (!key.len || key.data[0] != ROLEBOOK_STACK_SERVICE))
        return;
    if (table == TABLE_ID_STACK)
        key = bytes_of(key.data + 1, key.len - 1);
    struct rolebook_entry *old = find_entry(r, table, key);
    struct rolebook_entry *e = value.len ? entry_new(table, key, value) : NULL;

    if (table == TABLE_ID_ROLE && bytes_equal_str(key, ROLEBOOK_ANONYMOUS))
        r->has_anonymous = value.len > 0;
    if (old && e)
        e->rate_bucket = old->rate_bucket;
    if (old) {
        TREE_REMOVE(rolebook_entries, &r->entries, old);
        entry_free(old);
        --*table_counter(r, table);
    }
    if (e) {
        TREE_INSERT(rolebook_entries, &r->entries, e);
        ++*table_counter(r, table);
    }
}

const struct rolebook_entry *rolebook_find(const struct rolebook *r, enum table_id table,
                                           struct bytes key)
{
    return find_entry(r, table, key);
}

struct bytes rolebook_stack_of(const struct rolebook *r, struct bytes service)
{
    const struct rolebook_entry *e =
        r->stack_services_n ? find_entry(r, TABLE_ID_STACK, service) : NULL;

    return e ? e->stack.name : (struct bytes){0};
}

const struct rolebook_entry *rolebook_first(const struct rolebook *r, enum table_id table)
{
    struct rolebook_entry wanted = {.table = table};
    const struct rolebook_entry *e =
        TREE_FROM(rolebook_entries, (struct rolebook_entries *)(uintptr_t)&r->entries, &wanted);

    return e && e->table == table ? e : NULL;
}

const struct rolebook_entry *rolebook_next(const struct rolebook_entry *e)
{
    const struct rolebook_entry *next =
        TREE_NEXT(rolebook_entries, /* tree= */ NULL, (struct rolebook_entry *)(uintptr_t)e);

    return next && next->table == e->table ? next : NULL;
}

const struct rolebook_entry *rolebook_find_accessor(const struct rolebook *r, struct bytes accessor)
{
    enum table_id table = accessor.len == ULID_TEXT_LEN ? TABLE_ID_APP_TOKEN : TABLE_ID_TOKEN;
    const struct rolebook_entry *e = rolebook_first(r, table);

    while (e && !bytes_equal(e->token.accessor, accessor))
        e = rolebook_next(e);
    return e;
}

struct bytes rolebook_hash_of(const struct token_row *token)
{
    const void *entry = (const uint8_t *)token - offsetof(struct rolebook_entry, token);

    return ((const struct rolebook_entry *)entry)->key;
}

/* ---- roles ---- */

const struct role_row *rolebook_builtin(uint32_t i)
{
    return i < ROLEBOOK_BUILTIN_ROLES ? &builtin_roles[i] : NULL;
}

const struct role_row *rolebook_find_builtin(struct bytes name)
{
    uint32_t i = 0;

    while (rolebook_builtin(i) && !bytes_equal(builtin_roles[i].name, name))
        i++;
    return rolebook_builtin(i);
}

static bool parse_identity(struct bytes name, const char *prefix, enum object_kind kind,
                           struct access_object *ret)
{
    struct bytes begin = bytes_str(prefix);

    if (name.len <= begin.len || !bytes_starts(name, begin))
        return false;
    *ret = authority_object(kind, bytes_of(name.data + begin.len, name.len - begin.len));
    return true;
}

/* Returns false if the role does not exist. */
static bool find_role(const struct rolebook *r, struct bytes name, struct authority_role *ret)
{
    *ret = (struct authority_role){.name = name, .row = rolebook_find_builtin(name)};
    if (ret->row)
        return true;
    const struct rolebook_entry *e = find_entry(r, TABLE_ID_ROLE, name);

    ret->row = e ? &e->role : NULL;
    return parse_identity(name, ROLEBOOK_APP, OBJECT_KIND_SERVICE, &ret->identity) ||
           parse_identity(name, ROLEBOOK_HOST, OBJECT_KIND_NODE, &ret->identity) ||
           e || /* a stored role may have had such a name before it was built in */
           parse_identity(name, ROLEBOOK_DEPLOY, OBJECT_KIND_STACK, &ret->identity);
}

bool rolebook_has_role(const struct rolebook *r, struct bytes name)
{
    struct authority_role role;

    return find_role(r, name, &role);
}

/* ---- principals ---- */

#define RAISE_TO(sum, one) ((sum) = (one) > (sum) ? (one) : (sum))

/* Returns false if the principal already has AUTHORITY_ROLES_MAX roles. */
static bool add_role(struct authority_subject *who, const struct authority_role *role)
{
    if (who->roles_n == AUTHORITY_ROLES_MAX)
        return false;
    who->roles[who->roles_n++] = *role;
    if (role->row) {
        RAISE_TO(who->limits.requests, role->row->limits.requests);
        RAISE_TO(who->limits.keys, role->row->limits.keys);
        RAISE_TO(who->limits.bytes, role->row->limits.bytes);
        RAISE_TO(who->limits.services, role->row->limits.services);
    }
    return true;
}

bool rolebook_make_subject(const struct rolebook *r, struct bytes name, const struct bytes *roles,
                           uint32_t roles_n, struct authority_subject *ret)
{
    struct authority_role role, included;
    bool fits = true;

    ret->name = name; /* set field by field, to avoid clearing the large roles array */
    ret->book = r;
    ret->token = NULL;
    ret->is_releasing = false;
    ret->limits = (struct access_limits){0};
    ret->rate_bucket = NULL;
    ret->roles_n = 0;
    for (uint32_t i = 0; i < roles_n && fits; i++) {
        if (!find_role(r, roles[i], &role))
            continue;
        fits = add_role(ret, &role);
        for (uint32_t k = 0; role.row && k < role.row->includes_n && fits; k++)
            fits = !find_role(r, role.row->includes[k], &included) || add_role(ret, &included);
    }
    if (!fits) /* fail closed: an omitted role might contain a `deny` */
        ret->roles_n = 0;
    return fits;
}

enum bearer_problem rolebook_token_state(const struct token_row *token, kith_time wall_us)
{
    if (token->revoked_ms)
        return BEARER_REVOKED;
    return token->expires_ms && token->expires_ms <= wall_us / KITH_MS ? BEARER_EXPIRED
                                                                       : BEARER_GOOD;
}

enum bearer_problem rolebook_token_subject(struct rolebook *r, const struct key32 *hash,
                                           kith_time wall_us, struct authority_subject *ret)
{
    struct bytes key = bytes_of(hash->b, sizeof(hash->b));
    struct rolebook_entry *e = find_entry(r, TABLE_ID_TOKEN, key);

    if (!e)
        e = find_entry(r, TABLE_ID_APP_TOKEN, key);
    if (!e) {
        rolebook_make_subject(r, (struct bytes){0}, /* roles= */ NULL, 0, ret);
        return BEARER_UNKNOWN;
    }
    enum bearer_problem problem = rolebook_token_state(&e->token, wall_us);

    /* The token's issuer was removed across a partition, by a host that did not know the token. */
    if (!problem && e->token.login.len && !find_entry(r, TABLE_ID_LOGIN, e->token.login))
        problem = BEARER_REVOKED;
    rolebook_make_subject(r, e->token.name, e->token.roles, problem ? 0 : e->token.roles_n, ret);
    ret->token = &e->token;
    ret->rate_bucket = &e->rate_bucket;
    return problem;
}

void rolebook_anon_subject(struct rolebook *r, struct authority_subject *ret)
{
    struct bytes name = bytes_str(ROLEBOOK_ANONYMOUS);
    struct rolebook_entry *e = find_entry(r, TABLE_ID_ROLE, name);

    rolebook_make_subject(r, name, &name, 1, ret);
    ret->rate_bucket = e ? &e->rate_bucket : NULL;
}

bool rolebook_bridge_subject(const struct rolebook *r, struct bytes bridge,
                             struct authority_subject *ret)
{
    static const struct role_row default_role =
        ROLE(ROLEBOOK_BRIDGE "*", write_all, "what is exported");
    uint8_t name[ROLE_ROW_NAME_MAX] = ROLEBOOK_BRIDGE;
    size_t at = sizeof(ROLEBOOK_BRIDGE) - 1;

    assert(bridge.len && bridge.len <= sizeof(name) - at);
    memcpy(name + at, bridge.data, bridge.len);
    const struct rolebook_entry *e = find_entry(r, TABLE_ID_ROLE, bytes_of(name, at + bridge.len));

    rolebook_make_subject(r, e ? e->key : default_role.name, e ? &e->key : NULL, e != NULL, ret);
    if (!e)
        add_role(ret, &(struct authority_role){.name = default_role.name, .row = &default_role});
    return e != NULL;
}
