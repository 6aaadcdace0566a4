#include "core/control/catalog/expiring_tokens.h"

static bool needs_replacement(const struct token_row *token, int64_t now_ms, int64_t lifetime_ms)
{
    return !token->revoked_ms && !token->login.len && token->expires_ms > now_ms &&
           token->expires_ms < now_ms + TOKEN_WARNING_MS &&
           token->created_ms < token->expires_ms - lifetime_ms;
}

static void insert_token(struct expiring_tokens *all, const struct token_row *token,
                         struct arena *mem)
{
    uint32_t k = all->count;

    all->omitted += all->count == EXPIRING_TOKENS_MAX;
    all->count += all->count < EXPIRING_TOKENS_MAX;
    for (; k > 0 && all->items[k - 1].expires_ms > token->expires_ms; k--) {
        if (k < EXPIRING_TOKENS_MAX)
            all->items[k] = all->items[k - 1];
    }
    if (k < EXPIRING_TOKENS_MAX)
        token_row_copy(mem, &all->items[k], token);
}

void expiring_tokens_list(struct expiring_tokens *ret, const struct state *state, int64_t now_ms,
                          int64_t lifetime_ms, struct arena *mem)
{
    struct arena scratch = {0};

    ret->count = ret->omitted = 0;
    for (struct row row = {0}; state_walk(state, TABLE_ID_TOKEN, &row); arena_reset(&scratch)) {
        struct token_row token;
        struct wire_error err;

        if (row.expires_ms && token_row_decode(&token, row.value, &scratch, &err) == 0 &&
            needs_replacement(&token, now_ms, lifetime_ms))
            insert_token(ret, &token, mem);
    }
    arena_deinit(&scratch);
}
