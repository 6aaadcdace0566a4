/* The mock daemon writes no files. Lines stay in the registry's store until a test reports them as written to the
 * log files. */
#include "core/audit/audit_check.h"
#include "core/control/audit/audit.h"
#include "core/control/commands/cmd_txn.h"
#include "core/control/commands/command_history.h"
#include "core/control/federation/bridge_links.h"
#include "core/control/federation/bridge_state.h"
#include "core/control/federation/gateways.h"
#include "core/wire/gen/batch.h"
#include "core/wire/gen/heal.h"
#include "core/wire/gen/holder.h"
#include "world.h"

#include <stdio.h>
#include <string.h>

#include "test.h"

static struct arena mem;

static struct audit *audit_of(struct world *w, unsigned node)
{
    return w->nodes[node].control->context.audit;
}

/* Of the step of the last request. */
static struct {
    unsigned batches, early; /* early: what is sent or answered without waiting for the batch */
} step;

static struct bytes encoded(enum wire_kind kind, const void *request)
{
    struct buf out = {0};

    wire_encode(&out, frame_kind(kind)->type, request);
    struct bytes kept = arena_bytes(&mem, buf_bytes(&out));

    buf_deinit(&out);
    return kept;
}

/* Through the door. With a token, by a key that nobody knows; NULL: as the socket's owner. False: it is refused. */
static bool ask(struct world *w, unsigned node, const char *token, enum wire_kind kind,
                const void *request)
{
    struct node *n = &w->nodes[node];
    struct bearer_request b = {(uint16_t)kind, encoded(kind, request),
                               .token = bytes_str(token ? token : "")};
    struct envelope envelope = {.lane = WIRE_LANE_CLIENT,
                                .kind = (uint16_t)(token ? WIRE_BEARER_REQUEST : kind),
                                .correlation = ++w->correlation,
                                .trace = {{0xab, [15] = 0xcd}}};
    struct incoming in = {.who = {token ? PRINCIPAL_KIND_UNAUTHENTICATED : PRINCIPAL_KIND_LOCAL,
                                  .name = bytes_str("owner")},
                          .envelope = &envelope,
                          .payload = token ? encoded(WIRE_BEARER_REQUEST, &b) : b.payload,
                          .from = bytes_str(token ? "192.0.2.7" : ""),
                          .route = CLIENT_ROUTE};
    struct turn t = world_begin(n);
    uint64_t batch = state_token(n->state);

    w->reply_kind = 0;
    if (control_authorize(n->control, &t, &in))
        assert_true(control_receive(n->control, &t, &in));
    (void)control_reconcile(n->control, &t);
    step.early = 0;
    for (size_t i = 0; i < t.out->count; i++) {
        const struct effect *e = &t.out->items[i];

        step.early += (e->kind == EFFECT_SEND || e->kind == EFFECT_REPLY) && e->wait != batch;
    }
    world_finish(n, &t);
    step.batches = (unsigned)(state_token(n->state) - batch);
    return w->reply_kind != WIRE_FAILED;
}

static bool turn(struct world *w, bool on)
{
    bool done =
        ask(w, 0, NULL, WIRE_PUT_AUDIT_SETTINGS, &(struct put_audit_settings){.enabled = on});

    world_pass(w, 10 * KITH_MS);
    return done;
}

static bool write_key(struct world *w, unsigned node, const char *token, enum key_op_kind kind,
                      const char *key)
{
    struct key_op op = {.kind = kind, .key = bytes_str(key), .value = bytes_str("hunter2")};

    return ask(w, node, token, WIRE_CHANGE_KEYS, &(struct change_keys){.ops = &op, .ops_n = 1});
}

static bool set_key(struct world *w, const char *token, const char *key)
{
    return write_key(w, 0, token, KEY_OP_KIND_SET, key);
}

/* Its text is "secret-" and its name. */
static void give_token(struct world *w, const char *name, const char *role)
{
    struct bytes roles = bytes_str(role);
    struct put_token request = {.token = {.name = bytes_str(name), .roles = &roles, .roles_n = 1}};

    assert_int_equal(bearer_hash_text(&request.hash,
                                      bytes_str(arena_printf(&mem, "secret-%s", name)),
                                      &world_cluster),
                     0);
    assert_true(ask(w, 0, NULL, WIRE_PUT_TOKEN, &request));
}

