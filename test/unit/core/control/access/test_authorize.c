#include "core/wire/gen/batch.h"
#include "core/wire/gen/holder.h"
#include "core/wire/gen/ingress.h"
#include "core/wire/gen/rotation.h"
#include "world.h"

#include "core/auth/access_text.h"
#include "core/control/network/floating_service.h"
#include "core/control/requests/find_instance.h"
#include "core/control/services/bus.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "test.h"

static struct arena mem;
static unsigned log_lines;

static int begin(void **state)
{
    *state = world_new(3);
    world_run(*state, KITH_SEC);
    return 0;
}

static int end(void **state)
{
    world_free(*state);
    arena_deinit(&mem);
    return 0;
}

static struct bytes encoded(enum wire_kind kind, const void *request)
{
    struct buf out = {0};

    wire_encode(&out, frame_kind(kind)->type, request);
    struct bytes kept = arena_bytes(&mem, buf_bytes(&out));

    buf_deinit(&out);
    return kept;
}

/* Sends a request through the authorizer, as src/core/peer does. */
static void knock(struct world *w, unsigned node, enum principal_kind who, enum wire_kind kind,
                  struct bytes payload)
{
    struct node *n = &w->nodes[node];
    struct envelope envelope = {
        .lane = WIRE_LANE_CLIENT, .kind = (uint16_t)kind, .correlation = ++w->correlation};
    struct incoming in = {.who = {.kind = who, .name = bytes_str("tester")},
                          .envelope = &envelope,
                          .payload = payload,
                          .socket = who == PRINCIPAL_KIND_LOCAL ? SOCKET_LOCAL : SOCKET_BULK,
                          .route = CLIENT_ROUTE};
    struct turn t = world_begin(n);

    w->reply_kind = 0;
    if (control_authorize(n->control, &t, &in) && !control_receive(n->control, &t, &in))
        w->reply_kind = WIRE_PONG; /* it is let through to another part */
    for (size_t i = 0; i < t.out->count; i++)
        log_lines += t.out->items[i].kind == EFFECT_LOG;
    world_finish(n, &t);
}

/* With a token, by a key that nobody knows; NULL: as the socket's owner. False: it is refused. */
static bool ask(struct world *w, unsigned node, const char *token, enum wire_kind kind,
                const void *request)
{
    struct bearer_request b = {.kind = (uint16_t)kind,
                               .payload = encoded(kind, request),
                               .token = bytes_str(token ? token : "")};

    if (token)
        knock(w, node, PRINCIPAL_KIND_UNAUTHENTICATED, WIRE_BEARER_REQUEST,
              encoded(WIRE_BEARER_REQUEST, &b));
    else
        knock(w, node, PRINCIPAL_KIND_LOCAL, kind, b.payload);
    return w->reply_kind != WIRE_FAILED;
}

static bool is_good(struct world *w, unsigned node, const char *token)
{
    return ask(w, node, token, WIRE_GET_IDENTITY, &(struct get_identity){0});
}

/* Of rules such as "write key:a deny key:b". */
static struct role_row role(const char *name, const char *text)
{
    struct access_rule *rules = arena_array(&mem, 16, sizeof(*rules));
    struct role_row row = {.name = bytes_str(name), .rules = rules};
    char *rest = arena_str(&mem, bytes_str(text));

    for (char *right; (right = strsep(&rest, " ")) != NULL; row.rules_n++) {
        assert_true(!strcmp(right, "deny") ||
                    access_read_permission(&rules[row.rules_n].permission, bytes_str(right)));
        assert_null(access_read_object(&rules[row.rules_n].object, bytes_str(strsep(&rest, " "))));
    }
    return row;
}

static bool put_role(struct world *w, unsigned node, const char *token, struct role_row row,
                     bool force)
{
    return ask(w, node, token, WIRE_PUT_ROLES,
               &(struct put_roles){.roles = &row, .roles_n = 1, .force = force});
}

/* Its text is its name, too. */
static bool put_token(struct world *w, unsigned node, const char *text, const char *role_name,
                      struct put_token request)
{
    struct bytes name = bytes_str(role_name);

    request.token = (struct token_row){.name = bytes_str(text), .roles = &name, .roles_n = 1};
    assert_int_equal(bearer_hash_text(&request.hash, bytes_str(text), &world_cluster), 0);
    return ask(w, node, NULL, WIRE_PUT_TOKEN, &request);
}

/* A token, and a role of the same name, which all peers know. */
static void give(struct world *w, struct role_row row)
{
    const char *name = arena_str(&mem, row.name);

    assert_true(put_role(w, 0, NULL, row, false));
    assert_true(put_token(w, 0, name, name, (struct put_token){0}));
    world_pass(w, 10 * KITH_MS);
}

static bool revoke_token(struct world *w, unsigned node, const char *name)
{
    return ask(w, node, NULL, WIRE_REVOKE_TOKEN, &(struct revoke_token){.token = bytes_str(name)});
}

static bool set_key(struct world *w, const char *token, const char *key, const char *value)
{
    struct key_op op = {.kind = KEY_OP_KIND_SET, .key = bytes_str(key), .value = bytes_str(value)};

    return ask(w, 0, token, WIRE_CHANGE_KEYS, &(struct change_keys){.ops = &op, .ops_n = 1});
}

static bool apply(struct world *w, const char *token, struct service_spec spec)
{
    return ask(w, 0, token, WIRE_APPLY, &(struct apply){.specs = &spec, .specs_n = 1});
}

static void heal_all(struct world *w)
{
    for (unsigned a = 0; a < w->nodes_n; a++) {
        for (unsigned b = a + 1; b < w->nodes_n; b++)
            world_heal(w, a, b);
    }
    world_pass(w, 100 * KITH_MS);
}

/* What daemons do once a second. */
static void sample_all(struct world *w)
{
    for (unsigned node = 0; node < w->nodes_n; node++) {
        if (!w->nodes[node].control)
            continue;
        struct turn t = world_begin(&w->nodes[node]);

        control_on_sample(w->nodes[node].control, &t);
        world_finish(&w->nodes[node], &t);
    }
}

/* ---- tokens ---- */

/* One peer is isolated. A token is revoked and a role is removed. Other peers change both, before and afterwards. */
static void revocation_beats_any_concurrent_change(void **state)
{
    const char *said = getenv("KITH_SEEDS");
    uint64_t seeds = said ? strtoull(said, NULL, 10) : 20;

    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct world *w = *state;
        struct rng rng;

        rng_seed(&rng, seed);
        give(w, role("ci", "see *"));
        unsigned away = (unsigned)rng_below(&rng, 3), revoker = (unsigned)rng_below(&rng, 3);
        uint64_t when = rng_below(&rng, 5);

        world_isolate(w, away);
        for (uint64_t step = 0; step < 6; step++) {
            unsigned node = (unsigned)rng_below(&rng, 3);

            if (step == when) {
                assert_true(revoke_token(w, revoker, "ci"));
                assert_true(ask(w, revoker, NULL, WIRE_DROP_ROLE,
                                &(struct drop_role){.name = bytes_str("ci"), .force = true}));
            } else if (put_token(w, node, "ci", "admin", (struct put_token){.update = true})) {
                assert_true(put_role(w, node, NULL, role("ci", "grant *"), true));
            }
            world_pass(w, rng_between(&rng, 2, 50) * KITH_MS);
        }
        for (unsigned node = 0; node < 3; node++)
            assert_int_equal(is_good(w, node, "ci"), (node == away) != (revoker == away));
        heal_all(w);
        for (unsigned node = 0; node < 3; node++) {
            if (is_good(w, node, "ci") || !world_refused(w, "revoked") ||
                ask(w, node, NULL, WIRE_GET_ROLES, &(struct get_roles){.name = bytes_str("ci")}))
                fail_msg("seed %llu", (unsigned long long)seed);
        }
        assert_false(put_token(w, away, "ci", "admin", (struct put_token){0}));
        end(state);
        begin(state);
    }
}

