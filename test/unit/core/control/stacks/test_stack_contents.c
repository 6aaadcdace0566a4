#include "core/control/stacks/stack_contents.h"

#include "core/control/storage/image_catalog.h"
#include "core/control/storage/pushed_tags.h"
#include "core/control/storage/stored_rows.h"

#include "commands/command_helpers.h"

static struct bytes files_of(struct world *w, unsigned release)
{
    return bytes_str(arena_printf(&w->kept, "%064u", release));
}

static struct image_metadata image_of(struct world *w, unsigned release)
{
    struct bytes tag = bytes_str(arena_printf(&w->kept, "pushed:cluster/app:c%03u", release));

    return (struct image_metadata){.reference = tag,
                                   .pushed = tag,
                                   .digest =
                                       bytes_str(arena_printf(&w->kept, "sha256:%064u", release))};
}

static struct bytes reference_of(struct world *w, unsigned release)
{
    struct image_metadata image = image_of(w, release);

    return pushed_tags_pinned_ref(&image, &w->kept);
}

/* Responds to the pending catalog with the images `first` to `last`. Returns whether a reclaim task starts. */
static bool report_inventory(struct world *w, unsigned first, unsigned last, bool disk_pressure)
{
    struct node *n = &w->nodes[0];
    struct image_copies *images = &n->control->storage.images;
    struct image_row *rows = arena_array(&w->kept, last, sizeof(*rows));
    struct turn t = world_begin(n);
    uint64_t task_before = images->prune_task_id;
    struct buf encoded = {0};

    for (unsigned release = first; release <= last; release++)
        rows[release - first].reference = reference_of(w, release);
    image_inventory_encode(&encoded,
                           &(struct image_inventory){rows, last - first + 1, disk_pressure});
    images->catalog_task_id = UINT64_MAX;
    images->catalog_stale = false;
    image_copies_on_result(
        images, &n->control->context, &t,
        &(struct event_data_moved){.number = UINT64_MAX, .result = buf_bytes(&encoded)});
    world_finish(n, &t);
    buf_deinit(&encoded);
    return images->prune_task_id != task_before;
}

static bool push(struct world *w, unsigned release)
{
    struct context *c = &w->nodes[0].control->context;
    struct image_metadata image = image_of(w, release);
    struct turn t = world_begin(&w->nodes[0]);

    image_catalog_collect_tags(c, &t, image.pushed);
    bool fits = pushed_tags_can_put(t.state, image.pushed);

    if (fits)
        pushed_tags_put(c, &t, &image);
    world_finish(&w->nodes[0], &t);
    return fits;
}

static struct ulid deploy(struct world *w, unsigned release, const char *mode)
{
    struct service_spec spec = world_mode("shop-web", 1, mode);
    struct mount_spec files = {.kind = MOUNT_KIND_CONTENT,
                               .target = bytes_str("/conf"),
                               .content = files_of(w, release),
                               .read_only = true};
    struct turn t = world_begin(&w->nodes[0]);

    stored_rows_write(&w->nodes[0].control->context, &t, files.content,
                      &(struct stored_row){.bytes = 1});
    world_finish(&w->nodes[0], &t);
    assert_true(push(w, release));
    (void)report_inventory(w, 1, release, /* disk_pressure= */ false);
    spec.stack = (struct stack_member){.name = bytes_str("shop"), .service = bytes_str("web")};
    spec.container = (struct container_spec){
        .image = image_of(w, release).pushed, .mounts = &files, .mounts_n = 1};
    spec.rollback_ms = 10000;
    struct ulid id = apply(w, spec);

    world_pass(w, KITH_MIN);
    return id;
}

static struct world *with_releases(unsigned count)
{
    struct world *w = world_new(1);

    for (unsigned release = 1; release <= count; release++)
        (void)deploy(w, release, "good");
    return w;
}

/* One letter for each image of the catalog, by release: P for protected, r for reclaimable. */
static const char *print_catalog(struct world *w)
{
    struct turn t = world_begin(&w->nodes[0]);
    struct image_catalog catalog =
        image_catalog_make(&w->nodes[0].control->context, &t, &world_service(w, 0, "shop-web")->id,
                           1, &w->kept)
            .catalog;
    char *text = arena_alloc(&w->kept, catalog.images_n + 1);

    for (uint32_t k = 0; k < catalog.images_n; k++)
        text[k] = catalog.images[k].reclaimable ? 'r' : 'P';
    world_finish(&w->nodes[0], &t);
    return text;
}