/* Lines on that node's disk that have this in them. */
static unsigned lines(struct world *w, unsigned node, const char *part)
{
    const struct node *n = &w->nodes[node];
    unsigned count = 0;

    for (size_t i = 0; i < n->disk_n; i++)
        count += n->disk[i].local && bytes_starts(n->disk[i].key, bytes_str("audit/line/")) &&
                 memmem(n->disk[i].value.data, n->disk[i].value.len, part, strlen(part));
    return count;
}

static void tell_filed(struct world *w, struct event_audited e)
{
    struct turn t = world_begin(&w->nodes[0]);

    assert_int_equal(audit_of(w, 0)->flushes_in_flight, 1);
    e.is_write = true;
    control_on_audit_result(w->nodes[0].control, &t, &e);
    world_finish(&w->nodes[0], &t);
}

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

static void nothing_is_written_while_auditing_is_off(void **state)
{
    struct world *w = *state;

    assert_true(set_key(w, NULL, "a"));
    assert_false(set_key(w, "wrong", "a"));
    assert_int_equal(lines(w, 0, ""), 0);
    assert_int_equal(audit_deadline(audit_of(w, 0)), KITH_NEVER);
    assert_true(turn(w, true) && turn(w, false) && set_key(w, NULL, "a"));
    for (unsigned node = 0; node < 3; node++) {
        assert_int_equal(lines(w, node, "\"audit_on\"") + lines(w, node, "\"audit_off\""), 2);
        assert_int_equal(lines(w, node, "key:a"), 0);
    }
}

static void older_members_have_to_be_upgraded_first(void **state)
{
    struct world *w = *state;

    w->nodes[2].older = FEATURE_LEVEL - FEATURE_AUDIT + 1;
    world_crash(w, 2);
    world_restart(w, 2);
    world_pass(w, 10 * KITH_MS);
    assert_false(turn(w, true));
    assert_true(world_refused(w, "upgrade"));
    assert_int_equal(lines(w, 0, ""), 0);
}

static void a_line_says_who_did_what_by_which_rule(void **state)
{
    struct world *w = *state;
    struct change scale = {.kind = COMMAND_KIND_SCALE, .service = bytes_str("web"), .count = 3};
    struct service_spec web = world_spec("web", 1, NULL);

    assert_true(turn(w, true));
    give_token(w, "ada", "operator");
    give_token(w, "bob", "viewer");
    assert_false(ask(w, 0, "secret-ada", WIRE_CHANGE, &scale));
    world_apply(w, 0, &web, 1);
    assert_true(ask(w, 0, "secret-ada", WIRE_CHANGE, &scale));
    assert_false(ask(w, 0, "secret-bob", WIRE_CHANGE, &scale));
    assert_true(ask(w, 0, "secret-bob", WIRE_GET_SERVICES, &(struct get_services){0}));
    assert_int_equal(lines(w, 0,
                           "\"verb\":\"scale\",\"host\":\"a\",\"trace\":\"ab000000000000000000"
                           "0000000000cd\",\"who\":\"ada\""),
                     2);
    assert_int_equal(lines(w, 0, "\"result\":\"failed\",\"why\":\"not_found\""), 1);
    assert_int_equal(lines(w, 0,
                           "\"from\":\"192.0.2.7\",\"object\":\"service:web\",\"right\":\"run\","
                           "\"rule\":\"operator: run on *\",\"result\":\"allowed\","
                           "\"detail\":\"to 3\",\"command\":"),
                     1);
    assert_int_equal(lines(w, 0, "\"rule\":\"viewer: see on *\",\"result\":\"refused\""), 1);
    assert_int_equal(lines(w, 0, "\"who\":\"bob\""), 1);
    assert_int_equal(lines(w, 0, "[\"token:bob\",\"token:"), 1);
}