static void revocation_with_ack_all_names_unreachable_hosts(void **state)
{
    struct world *w = *state;
    struct revoke_token request = {.token = bytes_str("ci"), .ack.kind = ACK_KIND_ALL};
    struct wire_error err;
    struct done says;

    give(w, role("ci", "see *"));
    for (int cut = 0; cut < 2; cut++) {
        if (cut)
            world_isolate(w, 2);
        ask(w, 0, NULL, WIRE_REVOKE_TOKEN, &request);
        world_until(w, w->reply_kind == WIRE_DONE, 3 * KITH_SEC);
        assert_int_equal(done_decode(&says, buf_bytes(&w->reply), &mem, &err), 0);
        assert_int_equal(strstr(arena_str(&mem, says.text), "not yet on c (dead)") != NULL, cut);
    }
}

static void each_kind_of_invalid_token_has_its_own_error(void **state)
{
    struct world *w = *state;
    struct buf foreign = {0};

    assert_true(put_token(w, 0, "short", "viewer", (struct put_token){.ttl_ms = 5000}));
    assert_true(is_good(w, 0, "short"));
    world_pass(w, 6 * KITH_SEC);
    assert_true(!is_good(w, 1, "short") && world_refused(w, "expired"));
    assert_true(!is_good(w, 0, "never made") && world_refused(w, "does not know"));
    assert_true(!is_good(w, 0, "") && world_refused(w, "does not know"));
    assert_true(!is_good(w, 0, "kith_abc") && world_refused(w, "damaged"));
    bearer_print(&foreign, &(struct bearer_origin){.cluster = {{7}}}, &(struct bearer_secret){{1}});
    assert_true(!is_good(w, 0, buf_cstr(&foreign)) && world_refused(w, "another cluster"));
    assert_true(!put_token(w, 0, "typo", "veiwer", (struct put_token){0}) &&
                world_refused(w, "no role veiwer"));
    buf_deinit(&foreign);
}

static void invalid_tokens_are_logged_once_per_minute(void **state)
{
    struct world *w = *state;

    log_lines = 0;
    for (int i = 0; i < 1000; i++)
        assert_false(is_good(w, 0, arena_printf(&mem, "wrong-%d", i)));
    assert_int_equal(log_lines, 1);
    assert_int_equal(w->nodes[0].control->context.counters.access_refused, 1000);
    world_pass(w, AUTHORIZER_LOG_INTERVAL);
    assert_false(is_good(w, 0, "wrong"));
    assert_int_equal(log_lines, 2);
}

static void login_during_a_partition_does_not_outlive_its_issuer(void **state)
{
    struct world *w = *state;
    struct bytes viewer = bytes_str("viewer");
    struct put_login issuer = {.login.name = bytes_str("company")};
    struct put_token ann = {.token = {.roles = &viewer, .roles_n = 1, .login = issuer.login.name}};

    assert_true(ask(w, 0, NULL, WIRE_PUT_LOGIN, &issuer));
    world_pass(w, 10 * KITH_MS);
    world_isolate(w, 2);
    issuer.drop = true;
    assert_true(ask(w, 0, NULL, WIRE_PUT_LOGIN, &issuer));
    assert_int_equal(bearer_hash_text(&ann.hash, bytes_str("ann"), &world_cluster), 0);
    assert_true(ask(w, 2, NULL, WIRE_PUT_TOKEN, &ann) && is_good(w, 2, "ann"));
    heal_all(w);
    for (unsigned node = 0; node < 3; node++)
        assert_true(!is_good(w, node, "ann") && world_refused(w, "revoked"));
}

static void a_renamed_service_has_a_token_for_both_names(void **state)
{
    struct world *w = *state;
    struct change rename = {
        .kind = COMMAND_KIND_RENAME, .service = bytes_str("shop"), .name = bytes_str("store")};
    char token[256];

    assert_true(apply(w, NULL, world_mode("shop", 1, "${token}")));
    world_until(w, world_healthy(w, 0, "shop") == 1, KITH_MIN);
    assert_true(ask(w, 0, NULL, WIRE_CHANGE, &rename));
    world_change(w, 0, COMMAND_KIND_RESTART, "store", 0, false);
    world_pass(w, 30 * KITH_SEC);
    assert_int_equal(sscanf(world_env(w, "shop"), "MODE=%255[^;]", token), 1);
    assert_true(ask(w, 0, token, WIRE_REGISTER_ENDPOINT,
                    &(struct register_endpoint){.service = rename.name}));
    assert_true(ask(w, 0, token, WIRE_REGISTER_ENDPOINT,
                    &(struct register_endpoint){.service = rename.service}));
}

static void rename_cannot_evade_a_rule_on_the_old_name(void **state)
{
    static const char *const holding[] = {"deny service:api", "run service:* deny service:ap*",
                                          "run service:* see service:api"};
    struct world *w = *state;
    struct change rename = {
        .kind = COMMAND_KIND_RENAME, .service = bytes_str("api"), .name = bytes_str("new")};
    struct submit_batch batch = {.steps = &(struct batch_step){.change = &rename}, .steps_n = 1};

    assert_true(apply(w, NULL, world_mode("api", 1, "x")));
    give(w, role("team", "see service:* run service:new*")); /* what a new name gives is meant */
    give(w, role("guest", "deny service:* read service:new"));
    for (size_t i = 0; i < sizeof(holding) / sizeof(*holding); i++) {
        assert_true(put_role(w, 0, NULL, role("ops", holding[i]), false));
        assert_true(!ask(w, 0, NULL, WIRE_CHANGE, &rename) && world_refused(w, "the role ops"));
        assert_true(!ask(w, 0, NULL, WIRE_SUBMIT_BATCH, &batch) &&
                    world_refused(w, "the role ops"));
    }
    assert_true(put_role(w, 0, NULL, role("ops", "run service:* deny service:new"), false));
    assert_true(!ask(w, 0, NULL, WIRE_CHANGE, &rename) && world_refused(w, "by its new name"));
    give(w, role("ops", "run service:* deny service:api deny service:new"));
    assert_true(ask(w, 0, NULL, WIRE_CHANGE, &rename));
    assert_false(ask(w, 0, "ops", WIRE_GET_LOGS, &(struct get_logs){.instance = rename.name}));
    assert_false(ask(w, 0, "ops", WIRE_GET_LOGS, &(struct get_logs){.instance = rename.service}));
    assert_true(
        !ask(w, 0, "ops", WIRE_GET_SERVICES, &(struct get_services){.service = rename.service}) &&
        world_refused(w, "service:new"));
    assert_true(!put_role(w, 0, NULL, role("ops", "run service:* deny service:new"), false) &&
                world_refused(w, "also has the previous name api"));
}

static bool is_warned(const struct world *w)
{
    return memmem(w->reply.data, w->reply.len, "no token has the grant", 22) != NULL;
}

static void revoking_the_last_granting_token_warns(void **state)
{
    struct world *w = *state;

    give(w, role("ada", "grant *"));
    give(w, role("bob", "grant *"));
    give(w, role("eve", "see *"));
    assert_true(revoke_token(w, 0, "bob") && !is_warned(w));
    assert_true(revoke_token(w, 0, "ada") && is_warned(w));
    assert_true(revoke_token(w, 0, "eve") && !is_warned(w));
}

static void token_hash_is_not_accepted_as_a_token(void **state)
{
    struct world *w = *state;
    struct bearer_request b = {.kind = WIRE_GET_IDENTITY,
                               .payload = encoded(WIRE_GET_IDENTITY, &(struct get_identity){0})};

    give(w, role("ci", "see *"));
    assert_int_equal(bearer_hash_text(&b.token_hash, bytes_str("ci"), &world_cluster), 0);
    knock(w, 0, PRINCIPAL_KIND_LOCAL, WIRE_BEARER_REQUEST, encoded(WIRE_BEARER_REQUEST, &b));
    assert_int_equal(w->reply_kind, WIRE_IDENTITY_RESPONSE);
    knock(w, 0, PRINCIPAL_KIND_CLIENT, WIRE_BEARER_REQUEST, encoded(WIRE_BEARER_REQUEST, &b));
    assert_true(world_refused(w, "does not know"));
}