static bool has_tag(struct world *w, unsigned release)
{
    struct image_metadata found;

    return pushed_tags_find(w->nodes[0].state, (struct image_owner){.kind = IMAGE_OWNER_CLUSTER},
                            image_of(w, release).pushed, &found, &w->kept);
}

static bool has_files(struct world *w, unsigned release)
{
    return state_get(w->nodes[0].state, TABLE_ID_STORED,
                     stored_row_make_key(&w->nodes[0].id, files_of(w, release), &w->kept)) != NULL;
}

static void test_every_reference_of_a_specification_is_an_item(void **state)
{
    (void)state;
    static const char *const kinds[] = {"image", "files",  "seed", "secret", "login",
                                        "key",   "volume", "data", "network"};
    const struct mount_spec mounts[] = {
        {.kind = MOUNT_KIND_VOLUME, .volume = bytes_str("own"), .seed = bytes_str("1")},
        {.kind = MOUNT_KIND_VOLUME, .volume = bytes_str("shared"), .must_exist = true},
        {.kind = MOUNT_KIND_SLOT, .volume = bytes_str("anonymous")},
        {.kind = MOUNT_KIND_CONTENT, .content = bytes_str("2")},
        {.kind = MOUNT_KIND_SECRET, .secret = bytes_str("bundle.0")},
        {.kind = MOUNT_KIND_SECRET, .secret = bytes_str("token")}};
    const struct service_spec spec = {
        .name = bytes_str("db"),
        .data = DATA_KIND_PERSISTENT,
        .container = {.image = bytes_str("pg"), .mounts = mounts, .mounts_n = 6},
        .mesh.certificate = bytes_str("tls"),
        .network = {.networks = &(struct network_use){.name = bytes_str("lan")}, .networks_n = 1},
        .sealed.key = bytes_str("k"),
        .backup = &(struct backup_spec){.password = bytes_str("restic")}};
    struct world *w = world_new(1);
    struct spec_items list = spec_items_list(&spec, &w->kept);
    struct buf text = {0};

    for (const struct spec_item *item = list.items; item < list.items + list.count; item++)
        buf_printf(&text, "%s%s:" BYTES_FMT " ", item->external ? "*" : "", kinds[item->kind],
                   BYTES_ARG(item->id));
    assert_string_equal(buf_cstr(&text),
                        "*image:pg data:db *secret:tls network:lan key:k *secret:restic "
                        "volume:own seed:1 *volume:shared files:2 *secret:token ");
    assert_true(stack_contents_describe_missing(&w->nodes[0].control->context.catalog,
                                                w->nodes[0].state, &spec, &text));
    assert_has(buf_bytes(&text), "`kith secret set tls`. It also needs the key");
    buf_deinit(&text);
    world_free(w);
}

static void count_images(void *arg, const struct stack_item *use)
{
    *(unsigned *)arg += use->item.kind == SPEC_ITEM_IMAGE;
}

static void test_a_stack_has_only_its_own_items(void **state)
{
    (void)state;
    struct world *w = with_releases(2);
    const struct catalog *c = &w->nodes[0].control->context.catalog;
    struct turn t = world_begin(&w->nodes[0]);
    unsigned own = 0, other = 0;

    stack_contents_walk(c, &t, bytes_str("shop"), count_images, &own);
    stack_contents_walk(c, &t, bytes_str("blog"), count_images, &other);
    assert_true(own == 2 && other == 0);
    world_finish(&w->nodes[0], &t);
    world_free(w);
}

static void test_five_good_versions_and_the_last_bad_one_are_protected(void **state)
{
    (void)state;
    struct world *w = with_releases(6);

    assert_string_equal(print_catalog(w), "rPPPPP");
    (void)deploy(w, 7, "crash");
    (void)deploy(w, 8, "crash");
    (void)deploy(w, 9, "good");
    assert_string_equal(print_catalog(w), "rrPPPPrPP");
    w->now_us += STACK_CONTENTS_UNDO_TIME;
    assert_string_equal(print_catalog(w), "PPPPPP");
    world_free(w);
}

