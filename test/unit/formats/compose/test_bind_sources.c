#include "core/wire/mount_traits.h"
#include "formats/compose/translate.h"
#include "loading.h"

#include <stdio.h>

#define DEPLOYS_MAX 8
#define DB          "db: {image: a, volumes: [./data/db:/db]}"

/* A stack through several deploys. */
struct history {
    struct loading projects[DEPLOYS_MAX];
    uint32_t deploys_n;
    struct compose_file_info file; /* of every local file */
    struct stack_service services[4];
    struct bytes volumes[32];
    struct stack_info stack;
    struct translated last;
};

static struct history h;

static int reset_history(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < h.deploys_n; i++)
        loading_end(&h.projects[i]);
    h = (struct history){.file.mode = 0644,
                         .stack = {.services = h.services, .volumes = h.volumes}};
    return 0;
}

static bool describe_file(void *arg, const char *path, struct compose_file_info *ret)
{
    (void)arg, (void)path;
    *ret = h.file;
    return true;
}

static void deploy(const char *text)
{
    struct loading *l = &h.projects[h.deploys_n++];
    struct translate_options options = {
        .mounts = {.stack = &h.stack, .specs = h.last.specs, .specs_n = h.last.count}};

    assert_true(loading_begin(l, text));
    l->project.files.describe = describe_file;
    if (!compose_translate(&h.last, &l->c, &l->project, &options))
        fail_msg("%s", buf_cstr(&l->c.errors));
    h.stack.services_n = h.last.count;
    for (uint32_t i = 0; i < h.last.count; i++) {
        const struct container_spec *container = &h.last.specs[i].container;

        h.services[i] = (struct stack_service){.volumes = h.volumes + h.stack.volumes_n};
        for (uint32_t k = 0; k < container->mounts_n; k++) {
            if (container->mounts[k].kind != MOUNT_KIND_VOLUME)
                continue;
            h.volumes[h.stack.volumes_n++] = container->mounts[k].volume;
            h.services[i].volumes_n++;
        }
    }
}

static struct mount_spec mount_at(uint32_t service, const char *target)
{
    const struct mount_spec *m = mount_find(&h.last.specs[service], bytes_str(target));

    assert_non_null(m);
    return m ? *m : (struct mount_spec){0};
}

static void assert_volume(struct mount_spec m, const char *volume, const char *subpath)
{
    assert_string_equal(arena_str(&h.projects[0].mem, m.volume), volume);
    assert_string_equal(arena_str(&h.projects[0].mem, m.subpath), subpath);
}

static void a_new_parent_mount_contains_the_existing_volume(void **state)
{
    (void)state;
    deploy("services: {" DB "}");
    for (int i = 0; i < 2; i++) {
        deploy("services: {" DB ", files: {image: a, volumes: [./data:/all]}}");
        assert_volume(mount_at(0, "/db"), "app_dir.data.db", "");
        assert_volume(mount_at(1, "/all"), "app_dir.data", "");
        assert_volume(mount_at(1, "/all/db"), "app_dir.data.db", "");
    }
    deploy("services: {db: {image: a, volumes: [./data:/data]}}");
    assert_volume(mount_at(0, "/data/db"), "app_dir.data.db", "");
}

static void a_subpath_outlives_the_mount_of_its_parent(void **state)
{
    (void)state;
    deploy("services: {" DB ", files: {image: a, volumes: [./data:/all, ./data/b.conf:/b]}}");
    deploy("services: {" DB ", files: {image: a, volumes: [./data/b.conf:/b]}}");
    assert_volume(mount_at(0, "/db"), "app_dir.data", "db");
    assert_volume(mount_at(1, "/b"), "app_dir.data", "b.conf");
    h.last.count = h.stack.services_n = 0; /* kith down */
    deploy("services: {" DB "}");
    assert_volume(mount_at(0, "/db"), "app_dir.data", "db");
    deploy("services: {files: {image: a, volumes: ['./data:/all:ro']}}");
    assert_int_equal(mount_at(0, "/all").kind, MOUNT_KIND_CONTENT);
}

static void a_read_only_parent_shows_live_data_unless_it_is_deployed_without(void **state)
{
    const char *text = "services: {" DB ", backup: {image: a, volumes: ['./data:/all:ro']}}";

    (void)state;
    deploy(text);
    assert_volume(mount_at(1, "/all/db"), "app_dir.data.db", "");
    assert_true(mount_at(1, "/all/db").read_only);
    h.last.specs[1].container.mounts_n = 1; /* as version 0.3.0 deployed it */
    deploy(text);
    assert_int_equal(h.last.specs[1].container.mounts_n, 1);
}

static void a_file_keeps_its_kind_of_mount(void **state)
{
    for (int is_database = 0; is_database < 2; is_database++) {
        reset_history(state);
        h.file.is_database = is_database;
        for (int i = 0; i < 2; i++) {
            deploy("services: {a: {image: a, volumes: [./a.conf:/a], x-kith: {}}}");
            assert_int_equal(mount_at(0, "/a").kind,
                             is_database ? MOUNT_KIND_VOLUME : MOUNT_KIND_CONTENT);
            assert_int_equal(h.last.specs->data, DATA_KIND_CACHE);
            assert_false(h.last.specs->disposable_files);
            h.file.is_database = !is_database;
        }
    }
    reset_history(state);
    deploy("services: {a: {image: a, volumes: [./a.conf:/a], x-kith: {data: cache}}}");
    assert_true(h.last.specs->disposable_files);
}