static void login_line_names_the_user_and_the_token(void **state)
{
    struct world *w = *state;
    struct bytes role = bytes_str("viewer");
    struct put_token request = {
        .token = {
            .name = bytes_str("ann"), .login = bytes_str("company"), .roles = &role, .roles_n = 1}};

    assert_int_equal(bearer_hash_text(&request.hash, bytes_str("secret-ann"), &world_cluster), 0);
    struct bearer_uuid accessor = bearer_uuid(bytes_of(request.hash.b, sizeof(request.hash.b)));

    assert_true(turn(w, true) && ask(w, 0, NULL, WIRE_PUT_TOKEN, &request));
    assert_int_equal(lines(w, 0, "\"verb\":\"login\""), 1);
    assert_int_equal(lines(w, 0, "\"issuer:company\""), 1);
    assert_int_equal(
        lines(w, 0, arena_printf(&mem, "\"who\":\"ann\",\"accessor\":\"%s\"", accessor.s)), 1);
    assert_int_equal(lines(w, 0, arena_printf(&mem, "\"token:%s\"", accessor.s)), 1);
    give_token(w, "ada", "admin");
    request.hash.b[0] ^= 1;
    assert_true(ask(w, 0, "secret-ada", WIRE_PUT_TOKEN, &request)); /* she cannot pass for ann */
    assert_int_equal(lines(w, 0, "\"who\":\"ada\""), 1);
    assert_true(ask(w, 0, "secret-ada", WIRE_REVOKE_TOKEN, &(struct revoke_token){0}));
    assert_int_equal(lines(w, 0, "\"token:ada\""), 2);
}

static void lines_say_which_settings_were_made(void **state)
{
    struct world *w = *state;
    struct put_audit_settings less = {
        .enabled = true, .all = true, .size_bytes = 65536, .age_ms = 60000};

    assert_true(turn(w, true) && ask(w, 0, NULL, WIRE_PUT_AUDIT_SETTINGS, &less));
    world_pass(w, 10 * KITH_MS);
    for (unsigned node = 0; node < 3; node++)
        assert_int_equal(lines(w, node, "size 64KiB, age 1m, with --all"), 1);
    (void)ask(w, 0, NULL, WIRE_PUT_HEAL_FLOWS, &(struct put_heal_flows){.toggle_only = true});
    assert_int_equal(lines(w, 0, "\"detail\":\"off\""), 1);
}

static void only_administrative_bus_access_is_audited(void **state)
{
    struct world *w = *state;
    struct access_rule need = {ACCESS_PERMISSION_WRITE,
                               authority_object(OBJECT_KIND_TOPIC, bytes_str("mail"))};
    struct get_bus_key request = {.required = &need, .required_n = 1};

    give_token(w, "ada", "operator");
    assert_true(turn(w, true));
    (void)ask(w, 0, "secret-ada", WIRE_GET_BUS, &(struct get_bus){0});
    (void)ask(w, 0, "secret-ada", WIRE_GET_BUS_KEY, &request);
    assert_int_equal(lines(w, 0, "get_bus"), 0);
    need = (struct access_rule){ACCESS_PERMISSION_RUN, authority_wildcard(OBJECT_KIND_ANY)};
    (void)ask(w, 0, "secret-ada", WIRE_GET_BUS_KEY, &request);
    (void)ask(w, 0, NULL, WIRE_GET_BUS, &(struct get_bus){0});
    assert_int_equal(lines(w, 0, "\"get_bus_key\""), 1);
    assert_int_equal(lines(w, 0, "\"get_bus\""), 1);
}

static void a_stream_that_is_removed_is_named(void **state)
{
    struct world *w = *state;
    struct bus_change removal = {BUS_CHANGE_KIND_STREAM_RM, bytes_str("ORDERS")};

    give_token(w, "ada", "operator");
    give_token(w, "bob", "viewer");
    assert_true(turn(w, true) && ask(w, 0, "secret-ada", WIRE_BUS_CHANGE, &removal));
    assert_int_equal(step.early, 0);
    assert_int_equal(lines(w, 0, "\"verb\":\"stream_rm\""), 1);
    assert_int_equal(lines(w, 0, "\"object\":\"stream:ORDERS\",\"right\":\"run\""), 1);
    assert_false(ask(w, 0, "secret-bob", WIRE_BUS_CHANGE, &removal));
    assert_int_equal(lines(w, 0, "\"verb\":\"stream_rm\""), 2);
    assert_int_equal(lines(w, 0, "\"object\":\"stream:ORDERS\",\"right\":\"run\""), 2);
}

