#include "core/control/commands/deploy.h"

#include "core/control/services/references.h"
#include "lib/base/name_syntax.h"
#include "world.h"

#include <string.h>

#include "test.h"

#define SOON (20 * KITH_SEC)

/* This world has no admissions to seal keys by, so its hosts share one key, as with --insecure. */
static struct world *world_with_keys(unsigned hosts)
{
    struct world *w = world_new(hosts);

    for (unsigned k = 1; k < hosts; k++)
        w->nodes[k].control->context.host_key_pair = w->nodes[0].control->context.host_key_pair;
    return w;
}

static struct service_spec member(struct world *w, const char *stack, const char *name)
{
    struct service_spec spec = world_mode(name, 1, "one");

    spec.stack = (struct stack_member){.name = bytes_str(stack), .service = bytes_str(name)};
    spec.name = stack_full_name(&w->kept, spec.stack.name, spec.stack.service);
    return spec;
}

static void deploy(struct world *w, unsigned node, struct service_spec spec, const char *password)
{
    struct bundle_entry variable = {bytes_str("PASSWORD"), bytes_str(password)};
    struct bundle bundle = {.env = &variable, .env_n = 1};
    struct deployment deployment = {.stack = spec.stack.name, .bundles = &bundle, .bundles_n = 1};
    struct buf payload = {0};

    apply_encode(&payload,
                 &(struct apply){.specs = &spec, .specs_n = 1, .deployment = &deployment});
    world_request(w, node, WIRE_APPLY, buf_bytes(&payload));
    buf_deinit(&payload);
}

static struct service_spec stored(struct world *w, unsigned node, const char *name)
{
    struct service_spec copy;

    wire_copy(&w->kept, &service_spec_struct, &copy,
              target_spec(&w->nodes[node].control->context.catalog, world_service(w, node, name)));
    return copy;
}

/* NULL: that host cannot open the bundle. */
static const char *password_of(struct world *w, unsigned node, struct service_spec spec)
{
    struct bundle bundle;

    if (bundles_open(&bundle, &w->nodes[node].control->context, w->nodes[node].state, &spec,
                     &w->kept))
        return NULL;
    return arena_str(&w->kept, bundle.env[0].value);
}

static void no_row_has_the_password_and_every_host_opens_it(void **state)
{
    struct world *w = world_with_keys(3);

    (void)state;
    deploy(w, 0, member(w, "shop", "db"), "hunter2");
    world_until(w, world_healthy(w, 2, "shop-db") == 1, SOON);
    assert_string_equal(password_of(w, 2, stored(w, 2, "shop-db")), "hunter2");
    for (size_t k = 0; k < w->pushed_n; k++)
        assert_null(memmem(w->pushed[k].data, w->pushed[k].len, "hunter2", 7));

    struct ulid version = world_service(w, 1, "shop-db")->row.spec;

    deploy(w, 1, member(w, "shop", "db"), "hunter2");
    assert_true(world_done(w));
    assert_true(ulid_equal(&version, &world_service(w, 1, "shop-db")->row.spec));
    world_free(w);
}

static void a_bundle_opens_only_in_its_stack(void **state)
{
    struct world *w = world_new(1);

    (void)state;
    deploy(w, 0, member(w, "shop", "db"), "hunter2");
    struct service_spec copy = member(w, "other", "db");

    copy.sealed = stored(w, 0, "shop-db").sealed;
    assert_null(password_of(w, 0, copy));
    world_free(w);
}

