/* An approval holds for everyone who may release the stack, and a further role never permits less. */
#include "../stacks/app_stack.h"
#include "core/auth/access_text.h"
#include "core/control/access/required_permissions.h"
#include "core/control/network/spec_isolation.h"
#include "core/control/operations/operation_rows.h"

#define SEEDS        1000u
#define CALLER_ROLES 5u
#define COUNT(list)  (sizeof(list) / sizeof(*(list)))

enum edit {
    EDIT_CODE,
    EDIT_DROP_HOST_PATH,
    /* The following ones need an administrator. */
    EDIT_WRITE_HOST_PATH,
    EDIT_OTHER_HOST_PATH,
    EDIT_PRIVILEGED,
    EDIT_RETENTION,
    EDIT_DROP_BACKUP,
    EDIT_DROP_COPIES,
    EDIT_OTHER_VOLUME,
    EDIT_OTHER_SERVICE,
    EDIT_OTHER_STACK,
    EDIT_COUNT,
};

static const char *const objects[] = {
    "*",      "service:*", "service:shop-*", "service:shop-db", "service:web", "stack:*",
    "node:*", "node:a",    "stack:sh*",      "stack:shop",      "stack:bank",  "secret:*",
    "key:*",  "key:a/*",   "key:a/b",        "cluster"};

static struct world *world;
static struct service_spec approved;

static struct apply *make_release(struct service_spec spec)
{
    struct service_spec *copy = arena_alloc(&world->kept, sizeof(*copy));
    struct deployment *deployment = arena_alloc(&world->kept, sizeof(*deployment));
    struct apply *request = arena_alloc(&world->kept, sizeof(*request));

    wire_copy(&world->kept, &service_spec_struct, copy, &spec);
    *deployment = (struct deployment){.stack = spec.stack.name,
                                      .remove_orphans = true,
                                      .bundles = arena_alloc(&world->kept, sizeof(struct bundle)),
                                      .bundles_n = 1};
    *request = (struct apply){.specs = copy, .specs_n = 1, .deployment = deployment};
    return request;
}

static struct apply *make_edit(enum edit edit)
{
    struct mount_spec mounts[] = {approved.container.mounts[0], approved.container.mounts[1]};
    struct backup_spec backup = *approved.backup;
    struct service_spec spec = approved;

    spec.container.image = bytes_str("image:2");
    spec.container.mounts = mounts;
    spec.container.mounts_n -= edit == EDIT_DROP_HOST_PATH;
    spec.container.privileged = edit == EDIT_PRIVILEGED;
    spec.backup = edit == EDIT_DROP_BACKUP ? NULL : &backup;
    spec.copies = edit == EDIT_DROP_COPIES ? NULL : spec.copies;
    spec.stack.name = bytes_str(edit == EDIT_OTHER_STACK ? "bank" : "shop");
    spec.name = bytes_str(edit == EDIT_OTHER_SERVICE ? "shop-web" : "shop-db");
    backup.keep.last = edit == EDIT_RETENTION;
    mounts[0].volume = bytes_str(edit == EDIT_OTHER_VOLUME ? "shop_other" : "shop_rows");
    mounts[1].host = bytes_str(edit == EDIT_OTHER_HOST_PATH ? "/srv/other" : "/srv/media");
    mounts[1].read_only = edit != EDIT_WRITE_HOST_PATH;
    return make_release(spec);
}

static void deploy_as_administrator(const struct apply *request)
{
    ask(world, 0, WIRE_APPLY, request);
    (void)accepted(world, "");
    world_pass(world, 2 * SOON);
}

