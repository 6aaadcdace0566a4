/* The table of the manual is generated here, and test/cluster/data/long_data_kinds.py runs each of its cells. */
#include "core/control/catalog/service_data.h"

#include "../commands/command_helpers.h"
#include "backup_model.h"
#include "copy_cluster.h"
#include "core/wire/mount_traits.h"
#include "golden.h"
#include "lib/os/file.h"

#define PAGE "docs/reference/data.md"

static const struct sample {
    const char *name, *compose;
    enum mount_kind mount;
    const char *source;
} samples[DATA_ITEM_KINDS] = {
    [DATA_ITEM_VOLUME] = {"named volume", "`rows:/d`, `./rows:/d`", MOUNT_KIND_VOLUME, "shop_rows"},
    [DATA_ITEM_EXTERNAL_VOLUME] = {"external volume", "`external: true`, or a fixed `name`",
                                   MOUNT_KIND_VOLUME, "shopping"},
    [DATA_ITEM_READ_ONLY_VOLUME] = {"read-only volume", "`rows:/d:ro`", MOUNT_KIND_VOLUME,
                                    "shop_rows"},
    [DATA_ITEM_DIRECTORY] = {"anonymous volume", "`/d`, or the image's `VOLUME`", MOUNT_KIND_SLOT,
                             "d"},
    [DATA_ITEM_REPLICA_DIRECTORY] = {"data of replicas", "the same, with several replicas",
                                     MOUNT_KIND_SLOT, "d"},
    [DATA_ITEM_CACHE] = {"cache", "the same, with `data: cache`", MOUNT_KIND_SLOT, "d"},
    [DATA_ITEM_FILE] = {"shipped file", "`./app.conf:/app.conf`", MOUNT_KIND_CONTENT, "/d"},
    [DATA_ITEM_HOST_PATH] = {"host path", "`/srv/media:/d`", MOUNT_KIND_HOST, "/srv/media"},
    [DATA_ITEM_SYSTEM_PATH] = {"system path", "`/run/app:/d`, `/var/log:/d`", MOUNT_KIND_HOST,
                               "/run/app"},
    [DATA_ITEM_FILE_SYSTEM] = {"file system", "`driver_opts`, as for NFS", MOUNT_KIND_DEVICE,
                               ":/export"},
};

static struct arena mem;

static int free_memory(void **state)
{
    (void)state;
    arena_deinit(&mem);
    return 0;
}

/* The second mount is a named volume, which counts once mounts_n is raised. */
static struct service_spec make_service(enum data_item_kind kind, const char *source)
{
    struct mount_spec *m = arena_array(&mem, 2, sizeof(*m));

    m[0] = (struct mount_spec){.kind = samples[kind].mount,
                               .target = bytes_str("/d"),
                               .read_only = kind == DATA_ITEM_READ_ONLY_VOLUME};
    m[1] = (struct mount_spec){.target = bytes_str("/own"), .volume = bytes_str("shop_own")};
    if (kind == DATA_ITEM_FILE)
        m->subpath = bytes_str(BLOB_SINGLE_FILE);
    else
        *(DATA_UNMANAGED >> kind & 1 ? &m->host : &m->volume) = bytes_str(source);
    if (kind == DATA_ITEM_FILE_SYSTEM)
        m->type = bytes_str("nfs");
    return (struct service_spec){
        .name = bytes_str("shop-db"),
        .stack.name = bytes_str("shop"),
        .count = kind == DATA_ITEM_REPLICA_DIRECTORY ? 2 : 1,
        .data = kind == DATA_ITEM_CACHE || !mount_implies_state(m) ? DATA_KIND_CACHE
                                                                   : DATA_KIND_PERSISTENT,
        .container = {.image = bytes_str("image"), .mounts = m, .mounts_n = 1}};
}

static enum data_coverage find_coverage(enum data_item_kind kind, enum data_operation operation)
{
    enum data_coverage coverage = DATA_INCLUDED;

