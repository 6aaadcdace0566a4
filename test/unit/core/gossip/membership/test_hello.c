#include "core/gossip/membership/hello.h"

#include "core/gossip/membership/admit.h"
#include "core/state/journal.h"
#include "core/wire/frame.h"
#include "core/wire/gen/release.h"
#include "test.h"

#define NOW_MS INT64_C(1790000000000)

static const struct peer_keyring never;

/* An admitting peer, an issuer and a joining party. */
struct porch {
    struct gossip_ctx core;
    struct hello_context context;
    struct effects out;
    struct post post;
    struct turn turn;
    struct envelope envelope;
    struct sign_pair issuer, visitor;
    struct hello_sender sender;
    struct buf hello;
    uint32_t feature_level;
    bool allows_older;
};

static struct key32 seed_of(uint8_t n)
{
    struct key32 seed;
    for (size_t i = 0; i < sizeof(seed.b); i++)
        seed.b[i] = n;
    return seed;
}

static void knock_as(struct porch *p, enum principal_kind kind)
{
    struct buf encoded = {0}, certificate = {0};
    struct arena mem = {0};
    struct token token;
    struct grant grant;
    struct curve_pair curve;

    token_make(&encoded, &(struct token_request){.issuer = &p->issuer,
                                                 .id = {{3}},
                                                 .cluster = p->post.cluster,
                                                 .seed = seed_of(8),
                                                 .kind = kind,
                                                 .allows_older = p->allows_older,
                                                 .expires_ms = NOW_MS + 1000});
    assert_int_equal(token_open(&token, &grant, buf_bytes(&encoded), NOW_MS, &mem), 0);
    certificate_make(&certificate, &token, &grant,
                     &(struct certificate_subject){.id = p->envelope.sender, .pair = &p->visitor});
    buf_reset(&p->hello);
    hello_encode(&p->hello, &(struct hello){.certificate = buf_bytes(&certificate),
                                            .feature_level = p->feature_level});
    keys_make_curve_pair(&curve, &p->visitor);
    p->sender.key = curve.public_key;
    buf_deinit(&encoded);
    buf_deinit(&certificate);
    arena_deinit(&mem);
}

static void porch_init(struct porch *p, enum principal_kind kind)
{
    static struct ulid_source ulids;
    struct key32 issuer = seed_of(1), visitor = seed_of(2);

    *p = (struct porch){.core = {.is_member = true, .self = {{1}}, .members = members_new()}};
    p->post = (struct post){.cluster = {{7}}, .self = {{1}}, .boot = {{1}}};
    p->context.core = &p->core;
    p->context.keyring = &never;
    p->turn = (struct turn){.now_us = KITH_HOUR,
                            .wall_us = NOW_MS * KITH_MS,
                            .ulids = &ulids,
                            .out = &p->out,
                            .post = &p->post,
                            .journal = journal_new()};
    p->turn.state = state_new(
        &(struct state_config){.cluster = p->post.cluster, .self = p->core.self, .incarnation = 1});
    state_begin_step(p->turn.state, p->turn.wall_us, 0);
    keys_make_sign_pair(&p->issuer, &issuer);
    keys_make_sign_pair(&p->visitor, &visitor);
    p->context.trust = (struct certificate_trust){
        .cluster = p->post.cluster, .issuers = {p->issuer.public_key}, .issuers_n = 1};
    p->context.ring_secret = seed_of(9);
    p->envelope = (struct envelope){.sender = {{5}}};
    knock_as(p, kind);
}

static void porch_deinit(struct porch *p)
{
    members_free(p->core.members);
    state_free(p->turn.state);
    journal_free(p->turn.journal);
    effects_deinit(&p->out);
    buf_deinit(&p->hello);
}