static void an_instance_has_a_token_while_it_runs(void **state)
{
    struct world *w = *state;
    struct service_spec spec = world_mode("shop", 1, "${token}");
    char token[256];

    assert_true(apply(w, NULL, spec));
    world_until(w, world_healthy(w, 0, "shop") == 1, KITH_MIN);
    assert_int_equal(sscanf(world_env(w, "shop"), "MODE=%255[^;]", token), 1);
    for (unsigned node = 0; node < 3; node++) {
        assert_true(ask(w, node, token, WIRE_REGISTER_ENDPOINT,
                        &(struct register_endpoint){.service = bytes_str("shop")}));
        assert_false(ask(w, node, token, WIRE_REGISTER_ENDPOINT,
                         &(struct register_endpoint){.service = bytes_str("bank")}));
    }
    assert_false(apply(w, token, spec));
    unsigned host = world_host_of(w, "shop");

    world_crash(w, host);
    world_restart(w, host);
    world_pass(w, KITH_SEC);
    assert_true(is_good(w, host, token));
    world_change(w, 0, COMMAND_KIND_STOP, "shop", 0, false);
    world_until(w, world_running(w, "shop") == 0, KITH_MIN);
    world_pass(w, 100 * KITH_MS);
    for (unsigned node = 0; node < 3; node++)
        assert_false(is_good(w, node, token));
}

static const char *token_of_shop(struct world *w)
{
    char token[256];

    assert_int_equal(sscanf(world_env(w, "shop"), "MODE=%255[^;]", token), 1);
    return arena_str(&mem, bytes_str(token));
}

static void a_restart_ends_the_token_of_an_instance(void **state)
{
    struct world *w = *state;

    assert_true(apply(w, NULL, world_mode("shop", 1, "${token}")));
    world_until(w, world_healthy(w, 0, "shop") == 1, KITH_MIN);
    for (int round = 0; round < 3; round++) {
        const char *former = token_of_shop(w);
        unsigned host = world_host_of(w, "shop");

        if (round == 1) { /* a daemon that has taken it up knows which token to end */
            world_crash(w, host);
            world_restart(w, host);
            world_pass(w, 2 * KITH_SEC);
            assert_true(is_good(w, 0, former));
        }
        if (round == 2) {
            world_kill(w, host);
            world_restart(w, host);
        } else {
            world_change(w, 0, COMMAND_KIND_RESTART, "shop", 0, false);
        }
        world_pass(w, 30 * KITH_SEC);
        for (unsigned node = 0; node < 3; node++) {
            assert_false(is_good(w, node, former));
            assert_true(is_good(w, node, token_of_shop(w)));
            assert_int_equal(w->nodes[node].control->context.rolebook.app_tokens_n, 1);
        }
    }
}

static void token_on_a_lost_host_expires_when_its_slot_moves(void **state)
{
    struct world *w = *state;

    assert_true(apply(w, NULL, world_mode("shop", 1, "${token}")));
    world_until(w, world_healthy(w, 0, "shop") == 1, KITH_MIN);
    const char *former = token_of_shop(w);
    unsigned host = world_host_of(w, "shop"), other = (host + 1) % 3;

    world_power_off(w, host);
    assert_true(is_good(w, other, former));
    world_until(w, world_running(w, "shop") == 1, 5 * KITH_MIN);
    sample_all(w);
    assert_false(is_good(w, other, former));
    assert_true(is_good(w, other, token_of_shop(w)));
}

/* ---- the message bus ---- */

/* Of a request such as "write topic:a"; NULL: its key alone. False: it is refused. */
static bool ask_bus(struct world *w, const char *token, const char *need)
{
    struct role_row needs = need ? role("", need) : (struct role_row){0};
    bool given = ask(w, 0, token, WIRE_GET_BUS_KEY,
                     &(struct get_bus_key){.required = needs.rules, .required_n = needs.rules_n});

    world_pass(w, 10 * KITH_MS);
    return given;
}

/* Whether the accounts have this, as another host writes them. */
static bool accounts_have(struct world *w, const char *part)
{
    struct buf text = {0};

    bus_value_print_mutable(&text, &w->nodes[2].control->context.catalog, bytes_str("accounts"));
    bool has = strstr(buf_cstr(&text), part) != NULL;

    buf_deinit(&text);
    return has;
}

static void the_bus_knows_a_token_from_its_first_use_to_its_end(void **state)
{
    struct world *w = *state;

    give(w, role("shop", "write topic:orders.* read stream:shop-*"));
    assert_false(accounts_have(w, "orders"));
    assert_true(ask_bus(w, "shop", NULL) && accounts_have(w, "\"orders.>\""));
    uint64_t digest = state_digest(w->nodes[0].state);

    assert_true(ask_bus(w, "shop", "write topic:orders.new"));
    assert_true(!ask_bus(w, "shop", "read stream:bank") &&
                world_refused(w, "lacks read on stream:bank"));
    assert_true(state_digest(w->nodes[0].state) == digest);
    assert_true(ask_bus(w, "shop", "read stream:shop-mail") &&
                accounts_have(w, "NEXT.shop-mail.*"));
    assert_true(put_role(w, 1, NULL, role("shop", "write topic:prices"), false));
    world_pass(w, 10 * KITH_MS);
    assert_true(accounts_have(w, "prices") && !accounts_have(w, "orders") &&
                !accounts_have(w, "shop-mail"));
    world_crash(w, 2);
    world_restart(w, 2);
    world_pass(w, KITH_SEC);
    assert_true(accounts_have(w, "prices"));
    assert_true(revoke_token(w, 1, "shop"));
    world_pass(w, 10 * KITH_MS);
    assert_false(accounts_have(w, "prices"));
    assert_true(put_token(w, 0, "short", "shop", (struct put_token){.ttl_ms = 5000}));
    assert_true(ask_bus(w, "short", NULL) && accounts_have(w, "prices"));
    world_pass(w, 5 * KITH_SEC);
    assert_false(accounts_have(w, "prices"));
}

static void no_token_gets_the_key_of_operators(void **state)
{
    struct world *w = *state;
    struct wire_error err;
    struct bus says;

    give(w, role("boss", "grant *"));
    give(w, role("keys", "write key:*"));
    assert_true(ask(w, 0, "boss", WIRE_GET_BUS, &(struct get_bus){0}));
    assert_int_equal(bus_decode(&says, buf_bytes(&w->reply), &mem, &err), 0);
    assert_true(says.token_holder && !says.user.len && !says.key.len && !says.password.len);
    assert_true(!ask_bus(w, "keys", NULL) && world_refused(w, "no permission on any topic"));
    assert_true(!ask_bus(w, NULL, NULL) && world_refused(w, "has no token"));
}

static void bus_tokens_and_subjects_are_limited(void **state)
{
    struct world *w = *state;

    give(w, role("all", "write topic:*"));
    for (unsigned i = 0; i <= BUS_HOLDER_ROW_REQUESTED_MAX_ITEMS; i++)
        assert_true(ask_bus(w, "all", arena_printf(&mem, "write topic:t%u.x", i)));
    assert_true(!accounts_have(w, "\"t0.>") && accounts_have(w, "\"t1.>") &&
                accounts_have(w, "\"t64.>"));
    world_crash(w, 1); /* one peer is enough for the rest, and takes a third of the time */
    world_crash(w, 2);
    for (unsigned i = 1; i <= BUS_TOKENS_MAX; i++) {
        const char *name = arena_printf(&mem, "token-%u", i);

        assert_true(put_token(w, 0, name, "operator", (struct put_token){0}));
        assert_int_equal(ask(w, 0, name, WIRE_GET_BUS_KEY, &(struct get_bus_key){0}),
                         i < BUS_TOKENS_MAX);
    }
    assert_true(world_refused(w, "no capacity"));
    assert_true(revoke_token(w, 0, "all") && ask_bus(w, "token-256", NULL));
}

/* ---- roles ---- */

