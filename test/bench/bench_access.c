/*
 * Measures a permission check, from the token's text to the decision, with 1,000 roles of ten rules and 10,000 tokens
 * of three roles. Prints `NAME VALUE` lines for test/bench/bench_access.py.
 */
#include "core/auth/rolebook.h"
#include "lib/base/rng.h"

#include <stdio.h>
#include <time.h>

#define ROLES  1000u
#define RULES  10u
#define TOKENS 10000u
#define CHECKS 1000000u

static const struct bearer_origin place = {.cluster = {{1}}};
static struct bytes texts[TOKENS], keys[TOKENS];
static struct rolebook book;
static struct arena mem;

static double spent_s(void)
{
    struct timespec t;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static struct bytes role_name(uint64_t number)
{
    return bytes_str(arena_printf(&mem, "team-%u", (unsigned)number));
}

static struct bytes dir(uint64_t role, uint64_t rule)
{
    return bytes_str(arena_printf(&mem, "teams/%u/part-%u/", (unsigned)role, (unsigned)rule));
}

static void add_role(unsigned number)
{
    struct access_rule rules[RULES];
    struct role_row role = {.name = role_name(number), .rules = rules, .rules_n = RULES};
    struct buf value = {0};

    for (unsigned i = 0; i < RULES; i++)
        rules[i] = (struct access_rule){i % 2 ? ACCESS_PERMISSION_WRITE : ACCESS_PERMISSION_DENY,
                                        {OBJECT_KIND_KEY, dir(number, i), .prefix = true}};
    role_row_encode(&value, &role);
    rolebook_apply_row(&book, TABLE_ID_ROLE, role.name, buf_bytes(&value));
    buf_deinit(&value);
}

static void add_token(unsigned number, struct rng *rng)
{
    uint64_t last = rng_below(rng, ROLES);
    struct bytes roles[] = {role_name(rng_below(rng, ROLES)), role_name(rng_below(rng, ROLES)),
                            role_name(last)};
    struct bearer_secret secret;
    struct buf out = {0};

    rng_bytes(rng, &secret, sizeof(secret));
    struct key32 hash = bearer_hash(&secret);

    token_row_encode(&out, &(struct token_row){.roles = roles, .roles_n = 3});
    rolebook_apply_row(&book, TABLE_ID_TOKEN, bytes_of(hash.b, sizeof(hash.b)), buf_bytes(&out));
    buf_reset(&out);
    bearer_print(&out, &place, &secret);
    texts[number] = arena_bytes(&mem, buf_bytes(&out));
    keys[number] = dir(last, rng_below(rng, RULES));
    buf_deinit(&out);
}

static bool check(struct bytes token, struct bytes key)
{
    struct authority_subject who;
    struct authority_verdict why;
    struct key32 hash;

    return !bearer_hash_text(&hash, token, &place.cluster) &&
           !rolebook_token_subject(&book, &hash, 1, &who) &&
           (authority_is_admin(&who) ||
            authority_allows(&who, ACCESS_PERMISSION_WRITE, authority_object(OBJECT_KIND_KEY, key),
                             &why));
}

int main(void)
{
    unsigned allowed = 0;
    struct rng rng;

    keys_init();
    rng_seed(&rng, 1);
    for (unsigned i = 0; i < ROLES; i++)
        add_role(i);
    for (unsigned i = 0; i < TOKENS; i++)
        add_token(i, &rng);
    double begin = spent_s();

    for (unsigned i = 0; i < CHECKS; i++) {
        uint64_t one = rng_below(&rng, TOKENS);

        allowed += check(texts[one], keys[one]);
    }
    printf("check_us %f\n", (spent_s() - begin) * 1e6 / CHECKS);
    rolebook_deinit(&book);
    arena_deinit(&mem);
    return allowed > CHECKS / 3 && allowed < 2 * CHECKS / 3 ? 0 : 1; /* half of the rules deny */
}