/* Says hello once; the answer's kind, 0: none. *ret is the hello_ok, if it is one. */
static uint32_t knock(struct porch *p, struct hello_ok *ret, struct arena *mem)
{
    struct incoming in = {.envelope = &p->envelope,
                          .payload = buf_bytes(&p->hello),
                          .socket = SOCKET_BULK,
                          .route = 4,
                          .from = bytes_str("10.0.0.5")};
    struct wire_error err;
    struct frame f = {0};

    effects_reset(&p->out);
    hello_receive(&p->context, &p->sender, &p->turn, &in);
    for (size_t i = 0; i < p->out.count; i++)
        if (p->out.items[i].kind == EFFECT_REPLY)
            assert_int_equal(frame_unpack(&f, arena_bytes(mem, p->out.items[i].reply.frame),
                                          &p->post.cluster, &err),
                             0);
    if (f.envelope.kind == WIRE_HELLO_OK)
        assert_int_equal(hello_ok_decode(ret, f.payload, mem, &err), 0);
    return f.envelope.kind;
}

static void node_receives_the_ring_key_and_rows(void **state)
{
    (void)state;
    struct porch p;
    struct hello_ok ok;
    struct arena mem = {0};

    porch_init(&p, PRINCIPAL_KIND_NODE);
    assert_int_equal(knock(&p, &ok, &mem), WIRE_HELLO_OK);
    assert_true(keys_equal(&ok.ring_secret, &p.context.ring_secret));
    assert_int_equal(ok.rows_n, 1); /* its own admission */
    arena_deinit(&mem);
    porch_deinit(&p);
}

static void operator_receives_no_ring_key_or_rows(void **state)
{
    (void)state;
    struct porch p;
    struct hello_ok ok;
    struct arena mem = {0};

    porch_init(&p, PRINCIPAL_KIND_OPERATOR);
    assert_int_equal(knock(&p, &ok, &mem), WIRE_HELLO_OK);
    assert_true(key32_is_zero(&ok.ring_secret));
    assert_int_equal(ok.rows_n, 0);
    assert_int_equal(state_count(p.turn.state), 1); /* but it is admitted */
    arena_deinit(&mem);
    porch_deinit(&p);
}

static void unknown_senders_are_rate_limited(void **state)
{
    (void)state;
    struct porch p;
    struct hello_ok ok;
    struct arena mem = {0};
    unsigned answered = 0;

    porch_init(&p, PRINCIPAL_KIND_NODE);
    for (int i = 0; i < 50; i++)
        answered += knock(&p, &ok, &mem) != 0;
    assert_int_equal(answered, ADMIT_HELLOS_KEY_BURST);
    arena_deinit(&mem);
    porch_deinit(&p);
}

static void a_large_response_is_not_repeated_at_once(void **state)
{
    (void)state;
    struct porch p;
    struct hello_ok ok;
    struct arena mem = {0};
    struct member before;

    porch_init(&p, PRINCIPAL_KIND_NODE);
    for (uint8_t i = 0; i < HELLO_LARGE_MEMBERS; i++) {
        struct ulid id = {{9, i}};
        struct row row = {
            .table = TABLE_ID_VERDICT, .key = ulid_bytes(&id), .flags = ROW_TOMBSTONE};

        (void)members_apply_row(p.core.members, &row, p.turn.wall_us, &before);
    }
    assert_int_equal(knock(&p, &ok, &mem), WIRE_HELLO_OK);
    p.turn.now_us += HELLO_LARGE_INTERVAL - 1;
    assert_int_equal(knock(&p, &ok, &mem), 0);
    p.turn.now_us += 1;
    assert_int_equal(knock(&p, &ok, &mem), WIRE_HELLO_OK);
    arena_deinit(&mem);
    porch_deinit(&p);
}

/* Each run of `kith -a ADDR` says hello; a script runs many. */
static void an_admitted_operator_is_never_slowed_down(void **state)
{
    (void)state;
    struct porch p;
    struct hello_ok ok;
    struct arena mem = {0};

    porch_init(&p, PRINCIPAL_KIND_OPERATOR);
    p.sender.admitted = p.sender.known_client = true;
    for (int i = 0; i < 50; i++)
        assert_int_equal(knock(&p, &ok, &mem), WIRE_HELLO_OK);
    assert_int_equal(state_count(p.turn.state), 0);
    arena_deinit(&mem);
    porch_deinit(&p);
}