static void last_grant_permission_cannot_be_removed(void **state)
{
    struct world *w = *state;

    give(w, role("boss", "grant access"));
    assert_true(!put_role(w, 0, "boss", role("boss", "see *"), true) &&
                world_refused(w, "no token would be left"));
    assert_false(ask(w, 0, "boss", WIRE_DROP_ROLE, &(struct drop_role){.name = bytes_str("boss")}));
    assert_false(put_role(w, 0, NULL, role("boss", "grant * deny access"), false));
    assert_true(!put_role(w, 0, NULL, role("admin", "see *"), true) &&
                world_refused(w, "built in"));
    give(w, role("deputy", "grant access"));
    assert_true(put_role(w, 0, "boss", role("boss", "see *"), false));
    assert_true(put_role(w, 0, NULL, role("deputy", "see *"), true));
}

static void recreated_role_does_not_apply_to_old_tokens(void **state)
{
    struct world *w = *state;

    give(w, role("tmp", "see *"));
    assert_true(ask(w, 0, NULL, WIRE_DROP_ROLE, &(struct drop_role){.name = bytes_str("tmp")}));
    assert_true(put_role(w, 0, NULL, role("tmp", "write *"), false));
    assert_true(!set_key(w, "tmp", "a", "1") && world_refused(w, "it has no role"));
}

static void nothing_is_written_for_older_members(void **state)
{
    struct world *w = *state;

    world_crash(w, 2);
    w->nodes[2].older = FEATURE_LEVEL - FEATURE_ROLES + 1;
    world_restart(w, 2);
    world_pass(w, KITH_SEC);
    assert_true(!put_role(w, 0, NULL, role("ci", "see *"), false) &&
                world_refused(w, "a version without roles"));
}

/* This also covers request kinds that are added in the future. */
static void no_request_changes_state_without_permission(void **state)
{
    struct world *w = *state;
    uint64_t digest;

    give(w, role("nobody", "deny *"));
    digest = state_digest(w->nodes[0].state);
    for (uint32_t i = 0; i < wire_kinds_n; i++) {
        const struct wire_kind_info *info = &wire_kinds[i];
        struct bearer_request b = {.kind = (uint16_t)info->kind, .token = bytes_str("nobody")};
        struct buf empty = {0};

        if (info->kind == WIRE_REVOKE_TOKEN) /* anybody may give up his own */
            continue;
        wire_encode_unchecked(&empty, info->type, arena_alloc(&mem, info->type->size));
        b.payload = buf_bytes(&empty);
        knock(w, 0, PRINCIPAL_KIND_UNAUTHENTICATED, WIRE_BEARER_REQUEST,
              encoded(WIRE_BEARER_REQUEST, &b));
        if (info->lane != WIRE_LANE_CLIENT || authority_verb_of(info->kind) == AUTHORITY_BACKUP ||
            info->kind == WIRE_FORWARD || info->kind == WIRE_BEARER_REQUEST)
            assert_true(world_refused(w, "cannot be made with a token"));
        buf_deinit(&empty);
        if (state_digest(w->nodes[0].state) != digest)
            fail_msg("%s has changed something", info->type->name);
    }
}

static void only_the_daemon_reads_a_client_secret(void **state)
{
    struct world *w = *state;
    struct get_client_secret request = {.login = bytes_str("company")};

    give(w, role("everything", "grant *"));
    assert_false(ask(w, 0, "everything", WIRE_GET_CLIENT_SECRET, &request));
    assert_true(world_refused(w, "only the daemon itself"));
    knock(w, 0, PRINCIPAL_KIND_OPERATOR, WIRE_GET_CLIENT_SECRET,
          encoded(WIRE_GET_CLIENT_SECRET, &request));
    assert_true(world_refused(w, "only the daemon itself"));
    assert_false(ask(w, 0, NULL, WIRE_GET_CLIENT_SECRET, &request));
    assert_true(world_refused(w, "has no client secret"));
}

static void a_name_cannot_be_taken_from_another_service(void **state)
{
    struct world *w = *state;
    struct register_endpoint mine = {.service = bytes_str("shop"), .name = bytes_str("db-1")};
    struct register_endpoint other = {.service = bytes_str("bank"), .name = bytes_str("db-1")};

    give(w, role("shop", "write service:shop"));
    assert_true(ask(w, 0, NULL, WIRE_REGISTER_ENDPOINT, &other));
    assert_true(!ask(w, 0, "shop", WIRE_REGISTER_ENDPOINT, &mine) &&
                world_refused(w, "service:bank"));
    assert_false(ask(w, 0, "shop", WIRE_DEREGISTER_ENDPOINT,
                     &(struct deregister_endpoint){.name = mine.name}));
    assert_false(ask(w, 0, "shop", WIRE_REPORT_ENDPOINT,
                     &(struct report_endpoint){.check = bytes_str("service:db-1")}));
    assert_false(ask(w, 0, "shop", WIRE_SET_MAINTENANCE,
                     &(struct set_maintenance){.name = mine.name, .enable = true}));
    assert_false(
        ask(w, 0, "shop", WIRE_SET_MAINTENANCE, &(struct set_maintenance){.enable = true}));
}

static void service_gets_no_more_permissions_than_its_deployer(void **state)
{
    struct world *w = *state;
    struct service_spec spec = world_mode("shop", 1, "x"), as_root = spec, talking = spec;
    struct bytes subject = bytes_str("orders.>");

    give(w, role("shop", "run service:* write topic:orders.new"));
    as_root.user = bytes_str("root");
    talking.bus = (struct bus_spec){.enabled = true, .publish = &subject, .publish_n = 1};
    assert_true(!apply(w, "shop", as_root) && world_refused(w, "run on node:*"));
    assert_true(!apply(w, "shop", talking) && world_refused(w, "write on topic:orders.*"));
    assert_false(apply(w, "shop", world_mode("kith-do", 1, "x")));
    assert_false(
        ask(w, 0, "shop", WIRE_GET_BUS, &(struct get_bus){.service = bytes_str("kith-bus")}));
    subject = bytes_str("orders.new");
    assert_true(apply(w, "shop", talking));
}

static void host_resources_need_the_host_permission(void **state)
{
    struct world *w = *state;
    struct service_spec program = world_mode("shop", 1, "x"), container = program;
    struct mount_spec mount = {
        .kind = MOUNT_KIND_HOST, .target = bytes_str("/etc"), .host = bytes_str("/etc")};

    give(w, role("shop", "run service:*"));
    program.artifact = (struct artifact_spec){
        bytes_str("file:///etc/shadow"),
        bytes_str("0000000000000000000000000000000000000000000000000000000000000000")};
    assert_true(!apply(w, "shop", program) && world_refused(w, "run on node:*"));
    program.artifact.url = bytes_str("https://example.com/shop");
    assert_true(apply(w, "shop", program));

    container.container.image = bytes_str("oci:/root/images:private");
    assert_true(!apply(w, "shop", container) && world_refused(w, "run on node:*"));
    container.container.image = bytes_str("redis:7");
    container.user = bytes_str("root");
    assert_true(apply(w, "shop", container));
    container.container.privileged = true;
    assert_true(!apply(w, "shop", container) && world_refused(w, "run on node:*"));
    container.container =
        (struct container_spec){.image = bytes_str("redis:7"), .mounts = &mount, .mounts_n = 1};
    assert_true(!apply(w, "shop", container) && world_refused(w, "run on node:*"));
}

/* ---- ingress names and ports ---- */

static struct service_spec site(const char *name, const char *host, const char *path)
{
    struct service_spec spec = world_mode(name, 0, "x");

    spec.mesh = (struct mesh_spec){
        .kind = MESH_KIND_HTTP, .host = bytes_str(host), .path = bytes_str(path)};
    return spec;
}

static bool apply_at(struct world *w, unsigned node, const char *token, struct service_spec spec)
{
    return ask(w, node, token, WIRE_APPLY, &(struct apply){.specs = &spec, .specs_n = 1});
}

static bool has_lost(struct world *w, unsigned node, const char *service)
{
    return ingress_claims_winner(&w->nodes[node].control->context.catalog,
                                 world_service(w, node, service), 0) != NULL;
}

static bool why_says(struct world *w, const char *token, const char *service, const char *text)
{
    assert_true(ask(w, 0, token, WIRE_GET_WHY, &(struct get_why){.target = bytes_str(service)}));
    for (size_t at = 0; at < w->reply.len; at++) {
        if (bytes_starts(bytes_of(w->reply.data + at, w->reply.len - at), bytes_str(text)))
            return true;
    }
    return false;
}

