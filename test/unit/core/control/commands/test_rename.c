/* Names resolve to ULIDs: a renamed service is still found, and a dangling name is resolved later. */
#include "core/control/commands/rename.h"

#include "command_helpers.h"

#define TO(new) .name = bytes_str(new)

static struct world *db_and_api(enum data_kind data)
{
    struct world *w = world_new(2);
    struct service_spec db = world_spec("db", 1, NULL);

    db.data = data;
    (void)apply(w, db);
    (void)apply(w, world_spec("api", 1, "db"));
    world_until(w, world_healthy(w, 1, "api") == 1, 10 * KITH_SEC);
    return w;
}

static const struct refs *refs(struct world *w, const char *name)
{
    ask(w, 1, WIRE_GET_REFS, &(struct get_refs){bytes_str(name)});
    return answer_of(w, WIRE_REFS);
}

static void a_rename_keeps_references_and_restarts_nothing(void **state)
{
    (void)state;
    struct world *w = db_and_api(DATA_KIND_CACHE);
    struct ulid id = world_service(w, 0, "db")->id;

    (void)change(w, CHANGE(RENAME, "db", TO("store")));
    world_pass(w, 20 * KITH_SEC);
    assert_int_equal(times_logged(w, "start "), 2);
    ask(w, 1, WIRE_GET_SERVICES, &(struct get_services){0});
    const struct services *all = answer_of(w, WIRE_SERVICES);

    assert_int_equal(all->services_n, 2);
    assert_true(bytes_equal_str(all->services[1].name, "store") &&
                ulid_equal(&all->services[1].id, &id));
    const struct ref_info *need = refs(w, "api")->refs;

    assert_true(need->state == REF_STATE_RENAMED && bytes_equal_str(need->to, "store") &&
                ulid_equal(&need->id, &id));
    assert_refused(w, CHANGE(STOP, "store", .cascade = false), "needed by api");
    assert_refused(w, CHANGE(RESTART, "db", .cascade = false), "db was renamed to store");
    (void)change(w, CHANGE(RESTART, "api", .cascade = false));
    world_until(w, times_logged(w, "start api") == 2 && world_healthy(w, 1, "api") == 1,
                10 * KITH_SEC);
    assert_non_null(strstr(world_env(w, "api"), "NEED=127.0.0."));
    world_free(w);
}

static void a_former_name_is_free_once_nothing_refers_to_it(void **state)
{
    (void)state;
    struct world *w = db_and_api(DATA_KIND_CACHE);
    struct service_spec other = world_spec("db", 1, NULL);

    (void)change(w, CHANGE(RENAME, "db", TO("store")));
    world_apply(w, 0, &other, 1);
    assert_true(world_refused(w, "db is a previous name of store"));
    struct ulid migration = change(w, CHANGE(MIGRATE, "", .cascade = false));

    assert_int_equal(refs(w, "")->refs_n, 1);
    assert_int_equal(refs(w, "")->refs[0].state, REF_STATE_RESOLVED);
    (void)change(w, CHANGE(UNDO, "", .command = migration));
    assert_int_equal(refs(w, "api")->refs[0].state, REF_STATE_RENAMED);
    (void)change(w, CHANGE(MIGRATE, "", .cascade = false));
    (void)apply(w, other);
    assert_ptr_not_equal(world_service(w, 1, "db"), world_service(w, 1, "store"));
    world_pass(w, 20 * KITH_SEC);
    assert_true(world_healthy(w, 1, "db") == 1 && world_healthy(w, 1, "store") == 1 &&
                world_healthy(w, 1, "api") == 1);
    assert_refused(w, CHANGE(RM, "store", .cascade = false), "needed by api");
    world_free(w);
}

static void data_stay_with_the_service(void **state)
{
    (void)state;
    struct world *w = db_and_api(DATA_KIND_PERSISTENT);
    unsigned host = world_host_of(w, "db");
    struct service_spec next = world_mode("store", 1, "next");

    next.data = DATA_KIND_PERSISTENT;
    (void)change(w, CHANGE(RENAME, "db", TO("store")));
    (void)apply(w, next);
    world_until(w, world_with(w, "db", "next") == 1 && world_healthy(w, 0, "store") == 1,
                20 * KITH_SEC);
    (void)change(w, CHANGE(ROLLBACK, "store", .cascade = false));
    world_until(w, world_with(w, "db", "next") == 0 && world_healthy(w, 0, "store") == 1,
                20 * KITH_SEC);
    assert_true(bytes_equal_str(world_service(w, 1, "db")->row.name, "store"));
    assert_int_equal(sim_data_dirs_count(w->data_dirs, host), 1);
    ask(w, 1, WIRE_GET_DATA, &(struct get_data){bytes_str("store")});
    const struct data_list *data = answer_of(w, WIRE_DATA_LIST);

    assert_true(data->data_n == 1 && data->data[0].current);
    next.name = bytes_str("db");
    world_apply(w, 0, &next, 1);
    assert_true(world_refused(w, "whose data is stored under it"));
    world_free(w);
}

