/* What a server may do with the data that it finds, and that a switch of directories survives every interruption. */
#include "workload/runner/postgres_data.h"

#include "lib/base/name_syntax.h"
#include "lib/base/postgres_names.h"
#include "lib/os/file.h"
#include "workload/runner/postgres_switch.h"
#include "workload/runner/tool.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "test.h"

#define OLD_MOUNT "/var/lib/postgresql/data"
#define NEW_MOUNT "/var/lib/postgresql"
#define PGDATA_18 NEW_MOUNT "/18/docker"

static struct arena mem;
static char directory[32];
static int renames_left = -1; /* until all of them fail, as after a crash; -1: none does */

typeof(renameat) __real_renameat, __wrap_renameat;

int __wrap_renameat(int from, const char *old, int to, const char *new)
{
    errno = EIO;
    if (renames_left == 0)
        return -1;
    renames_left -= renames_left > 0;
    return __real_renameat(from, old, to, new);
}

static const char *path_of(const char *path)
{
    return arena_printf(&mem, "%s/%s", directory, path);
}

static void put_file(const char *dir, const char *name, const char *text)
{
    assert_int_equal(file_make_directory(path_of(dir), 0700), 0);
    assert_int_equal(rundir_write(path_of(dir), name, bytes_str(text), /* sync= */ false), 0);
}

static void put_cluster(const char *dir, const char *major)
{
    put_file(dir, "PG_VERSION", arena_printf(&mem, "%s\n", major));
    put_file(dir, "postgresql.conf", major);
    put_file(arena_printf(&mem, "%s/base", dir), "table", major);
    put_file(arena_printf(&mem, "%s/pg_wal/archive_status", dir), "segment.done", major);
}

static void expect_cluster(const char *dir, const char *major)
{
    static const char *const files[] = {"postgresql.conf", "base/table",
                                        "pg_wal/archive_status/segment.done"};

    assert_true(bytes_starts(rundir_read(path_of(dir), "PG_VERSION", &mem), bytes_str(major)));
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
        assert_string_equal(arena_str(&mem, rundir_read(path_of(dir), files[i], &mem)), major);
}

static bool exists(const char *path)
{
    return access(path_of(path), F_OK) == 0;
}

static int set_up(void **state)
{
    (void)state;
    strcpy(directory, "/tmp/kith-postgres-XXXXXX");
    return mkdtemp(directory) == NULL;
}

static int tear_down(void **state)
{
    (void)state;
    tool_remove_tree(directory);
    arena_deinit(&mem);
    return 0;
}

/* ---- decisions ---- */

struct server {
    const char *major, *pgdata;
    const char *mount;   /* where it has the directory `volume` */
    const char *command; /* one sealed word; NULL: the image's */
    const char *sealed;  /* the name of a sealed variable; may be NULL */
    enum data_upgrade action;
    bool follows_failure, has_no_source;
};

/* Returns the refusal, or the action and its source. */
static const char *decide(struct server s)
{
    struct run_secret sealed[] = {
        {.use.name = bytes_str(SEALED_COMMAND),
         .value = bytes_str(s.command ? s.command : "postgres")},
        {.use.variable = bytes_str(s.sealed ? s.sealed : "OTHER"), .value = bytes_str("1")}};
    struct pair env[] = {{bytes_str("PGDATA"), bytes_str(s.pgdata)},
                         {bytes_str("PG_MAJOR"), bytes_str(s.major)}};
    struct bytes entrypoint = bytes_str("docker-entrypoint.sh"),
                 command = bytes_str(SEALED_COMMAND);
    struct image_config image = {
        .entrypoint = &entrypoint, .entrypoint_n = 1, .env = env, .env_n = 2};
    struct mount_spec mount = {.kind = MOUNT_KIND_HOST,
                               .target = bytes_str(s.mount),
                               .host = bytes_str(path_of("volume"))};
    struct run_intent intent = {
        .argv = &command,
        .argv_n = 1,
        .data_dir = bytes_str(path_of("slot")),
        .container = {.use_entrypoint = true, .mounts = &mount, .mounts_n = 1},
        .upgrade = {.service = bytes_str("db"),
                    .action = s.action,
                    .follows_failure = s.follows_failure,
                    .image = bytes_str(s.has_no_source ? "" : "postgres:15")}};
    struct postgres_container c = {
        &intent, &(struct run_secrets){.secrets = sealed, .secrets_n = 2}, &image};
    const struct bytes *options;
    uint32_t options_n;

    if (!postgres_data_find_server(&c, &options, &options_n, &mem))
        return "not examined";
    struct postgres_mount opened = postgres_data_open_mount(&c, directory, &mem);
    struct postgres_decision d = postgres_data_decide(&c, &opened, directory, &mem);

    close(opened.dir);
    return d.action == POSTGRES_ACTION_START    ? "start"
           : d.action == POSTGRES_ACTION_REFUSE ? d.why
           : d.action == POSTGRES_ACTION_CONVERT
               ? arena_printf(&mem, "convert [%s] to [%s]", d.path, opened.pgdata)
               : arena_printf(&mem, "restore %s", d.retained);
}