static bool is_traced(struct world *w, const struct ulid *command)
{
    struct command_info info;

    return command_read_info(&w->nodes[2].control->context, w->nodes[2].state, command, &info,
                             &mem) &&
           info.trace.b[0] == 0xab && info.trace.b[15] == 0xcd;
}

static void a_command_and_the_steps_of_a_batch_keep_their_trace(void **state)
{
    struct world *w = *state;
    struct service_spec web = world_spec("web", 1, NULL);
    struct change scale = {.kind = COMMAND_KIND_SCALE, .service = web.name, .count = 2};
    struct batch_step steps[] = {{.specs = &web, .specs_n = 1}, {.change = &scale}};
    struct submit_batch batch = {.id = {{1, 1}}, .steps = steps, .steps_n = 2};
    struct ulid last = cmd_txn_derive_id(&batch.id, DERIVED_STEP, 1);
    struct change undo = {.id = {{1, 2}}, .kind = COMMAND_KIND_UNDO, .command = last};

    assert_true(turn(w, true) && ask(w, 0, NULL, WIRE_SUBMIT_BATCH, &batch));
    world_until(w, is_traced(w, &batch.id) && is_traced(w, &last), KITH_MIN);
    world_pass(w, 10 * KITH_SEC);
    assert_true(ask(w, 0, NULL, WIRE_CHANGE, &undo));
    world_until(w, is_traced(w, &undo.id), KITH_SEC);
    assert_int_equal(lines(w, 0, "\"detail\":\"apply, scale\""), 1);
    assert_int_equal(lines(w, 0, arena_printf(&mem, "of the command %s", ulid_text(&last).s)), 1);
    (void)ask(w, 0, NULL, WIRE_SET_MAINTENANCE, &(struct set_maintenance){.enable = true});
    assert_int_equal(lines(w, 0, "\"detail\":\"on\""), 1);
}

static void refusal_by_a_limit_is_recorded(void **state)
{
    struct world *w = *state;
    struct access_rule rule = {ACCESS_PERMISSION_WRITE, authority_wildcard(OBJECT_KIND_KEY)};
    struct role_row role = {
        .name = bytes_str("few"), .rules = &rule, .rules_n = 1, .limits.keys = 1};

    assert_true(ask(w, 0, NULL, WIRE_PUT_ROLES, &(struct put_roles){.roles = &role, .roles_n = 1}));
    give_token(w, "ada", "few");
    assert_true(turn(w, true) && set_key(w, "secret-ada", "a"));
    assert_false(set_key(w, "secret-ada", "b"));
    assert_int_equal(lines(w, 0, "\"key:b\""), 1);
}

static bool is_first_once_connected(struct world *w, unsigned node)
{
    struct context *c = &w->nodes[node].control->context;
    struct turn t = world_begin(&w->nodes[node]);

    bridge_state_publish(c, &t, bytes_str("us"),
                         &(struct bridge_link){.source_addr = (char[]){"192.0.2.9"}},
                         /* relays= */ false);
    bool first = bridge_state_is_top_ranked(&t, c->catalog.members, bytes_str("us"), &c->self);

    world_finish(&w->nodes[node], &t);
    world_pass(w, KITH_SEC);
    return first;
}

/* The first gateway sends topics and reports withheld data. The remote cluster may connect to any member. */
static void fallback_gateway_leads_until_a_preferred_one_connects(void **state)
{
    struct world *w = *state;
    unsigned by_rank[GATEWAYS_PER_BRIDGE + 1] = {0};

    for (unsigned node = 0; node < 3; node++) {
        const struct context *c = &w->nodes[node].control->context;

        by_rank[gateways_rank(c->catalog.members, bytes_str("us"), &c->self)] = node;
    }
    assert_true(is_first_once_connected(w, by_rank[GATEWAYS_PER_BRIDGE]));
    assert_true(is_first_once_connected(w, by_rank[1]));
    assert_false(is_first_once_connected(w, by_rank[GATEWAYS_PER_BRIDGE]));
}