    while (!(service_data_kinds(operation, coverage) >> kind & 1))
        coverage++;
    return coverage;
}

static void assert_only_item(const struct service_spec *spec, enum data_item_kind kind,
                             const char *source)
{
    struct data_item item = {0};

    assert_true(service_data_next(spec, DATA_ALL, &item));
    assert_int_equal(item.kind, kind);
    assert_string_equal(arena_str(&mem, item.source), source);
    assert_false(service_data_next(spec, DATA_ALL, &item));
}

static void test_each_kind_is_recognized(void **state)
{
    (void)state;
    for (enum data_item_kind kind = 0; kind < DATA_ITEM_KINDS; kind++) {
        struct service_spec spec = make_service(kind, samples[kind].source);

        assert_only_item(&spec, kind, samples[kind].source);
    }
    assert_only_item(&(struct service_spec){.data = DATA_KIND_PERSISTENT}, DATA_ITEM_DIRECTORY,
                     "${data}");
    assert_false(service_data_has(&(struct service_spec){0}, DATA_ALL));
    assert_false(service_data_has(NULL, DATA_ALL));
}

static void test_the_key_volumes_counts_as_mounts(void **state)
{
    (void)state;
    struct volume_spec volume = {.target = bytes_str("/d")};
    struct service_spec spec = {
        .data = DATA_KIND_PERSISTENT,
        .container = {.image = bytes_str("image"), .volumes = &volume, .volumes_n = 1}};

    assert_only_item(&spec, DATA_ITEM_DIRECTORY, "/d");
    volume.host = bytes_str("/srv/media");
    assert_only_item(&spec, DATA_ITEM_HOST_PATH, "/srv/media");
    assert_true(bytes_equal(service_data_find_pinning_path(&spec), volume.host));
    volume.read_only = true;
    assert_false(service_data_has(&spec, DATA_ALL));
}

static void test_a_file_is_part_of_a_persistent_directory(void **state)
{
    (void)state;
    struct service_spec spec = make_service(DATA_ITEM_FILE, "");

    spec.data = DATA_KIND_PERSISTENT;
    assert_true(service_data_has(&spec, DATA_SET(FILE)));
    spec.container.volumes = &(struct volume_spec){.target = bytes_str("/rows")};
    spec.container.volumes_n = 1;
    assert_false(service_data_has(&spec, DATA_ALL & ~DATA_SET(DIRECTORY)));
}

static void test_the_time_zone_blocks_no_drain_and_no_rollback(void **state)
{
    (void)state;
    struct service_spec spec = make_service(DATA_ITEM_HOST_PATH, "/etc/localtime");

    assert_false(service_data_outlives_version(&spec));
    assert_false(containers_write_same_data(&spec.container, &spec.container));
    spec.data = DATA_KIND_PERSISTENT;
    assert_int_equal(service_data_find_pinning_path(&spec).len, 0);
}

static bool may_clone(enum data_item_kind kind, const char *source)
{
    const struct service_spec original = make_service(kind, samples[kind].source),
                              *list = &original;
    struct service_spec clone = make_service(kind, source);

    return !service_data_refuse_clone(&clone, &list, 1, &mem);
}

static void test_a_clone_may_not_write_to_its_source(void **state)
{
    (void)state;
    assert_false(may_clone(DATA_ITEM_HOST_PATH, "/srv/media"));
    assert_false(may_clone(DATA_ITEM_HOST_PATH, "/srv/media/staging"));
    assert_false(may_clone(DATA_ITEM_HOST_PATH, "/srv"));
    assert_false(may_clone(DATA_ITEM_FILE_SYSTEM, ":/export"));
    assert_false(may_clone(DATA_ITEM_EXTERNAL_VOLUME, "other"));
    assert_true(may_clone(DATA_ITEM_HOST_PATH, "/srv/media-staging"));
    assert_true(may_clone(DATA_ITEM_FILE_SYSTEM, ":/staging"));
}

