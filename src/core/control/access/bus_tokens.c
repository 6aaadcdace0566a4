#include "core/control/access/bus_tokens.h"

#include "core/auth/bus_permissions.h"
#include "core/control/bus/bus_request.h"
#include "core/control/services/bus.h"
#include "core/wire/gen/holder.h"

#include <string.h>

/* A holder's `requested` objects are the topics and streams that it has explicitly asked to use. */
#define NAMED_OBJECTS_MAX BUS_HOLDER_ROW_REQUESTED_MAX_ITEMS

/* The bus user of one token. `revision` identifies its permissions. */
struct token_user {
    struct bus_user user;
    struct bytes revision;
};

static struct token_user build_token_user(const struct authority_subject *who, struct bytes hash,
                                          const struct bus_holder_row *row, struct arena *mem)
{
    /* The $ avoids collisions with service names. The accessor is not used, because a later token may reuse it. */
    struct token_user h = {.user.name = bytes_str(arena_printf(mem, "$%s", bearer_uuid(hash).s))};
    struct arena scratch = {0};
    struct bus_permissions permissions;

    bus_permissions_build(&permissions, who, row->requested, row->requested_n, &scratch);
    h.revision = bus_user_describe(&h.user, &permissions, mem);
    arena_deinit(&scratch);
    return h;
}

static bool is_valid_token(struct context *c, const struct turn *t, struct bytes key,
                           struct authority_subject *ret)
{
    struct key32 hash;

    memcpy(hash.b, key.data, sizeof(hash.b));
    return rolebook_token_subject(&c->rolebook, &hash, t->wall_us, ret) == BEARER_GOOD;
}

static struct bus_holder_row read_row(struct bytes value, struct arena *mem)
{
    struct bus_holder_row row;
    struct wire_error err;

    return bus_holder_row_decode(&row, value, mem, &err) ? (struct bus_holder_row){0} : row;
}

/* ---- the servers' user list ---- */

void bus_tokens_on_row(struct bus_tokens *h, struct context *c, const struct turn *t,
                       const struct row *row)
{
    size_t skip = row->table == TABLE_ID_APP_TOKEN ? sizeof(struct ulid) : 0;
    struct row stored;
    bool relevant = row->table == TABLE_ID_BUS_HOLDER;

    if (row->table == TABLE_ID_ROLE || row->table == TABLE_ID_LOGIN)
        relevant = c->catalog.bus_users.count > 0;
    else if (!relevant)
        relevant = state_get_into(t->state, TABLE_ID_BUS_HOLDER,
                                  bytes_of(row->key.data + skip, row->key.len - skip), &stored);
    if (!relevant)
        return;
    h->up_to_date = false;
    c->dirty = true;
}

static void rebuild_users(struct bus_tokens *h, struct context *c, const struct turn *t)
{
    struct bus_users *users = &c->catalog.bus_users;
    struct authority_subject who;
    uint32_t capacity = 0;

    for (struct row row = {0}; state_walk(t->state, TABLE_ID_BUS_HOLDER, &row);)
        capacity++;
    arena_deinit(&users->mem);
    *users = (struct bus_users){.key_id = users->key_id, .generation = users->generation};
    *h = (struct bus_tokens){.up_to_date = true};
    if (!capacity)
        return;
    users->items = arena_array(&users->mem, capacity, sizeof(*users->items));
    for (struct row row = {0}; state_walk(t->state, TABLE_ID_BUS_HOLDER, &row);) {
        if (!is_valid_token(c, t, row.key, &who))
            continue;
        struct bus_holder_row decoded = read_row(row.value, &users->mem);
        int64_t expires_ms = who.token->expires_ms;

        users->items[users->count++] = build_token_user(&who, row.key, &decoded, &users->mem).user;
        if (expires_ms && (!h->first_expiry_ms || expires_ms < h->first_expiry_ms))
            h->first_expiry_ms = expires_ms;
    }
}

kith_time bus_tokens_reconcile(struct bus_tokens *h, struct context *c, const struct turn *t)
{
    if (h->first_expiry_ms && h->first_expiry_ms <= t->wall_us / KITH_MS) {
        h->up_to_date = false;
        c->dirty = true;
    }
    if (!h->up_to_date)
        rebuild_users(h, c, t);
    return h->first_expiry_ms ? t->now_us + (h->first_expiry_ms * KITH_MS - t->wall_us)
                              : KITH_NEVER;
}

/* ---- key requests ---- */