static void no_line_has_a_value_or_a_token(void **state)
{
    struct world *w = *state;
    struct revoke_token pasted = {.token = bytes_str("secret-ada")};
    struct bytes argv[] = {bytes_str("psql password=hunter2"), bytes_str("hunter2")};
    struct exec exec = {.instance = bytes_str("db"), .session = {{1}}, .argv = argv, .argv_n = 2};

    assert_true(turn(w, true));
    give_token(w, "ada", "admin");
    assert_true(set_key(w, "secret-ada", "a"));
    assert_false(set_key(w, "secret-nobody", "a"));
    assert_false(ask(w, 0, NULL, WIRE_REVOKE_TOKEN, &pasted));
    (void)ask(w, 0, NULL, WIRE_EXEC, &exec);
    assert_int_equal(lines(w, 0, "revoke_token") + lines(w, 0, "\"psql\"") + lines(w, 0, "key:a"),
                     3);
    struct bytes variable = bytes_str("PGPASSWORD=hunter2");

    exec.argv_n = 0;
    exec.command = &(struct exec_command){
        .argv = argv, .argv_n = 2, .user = bytes_str("root"), .env = &variable, .env_n = 1};
    (void)ask(w, 0, NULL, WIRE_EXEC, &exec);
    assert_int_equal(lines(w, 0, "psql as root"), 1);
    assert_int_equal(lines(w, 0, "secret-") + lines(w, 0, "hunter2"), 0);
}

static void a_change_and_its_line_are_one_write(void **state)
{
    struct world *w = *state;

    assert_true(turn(w, true) && set_key(w, NULL, "a"));
    assert_int_equal(step.batches, 1);
    assert_int_equal(lines(w, 0, "key:a"), 1);
    for (unsigned node = 0; node < 3; node++) { /* two of them hand it on */
        assert_true(write_key(w, node, NULL, KEY_OP_KIND_CAS, "b"));
        assert_int_equal(step.early, 0);
        assert_int_equal(lines(w, node, "key:b"), 1);
        world_pass(w, KITH_SEC);
    }
}

static void every_object_of_a_large_change_is_named(void **state)
{
    struct world *w = *state;
    struct key_op ops[AUDIT_LINE_OBJECTS + 2];

    for (unsigned i = 0; i < AUDIT_LINE_OBJECTS + 2; i++)
        ops[i] = (struct key_op){.kind = i ? KEY_OP_KIND_SET : KEY_OP_KIND_GET_OR_EMPTY,
                                 .key = bytes_str(arena_printf(&mem, "k%u", i))};
    assert_true(turn(w, true));
    assert_true(ask(w, 0, NULL, WIRE_CHANGE_KEYS,
                    &(struct change_keys){.ops = ops, .ops_n = AUDIT_LINE_OBJECTS + 2}));
    for (unsigned i = 0; i < AUDIT_LINE_OBJECTS + 2; i++)
        assert_int_equal(lines(w, 0, arena_printf(&mem, "\"key:k%u\"", i)), i > 0);
}

static void invalid_tokens_are_logged_once_per_minute(void **state)
{
    struct world *w = *state;

    assert_true(turn(w, true));
    for (unsigned second = 0; second < 150; second++) {
        for (unsigned i = 0; i < 4; i++)
            assert_false(set_key(w, arena_printf(&mem, "wrong-%u-%u", second, i), "a"));
        world_pass(w, KITH_SEC);
    }
    assert_int_equal(lines(w, 0, "\"refused\""), 3);
    assert_int_equal(lines(w, 0, "\"count\":239}") + lines(w, 0, "\"count\":240}"), 2);
}

