#include "control/host/app_token.h"

#include "control/common/context.h"

struct token_key { /* of bytes only, so there is nothing between them */
    struct ulid node;
    struct key32 hash;
};

void app_token_start(struct context *c, const struct event_start *start)
{
    keys_mac(&c->token_key, bytes_of(start->sign_secret, sizeof(start->sign_secret)),
             "kith instance tokens", ulid_bytes(&start->node));
}

static void give(struct turn *t, const struct local *i, struct bytes key)
{
    struct ulid_text id = ulid_text(&i->id);
    struct arena mem = {0};
    struct buf value = {0};
    struct bytes role =
        bytes_str(arena_printf(&mem, ROLEBOOK_APP BYTES_FMT, BYTES_ARG(i->spec->name)));
    struct token_row row = {.accessor = bytes_str(id.s),
                            .name = role,
                            .roles = &role,
                            .roles_n = 1,
                            .made_ms = t->wall_us / KITH_MS};

    token_row_encode(&value, &row);
    (void)state_put(t->state, TABLE_ID_APP_TOKEN, key, buf_bytes(&value), /* major= */ 0,
                    /* expires_ms= */ 0);
    buf_deinit(&value);
    arena_deinit(&mem);
}

void app_token_follow(const struct context *c, struct turn *t, const struct local *i)
{
    bool starts = i->phase == PHASE_STARTING && i->spec && spec_uses(i->spec, "token");

    if (!starts && (i->phase != PHASE_IDLE || !c->rolebook.app_tokens_n))
        return;
    struct bearer_secret secret = bearer_of_instance(&c->token_key, &i->id);
    struct token_key says = {c->self, bearer_hash(&secret)};
    struct bytes key = bytes_of(&says, sizeof(says));

    keys_wipe(&secret, sizeof(secret));
    if (!starts)
        (void)state_delete(t->state, TABLE_ID_APP_TOKEN, key, /* major= */ 0);
    else if (!state_get(t->state, TABLE_ID_APP_TOKEN, key))
        give(t, i, key);
}

static bool has_process(const struct locals *locals, const struct row *row)
{
    struct token_row token;
    struct arena mem = {0};
    struct wire_error err;
    struct ulid id;
    bool read = token_row_decode(&token, row->value, &mem, &err) == 0 &&
                ulid_parse(&id, token.accessor) == 0;
    const struct local *i = read ? local_find(locals, &id) : NULL;

    arena_deinit(&mem);
    return i && i->phase != PHASE_IDLE;
}

void app_token_sweep(const struct locals *locals, const struct context *c, struct turn *t)
{
    struct bytes own = ulid_bytes(&c->self);

    if (!c->rolebook.app_tokens_n)
        return;
    for (const struct row *row = state_first(t->state, TABLE_ID_APP_TOKEN, own); row;
         row = state_next(t->state, row, own)) {
        if (!has_process(locals, row))
            (void)state_delete(t->state, TABLE_ID_APP_TOKEN, row->key, /* major= */ 0);
    }
}