static void old_name_used_across_a_partition_still_resolves(void **state)
{
    (void)state;
    struct world *w = db_and_api(DATA_KIND_CACHE);
    struct service_spec web = world_spec("web", 1, "db");

    world_cut(w, 0, 1);
    (void)change(w, CHANGE(RENAME, "db", TO("store")));
    world_apply(w, 1, &web, 1);
    world_heal(w, 0, 1);
    world_revive(w, 0);
    world_revive(w, 1);
    world_until(w, world_healthy(w, 0, "web") == 1 && world_agree(w), 30 * KITH_SEC);
    assert_true(bytes_equal_str(refs(w, "web")->refs[0].to, "store"));
    world_free(w);
}

static void a_missing_optional_dependency_gets_no_warning(void **state)
{
    (void)state;
    struct world *w = world_new(1);
    struct start_dependency debug = {.service = bytes_str("debug")};
    struct service_spec web = world_spec("web", 1, NULL);

    web.depends_on = &debug;
    web.depends_on_n = 1;
    for (int optional = 0; optional < 2; optional++) {
        debug.optional = optional;
        const struct changed *response =
            world_question(w, 0, WIRE_APPLY, &(struct apply){.specs = &web, .specs_n = 1});

        assert_int_equal(!strstr(arena_str(&w->kept, response->text), "warning"), optional);
    }
    world_free(w);
}

static void dangling_reference_resolves_when_its_target_appears(void **state)
{
    (void)state;
    struct world *w = db_and_api(DATA_KIND_CACHE);
    struct service_spec web = world_spec("web", 1, "apis"), cyclic = world_spec("apis", 1, "web");

    world_apply(w, 0, &web, 1);
    (void)accepted(w, "web has apis under `needs:`, which does not exist yet (did you mean api?)");
    world_pass(w, 10 * KITH_SEC);
    assert_int_equal(world_running(w, "web"), 0);
    assert_true(bytes_equal_str(refs(w, "apis")->refs[0].suggestion, "api"));
    world_apply(w, 0, &cyclic, 1);
    assert_true(world_refused(w, "apis needs web needs apis"));
    (void)apply(w, world_spec("apis", 1, NULL));
    world_until(w, world_healthy(w, 1, "web") == 1, 10 * KITH_SEC);
    world_free(w);
}

static void a_name_whose_service_is_gone_is_resolved_again(void **state)
{
    (void)state;
    struct world *w = db_and_api(DATA_KIND_CACHE);
    struct ulid former = world_service(w, 0, "db")->id;

    (void)change(w, CHANGE(RENAME, "db", TO("store")));
    (void)change(w, CHANGE(RM, "store", .force = true));
    assert_int_equal(refs(w, "api")->refs[0].state, REF_STATE_MISSING);
    assert_null(state_get(w->nodes[1].state, TABLE_ID_NAME, bytes_str("db")));
    (void)apply(w, world_spec("db", 1, NULL));
    const struct ref_info *need = refs(w, "api")->refs;

    assert_true(need->state == REF_STATE_RESOLVED && !ulid_equal(&need->id, &former));
    world_free(w);
}

static void rejected_rename_reports_the_reason(void **state)
{
    (void)state;
    struct world *w = db_and_api(DATA_KIND_CACHE);
    struct service_spec guarded = world_spec("guarded", 0, NULL),
                        waiting = world_spec("db", 1, "later");
    struct bytes api = bytes_str("api");

    assert_refused(w, CHANGE(RENAME, "db", TO("api")), "the service api already exists");
    assert_refused(w, CHANGE(RENAME, "db", TO("db")), "already has that name");
    assert_refused(w, CHANGE(RENAME, "db", TO("Big")), "lower case letters");
    assert_refused(w, CHANGE(RENAME, "bd", TO("x")), "there is no service bd");
    (void)apply(w, waiting);
    assert_refused(w, CHANGE(RENAME, "db", TO("later")), "would then refer to itself");
    assert_refused(w, CHANGE(RENAME, "api", TO("later")), "a cycle");
    guarded.mesh = (struct mesh_spec){.kind = MESH_KIND_TCP, .allow = &api, .allow_n = 1};
    (void)apply(w, guarded);
    assert_refused(w, CHANGE(RENAME, "api", TO("shop")), "add shop to that list first");
    assert_refused(w, CHANGE(RENAME, "guarded", TO("shop")), "it has `allow:`");
    (void)change(w, CHANGE(RENAME, "db", TO("store")));
    waiting = world_spec("store", 1, "db");
    world_apply(w, 0, &waiting, 1);
    assert_true(world_refused(w, "it needs itself, by its previous name db"));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rename_keeps_references_and_restarts_nothing),
        cmocka_unit_test(a_former_name_is_free_once_nothing_refers_to_it),
        cmocka_unit_test(data_stay_with_the_service),
        cmocka_unit_test(old_name_used_across_a_partition_still_resolves),
        cmocka_unit_test(a_missing_optional_dependency_gets_no_warning),
        cmocka_unit_test(dangling_reference_resolves_when_its_target_appears),
        cmocka_unit_test(a_name_whose_service_is_gone_is_resolved_again),
        cmocka_unit_test(rejected_rename_reports_the_reason),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