static void anonymous_refusals_do_not_crowd_out_authenticated_ones(void **state)
{
    struct audit_refusals r = {0};
    unsigned strangers = 0, known = 0;

    (void)state;
    for (unsigned i = 0; i < 2 * AUDIT_REFUSALS_BURST; i++)
        strangers += audit_refusals_admit(&r, KITH_SEC, /* known= */ false);
    for (unsigned i = 0; i < 2 * AUDIT_REFUSALS_BURST; i++)
        known += audit_refusals_admit(&r, KITH_SEC, /* known= */ true);
    assert_int_equal(strangers + known, AUDIT_REFUSALS_BURST);
    assert_in_range(known, AUDIT_REFUSALS_BURST / 2, AUDIT_REFUSALS_BURST / 2 + 1);
    assert_true(audit_refusals_admit_token(&r, KITH_SEC, bytes_str("ended")));
    assert_false(audit_refusals_admit_token(&r, KITH_SEC, bytes_str("ended")));
    assert_int_equal(audit_refusals_take_omitted(&r, KITH_SEC), 3 * AUDIT_REFUSALS_BURST + 1);
}

static void the_chain_goes_on_after_a_crash(void **state)
{
    struct world *w = *state;
    struct audit_check check = {0};
    struct buf files = {0};

    assert_true(turn(w, true));
    for (unsigned round = 0; round < 4; round++) {
        for (unsigned i = 0; i < 6; i++)
            assert_true(set_key(w, NULL, "a"));
        if (round % 2) {
            buf_append(&files, audit_of(w, 0)->unflushed.data, audit_of(w, 0)->unflushed.len);
            tell_filed(w, (struct event_audited){.written_to = audit_of(w, 0)->chain.number});
            assert_int_equal(lines(w, 0, ""), 0);
        }
        world_crash(w, 0);
        world_restart(w, 0);
        world_pass(w, 10 * KITH_MS);
    }
    for (struct bytes rest = buf_bytes(&files), line; audit_line_next(&rest, &line);)
        audit_check_line(&check, line);
    audit_check_end(&check);
    assert_int_equal(check.bad_line, 0);
    assert_int_equal(check.end.number, 1 + 4 * 6 + check.heads);
    audit_check_deinit(&check);
    buf_deinit(&files);
}

static void changes_are_eventually_refused_if_files_are_unwritable(void **state)
{
    struct world *w = *state;
    struct buf *unfiled = &audit_of(w, 0)->unflushed;

    assert_true(turn(w, true));
    tell_filed(w, (struct event_audited){.why = bytes_str("No space left on device")});
    assert_true(set_key(w, NULL, "a"));
    buf_reserve(unfiled, AUDIT_BACKLOG_MAX);
    memset(unfiled->data + unfiled->len, '\n', AUDIT_BACKLOG_MAX);
    unfiled->len += AUDIT_BACKLOG_MAX;
    assert_false(set_key(w, NULL, "b"));
    assert_true(world_refused(w, "cannot write its audit log"));
    assert_true(turn(w, false) && set_key(w, NULL, "b"));
}

static const struct audit_heads *heads(struct world *w, const char *holder)
{
    return world_question(w, 2, WIRE_GET_AUDIT_HEADS,
                          &(struct get_audit_heads){bytes_str(holder), bytes_str("a")});
}

static void owner_cannot_retract_heads_held_by_other_hosts(void **state)
{
    struct world *w = *state;
    struct audit_head head;

    assert_true(turn(w, true));
    for (unsigned i = 0; i < 6; i++) {
        assert_true(set_key(w, NULL, "a"));
        world_pass(w, AUDIT_SIGN_INTERVAL / 2);
    }
    world_pass(w, 3 * AUDIT_SIGN_INTERVAL);
    assert_int_equal(heads(w, "b")->signed_heads_n, 4); /* none while nothing is added */
    assert_true(audit_head_read(&head, heads(w, "a")->signed_heads[0]));
    assert_int_equal(head.chain.number, audit_of(w, 0)->chain.number);
    struct bytes last = heads(w, "b")->signed_heads[3];

    for (unsigned i = 0; i < 2 * PEER_HEADS_MAX; i++) {
        audit_of(w, 0)->next_sign_us = 0;
        assert_true(set_key(w, NULL, "a"));
        world_pass(w, 5 * KITH_MS);
    }
    world_crash(w, 1);
    world_restart(w, 1);
    world_pass(w, 10 * KITH_MS);
    assert_int_equal(heads(w, "b")->signed_heads_n, PEER_HEADS_MAX);
    assert_true(bytes_equal(heads(w, "b")->signed_heads[3], last));
}