static void two_teams(struct world *w)
{
    give(w, role("a", "run service:a-*"));
    give(w, role("b", "run service:b-*"));
}

/* The loser's service is the older one, and its request carries a forged claim. */
static void the_older_claim_on_a_name_wins_after_a_partition(void **state)
{
    struct world *w = *state;
    struct service_spec forged = site("a-web", "Shop.Example.", "/login");

    two_teams(w);
    assert_true(apply(w, "a", site("a-web", "", "")));
    world_pass(w, 100 * KITH_MS);
    world_isolate(w, 2);
    assert_true(apply_at(w, 2, "b", site("b-shop", "shop.example", "/")));
    world_pass(w, 100 * KITH_MS);
    forged.mesh.name_claim.b[15] = forged.mesh.path_claim.b[15] = 1;
    assert_true(apply(w, "a", forged));
    heal_all(w);
    for (unsigned node = 0; node < w->nodes_n; node++)
        assert_true(has_lost(w, node, "a-web") && !has_lost(w, node, "b-shop"));
    assert_true(why_says(w, "a", "a-web", "shop.example belongs to another service"));
    assert_true(why_says(w, NULL, "a-web", "shop.example belongs to b-shop"));
    assert_true(apply(w, "b", site("b-shop", "shop.example", "/")));
    assert_true(!apply(w, "a", forged) && world_refused(w, "run on service:<owner>"));
    assert_true(apply(w, NULL, forged)); /* an administrator lets it share the name */
    assert_false(has_lost(w, 0, "a-web"));
    assert_true(apply(w, "a", site("a-more", "shop.example", "/login/more")));
    assert_false(apply(w, "a", site("a-more", "shop.example", "/logins")));
}

static struct service_spec publishing(const char *name, struct published_port *port)
{
    struct service_spec spec = world_mode(name, 0, "x");

    spec.container.image = bytes_str("web");
    spec.network = (struct network_spec){
        .mode = NETWORK_MODE_PRIVATE, .publish = port, .publish_n = port != NULL};
    return spec;
}

static void the_older_claim_on_a_port_wins_after_a_partition(void **state)
{
    struct world *w = *state;
    struct published_port all = {.container_port = 80, .port = 8080};
    struct published_port one = {
        .container_port = 81, .port = 8080, .address = bytes_str("10.0.0.1"), .claimed_ms = 1};
    struct service_spec older = publishing("b-shop", &all), newer = publishing("a-web", &one);

    assert_true(apply(w, NULL, publishing("a-web", NULL)));
    world_pass(w, 100 * KITH_MS);
    world_isolate(w, 2);
    assert_true(apply_at(w, 2, NULL, older));
    world_pass(w, 100 * KITH_MS);
    assert_true(apply(w, NULL, newer));
    heal_all(w);
    world_pass(w, 5 * KITH_SEC);
    for (unsigned node = 0; node < w->nodes_n; node++) {
        const struct network_plan *plan = &w->nodes[node].control->network.plan;

        assert_int_equal(plan->ports_n, 1);
        assert_int_equal(plan->ports[0].container_port, 80);
    }
    assert_true(why_says(w, NULL, "a-web", "port 8080/tcp belongs to b-shop"));
    assert_true(apply(w, NULL, older));
    assert_true(!apply(w, NULL, newer) && world_refused(w, "b-shop"));
}

static void the_ports_of_an_idle_ingress_are_reserved(void **state)
{
    struct world *w = *state;
    struct service_spec spec =
        publishing("a-web", &(struct published_port){.container_port = 80, .port = 443});

    two_teams(w);
    assert_true(!apply(w, "a", spec) && world_refused(w, "port 443, which is reserved"));
    assert_true(apply(w, NULL, spec));
    assert_true(apply(w, "a", spec));
}

static void a_forged_data_name_is_dropped(void **state)
{
    struct world *w = *state;
    struct service_spec spec = world_mode("a-web", 0, "x");
    const struct catalog *c = &w->nodes[0].control->context.catalog;

    two_teams(w);
    spec.dir_name = bytes_str("b-shop");
    for (spec.count = 0; spec.count < 2;
         spec.count++) { /* when it is created, and when it is changed */
        assert_true(apply(w, "a", spec));
        assert_int_equal(target_spec(c, world_service(w, 0, "a-web"))->dir_name.len, 0);
        assert_true(target_spec(c, world_service(w, 0, "a-web"))->network.confined);
    }
}

static void a_batch_stops_what_another_team_needs(void **state)
{
    struct world *w = *state;
    struct change stop = {.kind = COMMAND_KIND_STOP, .service = bytes_str("b-db")};
    struct batch_step step = {.change = &stop};

    give(w, role("a", "run service:a-* see service:*"));
    give(w, role("b", "run service:b-*"));
    assert_true(apply(w, "b", world_mode("b-db", 1, "x")));
    assert_true(apply(w, "a", world_edges(w, "a-web", 1, "b-db")));
    world_until(w, world_healthy(w, 0, "a-web") == 1, 60 * KITH_SEC);
    assert_true(!ask(w, 0, NULL, WIRE_CHANGE, &stop) && world_refused(w, "needed by a-web"));
    assert_true(
        ask(w, 0, "b", WIRE_SUBMIT_BATCH, &(struct submit_batch){.steps = &step, .steps_n = 1}));
    world_until(w, world_running(w, "b-db") == 0, 60 * KITH_SEC);
}

static bool submit(struct world *w, const char *token, struct change first, struct change second)
{
    struct batch_step steps[] = {{.change = &first}, {.change = &second}};

    return ask(w, 0, token, WIRE_SUBMIT_BATCH,
               &(struct submit_batch){.steps = steps, .steps_n = 2});
}

static void a_rollback_does_not_end_isolation(void **state)
{
    struct world *w = *state;
    struct change back = {.kind = COMMAND_KIND_ROLLBACK, .service = bytes_str("a-web")};
    const struct catalog *c = &w->nodes[0].control->context.catalog;

    two_teams(w);
    assert_true(apply(w, NULL, world_mode("a-web", 0, "shared")));
    assert_true(apply(w, "a", publishing("a-web", NULL)));
    assert_true(!ask(w, 0, "a", WIRE_CHANGE, &back) && world_refused(w, "was not isolated"));
    assert_true(ask(w, 0, NULL, WIRE_CHANGE, &back));
    assert_true(apply(w, "a", world_mode("a-web", 0, "own")));
    assert_true(!submit(w, "a", back, back) && world_refused(w, "was not isolated"));
    assert_true(ask(w, 0, "a", WIRE_CHANGE, &back));
    const struct service_spec *spec = target_spec(c, world_service(w, 0, "a-web"));

    assert_true(spec->dedicated_uid && spec->network.confined);
}

static void a_batch_brings_back_no_key_under_a_new_name(void **state)
{
    struct world *w = *state;
    struct service_spec spec = world_mode("a-web", 0, "x");
    struct change rename = {
        .kind = COMMAND_KIND_RENAME, .service = spec.name, .name = bytes_str("a-new")};
    struct change back = {.kind = COMMAND_KIND_ROLLBACK, .service = rename.name};

    two_teams(w);
    spec.user = bytes_str("root");
    assert_true(apply(w, NULL, spec));
    assert_true(apply(w, NULL, world_mode("a-web", 0, "x")));
    assert_true(!submit(w, "a", rename, back) && world_refused(w, "roll back after the batch"));
    assert_true(submit(w, NULL, rename, back));
}

static void a_team_follows_only_its_own_move(void **state)
{
    struct world *w = *state;
    struct change move = {.kind = COMMAND_KIND_MOVE,
                          .id.b = {1, [15] = 1},
                          .service = bytes_str("a-web"),
                          .slot = bytes_str("0")};
    struct get_commands one = {.id = move.id};

    two_teams(w);
    assert_true(apply(w, "a", world_mode("a-web", 1, "x")));
    world_until(w, world_healthy(w, 0, "a-web") == 1, 60 * KITH_SEC);
    assert_true(ask(w, 0, "a", WIRE_CHANGE, &move));
    assert_true(ask(w, 0, "a", WIRE_GET_COMMANDS, &one));
    assert_true(!ask(w, 0, "b", WIRE_GET_COMMANDS, &one) && world_refused(w, "see on cluster"));
    assert_false(ask(w, 0, "a", WIRE_GET_COMMANDS, &(struct get_commands){0}));
}