/* An admission row of the visitor, as another peer wrote it. */
static void admission(struct porch *p, struct admit *a, bool revoked)
{
    struct admission_row ad = {.id = p->envelope.sender,
                               .kind = PRINCIPAL_KIND_NODE,
                               .key = p->visitor.public_key,
                               .revoked = revoked};
    struct buf value = {0};

    admission_row_encode(&value, &ad);
    admit_apply_row(a, &p->turn,
                    &(struct row){.table = TABLE_ID_ADMISSION,
                                  .key = bytes_of(p->sender.key.b, sizeof(p->sender.key.b)),
                                  .value = buf_bytes(&value)});
    buf_deinit(&value);
}

/* Seeds are retried forever, even after they are revoked. A seed's response contains its own rows. */
static void an_answer_of_a_revoked_member_is_not_read(void **state)
{
    (void)state;
    struct porch p;
    struct principal who;

    porch_init(&p, PRINCIPAL_KIND_NODE);
    struct admit *a = admit_new(&p.core, &never);
    struct event_frame frame = {.socket = SOCKET_PROBE, .from = bytes_str("tcp://10.0.0.5:5484")};
    struct envelope e = {
        .sender = p.envelope.sender, .kind = WIRE_HELLO_OK, .lane = WIRE_LANE_MEMBER};

    p.core.clone_check = clone_check_new();
    assert_true(admit_authenticate(a, &p.turn, &frame, &e, /* publisher= */ NULL,
                                   &who)); /* not known yet */
    admission(&p, a, /* revoked= */ false);
    assert_true(admit_authenticate(a, &p.turn, &frame, &e, /* publisher= */ NULL, &who));
    admission(&p, a, /* revoked= */ true);
    assert_false(admit_authenticate(a, &p.turn, &frame, &e, /* publisher= */ NULL, &who));
    assert_int_equal(p.core.refusal_log.refused[REFUSAL_REVOKED], 1);
    clone_check_free(p.core.clone_check);
    admit_free(a);
    porch_deinit(&p);
}

static void only_a_new_host_must_support_releases(void **state)
{
    (void)state;
    enum { OLDER, CURRENT, ALLOWED, MEMBER, OPERATOR, CASES };

    for (int i = 0; i < CASES; i++) {
        struct porch p;
        struct hello_ok ok;
        struct arena mem = {0};
        struct buf row = {0};

        porch_init(&p, PRINCIPAL_KIND_NODE);
        release_row_encode(&row, &(struct release_row){.stack = bytes_str("shop")});
        assert_int_equal(state_put(p.turn.state, TABLE_ID_RELEASE,
                                   bytes_str("0123456789abcdef0123456789abcdef"), buf_bytes(&row),
                                   /* major= */ 1, /* expires_ms= */ 0),
                         0);
        p.feature_level = i == CURRENT ? FEATURE_LEVEL : 0;
        p.allows_older = i == ALLOWED;
        p.sender.admitted = i == MEMBER;
        knock_as(&p, i == OPERATOR ? PRINCIPAL_KIND_OPERATOR : PRINCIPAL_KIND_NODE);
        assert_int_equal(knock(&p, &ok, &mem), i == OLDER ? WIRE_HELLO_REFUSED : WIRE_HELLO_OK);
        buf_deinit(&row);
        arena_deinit(&mem);
        porch_deinit(&p);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(node_receives_the_ring_key_and_rows),
        cmocka_unit_test(operator_receives_no_ring_key_or_rows),
        cmocka_unit_test(only_a_new_host_must_support_releases),
        cmocka_unit_test(unknown_senders_are_rate_limited),
        cmocka_unit_test(a_large_response_is_not_repeated_at_once),
        cmocka_unit_test(an_admitted_operator_is_never_slowed_down),
        cmocka_unit_test(an_answer_of_a_revoked_member_is_not_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