static int approve_stack(void **state)
{
    (void)state;
    const struct mount_spec mounts[] = {
        {.kind = MOUNT_KIND_VOLUME, .target = bytes_str("/rows"), .volume = bytes_str("shop_rows")},
        {.kind = MOUNT_KIND_HOST,
         .target = bytes_str("/media"),
         .host = bytes_str("/srv/media"),
         .read_only = true}};

    world = cluster_new(3);
    struct service_spec spec = cluster_spec(world, "shop-db", "ab", 1, /* manual= */ false);

    spec.stack = (struct stack_member){.name = bytes_str("shop"), .service = bytes_str("db")};
    spec.container.mounts = mounts;
    backup_model_enable(world, &spec, 60 * KITH_MIN);
    approved = *make_release(spec)->specs;
    deploy_as_administrator(make_release(approved));
    deploy_as_administrator(make_edit(EDIT_CODE));
    return 0;
}

static int free_world(void **state)
{
    (void)state;
    cluster_free(world);
    return 0;
}

/* ---- callers ---- */

static struct access_object parse_object(const char *text)
{
    struct access_object object;

    assert_null(access_read_object(&object, bytes_str(text)));
    return object;
}

static struct authority_role make_role(const struct access_rule *rules, uint32_t n, bool is_policy)
{
    struct role_row *row = arena_alloc(&world->kept, sizeof(*row));

    wire_copy(&world->kept, &role_row_struct, row,
              &(struct role_row){
                  .name = bytes_str("team"), .rules = rules, .rules_n = n, .policy = is_policy});
    return (struct authority_role){.name = row->name, .row = row};
}

static struct authority_role role_that_runs(const char *object)
{
    return make_role(&(struct access_rule){ACCESS_PERMISSION_RUN, parse_object(object)}, 1,
                     /* is_policy= */ false);
}

static struct authority_role deploy_role(void)
{
    return (struct authority_role){.name = bytes_str("deploy:shop"),
                                   .identity = parse_object("stack:shop")};
}

static struct authority_subject make_caller(const struct authority_role *roles, uint32_t n)
{
    struct authority_subject who = {.book = &world->nodes->control->context.rolebook, .roles_n = n};

    memcpy(who.roles, roles, n * sizeof(*roles));
    return who;
}

static bool is_permitted(struct authority_subject *who, enum wire_kind kind, const void *request)
{
    struct turn t = world_begin(world->nodes);
    struct needs n = {.control = world->nodes->control, .turn = &t, .caller = who};
    struct envelope envelope = {.lane = WIRE_LANE_CLIENT, .kind = (uint16_t)kind};
    struct buf payload = {0};
    struct wire_error err;
    bool permitted = true;

    wire_encode(&payload, frame_kind(kind)->type, request);
    struct incoming in = {.envelope = &envelope, .payload = buf_bytes(&payload)};

    who->is_releasing = needs_is_release_request(envelope.kind);
    assert_int_equal(needs_collect(&n, &in, &err), NEEDS_FOUND);
    for (uint32_t k = 0; k < n.count; k++)
        permitted &=
            authority_allows(who, n.items[k].permission, n.items[k].object, /* why= */ NULL);
    who->is_releasing = false;
    buf_deinit(&payload);
    arena_deinit(&n.mem);
    world_finish(world->nodes, &t);
    return permitted;
}

static bool may_roll_back(struct authority_subject *who, bool with_data)
{
    return is_permitted(
        who, WIRE_ROLL_BACK_RELEASE,
        &(struct roll_back_release){.stack = bytes_str("shop"), .with_data = with_data});
}

static bool keeps_host_network(const struct authority_subject *who)
{
    struct turn t = world_begin(world->nodes);
    const struct service_spec *spec =
        spec_isolation_apply(&world->nodes->control->context.catalog, &t,
                             &(struct incoming){.permissions = who}, &approved, 1, &world->kept);

    world_finish(world->nodes, &t);
    return spec->network.mode == NETWORK_MODE_HOST && !spec->network.confined;
}

/* ---- approvals ---- */