/* The new version has a network of its own, but the connection would still be made on the host's. */
static void a_port_forward_is_checked_against_the_instance_that_it_reaches(void **state)
{
    struct world *w = *state;
    const struct context *c = &w->nodes[0].control->context;
    struct service_spec web = world_mode("a-web", 1, "x");
    struct exec forward = {.instance = bytes_str("a-web/0"), .session = {{1}}, .connect = 22};

    two_teams(w);
    assert_true(apply(w, NULL, web));
    world_pass(w, 10 * KITH_SEC);
    struct ulid previous = *instance_id(find_instance(c, forward.instance));

    web.container.image = bytes_str("oci:/images:web");
    web.network.mode = NETWORK_MODE_NONE;
    web.ports_n = 0;
    web.check = (struct check_spec){0};
    web.argv_n = 1;
    web.order = UPDATE_ORDER_START_FIRST;
    assert_true(apply(w, NULL, web));
    world_until(w, !ulid_equal(instance_id(find_instance(c, forward.instance)), &previous),
                KITH_SEC);
    assert_true(ulid_equal(instance_id(find_instance_for_exec(c, forward.instance)), &previous));
    assert_true(!ask(w, 0, "a", WIRE_EXEC, &forward) && world_refused(w, "port 22"));
}

static bool may_exec(struct world *w, const char *instance, const char *user, const char *workdir)
{
    struct bytes program = bytes_str("id");
    struct exec_command command = {
        .argv = &program, .argv_n = 1, .user = bytes_str(user), .workdir = bytes_str(workdir)};
    struct exec request = {.instance = bytes_str(instance), .session = {{1}}, .command = &command};

    assert_non_null(find_instance_for_exec(&w->nodes[0].control->context, request.instance));
    return ask(w, 0, "a", WIRE_EXEC, &request) || !world_refused(w, "Permission denied");
}

static void exec_with_a_setting_needs_the_permissions_for_applying_it(void **state)
{
    struct world *w = *state;
    struct service_spec spec = world_mode("a-plain", 1, "x");

    two_teams(w);
    assert_true(apply(w, "a", spec));
    spec.name = bytes_str("a-box");
    spec.container.image = bytes_str("web:1");
    spec.network.mode = NETWORK_MODE_NONE;
    spec.ports_n = 0;
    spec.check = (struct check_spec){0};
    spec.argv_n = 1;
    assert_true(apply(w, "a", spec));
    spec.name = bytes_str("a-privileged");
    spec.container.privileged = true;
    assert_true(apply(w, NULL, spec));
    world_pass(w, 10 * KITH_SEC);
    assert_true(may_exec(w, "a-plain", "", "/tmp"));
    assert_false(may_exec(w, "a-plain", "root", ""));
    assert_true(may_exec(w, "a-box", "root", "/tmp"));
    assert_true(may_exec(w, "a-privileged", "", ""));
    assert_false(may_exec(w, "a-privileged", "root", ""));
    assert_false(may_exec(w, "a-privileged", "", "/tmp"));
}

static void a_refusal_for_a_stack_cites_no_rule_on_services(void **state)
{
    struct world *w = *state;
    struct remove_stack down = {.stack = bytes_str("shop")};

    give(w, role("a", "see service:*"));
    assert_true(!ask(w, 0, "a", WIRE_REMOVE_STACK, &down) &&
                world_refused(w, "lacks run on stack:shop: its roles need a rule for that stack"));
}

static void lists_are_filtered_by_permission(void **state)
{
    struct world *w = *state;
    struct services says;
    struct wire_error err;

    assert_true(apply(w, NULL, world_mode("shop", 1, "x")) &&
                apply(w, NULL, world_mode("bank", 1, "x")));
    give(w, role("shop", "see service:shop"));
    assert_true(ask(w, 0, "shop", WIRE_GET_SERVICES, &(struct get_services){0}));
    assert_int_equal(services_decode(&says, buf_bytes(&w->reply), &mem, &err), 0);
    assert_true(says.services_n == 1 && bytes_equal_str(says.services[0].name, "shop"));
    assert_true(
        ask(w, 0, "shop", WIRE_GET_SERVICES, &(struct get_services){.service = bytes_str("shop")}));
    assert_int_equal(services_decode(&says, buf_bytes(&w->reply), &mem, &err), 0);
    assert_true(says.services_n == 1 && !says.services[0].spec);
}

static void limits_are_enforced(void **state)
{
    struct world *w = *state;
    struct role_row row = role("shop", "write key:shop/* write key:shop/a run service:shop-*");

    row.limits = (struct access_limits){.keys = 2, .bytes = 20, .services = 1};
    give(w, row);
    assert_true(set_key(w, NULL, "bank/a", "does not count for the shop"));
    assert_true(set_key(w, "shop", "shop/a", "1") && set_key(w, "shop", "shop/b", "2"));
    assert_true(!set_key(w, "shop", "shop/c", "3") && world_refused(w, "allow 2 keys"));
    assert_true(set_key(w, "shop", "shop/a", "1234567"));
    assert_true(!set_key(w, "shop", "shop/a", "12345678") && world_refused(w, "allow 20 bytes"));
    assert_true(apply(w, "shop", world_mode("shop-a", 1, "x")) &&
                apply(w, "shop", world_mode("shop-a", 2, "y")));
    assert_true(!apply(w, "shop", world_mode("shop-b", 1, "x")) &&
                world_refused(w, "allow 1 services"));
    row.limits.requests = 5;
    assert_true(put_role(w, 0, NULL, row, false));
    for (int i = 0; i < 5; i++)
        assert_true(is_good(w, 0, "shop"));
    assert_true(!is_good(w, 0, "shop") && world_refused(w, "slow down"));
    world_pass(w, KITH_SEC);
    assert_true(is_good(w, 0, "shop"));
}

static void a_batch_needs_what_its_commands_need(void **state)
{
    struct world *w = *state;
    struct role_row row = role("shop", "run service:shop-*");
    struct service_spec specs[] = {world_mode("shop-a", 1, "x"), world_mode("shop-b", 1, "x")};
    struct change stop = {.kind = COMMAND_KIND_STOP, .service = bytes_str("bank")};
    struct change rename = {
        .kind = COMMAND_KIND_RENAME, .service = specs[0].name, .name = bytes_str("bank")};
    struct batch_step steps[] = {{.specs = specs, .specs_n = 2}, {.change = &stop}};
    struct submit_batch batch = {.steps = steps, .steps_n = 2};

    row.limits.services = 1;
    give(w, row);
    assert_true(!ask(w, 0, "shop", WIRE_SUBMIT_BATCH, &batch) && world_refused(w, "service:bank"));
    batch.steps_n = 1;
    assert_true(!ask(w, 0, "shop", WIRE_SUBMIT_BATCH, &batch) && world_refused(w, "allow 1"));
    steps[0].specs_n = 1;
    assert_true(ask(w, 0, "shop", WIRE_SUBMIT_BATCH, &batch));
    world_until(w, world_healthy(w, 0, "shop-a") == 1, 20 * KITH_SEC);
    assert_true(!ask(w, 0, "shop", WIRE_CHANGE, &rename) && world_refused(w, "service:bank"));
    assert_true(ask(w, 0, NULL, WIRE_CHANGE, &rename));
    assert_true(!ask(w, 0, "shop", WIRE_GET_LOGS, &(struct get_logs){.instance = specs[0].name}) &&
                world_refused(w, "service:bank"));
}

static bool is_unsubscribed(struct world *w)
{
    struct turn t = world_begin(&w->nodes[0]);
    struct incoming in;
    bool is = control_take_unsubscribe(w->nodes[0].control, &t, &in);

    world_finish(&w->nodes[0], &t);
    return is;
}