static void both_sides_of_a_partition_may_create_the_stack(void **state)
{
    struct world *w = world_with_keys(2);

    (void)state;
    world_split(w, 1);
    deploy(w, 0, member(w, "shop", "db"), "left");
    deploy(w, 1, member(w, "shop", "web"), "right");
    world_pass(w, SOON);
    struct service_spec db = stored(w, 0, "shop-db"), web = stored(w, 1, "shop-web");

    world_heal(w, 0, 1);
    world_pass(w, SOON);
    assert_string_equal(password_of(w, 1, db), "left");
    assert_string_equal(password_of(w, 0, web), "right");
    deploy(w, 0, member(w, "shop", "db"), "new");
    deploy(w, 0, member(w, "shop", "web"), "new");
    assert_true(bytes_equal(stored(w, 0, "shop-db").dir_name, db.dir_name));
    assert_true(bytes_equal(stored(w, 0, "shop-web").dir_name, web.dir_name));
    world_free(w);
}

static void names_and_data_stay_with_their_owner(void **state)
{
    struct world *w = world_new(1);
    struct service_spec plain = world_mode("shop-db", 1, "one");

    (void)state;
    world_apply(w, 0, &plain, 1);
    deploy(w, 0, member(w, "shop", "db"), "");
    assert_true(world_refused(w, "a service outside the stack has this name"));
    assert_false(stack_owner(w->nodes[0].state, STACK_ITSELF, bytes_str("shop"), &w->kept).len);
    world_change(w, 0, COMMAND_KIND_RM, "shop-db", 0, /* cascade= */ false);
    world_pass(w, SOON);
    deploy(w, 0, member(w, "shop", "db"), "");
    assert_true(world_done(w));
    struct service_spec db = stored(w, 0, "shop-db");

    assert_false(bytes_equal_str(spec_data_dir(&db), "shop-db"));
    world_apply(w, 0, &plain, 1);
    assert_true(world_refused(w, "belongs to the stack shop"));
    world_free(w);
}

static void stack_service_matches_its_own_name(void **state)
{
    (void)state;
    struct world *w = world_with_keys(3);

    deploy(w, 0, member(w, "shop", "db"), "hunter2");
    world_until(w, world_healthy(w, 2, "shop-db") == 1, SOON);
    const struct catalog *c = &w->nodes[2].control->context.catalog;
    struct service_spec spec = stored(w, 2, "shop-db");

    assert_true(references_same_service(c, spec.name, spec.name));
    assert_true(references_is_data_of(c, spec.dir_name, spec.name));
    assert_false(references_is_data_of(c, spec.name, spec.name));
    world_free(w);
}

static void an_update_without_the_image_keeps_the_mounts_of_its_volumes(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct mount_spec mount = {
        .kind = MOUNT_KIND_SLOT, .target = bytes_str("/db"), .volume = bytes_str("image.db")};
    struct service_spec first = world_mode("db", 1, "one"), second = world_mode("db", 1, "two");

    first.container =
        (struct container_spec){.image = bytes_str("db"), .mounts = &mount, .mounts_n = 1};
    first.data = DATA_KIND_PERSISTENT;
    second.container.image = first.container.image;
    world_apply(w, 0, &first, 1);
    world_apply(w, 0, &second, 1);
    assert_true(world_done(w));
    assert_int_equal(stored(w, 0, "db").container.mounts_n, 1);
    assert_int_equal(stored(w, 0, "db").data, DATA_KIND_PERSISTENT);
    world_free(w);
}

static struct service_spec mounting(struct world *w, enum mount_kind kind, const char *source)
{
    struct service_spec spec = member(w, "shop", "db");
    struct mount_spec *m = arena_alloc(&w->kept, sizeof(*m));

    *m = (struct mount_spec){.kind = kind, .target = bytes_str("/db")};
    *(kind == MOUNT_KIND_HOST ? &m->host : &m->volume) = bytes_str(source);
    spec.container = (struct container_spec){.image = bytes_str("db"), .mounts = m, .mounts_n = 1};
    return spec;
}