static void test_an_approval_holds_for_everyone_who_may_release(void **state)
{
    (void)state;
    const struct authority_role roles[] = {deploy_role(), role_that_runs("stack:shop"),
                                           role_that_runs("stack:*")};

    for (uint32_t first = 0; first < COUNT(roles); first++) {
        for (uint32_t n = 1; first + n <= COUNT(roles); n++) {
            struct authority_subject who = make_caller(roles + first, n);

            for (enum edit edit = 0; edit < EDIT_COUNT; edit++) {
                if (is_permitted(&who, WIRE_APPLY, make_edit(edit)) !=
                    (edit < EDIT_WRITE_HOST_PATH))
                    fail_msg("edit %d, with %u roles from number %u", edit, n, first);
            }
            assert_true(may_roll_back(&who, /* with_data= */ false));
            assert_true(keeps_host_network(&who));
        }
    }
}

static void test_an_approval_gives_other_teams_nothing(void **state)
{
    (void)state;
    const struct authority_role roles[] = {role_that_runs("stack:bank"),
                                           role_that_runs("service:shop-*")};
    struct authority_subject who = make_caller(roles, COUNT(roles));

    for (enum edit edit = 0; edit < EDIT_COUNT; edit++)
        assert_false(is_permitted(&who, WIRE_APPLY, make_edit(edit)));
}

static void test_a_version_without_the_value_withdraws_its_approval(void **state)
{
    (void)state;
    struct authority_role team = role_that_runs("stack:shop");
    struct authority_subject who = make_caller(&team, 1);

    deploy_as_administrator(make_edit(EDIT_DROP_HOST_PATH));
    assert_false(is_permitted(&who, WIRE_APPLY, make_edit(EDIT_CODE)));
    assert_false(may_roll_back(&who, /* with_data= */ false));
    assert_true(is_permitted(&who, WIRE_APPLY, make_edit(EDIT_DROP_HOST_PATH)));
    world_change(world, 0, COMMAND_KIND_RM, "shop-db", 0, /* cascade= */ false);
    assert_true(world_done(world));
    assert_false(is_permitted(&who, WIRE_APPLY, make_edit(EDIT_DROP_HOST_PATH)));
}

static void deploy_app(unsigned version, const char *backup)
{
    struct app app = app_with_migration(world, version);

    app_add(world, &app, "db",
            arena_printf(
                &world->kept,
                "run: {image: 'db:%u'}, depends_on: {app-migrate: completed}, network: private, "
                "mounts: [{volume: app_rows, at: /rows}]%s",
                version, backup));
    assert_null(app_deploy(world, &app));
    world_pass(world, APP_SETTLE);
}

static void test_pending_backups_take_nothing_from_a_team(void **state)
{
    (void)state;
    struct authority_role team = role_that_runs("stack:app");
    struct authority_subject who = make_caller(&team, 1);
    struct exec_command as_root = {.user = bytes_str("0")};

    deploy_app(1, "");
    app_end_migration(world, 0);
    deploy_app(2, ", backup: {to: /b}");
    assert_int_equal(app_stage(world), RELEASE_STAGE_ROLLING);
    assert_true(is_permitted(&who, WIRE_CANCEL_RELEASE,
                             &(struct cancel_release){.stack = bytes_str("app")}));
    assert_true(is_permitted(&who, WIRE_EXEC,
                             &(struct exec){.instance = bytes_str("app-db"), .command = &as_root}));
}

static void put_operation(const struct ulid *id, enum operation_kind kind)
{
    struct operation_row row = {
        .id = *id, .kind = kind, .stack = bytes_str("shop"), .state = OPERATION_STATE_FAILED};
    struct turn t = world_begin(world->nodes);

    assert_int_equal(operation_rows_put(&t, &row), 0);
    world_finish(world->nodes, &t);
}