static void a_team_cancels_only_a_batch_that_it_could_submit(void **state)
{
    struct world *w = *state;
    struct service_spec spec = world_spec("a-web", 1, NULL);
    struct batch_step step = {
        .specs = &spec, .specs_n = 1, .depends = &(struct ulid){{9}}, .depends_n = 1};
    struct submit_batch batch = {.id = {{7}}, .steps = &step, .steps_n = 1};

    give(w, role("a", "run service:a-*"));
    give(w, role("b", "run service:b-*"));
    assert_true(ask(w, 0, "a", WIRE_SUBMIT_BATCH, &batch));
    assert_false(ask(w, 0, "b", WIRE_CANCEL_BATCH, &(struct cancel_batch){batch.id}));
    assert_true(ask(w, 0, "a", WIRE_CANCEL_BATCH, &(struct cancel_batch){batch.id}));
}

/* Returns whether the response has a warning. */
static bool put_ingress_warns(struct world *w, const char *token, struct put_ingress request)
{
    assert_true(ask(w, 0, token, WIRE_PUT_INGRESS, &request));
    world_pass(w, 30 * KITH_SEC);
    assert_int_equal(w->reply_kind, WIRE_DONE);
    return memmem(w->reply.data, w->reply.len, "keeps the previous",
                  strlen("keeps the previous")) != NULL;
}

static void a_floating_address_follows_the_ingress_if_the_caller_may_run_it(void **state)
{
    struct world *w = *state;
    const struct catalog *c = &w->nodes[0].control->context.catalog;
    struct bytes hosts[] = {node_name(c, &w->nodes[0].id), node_name(c, &w->nodes[1].id)};
    struct floating_options options = {.address = "192.0.2.1",
                                       .interface = "",
                                       .hook = "/hook",
                                       .port = 80,
                                       .hosts = hosts,
                                       .hosts_n = 1};
    struct service_spec spec;

    floating_service_fill(&spec, &options, &mem);
    assert_true(apply(w, NULL, spec));
    assert_false(put_ingress_warns(
        w, NULL, (struct put_ingress){.hosts = hosts, .hosts_n = 2, .http_port = 8080}));
    give(w, role("settings", "run cluster"));
    assert_true(put_ingress_warns(w, "settings", (struct put_ingress){.http_port = 8081}));
    spec = *target_spec(c, catalog_find(c, spec.name));
    assert_true(bytes_equal_str(spec.argv[3], "8080"));
    assert_true(bytes_equal_str(spec.argv[5], "/hook"));
    assert_int_equal(spec.require_n, 0);
    assert_int_equal(spec.prefer_n, 2);
}

static void subscription_ends_when_its_permission_is_lost(void **state)
{
    struct world *w = *state;
    struct bytes pattern = bytes_str("orders.#");
    struct subscribe request = {.subscription = 1, .patterns = &pattern, .patterns_n = 1};

    give(w, role("shop", "read topic:orders.*"));
    assert_true(ask(w, 0, "shop", WIRE_SUBSCRIBE, &request));
    give(w, role("other", "see *"));
    assert_false(is_unsubscribed(w));
    assert_true(
        put_role(w, 0, NULL, role("shop", "read topic:orders.* deny topic:orders.cards"), false));
    assert_true(is_unsubscribed(w));
    assert_false(is_unsubscribed(w) || ask(w, 0, "shop", WIRE_SUBSCRIBE, &request));
}

static void a_request_names_each_role_once(void **state)
{
    struct world *w = *state;
    struct role_row rows[] = {role("one", "see service:*"), role("two", "see service:*"),
                              role("one", "see node:*")};

    rows[0].includes = &rows[1].name; /* a role that comes later in the request */
    rows[0].includes_n = 1;
    assert_false(ask(w, 0, NULL, WIRE_PUT_ROLES, &(struct put_roles){.roles = rows, .roles_n = 3}));
    assert_true(world_refused(w, "role one: it is defined twice"));
    assert_true(ask(w, 0, NULL, WIRE_PUT_ROLES, &(struct put_roles){.roles = rows, .roles_n = 2}));
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, begin, end)

/* Only an authorized caller learns that the host does not exist. */
static bool sees_series(struct world *w, const char *token, const char *name)
{
    struct bytes series = bytes_str(name);

    ask(w, 0, token, WIRE_GET_HISTORY,
        &(struct get_history){.series = &series, .series_n = 1, .node = bytes_str("nowhere")});
    return world_refused(w, "there is no host");
}

static void queue_metrics_need_permission_to_see_the_queue(void **state)
{
    struct world *w = *state;

    give(w, role("shop", "see stream:shop-*"));
    give(w, role("hosts", "see cluster"));
    give(w, role("both", "see cluster see stream:*"));
    assert_true(sees_series(w, "hosts", "*/*/healthy"));
    assert_true(apply(w, NULL, world_spec(BUS_SERVICE, 1, NULL)));
    assert_true(sees_series(w, "shop", "queue/shop-mail/*"));
    assert_false(sees_series(w, "shop", "stream/ORDERS/in"));
    assert_false(sees_series(w, "shop", "queue/*/waiting"));
    assert_false(sees_series(w, "hosts", "queue/shop-mail/waiting"));
    assert_false(sees_series(w, "hosts", "*/*/waiting"));
    assert_true(sees_series(w, "both", "*/*/waiting"));
}

/* ---- invalid requests and limits ---- */

static enum fail_code get_fail_code(struct world *w)
{
    struct failed failed;
    struct wire_error err;

    assert_int_equal(w->reply_kind, WIRE_FAILED);
    assert_int_equal(failed_decode(&failed, buf_bytes(&w->reply), &mem, &err), 0);
    return failed.code;
}

/* The payload ends within its first field. */
static void no_malformed_request_changes_anything(void **state)
{
    struct world *w = *state;
    struct bearer_request wrapped = {.payload = bytes_str("\xff"), .token = bytes_str("team")};

    give(w, role("team", "run service:shop"));
    uint64_t before = state_digest(w->nodes[0].state);

    for (const struct wire_kind_info *info = wire_kinds; info < wire_kinds + wire_kinds_n; info++) {
        if (!authority_may_send(PRINCIPAL_KIND_LOCAL, authority_verb_of(info->kind)) ||
            !info->type->fields_n ||
            info->kind == WIRE_ACCESS_DECISION /* a report, which has no response */)
            continue;
        wrapped.kind = (uint16_t)info->kind;
        knock(w, 0, PRINCIPAL_KIND_LOCAL, info->kind, wrapped.payload);
        if (w->reply_kind == 0 || state_digest(w->nodes[0].state) != before)
            fail_msg("%s has no response, or an effect", info->type->name);
        if (w->reply_kind != WIRE_PONG && get_fail_code(w) != FAIL_CODE_BAD_REQUEST)
            fail_msg("%s is not called malformed", info->type->name);
        knock(w, 0, PRINCIPAL_KIND_UNAUTHENTICATED, WIRE_BEARER_REQUEST,
              encoded(WIRE_BEARER_REQUEST, &wrapped));
        if (w->reply_kind == 0 || state_digest(w->nodes[0].state) != before)
            fail_msg("%s with a token has no response, or an effect", info->type->name);
    }
}

static bool check_as(struct world *w, const char *principal, const char *rule)
{
    struct permission_response verdict;
    struct wire_error err;

    return ask(w, 0, NULL, WIRE_CHECK_PERMISSION,
               &(struct check_permission){bytes_str(principal), *role("", rule).rules}) &&
           !permission_response_decode(&verdict, buf_bytes(&w->reply), &mem, &err) &&
           verdict.allowed;
}

static const struct token_list *list_tokens(struct world *w)
{
    struct token_list *list = arena_alloc(&mem, sizeof(*list));
    struct wire_error err;

    assert_true(ask(w, 0, NULL, WIRE_GET_TOKENS, &(struct get_tokens){.all = true}));
    assert_int_equal(token_list_decode(list, arena_bytes(&mem, buf_bytes(&w->reply)), &mem, &err),
                     0);
    return list;
}

