#include "client/docker/data_copy.h"
#include "lib/os/spawn.h"
#include "test.h"

#include <limits.h>
#include <stdlib.h>

/* For scripts. `poke FILE BLOCK` changes one block, and keeps the size and the time. */
#define PRELUDE                                                                                                    \
    "set -e; cd \"$0\"; fill() { head -c $2 /dev/urandom >$1; }; "                                                 \
    "poke() { touch -r $1 time; dd if=${3:-/dev/urandom} of=$1 bs=4096 seek=$2 count=1 conv=notrunc status=none; " \
    "touch -r time $1; }; "                                                                                        \
    "describe() { (cd $1; find . -type f -printf '%p %m %n %s %T@ ' -exec cksum {} ';' | sort); }; "

struct fixture {
    char *directory;
    struct arena mem;
    struct data_copy copy;
};

static void run_script(struct fixture *f, const char *script)
{
    const char *argv[] = {"sh", "-c", arena_printf(&f->mem, "%s%s", PRELUDE, script), f->directory,
                          NULL};

    if (spawn_run(&(struct spawn_plan){.argv = argv}).status != 0)
        fail_msg("this has failed: %s", script);
}

static int set_up(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof(*f));
    const char *parent = getenv("TMPDIR");

    f->directory = mkdtemp(arena_printf(&f->mem, "%s/kith-copy-XXXXXX", parent ? parent : "/tmp"));
    return f->directory ? 0 : -1;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    run_script(f, "rm -r \"$0\"");
    arena_deinit(&f->mem);
    free(f);
    return 0;
}

static void copy_path(struct fixture *f, const char *name, bool live)
{
    assert_int_equal(data_copy_run(&f->copy, arena_printf(&f->mem, "%s/from%s", f->directory, name),
                                   arena_printf(&f->mem, "%s/to%s", f->directory, name), live,
                                   &f->mem),
                     0);
}

/* The source is created, copied, changed and copied again. Then both must be equal. */
static void copy_twice(struct fixture *f, const char *name, const char *create, const char *change)
{
    char rsync[PATH_MAX];

    if (!spawn_find_program(rsync, sizeof(rsync), "rsync"))
        skip();
    run_script(f, arena_printf(&f->mem, "mkdir from to; %s", create));
    copy_path(f, name, /* live= */ true);
    f->copy.lacks_reflinks = true;
    run_script(f, arena_printf(&f->mem, "%s; describe from >before", change));
    copy_path(f, name, /* live= */ false);
    run_script(f, "describe from | diff before -; describe to | diff before -");
}

static void a_change_that_keeps_the_size_and_the_time_is_copied(void **state)
{
    copy_twice(*state, "", "fill from/small 5000; fill from/large 5000001",
               "poke from/small 0; poke from/large 7; poke from/large 9 /dev/zero");
}

static void a_large_file_is_updated_in_place(void **state)
{
    copy_twice(*state, "",
               "fill from/grows 5000001; fill from/shrinks 6M; truncate -s 64M from/sparse",
               "poke from/grows 1400; truncate -s 5000003 from/shrinks; poke from/sparse 9000; "
               "chmod 600 from/grows; stat -c '%i %w' to/* >inodes");
    run_script(*state,
               "stat -c '%i %w' to/* | diff inodes -; test $(du -k to/sparse | cut -f1) -lt 1024");
}

static void hard_links_are_not_written_through(void **state)
{
    copy_twice(*state, "",
               "fill from/a 5M; ln from/a from/parted; fill from/b 5M; fill from/joined 5M",
               "rm from/parted; cp -p from/a from/parted; poke from/a 3; ln -f from/b from/joined");
}

static void a_single_file_is_updated_in_place(void **state)
{
    copy_twice(*state, "/db", "fill from/db 5M",
               "poke from/db 3; chmod 600 from/db; ls -i to >inodes");
    run_script(*state, "ls -i to | diff inodes -");
}

static void a_small_single_file_is_copied(void **state)
{
    copy_twice(*state, "/db", "fill from/db 5000", "poke from/db 0");
}

int main(void)
{
#define WITH_DIRECTORY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        WITH_DIRECTORY(a_change_that_keeps_the_size_and_the_time_is_copied),
        WITH_DIRECTORY(a_large_file_is_updated_in_place),
        WITH_DIRECTORY(hard_links_are_not_written_through),
        WITH_DIRECTORY(a_single_file_is_updated_in_place),
        WITH_DIRECTORY(a_small_single_file_is_copied),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