/* `expected` has a semicolon after each change. */
static void assert_plan(struct world *w, struct service_spec spec, const char *expected)
{
    struct bundle_entry variable = {bytes_str("PASSWORD"), bytes_str("")};
    struct bundle bundle = {.env = &variable, .env_n = 1};
    struct get_plan request = {
        .specs = &spec,
        .specs_n = 1,
        .deployment = {.stack = spec.stack.name, .bundles = &bundle, .bundles_n = 1}};
    const struct deploy_plan *plan = world_question(w, 0, WIRE_GET_PLAN, &request);
    const char *changes = "";

    assert_non_null(plan);
    for (uint32_t k = 0; k < plan->steps->changes_n; k++)
        changes =
            arena_printf(&w->kept, "%s" BYTES_FMT ";", changes, BYTES_ARG(plan->steps->changes[k]));
    assert_string_equal(changes, expected);
}

static void the_plan_names_abandoned_data(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    deploy(w, 0, mounting(w, MOUNT_KIND_SLOT, "anon.db"), "");
    assert_plan(w, mounting(w, MOUNT_KIND_SLOT, "anon.db"), "");
    assert_plan(w, mounting(w, MOUNT_KIND_VOLUME, "rows"), "mounts;leaves its /db on its host;");
    deploy(w, 0, mounting(w, MOUNT_KIND_HOST, "/srv/a"), "");
    assert_plan(w, mounting(w, MOUNT_KIND_HOST, "/srv/a"), "");
    assert_plan(w, mounting(w, MOUNT_KIND_HOST, "/srv/b"),
                "mounts;stops using the host path /srv/a;");
    deploy(w, 0, mounting(w, MOUNT_KIND_VOLUME, "rows"), "");
    assert_plan(w, mounting(w, MOUNT_KIND_VOLUME, "other"), "mounts;stops using the volume rows;");

    struct service_spec moved = mounting(w, MOUNT_KIND_VOLUME, "rows");
    struct mount_spec mistyped = *moved.container.mounts;

    mistyped.target = bytes_str("/bd");
    moved.container.mounts = &mistyped;
    assert_plan(w, moved, "mounts;/db is no longer on a volume;");
    world_free(w);
}

static void the_plan_tells_snapshots_from_copies(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct service_spec spec = mounting(w, MOUNT_KIND_VOLUME, "rows");
    struct copies_spec copies = {.interval_ms = 10000, .max_loss_ms = 60000, .snapshots = 2};

    deploy(w, 0, spec, "");
    spec.copies = &copies;
    assert_plan(w, spec, "snapshots;");
    copies.count = 1;
    assert_plan(w, spec, "copies;snapshots;");
    copies.snapshots = 0;
    assert_plan(w, spec, "copies;");
    world_free(w);
}

static bool send_deployment(struct world *w, const struct service_spec *specs, uint32_t specs_n,
                            struct deployment deployment)
{
    struct bundle bundles[2] = {0};

    deployment.stack = bytes_str("shop");
    deployment.bundles = deployment.bundles ? deployment.bundles : bundles;
    deployment.bundles_n = deployment.bundles_n ? deployment.bundles_n : specs_n;
    return world_question(
        w, 0, WIRE_APPLY,
        &(struct apply){.specs = specs, .specs_n = specs_n, .deployment = &deployment});
}

static bool remove_stack(struct world *w, const char *name)
{
    return world_question(w, 0, WIRE_REMOVE_STACK,
                          &(struct remove_stack){.stack = bytes_str(name)});
}

static void a_service_that_an_outsider_needs_is_not_removed_with_its_stack(void **state)
{
    struct world *w = world_new(1);
    struct service_spec shop[] = {member(w, "shop", "web"), member(w, "shop", "db")};
    struct service_spec reports = world_edges(w, "reports", 1, "shop-db");

    (void)state;
    shop[0].needs = &shop[1].name;
    shop[0].needs_n = 1;
    assert_true(send_deployment(w, shop, 2, (struct deployment){0}));
    world_apply(w, 0, &reports, 1);
    world_pass(w, SOON);
    shop[0].needs_n = 0;
    assert_false(send_deployment(w, shop, 1, (struct deployment){.remove_orphans = true}));
    assert_true(world_refused(w, "reports needs shop-db"));
    assert_true(!remove_stack(w, "shop") && world_refused(w, "reports needs shop-db"));
    world_pass(w, SOON);
    assert_int_equal(world_running(w, NULL), 3);

    world_change(w, 0, COMMAND_KIND_RM, "reports", 0, /* cascade= */ false);
    world_pass(w, SOON);
    assert_true(remove_stack(w, "shop"));
    world_until(w, world_running(w, NULL) == 0, SOON);
    assert_true(!remove_stack(w, "shopp") && world_refused(w, "there is no stack shopp"));
    world_free(w);
}