static void a_permission_can_be_checked_for_a_role_or_an_accessor(void **state)
{
    struct world *w = *state;

    give(w, role("team", "run service:shop"));
    const char *accessor = arena_str(&mem, list_tokens(w)->tokens->accessor);

    assert_true(check_as(w, accessor, "run service:shop"));
    assert_true(revoke_token(w, 0, "team"));
    assert_true(!check_as(w, accessor, "run service:shop") && world_refused(w, "revoked"));
    assert_true(check_as(w, "team", "run service:shop") &&
                check_as(w, "role:team", "run service:shop"));
    assert_true(!check_as(w, "role:team", "run service:bank") && w->reply_kind != WIRE_FAILED);
    assert_true(!check_as(w, "taem", "run service:shop") &&
                world_refused(w, "no valid token or role"));
}

static bool put_named_token(struct world *w, const char *text, struct token_row token)
{
    struct put_token request = {.token = token};

    assert_int_equal(bearer_hash_text(&request.hash, bytes_str(text), &world_cluster), 0);
    return ask(w, 0, NULL, WIRE_PUT_TOKEN, &request);
}

static void a_revocation_by_name_ends_every_token_of_that_name(void **state)
{
    struct world *w = *state;
    struct token_row ci = {.name = bytes_str("ci")};

    assert_true(put_named_token(w, "first", ci) && put_named_token(w, "second", ci));
    assert_true(!revoke_token(w, 0, "") && world_refused(w, "has no token"));
    assert_true(is_good(w, 0, "first") && revoke_token(w, 0, "ci"));
    assert_false(is_good(w, 0, "first") || is_good(w, 0, "second"));
}

static void a_new_token_cannot_take_an_accessor_or_be_expired(void **state)
{
    struct world *w = *state;

    give(w, role("team", "run service:shop"));
    assert_false(put_named_token(w, "twin",
                                 (struct token_row){.accessor = list_tokens(w)->tokens->accessor}));
    assert_true(world_refused(w, "belongs to another token"));
    assert_false(put_named_token(w, "stale", (struct token_row){.expires_ms = 1}));
    assert_true(world_refused(w, "expired already"));
    assert_int_equal(list_tokens(w)->tokens_n, 1);
}

static void the_token_of_an_instance_is_listed_and_ends_only_with_it(void **state)
{
    struct world *w = *state;

    assert_true(apply(w, NULL, world_mode("shop", 1, "${token}")));
    world_until(w, world_healthy(w, 0, "shop") == 1, KITH_MIN);
    const struct token_list *all = list_tokens(w);

    assert_int_equal(all->tokens_n, 1);
    assert_false(revoke_token(w, 0, arena_str(&mem, all->tokens->accessor)));
    assert_true(world_refused(w, "`kith restart SERVICE`"));
}

static void a_role_that_does_not_exist_cannot_be_referred_to(void **state)
{
    struct world *w = *state;
    struct bytes typo = bytes_str("veiwer");
    struct role_row team = role("team", "run service:shop");
    struct claim_rule rule = {
        .claim = bytes_str("groups"), .pattern = bytes_str("staff"), .roles = &typo, .roles_n = 1};
    struct put_login issuer = {
        .login = {.name = bytes_str("company"), .claims = &rule, .claims_n = 1}};

    team.includes = &typo;
    team.includes_n = 1;
    assert_true(!put_role(w, 0, NULL, team, false) &&
                world_refused(w, "no role veiwer to include"));
    assert_true(!ask(w, 0, NULL, WIRE_PUT_LOGIN, &issuer) && world_refused(w, "no role veiwer"));
}

static void a_built_in_role_cannot_be_removed(void **state)
{
    struct world *w = *state;

    assert_true(put_token(w, 0, "boss", "admin", (struct put_token){0}));
    assert_false(ask(w, 0, NULL, WIRE_DROP_ROLE,
                     &(struct drop_role){.name = bytes_str("admin"), .force = true}));
    assert_true(set_key(w, "boss", "a", "1"));
}

static void older_hosts_block_what_they_would_not_enforce(void **state)
{
    struct world *w = *state;

    world_downgrade(w, 2, FEATURE_RECOVERY - 1);
    assert_false(
        ask(w, 0, NULL, WIRE_REVOKE_USER_KEY, &(struct revoke_user_key){.key = bytes_str("ada")}));
    assert_true(world_refused(w, "would admit the person again"));
    world_downgrade(w, 2, FEATURE_STACKS - 1);
    assert_false(put_role(w, 0, NULL, role("team", "run stack:shop"), false));
    assert_true(world_refused(w, "do not support stacks"));
}

static void a_quota_counts_each_key_once_under_a_rule_for_everything(void **state)
{
    struct world *w = *state;
    struct role_row row = role("all", "write key:a* write *");

    row.limits.keys = 2;
    give(w, row);
    assert_true(set_key(w, "all", "a", "1") && set_key(w, "all", "b", "2"));
    assert_true(!set_key(w, "all", "c", "3") && world_refused(w, "allow 2 keys, and there are 2"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_request_names_each_role_once),
        STORY(revocation_beats_any_concurrent_change),
        STORY(queue_metrics_need_permission_to_see_the_queue),
        STORY(revocation_with_ack_all_names_unreachable_hosts),
        STORY(each_kind_of_invalid_token_has_its_own_error),
        STORY(invalid_tokens_are_logged_once_per_minute),
        STORY(login_during_a_partition_does_not_outlive_its_issuer),
        STORY(a_renamed_service_has_a_token_for_both_names),
        STORY(rename_cannot_evade_a_rule_on_the_old_name),
        STORY(revoking_the_last_granting_token_warns),
        STORY(token_hash_is_not_accepted_as_a_token),
        STORY(an_instance_has_a_token_while_it_runs),
        STORY(a_restart_ends_the_token_of_an_instance),
        STORY(token_on_a_lost_host_expires_when_its_slot_moves),
        STORY(the_bus_knows_a_token_from_its_first_use_to_its_end),
        STORY(no_token_gets_the_key_of_operators),
        STORY(bus_tokens_and_subjects_are_limited),
        STORY(last_grant_permission_cannot_be_removed),
        STORY(recreated_role_does_not_apply_to_old_tokens),
        STORY(nothing_is_written_for_older_members),
        STORY(no_request_changes_state_without_permission),
        STORY(only_the_daemon_reads_a_client_secret),
        STORY(a_name_cannot_be_taken_from_another_service),
        STORY(service_gets_no_more_permissions_than_its_deployer),
        STORY(host_resources_need_the_host_permission),
        STORY(the_older_claim_on_a_name_wins_after_a_partition),
        STORY(the_older_claim_on_a_port_wins_after_a_partition),
        STORY(the_ports_of_an_idle_ingress_are_reserved),
        STORY(a_forged_data_name_is_dropped),
        STORY(a_batch_stops_what_another_team_needs),
        STORY(a_rollback_does_not_end_isolation),
        STORY(a_batch_brings_back_no_key_under_a_new_name),
        STORY(a_team_follows_only_its_own_move),
        STORY(exec_with_a_setting_needs_the_permissions_for_applying_it),
        STORY(a_port_forward_is_checked_against_the_instance_that_it_reaches),
        STORY(a_refusal_for_a_stack_cites_no_rule_on_services),
        STORY(lists_are_filtered_by_permission),
        STORY(limits_are_enforced),
        STORY(a_batch_needs_what_its_commands_need),
        STORY(a_team_cancels_only_a_batch_that_it_could_submit),
        STORY(a_floating_address_follows_the_ingress_if_the_caller_may_run_it),
        STORY(subscription_ends_when_its_permission_is_lost),
        STORY(no_malformed_request_changes_anything),
        STORY(a_permission_can_be_checked_for_a_role_or_an_accessor),
        STORY(a_revocation_by_name_ends_every_token_of_that_name),
        STORY(a_new_token_cannot_take_an_accessor_or_be_expired),
        STORY(the_token_of_an_instance_is_listed_and_ends_only_with_it),
        STORY(a_role_that_does_not_exist_cannot_be_referred_to),
        STORY(a_built_in_role_cannot_be_removed),
        STORY(older_hosts_block_what_they_would_not_enforce),
        STORY(a_quota_counts_each_key_once_under_a_rule_for_everything),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