static void only_a_new_secret_gets_the_mode_of_its_file(void **state)
{
    (void)state;
    deploy("{services: {a: {image: a, secrets: [s]}}, secrets: {s: {file: a.conf}}}");
    h.file = (struct compose_file_info){.uid = 7, .mode = 0600};
    deploy(
        "{services: {a: {image: a, secrets: [s]}, b: {image: a, secrets: [s]}}, secrets: {s: {file: a.conf}}}");
    assert_int_equal(mount_at(0, "/run/secrets/s").mode, 0);
    assert_int_equal(mount_at(1, "/run/secrets/s").mode, 0600);
    assert_int_equal(mount_at(1, "/run/secrets/s").uid, 7);
}

static void a_shared_tmpfs_is_a_volume(void **state)
{
    (void)state;
    deploy(
        "services: {a: {image: a, volumes: [both:/b, own:/o]}, b: {image: a, volumes: [both:/b]}}\n"
        "volumes: {both: &tmpfs {driver_opts: {type: tmpfs, device: tmpfs}}, own: *tmpfs}");
    assert_volume(mount_at(1, "/b"), "app_both..tmpfs", "");
    assert_int_equal(mount_at(0, "/o").kind, MOUNT_KIND_TMPFS);
}

static bool has_note(const char *text)
{
    const struct tree *note;

    TREE_EACH (note, h.last.notes) {
        if (strstr(note->key, text))
            return true;
    }
    return false;
}

/* The names of these volumes end in a hash of the path, and the Compose file no longer has the path. */
static void a_new_parent_mount_finds_volumes_with_any_name(void **state)
{
    static const struct {
        const char *inner, *outer, *target;
    } cases[] = {{"data/my.db", "data", "/all/my.db"},
                 {"data/a.b/my files/.c", "data", "/all/a.b/my files/.c"},
                 {"v1.2/db", "v1.2", "/all/db"},
                 {"données/db/1", "données", "/all/db/1"},
                 {"data/a.conf", "data", "/all/a.conf"}};

    for (size_t k = 0; k < sizeof(cases) / sizeof(*cases); k++) {
        char text[200];

        reset_history(state);
        h.file.is_database = true;
        snprintf(text, sizeof(text), "services: {a: {image: a, volumes: ['./%s:/d']}}",
                 cases[k].inner);
        deploy(text);
        struct mount_spec first = mount_at(0, "/d");

        for (int i = 0; i < 2; i++) {
            snprintf(text, sizeof(text), "services: {a: {image: a, volumes: ['./%s:/all']}}",
                     cases[k].outer);
            deploy(text);
            assert_true(bytes_equal(mount_at(0, cases[k].target).volume, first.volume));
            assert_true(bytes_equal(mount_at(0, cases[k].target).subpath, first.subpath));
        }
        snprintf(text, sizeof(text), "services: {a: {image: a, volumes: ['./%s:/d']}}",
                 cases[k].inner);
        deploy(text);
        assert_true(bytes_equal(mount_at(0, "/d").volume, first.volume));
    }
}

static void a_volume_whose_path_is_unknown_is_reported(void **state)
{
    (void)state;
    deploy("services: {a: {image: a, volumes: [./data/é:/d, ./data.2:/elsewhere]}}");
    deploy(
        "services: {a: {image: a, volumes: [./data/é:/d]}, b: {image: a, volumes: [./data:/all]}}");
    assert_false(has_note("does NOT show"));
    deploy("services: {a: {image: a, volumes: [./data:/all]}}");
    assert_true(has_note("does NOT show the live data of the volume app_dir.data....."));
}

static void only_a_new_volume_starts_empty(void **state)
{
    (void)state;
    deploy("services: {a: {image: a, volumes: [./absent:/data]}}");
    assert_true(has_note("starts empty"));
    deploy("services: {a: {image: a, volumes: [./absent:/data]}}");
    assert_false(has_note("starts empty"));
}

static void the_time_zone_is_not_data(void **state)
{
    (void)state;
    deploy("services: {a: {image: a, volumes: [/etc/localtime:/etc/localtime], x-kith: {}}}");
    assert_int_equal(h.last.specs->data, DATA_KIND_CACHE);
}

static void a_chosen_host_lasts_as_long_as_the_host_path(void **state)
{
    (void)state;
    deploy("services: {a: {image: a, volumes: [/srv/a:/a]}}");
    assert_true(compose_pin_to_host(h.last.specs, bytes_str("h2"), &h.projects[0].mem));
    deploy("services: {a: {image: a, volumes: [/srv/a:/a]}}");
    assert_int_equal(h.last.specs->require_n, 1);
    deploy("services: {a: {image: a}}");
    assert_int_equal(h.last.specs->require_n, 0);
}

#define HISTORY_TEST(test) cmocka_unit_test_setup_teardown(test, reset_history, reset_history)

int main(void)
{
    const struct CMUnitTest tests[] = {
        HISTORY_TEST(a_new_parent_mount_contains_the_existing_volume),
        HISTORY_TEST(a_subpath_outlives_the_mount_of_its_parent),
        HISTORY_TEST(a_read_only_parent_shows_live_data_unless_it_is_deployed_without),
        HISTORY_TEST(a_file_keeps_its_kind_of_mount),
        HISTORY_TEST(only_a_new_secret_gets_the_mode_of_its_file),
        HISTORY_TEST(a_shared_tmpfs_is_a_volume),
        HISTORY_TEST(a_new_parent_mount_finds_volumes_with_any_name),
        HISTORY_TEST(a_volume_whose_path_is_unknown_is_reported),
        HISTORY_TEST(only_a_new_volume_starts_empty),
        HISTORY_TEST(the_time_zone_is_not_data),
        HISTORY_TEST(a_chosen_host_lasts_as_long_as_the_host_path),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