/* Hosts judge alerts when they have measured. */
static bool alerts(struct world *w, const char *rule)
{
    for (unsigned second = 0; second < 45; second++) {
        for (unsigned k = 0; k < w->nodes_n; k++) {
            struct turn t = world_begin(&w->nodes[k]);

            control_on_sample(w->nodes[k].control, &t);
            world_finish(&w->nodes[k], &t);
        }
        world_pass(w, KITH_SEC);
    }
    const struct alert_list *all = world_question(w, 2, WIRE_GET_ALERTS, &(struct get_alerts){0});

    assert_true(all->alerts_n == 0 ||
                (all->alerts_n == 1 && bytes_equal_str(all->alerts->subject, "a")));
    return all->alerts_n && bytes_equal_str(all->alerts->rule, rule);
}

static void files_that_cannot_be_written_are_an_alert(void **state)
{
    struct world *w = *state;

    assert_true(turn(w, true));
    tell_filed(w, (struct event_audited){.why = bytes_str("No space left on device")});
    assert_true(alerts(w, "audit-unwritten"));
    tell_filed(w, (struct event_audited){.written_to = audit_of(w, 0)->chain.number});
    assert_false(alerts(w, "audit-unwritten"));
}

static void files_that_have_lost_lines_are_an_alert(void **state)
{
    struct world *w = *state;

    assert_true(turn(w, true));
    tell_filed(w, (struct event_audited){.written_to = 2, .out_of_sequence = 2});
    assert_int_equal(lines(w, 0, "\"audit_broken\""), 1);
    world_pass(w, AUDIT_SIGN_INTERVAL);
    assert_true(alerts(w, "audit-broken"));
}

static void write_and_sign(struct world *w, unsigned count)
{
    while (count--)
        assert_true(set_key(w, NULL, "a"));
    audit_of(w, 0)->next_sign_us = 0;
    assert_true(set_key(w, NULL, "a"));
    world_pass(w, 5 * KITH_MS);
}

/* The world's daemons all have one boot id. */
static void restart(struct world *w, uint8_t boot)
{
    world_crash(w, 0);
    world_restart(w, 0);
    world_pass(w, 10 * KITH_MS);
    w->nodes[0].post.boot.b[1] = boot;
}

static bool holds(struct world *w, const char *holder, struct bytes note)
{
    const struct audit_heads *all = heads(w, holder);
    uint32_t i = 0;

    while (i < all->signed_heads_n && !bytes_equal(all->signed_heads[i], note))
        i++;
    return i < all->signed_heads_n;
}

/* Reverts the log by some lines, and adds `more` new lines before it is next signed. */
static void put_back(struct world *w, unsigned more)
{
    assert_true(turn(w, true));
    write_and_sign(w, 2);
    restart(w, 1);
    write_and_sign(w, 2);
    struct audit_chain copy = audit_of(w, 0)->chain;

    write_and_sign(w, 5);
    assert_int_equal(world_events(w, 1, "audit-broken", ""), 0);
    struct bytes proof = heads(w, "b")->signed_heads[heads(w, "b")->signed_heads_n - 1];

    restart(w, 2);
    audit_of(w, 0)->chain = copy;
    audit_of(w, 0)->line_at_start = audit_of(w, 0)->last_head_line = copy.number;
    write_and_sign(w, more);
    assert_true(alerts(w, "audit-broken"));
    for (unsigned i = 0; i < 2 * PEER_HEADS_MAX; i++) {
        world_pass(w, 10 * KITH_SEC);
        write_and_sign(w, 0);
    }
    assert_true(holds(w, "b", proof) && holds(w, "c", proof));
    assert_int_equal(heads(w, "b")->signed_heads_n, PEER_HEADS_MAX);
    assert_int_equal(world_events(w, 1, "audit-broken", ""), 1);
    assert_int_equal(lines(w, 1, "\"audit_broken\""), 1);
    const struct audit_break *known = audit_of(w, 1)->broken_logs.items;

    assert_false(broken_logs_is_recent(known, known->at_ms * KITH_MS + BROKEN_LOGS_TTL));
}