#define EXPECT(part, ...)                                                                          \
    do {                                                                                           \
        const char *found_ = decide((struct server){.major = __VA_ARGS__});                        \
        if (!strstr(found_, part) || (strcmp(part, "start") == 0 && strcmp(found_, part) != 0))    \
            fail_msg("expected \"%s\", found \"%s\"", part, found_);                               \
    } while (0)

static void a_server_starts_on_its_own_version_or_on_nothing(void **state)
{
    (void)state;
    EXPECT("start", "18", PGDATA_18, NEW_MOUNT);
    put_cluster("volume/18/docker", "18");
    put_cluster("volume/data", "15");
    EXPECT("start", "18", PGDATA_18, NEW_MOUNT);
    EXPECT("start", "18", PGDATA_18 "/", NEW_MOUNT "/", .action = DATA_UPGRADE_CONVERT);
}

static void older_data_need_the_flag(void **state)
{
    (void)state;
    put_cluster("volume", "9.6");
    EXPECT("use --upgrade-data db", "17", OLD_MOUNT, OLD_MOUNT);
    EXPECT("use --upgrade-data db", "18", PGDATA_18, NEW_MOUNT, .command = "-cfsync=on");
    EXPECT("Mount that at " NEW_MOUNT " instead", "18", PGDATA_18, OLD_MOUNT,
           .action = DATA_UPGRADE_CONVERT);
    EXPECT("convert [] to []", "17", OLD_MOUNT, OLD_MOUNT, .action = DATA_UPGRADE_CONVERT);
    EXPECT("convert [] to [18/docker]", "18", PGDATA_18, NEW_MOUNT, .action = DATA_UPGRADE_CONVERT);
    put_cluster("volume/18/docker", "18");
    EXPECT("convert [18/docker] to [19/docker]", "19", NEW_MOUNT "/19/docker", NEW_MOUNT,
           .action = DATA_UPGRADE_CONVERT);
}

static void an_anonymous_volume_is_not_left_behind(void **state)
{
    (void)state;
    put_cluster("slot/@anon.var-lib-postgresql-data/data", "15");
    EXPECT("anonymous volume", "18", PGDATA_18, NEW_MOUNT);
    EXPECT("start", "15", OLD_MOUNT, OLD_MOUNT);
}

static void other_programs_and_the_override_are_left_alone(void **state)
{
    (void)state;
    put_cluster("volume", "15");
    EXPECT("not examined", "17", OLD_MOUNT, OLD_MOUNT, .command = "bash");
    EXPECT("not examined", "17", OLD_MOUNT, OLD_MOUNT, .sealed = POSTGRES_OVERRIDE_VARIABLE);
    EXPECT("not examined", "", OLD_MOUNT, OLD_MOUNT);
}

static void what_a_dump_cannot_carry_is_refused(void **state)
{
    (void)state;
    put_cluster("volume", "15");
    EXPECT("Deploy that first", "17", OLD_MOUNT, OLD_MOUNT, .action = DATA_UPGRADE_CONVERT,
           .has_no_source = true);
    tool_remove_tree(path_of("volume/pg_wal"));
    assert_int_equal(symlink("/wal", path_of("volume/pg_wal")), 0);
    EXPECT("pg_wal", "17", OLD_MOUNT, OLD_MOUNT, .action = DATA_UPGRADE_CONVERT);
    put_file("volume/pg_tblspc", "16384", "");
    EXPECT("tablespaces", "17", OLD_MOUNT, OLD_MOUNT, .action = DATA_UPGRADE_CONVERT);
    put_file("volume", "standby.signal", "");
    EXPECT("standby", "17", OLD_MOUNT, OLD_MOUNT, .action = DATA_UPGRADE_CONVERT);
}