static void test_an_older_host_suspends_the_collection(void **state)
{
    (void)state;
    struct world *w = with_releases(6);

    world_crash(w, 0);
    w->nodes[0].older = FEATURE_LEVEL - FEATURE_RETENTION + 1;
    world_restart(w, 0);
    world_pass(w, KITH_SEC);
    assert_string_equal(print_catalog(w), "PPPPPP");
    world_free(w);
}

static void test_only_superseded_tags_are_collected(void **state)
{
    (void)state;
    struct world *w = with_releases(8);
    unsigned release = 9;

    (void)report_inventory(w, 2, 8, /* disk_pressure= */ false);
    assert_true(push(w, 3) && push(w, release));
    assert_string_equal(print_catalog(w), "rrPPPPPPP");
    assert_true(!has_tag(w, 1) && has_tag(w, 2));
    while (push(w, release + 1))
        release++;
    assert_int_equal(release, PUSHED_TAGS_MAX + 2);
    assert_true(!has_tag(w, 2) && has_tag(w, 3) && has_tag(w, 4) && has_tag(w, 9));
    world_free(w);
}

static void test_disk_pressure_frees_old_images_and_files(void **state)
{
    (void)state;
    struct world *w = with_releases(6);

    world_pass(w, 3 * BLOBS_GC_INTERVAL);
    assert_false(report_inventory(w, 1, 6, /* disk_pressure= */ false));
    assert_true(has_files(w, 1));
    assert_true(report_inventory(w, 1, 6, /* disk_pressure= */ true));
    assert_false(report_inventory(w, 1, 6, /* disk_pressure= */ true));
    world_pass(w, 3 * BLOBS_GC_INTERVAL);
    assert_true(!has_files(w, 1) && has_files(w, 2));
    world_free(w);
}

static void test_a_rollback_or_undo_without_the_image_changes_nothing(void **state)
{
    (void)state;
    struct world *w = with_releases(1);
    struct ulid second = deploy(w, 2, "good");

    (void)report_inventory(w, 2, 2, /* disk_pressure= */ false);
    assert_refused(w, CHANGE(ROLLBACK, "shop-web", .cascade = false), "with `kith images push`");
    assert_refused(w, CHANGE(UNDO, "", .command = second), "needs the image app:c001@");
    struct ulid last = version_of(w, "shop-web");

    assert_true(ulid_equal(&last, &second));
    (void)report_inventory(w, 1, 2, /* disk_pressure= */ false);
    /* A batch first tries its steps on a copy of the state. */
    struct batch_step step = {.change = CHANGE(ROLLBACK, "shop-web", .cascade = false)};

    ask(w, 0, WIRE_SUBMIT_BATCH, &(struct submit_batch){.steps = &step, .steps_n = 1});
    struct ulid batch = accepted(w, "is accepted");

    world_until(w, state_of(w, 0, batch) == COMMAND_STATE_DONE, KITH_MIN);
    world_free(w);
}

static void a_prune_reaches_a_host_whose_image_has_no_row_yet(void **state)
{
    (void)state;
    struct world *w = world_new(1);

    assert_true(push(w, 1));
    world_pass(w, KITH_MIN);
    assert_non_null(world_question(w, 0, WIRE_PRUNE_IMAGES, &(struct prune_images){0}));
    assert_true(report_inventory(w, 1, 1, /* disk_pressure= */ false));
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_prune_reaches_a_host_whose_image_has_no_row_yet),
        cmocka_unit_test(test_every_reference_of_a_specification_is_an_item),
        cmocka_unit_test(test_a_stack_has_only_its_own_items),
        cmocka_unit_test(test_five_good_versions_and_the_last_bad_one_are_protected),
        cmocka_unit_test(test_an_older_host_suspends_the_collection),
        cmocka_unit_test(test_only_superseded_tags_are_collected),
        cmocka_unit_test(test_disk_pressure_frees_old_images_and_files),
        cmocka_unit_test(test_a_rollback_or_undo_without_the_image_changes_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
