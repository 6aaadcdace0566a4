#include "core/control/storage/image_catalog.h"
#include "world.h"

#include "test.h"

static const char *digest_of(struct world *w, int number)
{
    return arena_printf(&w->kept, "sha256:%064d", number);
}

static struct bytes pinned(struct world *w, const char *image, int number)
{
    return bytes_str(arena_printf(&w->kept, "%s@%s", image, digest_of(w, number)));
}

/* `number` 0: without a digest. */
static void apply(struct world *w, const char *image, int number)
{
    struct service_spec spec = world_spec("web", 1, NULL);

    spec.container = (struct container_spec){
        .image = bytes_str(image), .digest = bytes_str(number ? digest_of(w, number) : "")};
    spec.env_n = spec.ports_n = 0;
    spec.argv_n = 1;
    spec.check = (struct check_spec){.kind = CHECK_KIND_NONE};
    world_apply(w, 0, &spec, 1);
    assert_true(world_done(w));
    world_pass(w, 30 * KITH_SEC);
}

static void hold(struct world *w, unsigned node, struct bytes reference)
{
    struct turn t = world_begin(&w->nodes[node]);

    image_rows_write(&w->nodes[node].control->context, &t,
                     &(struct image_inventory){
                         .images = &(struct image_row){.reference = reference}, .images_n = 1});
    world_finish(&w->nodes[node], &t);
    world_pass(w, KITH_SEC);
}

static struct image_usage_list catalog_of_first(struct world *w)
{
    struct ulid id = world_service(w, 0, "web")->id;
    struct turn t = world_begin(&w->nodes[0]);
    struct image_usage_list ret =
        image_catalog_make(&w->nodes[0].control->context, &t, &id, 1, &w->kept);

    world_finish(&w->nodes[0], &t);
    return ret;
}

static void test_a_stopped_service_names_its_image_and_those_of_its_rollbacks(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    for (int number = 1; number <= 6; number++)
        apply(w, "app:1", number);
    world_change(w, 0, COMMAND_KIND_STOP, "web", 0, /* cascade= */ false);
    world_pass(w, 30 * KITH_SEC);
    struct image_usage_list named = catalog_of_first(w);

    assert_int_equal(named.catalog.images_n, STACK_CONTENTS_GOOD_VERSIONS);
    assert_true(bytes_equal(named.items[0].reference, pinned(w, "app:1", 2)));
    assert_true(bytes_equal(named.items[4].reference, pinned(w, "app:1", 6)));
    assert_true(!named.items[0].is_current && named.items[4].is_current);
    world_free(w);
}

static void test_only_live_hosts_with_the_same_reference_are_asked(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    apply(w, "app:1", 1);
    hold(w, 1, pinned(w, "other:1", 1));
    hold(w, 2, pinned(w, "app:1", 1));
    struct image_entry entry = catalog_of_first(w).catalog.images[0];

    assert_int_equal(entry.hosts_n, 1);
    assert_true(ulid_equal(&entry.hosts[0].node, &w->nodes[2].id));
    world_kill(w, 2);
    world_pass(w, KITH_SEC);
    assert_int_equal(catalog_of_first(w).catalog.images[0].hosts_n, 0);
    world_free(w);
}

static void test_for_a_layout_the_holders_come_before_all_other_hosts(void **state)
{
    (void)state;
    struct world *w = world_new(3);

    apply(w, "oci:/a:b", 1);
    hold(w, 2, pinned(w, "oci:/a:b", 1));
    struct image_entry entry = catalog_of_first(w).catalog.images[0];

    assert_int_equal(entry.hosts_n, 2);
    assert_true(ulid_equal(&entry.hosts[0].node, &w->nodes[2].id));
    assert_true(ulid_equal(&entry.hosts[1].node, &w->nodes[1].id));
    world_free(w);
}

static void test_the_same_tag_without_a_digest_is_no_new_version(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    apply(w, "app:1", 1);
    struct ulid version = world_service(w, 0, "web")->row.spec;

    apply(w, "app:1", 0);
    assert_true(ulid_equal(&version, &world_service(w, 0, "web")->row.spec));
    apply(w, "app:2", 0);
    assert_true(bytes_equal_str(catalog_of_first(w).items[1].reference, "app:2"));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_stopped_service_names_its_image_and_those_of_its_rollbacks),
        cmocka_unit_test(test_only_live_hosts_with_the_same_reference_are_asked),
        cmocka_unit_test(test_for_a_layout_the_holders_come_before_all_other_hosts),
        cmocka_unit_test(test_the_same_tag_without_a_digest_is_no_new_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