static void retained_data_return_only_after_a_failure_or_on_request(void **state)
{
    (void)state;
    put_cluster("volume/18/docker", "18");
    EXPECT("does not downgrade", "15", OLD_MOUNT, OLD_MOUNT, .action = DATA_UPGRADE_CONVERT);
    EXPECT("No data of that version", "15", OLD_MOUNT, OLD_MOUNT, .action = DATA_UPGRADE_RESTORE);
    put_cluster("volume/kith-upgrade/15-9", "15");
    put_cluster("volume/kith-upgrade/15-10", "15");
    put_cluster("volume/kith-upgrade/16-11", "16");
    EXPECT("--with-data", "15", OLD_MOUNT, OLD_MOUNT);
    EXPECT("restore 15-10", "15", OLD_MOUNT, OLD_MOUNT, .action = DATA_UPGRADE_RESTORE);
    EXPECT("restore 15-10", "15", OLD_MOUNT, OLD_MOUNT, .follows_failure = true);
}

/* ---- switches ---- */

/* Returns whether the switch has completed with so many renames. Afterwards the directory is opened as by a start. */
static bool switch_and_crash(int renames, const char *from, const char *major, const char *incoming,
                             const char *to)
{
    struct postgres_switch s = {.root = open(path_of("volume"), O_RDONLY | O_DIRECTORY),
                                .mem = &mem};

    s.work = openat(s.root, POSTGRES_SWITCH_DIRECTORY, O_RDONLY | O_DIRECTORY);
    renames_left = renames;
    bool is_done = postgres_switch_run(&s, from, major, incoming, to);

    renames_left = -1;
    postgres_switch_close(&s);
    assert_true(postgres_switch_open(&s));
    postgres_switch_close(&s);
    close(s.root);
    return is_done;
}

static void interrupt_everywhere(const char *to)
{
    const char *installed = arena_printf(&mem, "volume/%s", to);
    bool is_done = false;
    int renames = 0;

    for (; !is_done; renames++) {
        tool_remove_tree(path_of("volume"));
        put_cluster("volume", "15");
        put_file("volume/dumps", "monday", "the user's");
        put_cluster("volume/kith-upgrade/new", "18");
        is_done = switch_and_crash(renames, "", "15", POSTGRES_SWITCH_NEW, to);
        assert_false(exists("volume/kith-upgrade/new"));
        if (renames > 0) {
            expect_cluster(installed, "18");
            expect_cluster("volume/kith-upgrade/15-1", "15");
            (void)switch_and_crash(renames, to, "18", "15-1", "");
            expect_cluster("volume/kith-upgrade/18-2", "18");
        }
        expect_cluster("volume", "15");
        assert_false(exists("volume/18") || exists("volume/kith-upgrade/15-1"));
        assert_true(exists("volume/dumps/monday"));
    }
    assert_true(renames > 10);
}

static void an_interrupted_switch_is_whole_or_absent(void **state)
{
    (void)state;
    interrupt_everywhere("");
    interrupt_everywhere("18/docker");
}

static void a_switch_follows_no_link(void **state)
{
    (void)state;
    struct postgres_switch s = {.mem = &mem, .work = -1};

    put_cluster("volume", "15");
    put_cluster("outside", "18");
    assert_int_equal(symlink("../outside", path_of("volume/kith-upgrade")), 0);
    s.root = open(path_of("volume"), O_RDONLY | O_DIRECTORY);
    assert_false(postgres_switch_create(&s, getuid(), getgid()));
    close(s.root);
    expect_cluster("outside", "18");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_server_starts_on_its_own_version_or_on_nothing),
        TEST(older_data_need_the_flag),
        TEST(an_anonymous_volume_is_not_left_behind),
        TEST(other_programs_and_the_override_are_left_alone),
        TEST(what_a_dump_cannot_carry_is_refused),
        TEST(retained_data_return_only_after_a_failure_or_on_request),
        TEST(an_interrupted_switch_is_whole_or_absent),
        TEST(a_switch_follows_no_link),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
