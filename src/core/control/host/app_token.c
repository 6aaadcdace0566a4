#include "core/control/host/app_token.h"

#include "core/control/common/context.h"

struct token_key { /* only bytes, so there is no padding */
    struct ulid node;
    struct key32 hash;
};

void app_token_init_key(struct context *c, const struct event_start *start)
{
    keys_mac(&c->token_key, bytes_of(start->sign_secret, sizeof(start->sign_secret)),
             "kith instance tokens", ulid_bytes(&start->node));
}

/* After a rename of the service the token has the roles of both names: the process may still use the name in its
 * specification. */
static void write_token(const struct context *c, struct turn *t, const struct local_instance *i,
                        struct bytes key)
{
    struct ulid_text id = ulid_text(&i->id);
    struct arena mem = {0};
    struct buf value = {0};
    const struct service *s = catalog_get(&c->catalog, &i->service);
    struct bytes name = s && s->has_row ? s->row.name : i->spec->name;
    struct bytes roles[] = {
        bytes_str(arena_printf(&mem, ROLEBOOK_APP BYTES_FMT, BYTES_ARG(name))),
        bytes_str(arena_printf(&mem, ROLEBOOK_APP BYTES_FMT, BYTES_ARG(i->spec->name)))};
    struct token_row row = {.accessor = bytes_str(id.s),
                            .name = roles[0],
                            .roles = roles,
                            .roles_n = bytes_equal(roles[0], roles[1]) ? 1 : 2,
                            .created_ms = i->token_created_ms};

    token_row_encode(&value, &row);
    (void)state_put(t->state, TABLE_ID_APP_TOKEN, key, buf_bytes(&value), /* major= */ 0,
                    /* expires_ms= */ 0);
    buf_deinit(&value);
    arena_deinit(&mem);
}

static struct token_key make_token_key(const struct context *c, const struct local_instance *i)
{
    struct bearer_secret secret = bearer_derive_secret(&c->token_key, &i->id, i->token_created_ms);
    struct token_key key = {c->self, bearer_hash(&secret)};

    keys_wipe(&secret, sizeof(secret));
    return key;
}

struct key32 app_token_hash(const struct context *c, const struct local_instance *i)
{
    return i->token_created_ms && spec_uses_variable(i->spec, "token") ? make_token_key(c, i).hash
                                                                       : (struct key32){{0}};
}

static void revoke_own_token(const struct context *c, struct turn *t,
                             const struct local_instance *i)
{
    if (!i->token_created_ms)
        return;
    struct token_key key = make_token_key(c, i);

    (void)state_delete(t->state, TABLE_ID_APP_TOKEN, bytes_of(&key, sizeof(key)), /* major= */ 0);
}

void app_token_renew(const struct context *c, struct turn *t, struct local_instance *i)
{
    int64_t now_ms = t->wall_us / KITH_MS;

    revoke_own_token(c, t, i);
    if (spec_uses_variable(i->spec, "token"))
        i->token_created_ms = now_ms > i->token_created_ms ? now_ms : i->token_created_ms + 1;
}

void app_token_restore(const struct context *c, struct local_instance *i)
{
    const struct rolebook_entry *e =
        rolebook_find_accessor(&c->rolebook, bytes_str(ulid_text(&i->id).s));

    i->token_created_ms = e ? e->token.created_ms : 0;
}

void app_token_sync(const struct context *c, struct turn *t, const struct local_instance *i)
{
    if (i->phase == PHASE_IDLE)
        revoke_own_token(c, t, i);
    if (i->phase != PHASE_STARTING || !i->spec || !spec_uses_variable(i->spec, "token"))
        return;
    struct token_key key = make_token_key(c, i);

    if (!state_get(t->state, TABLE_ID_APP_TOKEN, bytes_of(&key, sizeof(key))))
        write_token(c, t, i, bytes_of(&key, sizeof(key)));
}

bool app_token_read(const struct row *row, struct ulid *ret_instance, int64_t *ret_made_ms)
{
    struct token_row token;
    struct arena mem = {0};
    struct wire_error err;
    bool valid = token_row_decode(&token, row->value, &mem, &err) == 0 &&
                 ulid_parse(ret_instance, token.accessor) == 0;

    *ret_made_ms = valid ? token.created_ms : 0;
    arena_deinit(&mem);
    return valid;
}

static bool has_process(const struct local_instances *locals, const struct row *row)
{
    struct ulid id;
    int64_t made_ms;
    const struct local_instance *i =
        app_token_read(row, &id, &made_ms) ? local_instance_find(locals, &id) : NULL;

    return i && i->phase != PHASE_IDLE && i->token_created_ms == made_ms;
}

void app_token_sweep(const struct local_instances *locals, const struct context *c, struct turn *t)
{
    struct bytes own_prefix = ulid_bytes(&c->self);

    if (!c->rolebook.app_tokens_n)
        return;
    for (const struct row *row = state_first(t->state, TABLE_ID_APP_TOKEN, own_prefix); row;
         row = state_next(t->state, row, own_prefix)) {
        if (!has_process(locals, row))
            (void)state_delete(t->state, TABLE_ID_APP_TOKEN, row->key, /* major= */ 0);
    }
}