static void the_head_that_a_shorter_log_contradicts_is_kept(void **state)
{
    put_back(*state, 1);
}

static void contradicted_head_is_kept_after_the_log_grows_past_it(void **state)
{
    put_back(*state, 20);
}

static void audit_log_needs_permission_to_read_access(void **state)
{
    struct world *w = *state;

    give_token(w, "ada", "operator");
    give_token(w, "bob", "viewer");
    assert_true(ask(w, 0, "secret-ada", WIRE_GET_AUDIT, &(struct get_audit){0}));
    assert_false(ask(w, 0, "secret-bob", WIRE_GET_AUDIT, &(struct get_audit){0}));
    assert_false(ask(w, 0, "secret-bob", WIRE_GET_AUDIT_HEADS, &(struct get_audit_heads){0}));
    assert_false(ask(w, 0, "secret-ada", WIRE_PUT_AUDIT_SETTINGS, &(struct put_audit_settings){0}));
}

static void a_line_names_the_destination_of_telemetry_but_no_password(void **state)
{
    struct world *w = *state;
    struct put_telemetry valid = {
        .settings = {.endpoint = bytes_str("https://otel.example"), .traces = true}};
    struct put_telemetry invalid = valid;

    invalid.settings.endpoint = bytes_str("https://ada:hunter2@otel.example");
    assert_true(turn(w, true));
    (void)ask(w, 0, NULL, WIRE_PUT_TELEMETRY, &valid);
    assert_int_equal(lines(w, 0, "https://otel.example"), 1);
    assert_false(ask(w, 0, NULL, WIRE_PUT_TELEMETRY, &invalid));
    assert_int_equal(lines(w, 0, "hunter2"), 0);
}

static void a_line_names_the_issuer_that_is_removed(void **state)
{
    struct world *w = *state;
    struct put_login issuer = {.login.name = bytes_str("company")};

    assert_true(ask(w, 0, NULL, WIRE_PUT_LOGIN, &issuer) && turn(w, true));
    issuer.drop = true;
    assert_true(ask(w, 0, NULL, WIRE_PUT_LOGIN, &issuer));
    assert_int_equal(lines(w, 0, "issuer:company"), 1);
    assert_int_equal(lines(w, 0, "\"detail\":\"removed\""), 1);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(nothing_is_written_while_auditing_is_off),
        STORY(older_members_have_to_be_upgraded_first),
        STORY(a_line_says_who_did_what_by_which_rule),
        STORY(login_line_names_the_user_and_the_token),
        STORY(lines_say_which_settings_were_made),
        STORY(only_administrative_bus_access_is_audited),
        STORY(a_stream_that_is_removed_is_named),
        STORY(a_command_and_the_steps_of_a_batch_keep_their_trace),
        STORY(refusal_by_a_limit_is_recorded),
        STORY(fallback_gateway_leads_until_a_preferred_one_connects),
        STORY(no_line_has_a_value_or_a_token),
        STORY(a_change_and_its_line_are_one_write),
        STORY(every_object_of_a_large_change_is_named),
        STORY(invalid_tokens_are_logged_once_per_minute),
        cmocka_unit_test(anonymous_refusals_do_not_crowd_out_authenticated_ones),
        STORY(the_chain_goes_on_after_a_crash),
        STORY(changes_are_eventually_refused_if_files_are_unwritable),
        STORY(owner_cannot_retract_heads_held_by_other_hosts),
        STORY(files_that_cannot_be_written_are_an_alert),
        STORY(files_that_have_lost_lines_are_an_alert),
        STORY(the_head_that_a_shorter_log_contradicts_is_kept),
        STORY(contradicted_head_is_kept_after_the_log_grows_past_it),
        STORY(audit_log_needs_permission_to_read_access),
        STORY(a_line_names_the_destination_of_telemetry_but_no_password),
        STORY(a_line_names_the_issuer_that_is_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