static void check_apply(enum data_item_kind kind, enum data_operation operation)
{
    struct world *w = cluster_new(3);
    struct service_spec sample = make_service(kind, samples[kind].source);
    struct service_spec spec =
        cluster_spec(w, "db", "a", operation == DATA_OPERATION_STANDBY_COPY, /* manual= */ false);
    struct copies_spec snapshots = {.snapshots = 1};
    enum data_coverage coverage = find_coverage(kind, operation);

    spec.container = sample.container;
    spec.container.mounts_n++;
    spec.count = sample.count;
    spec.data = sample.data;
    if (operation == DATA_OPERATION_SNAPSHOT)
        spec.copies = &snapshots;
    if (operation == DATA_OPERATION_BACKUP)
        backup_model_enable(w, &spec, KITH_MIN);
    world_apply(w, 0, &spec, 1);
    if (coverage == DATA_REFUSED) {
        assert_true(world_refused(w, spec.copies->count ? "copies" : "snapshots"));
    } else {
        const struct changed *response = answer_of(w, WIRE_CHANGED);

        assert_int_equal(strstr(arena_str(&mem, response->text), "; warning: db: ") != NULL,
                         coverage == DATA_OMITTED);
    }
    cluster_free(w);
}

static void test_a_service_file_is_refused_or_warned_by_the_table(void **state)
{
    (void)state;
    for (enum data_item_kind kind = 0; kind < DATA_ITEM_KINDS; kind++) {
        if (kind == DATA_ITEM_FILE) /* simulated hosts have no uploads */
            continue;
        for (enum data_operation op = 0; op <= DATA_OPERATION_STANDBY_COPY; op++)
            check_apply(kind, op);
    }
}

static void print_table(struct buf *out)
{
    static const char *const operations[DATA_OPERATIONS] = {
        "backup", "snapshot", "standby copy", "move", "clone", "standby cluster"};
    static const char *const entries[] = {"yes", "not needed", "omitted", "refused"};

    buf_str(out, "| kind | in a Compose file |");
    for (enum data_operation op = 0; op < DATA_OPERATIONS; op++)
        buf_printf(out, " %s |", operations[op]);
    buf_str(out, "\n|");
    for (unsigned k = 0; k < 2 + DATA_OPERATIONS; k++)
        buf_str(out, " --- |");
    for (enum data_item_kind kind = 0; kind < DATA_ITEM_KINDS; kind++) {
        buf_printf(out, "\n| %s | %s |", samples[kind].name, samples[kind].compose);
        for (enum data_operation op = 0; op < DATA_OPERATIONS; op++)
            buf_printf(out, " %s |", entries[find_coverage(kind, op)]);
    }
}

static void test_the_manual_has_the_table(void **state)
{
    (void)state;
    struct buf page = {0}, out = {0};

    assert_int_equal(file_read(&page, KITH_SOURCE_ROOT "/" PAGE, 1 << 16), 0);
    const char *text = buf_cstr(&page), *table = strstr(text, "| kind |");

    assert_non_null(table);
    buf_append(&out, text, (size_t)(table - text));
    print_table(&out);
    buf_str(&out, strstr(table, "\n\n"));
    assert_golden(PAGE, &out);
    buf_deinit(&out);
    buf_deinit(&page);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_kind_is_recognized),
        cmocka_unit_test(test_the_key_volumes_counts_as_mounts),
        cmocka_unit_test(test_a_file_is_part_of_a_persistent_directory),
        cmocka_unit_test(test_the_time_zone_blocks_no_drain_and_no_rollback),
        cmocka_unit_test(test_a_clone_may_not_write_to_its_source),
        cmocka_unit_test(test_a_service_file_is_refused_or_warned_by_the_table),
        cmocka_unit_test(test_the_manual_has_the_table),
    };

    return cmocka_run_group_tests(tests, NULL, free_memory);
}
