/* Uploads of files and images that are invalid, or that meet a full or stalled disk. */
#include "core/control/storage/blobs.h"
#include "core/control/storage/pushed_tags.h"
#include "core/control/storage/stored_rows.h"
#include "core/wire/gen/push.h"
#include "core/wire/stream_names.h"

#include "commands/command_helpers.h"

#define DIGEST bytes_str("0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef")
#define IMAGE  bytes_str("pushed:cluster/app:1")

static unsigned disk_tasks;

static bool count_disk_task(struct node *n, const struct effect *e)
{
    (void)n;
    bool is_disk_task = e->kind == EFFECT_MOVE_DATA || e->kind == EFFECT_IMAGES;

    disk_tasks += is_disk_task;
    return is_disk_task; /* the disk never finishes */
}

static int set_up(void **state)
{
    struct world *w = *state = world_new(2);

    world_pass(w, KITH_SEC);
    w->on_effect = count_disk_task;
    return 0;
}

static int tear_down(void **state)
{
    world_free(*state);
    return 0;
}

static void assert_not_written(struct world *w, enum wire_kind kind, const void *request,
                               const char *why)
{
    disk_tasks = 0;
    ask(w, 0, kind, request);
    assert_true(world_refused(w, why));
    assert_int_equal(disk_tasks, 0);
}

static void a_part_must_lie_within_its_stated_size(void **state)
{
    const struct put_blob parts[] = {
        {.digest = bytes_str("../../etc"), .size = 4, .data = bytes_str("data")},
        {.digest = DIGEST, .size = 3, .data = bytes_str("data")},
        {.digest = DIGEST, .size = 8, .offset = 5, .data = bytes_str("data")},
        {.digest = DIGEST, .size = 8, .offset = UINT64_MAX, .data = bytes_str("data")},
    };

    for (const struct put_blob *p = parts; p < parts + sizeof(parts) / sizeof(*parts); p++) {
        assert_not_written(*state, WIRE_PUT_BLOB, p, "within the stated size");
        assert_not_written(*state, WIRE_PUT_LAYER,
                           &(struct put_layer){IMAGE, p->digest, p->size, p->offset, p->data},
                           "within the stated size");
    }
    assert_not_written(
        *state, WIRE_PUT_BLOB,
        &(struct put_blob){.digest = DIGEST, .size = BLOBS_SIZE_MAX + 1, .data = bytes_str("data")},
        "an upload has at most");
}

/* Otherwise a push could replace what other services pull from a registry. */
static void a_push_cannot_name_an_image_of_a_registry(void **state)
{
    struct bytes image = bytes_str("docker.io/library/postgres:16");

    assert_not_written(*state, WIRE_PUSH_IMAGE,
                       &(struct push_image){.reference = image, .config = bytes_str("{}")},
                       "pushed:OWNER/NAME:TAG");
    assert_not_written(*state, WIRE_PUT_LAYER,
                       &(struct put_layer){image, DIGEST, 4, 0, bytes_str("data")},
                       "pushed:OWNER/NAME:TAG");
    assert_not_written(*state, WIRE_UNTAG_IMAGE, &(struct untag_image){image},
                       "pushed:OWNER/NAME:TAG");
}

static void uploads_do_not_pile_up_before_a_stalled_disk(void **state)
{
    struct world *w = *state;
    struct put_blob blob = {.digest = DIGEST, .size = 8, .data = bytes_str("data")};
    struct put_layer layer = {IMAGE, DIGEST, 8, 0, bytes_str("data")};

    for (unsigned k = 0; k < 1000; k++) {
        ask(w, 0, WIRE_PUT_BLOB, &blob);
        ask(w, 0, WIRE_PUT_LAYER, &layer);
    }
    assert_not_written(w, WIRE_PUT_BLOB, &blob, "too many uploads");
    assert_not_written(w, WIRE_PUT_LAYER, &layer, "too many images");
}

static void the_limit_of_tags_refuses_only_new_ones(void **state)
{
    struct world *w = *state;
    struct push_image push = {.reference = IMAGE, .config = bytes_str("{}")};
    struct turn t = world_begin(w->nodes);
    struct image_metadata image = {
        .digest = bytes_str(arena_printf(&w->kept, "sha256:" BYTES_FMT, BYTES_ARG(DIGEST)))};

    for (unsigned k = 0; k < PUSHED_TAGS_MAX; k++) {
        image.reference = image.pushed =
            bytes_str(arena_printf(&w->kept, "pushed:cluster/app%u:1", k));
        pushed_tags_put(&w->nodes->control->context, &t, &image);
    }
    world_finish(w->nodes, &t);
    assert_not_written(w, WIRE_PUSH_IMAGE, &push, "at most 256 pushed tags");
    push.reference = image.pushed;
    ask(w, 0, WIRE_PUSH_IMAGE, &push);
    assert_int_equal(w->reply_kind, 0);
    assert_int_not_equal(disk_tasks, 0);
}

static void uploads_wait_for_the_upgrade_of_every_host(void **state)
{
    struct world *w = *state;

    world_downgrade(w, 1, FEATURE_STORAGE - 1);
    assert_not_written(w, WIRE_PUT_BLOB,
                       &(struct put_blob){.digest = DIGEST, .size = 4, .data = bytes_str("data")},
                       "upgrade them first");
    assert_not_written(w, WIRE_PUT_LAYER,
                       &(struct put_layer){IMAGE, DIGEST, 4, 0, bytes_str("data")},
                       "upgrade them first");
}

static void a_failed_fetch_of_files_is_repeated_after_a_pause(void **state)
{
    struct world *w = *state;
    struct service_spec spec = world_spec("web", 0, NULL);
    struct mount_spec files = {.kind = MOUNT_KIND_CONTENT,
                               .target = bytes_str("/conf"),
                               .content = DIGEST,
                               .read_only = true};
    struct turn t = world_begin(w->nodes);

    w->on_effect = NULL;
    w->no_room = true;
    stored_rows_write(&w->nodes->control->context, &t, DIGEST, &(struct stored_row){.bytes = 1});
    world_finish(w->nodes, &t);
    spec.every_host = true;
    spec.container =
        (struct container_spec){.image = bytes_str("app"), .mounts = &files, .mounts_n = 1};
    apply(w, spec);
    world_pass(w, 10 * BLOBS_RETRY_DELAY);
    assert_int_equal(world_running_on(w, 1, "web"), 0);
    assert_in_range(times_logged(w, "bring " BLOBS_SERVICE), 2, 11);
    w->no_room = false;
    world_until(w, world_running(w, "web") == 2, 2 * BLOBS_RETRY_DELAY);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_part_must_lie_within_its_stated_size),
        STORY(a_push_cannot_name_an_image_of_a_registry),
        STORY(uploads_do_not_pile_up_before_a_stalled_disk),
        STORY(the_limit_of_tags_refuses_only_new_ones),
        STORY(uploads_wait_for_the_upgrade_of_every_host),
        STORY(a_failed_fetch_of_files_is_repeated_after_a_pause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