/* Returns the hash of the caller's token; empty if it has none. */
static struct bytes hash_of_token(const struct access_call *a)
{
    const struct token_row *token = a->in->permissions->token;

    return token ? rolebook_hash_of(token) : (struct bytes){0};
}

/* Adds to *row each requested object that changes the holder's permissions, evicting the oldest beyond NAMED_MAX.
 * Returns the updated holder. */
static struct token_user add_named_objects(struct access_call *a, const struct get_bus_key *r,
                                           struct bytes hash, struct bus_holder_row *row)
{
    struct access_object *objects =
        arena_array(&a->mem, row->requested_n + r->required_n, sizeof(*objects));
    struct token_user h = build_token_user(a->in->permissions, hash, row, &a->mem);
    uint32_t n = row->requested_n;

    for (uint32_t i = 0; i < n; i++)
        objects[i] = row->requested[i];
    for (uint32_t i = 0; i < r->required_n; i++) {
        uint32_t evicted = n >= NAMED_OBJECTS_MAX ? n + 1 - NAMED_OBJECTS_MAX : 0;

        objects[n] = r->required[i].object;
        struct token_user extended = build_token_user(
            a->in->permissions, hash,
            &(struct bus_holder_row){.requested = objects, .requested_n = n + 1}, &a->mem);

        if (bytes_equal(extended.revision, h.revision))
            continue;
        *row =
            (struct bus_holder_row){.requested = objects + evicted, .requested_n = ++n - evicted};
        h = extended;
    }
    return build_token_user(a->in->permissions, hash, row, &a->mem);
}

/* Deletes the rows of invalid tokens. Returns whether there is capacity for more permissions and, if `is_new`, for
 * another holder. */
static bool reclaim_capacity(struct access_call *a, bool is_new)
{
    const struct bus_users *users = &a->context->catalog.bus_users;
    struct authority_subject who;
    size_t bytes = 0;

    for (const struct row *row =
             state_first(a->turn->state, TABLE_ID_BUS_HOLDER, (struct bytes){0});
         row; row = state_next(a->turn->state, row, (struct bytes){0})) {
        if (!is_valid_token(a->context, a->turn, row->key, &who))
            (void)state_delete(a->turn->state, TABLE_ID_BUS_HOLDER, row->key, /* major= */ 0);
    }
    for (uint32_t i = 0; i < users->count; i++)
        bytes += users->items[i].permissions.len;
    return bytes < BUS_TOKENS_BYTES && (!is_new || users->count < BUS_TOKENS_MAX);
}

/* Stores the row if it changed. On failure, sends an error response and returns false. */
static bool store_holder_row(struct access_call *a, struct bytes hash, const struct row *stored,
                             const struct bus_holder_row *row)
{
    struct buf value = {0};
    const char *why = NULL;

    bus_holder_row_encode(&value, row);
    bool changes = !stored || !bytes_equal(stored->value, buf_bytes(&value));

    if (changes && !reclaim_capacity(a, /* is_new= */ !stored))
        why =
            "the message bus has no capacity for more tokens or permissions: revoke some tokens that use it";
    else if (changes && state_put(a->turn->state, TABLE_ID_BUS_HOLDER, hash, buf_bytes(&value),
                                  /* major= */ 0, /* expires_ms= */ 0) != 0)
        why = "this change cannot be stored";
    if (why)
        turn_fail(a->turn, a->in, FAIL_CODE_REJECTED, "%s", why);
    buf_deinit(&value);
    return !why;
}

void bus_tokens_get_key(struct access_call *a, const void *request)
{
    struct bytes hash = hash_of_token(a);

    if (!hash.len) {
        turn_fail(a->turn, a->in, FAIL_CODE_BAD_REQUEST, "the request has no token");
        return;
    }
    if (!bus_permissions_has_any(a->in->permissions)) {
        turn_fail(a->turn, a->in, FAIL_CODE_NOT_ALLOWED,
                  "Permission denied: the roles of " BYTES_FMT
                  " grant no permission on any topic or stream",
                  BYTES_ARG(a->in->who.name));
        return;
    }
    const struct row *stored = state_get(a->turn->state, TABLE_ID_BUS_HOLDER, hash);
    struct bus_holder_row row =
        stored ? read_row(stored->value, &a->mem) : (struct bus_holder_row){0};
    struct token_user h = add_named_objects(a, request, hash, &row);

    if (store_holder_row(a, hash, stored, &row))
        bus_send_details(a->context, a->turn, a->in, h.user.name, h.revision);
}