static void test_a_deploy_token_cancels_only_rehearsals(void **state)
{
    (void)state;
    const struct authority_role roles[] = {deploy_role(), role_that_runs("stack:bank")};
    struct authority_subject token = make_caller(roles, 1), stranger = make_caller(roles + 1, 1);
    struct cancel_operation rehearsal = {{{1}}}, restore = {{{2}}};

    put_operation(&rehearsal.id, OPERATION_KIND_REHEARSAL);
    put_operation(&restore.id, OPERATION_KIND_RESTORE);
    assert_true(is_permitted(&token, WIRE_CANCEL_OPERATION, &rehearsal));
    assert_false(is_permitted(&token, WIRE_CANCEL_OPERATION, &restore));
    assert_false(is_permitted(&stranger, WIRE_CANCEL_OPERATION, &rehearsal));
}

/* ---- more roles ---- */

/* It has no `deny`, whose purpose is to permit less. */
static struct authority_role pick_role(struct rng *rng, bool is_policy)
{
    static const char *const identities[] = {"service:web", "service:shop-db", "node:a"};
    struct access_rule rules[3];

    if (rng_below(rng, 4) == 0)
        return deploy_role();
    for (size_t k = 0; k < COUNT(rules); k++) {
        uint64_t level = ACCESS_PERMISSION_SEE + rng_below(rng, ACCESS_PERMISSION_GRANT);

        rules[k].permission = (enum access_permission)level;
        rules[k].object = parse_object(objects[rng_below(rng, COUNT(objects))]);
    }
    struct authority_role role =
        make_role(rules, 1 + (uint32_t)rng_below(rng, COUNT(rules)), is_policy);

    if (rng_below(rng, 3) == 0)
        role.identity = parse_object(identities[rng_below(rng, COUNT(identities))]);
    return role;
}

/* Returns a bit for each release, for both rollbacks, and for reading, writing and running each object. */
static uint64_t list_permitted(struct authority_subject *who, struct apply *const *edits)
{
    uint64_t bits = 0;

    for (size_t k = 0; k < COUNT(objects); k++) {
        for (enum access_permission p = ACCESS_PERMISSION_READ; p <= ACCESS_PERMISSION_RUN; p++)
            bits = bits << 1 | authority_allows(who, p, parse_object(objects[k]), /* why= */ NULL);
    }
    bits = bits << 1 | may_roll_back(who, /* with_data= */ true);
    bits = bits << 1 | may_roll_back(who, /* with_data= */ false);
    for (unsigned k = EDIT_COUNT; k-- > 0;)
        bits = bits << 1 | is_permitted(who, WIRE_APPLY, edits[k]);
    return bits;
}

static void test_a_further_role_never_permits_less(void **state)
{
    (void)state;
    struct apply *edits[EDIT_COUNT];
    uint64_t gained = 0;

    for (enum edit edit = 0; edit < EDIT_COUNT; edit++)
        edits[edit] = make_edit(edit);
    for (unsigned seed = 1; seed <= SEEDS; seed++) {
        struct authority_role roles[CALLER_ROLES];
        uint64_t before = 0;
        struct rng rng;

        rng_seed(&rng, seed);
        for (uint32_t k = 0; k < CALLER_ROLES; k++) {
            /* Consul's policies together are one role. */
            roles[k] = pick_role(&rng, /* is_policy= */ k == seed % CALLER_ROLES);
            struct authority_subject who = make_caller(roles, k + 1);
            uint64_t after = list_permitted(&who, edits);

            if (before & ~after)
                fail_msg("seed %u: role %u takes away %#llx", seed, k,
                         (unsigned long long)(before & ~after));
            gained |= k ? after & ~before : 0;
            before = after;
        }
    }
    assert_int_equal(~gained & ((1u << EDIT_COUNT) - 1), 0);
}

#define WITH_STACK(test) cmocka_unit_test_setup_teardown(test, approve_stack, free_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_STACK(test_an_approval_holds_for_everyone_who_may_release),
        WITH_STACK(test_an_approval_gives_other_teams_nothing),
        WITH_STACK(test_a_version_without_the_value_withdraws_its_approval),
        WITH_STACK(test_pending_backups_take_nothing_from_a_team),
        WITH_STACK(test_a_deploy_token_cancels_only_rehearsals),
        WITH_STACK(test_a_further_role_never_permits_less),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