static const struct bundle *make_huge_bundle(struct world *w)
{
    uint32_t count = SEALED_BUNDLE_MAX / BUNDLE_ENTRY_VALUE_MAX + 1;
    struct bundle_entry *env = arena_array(&w->kept, count, sizeof(*env));
    struct bundle *bundle = arena_alloc(&w->kept, sizeof(*bundle));

    for (uint32_t k = 0; k < count; k++)
        env[k] = (struct bundle_entry){
            bytes_str(arena_printf(&w->kept, "V%u", k)),
            bytes_str(arena_printf(&w->kept, "%0*d", BUNDLE_ENTRY_VALUE_MAX, 0))};
    *bundle = (struct bundle){.env = env, .env_n = count};
    return bundle;
}

static void an_invalid_deployment_creates_nothing(void **state)
{
    struct world *w = world_with_keys(2);
    struct service_spec specs[] = {member(w, "shop", "web"), member(w, "bank", "db")};
    struct start_dependency cycle[] = {{.service = bytes_str("shop-db")},
                                       {.service = bytes_str("shop-web")}};

    (void)state;
    world_pass(w, SOON);
    assert_false(send_deployment(w, specs, 2, (struct deployment){0}));
    assert_true(world_refused(w, "not in the stack that is deployed"));
    assert_false(send_deployment(w, specs, 1, (struct deployment){.bundles_n = 2}));
    assert_true(world_refused(w, "one bundle for each service"));
    assert_false(send_deployment(w, specs, 1, (struct deployment){.base = bytes_str("stale")}));
    assert_true(world_refused(w, "another release has come between"));
    assert_false(send_deployment(w, specs, 1, (struct deployment){.bundles = make_huge_bundle(w)}));
    assert_true(world_refused(w, "exceed 192 KiB together"));
    world_downgrade(w, 1, FEATURE_LEVEL - 1);
    assert_false(send_deployment(w, specs, 1, (struct deployment){.requires_rehearsal = true}));
    assert_true(world_refused(w, "a version without rehearsals"));
    specs[1] = member(w, "shop", "db");
    for (unsigned k = 0; k < 2; k++) {
        specs[k].depends_on = &cycle[k];
        specs[k].depends_on_n = 1;
    }
    assert_false(send_deployment(w, specs, 2, (struct deployment){0}));
    assert_true(world_refused(w, "leads back to it"));
    assert_null(world_service(w, 0, "shop-web"));
    assert_true(!remove_stack(w, "shop") && world_refused(w, "there is no stack"));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stack_service_matches_its_own_name),
        cmocka_unit_test(no_row_has_the_password_and_every_host_opens_it),
        cmocka_unit_test(a_bundle_opens_only_in_its_stack),
        cmocka_unit_test(both_sides_of_a_partition_may_create_the_stack),
        cmocka_unit_test(names_and_data_stay_with_their_owner),
        cmocka_unit_test(an_update_without_the_image_keeps_the_mounts_of_its_volumes),
        cmocka_unit_test(the_plan_names_abandoned_data),
        cmocka_unit_test(the_plan_tells_snapshots_from_copies),
        cmocka_unit_test(a_service_that_an_outsider_needs_is_not_removed_with_its_stack),
        cmocka_unit_test(an_invalid_deployment_creates_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
