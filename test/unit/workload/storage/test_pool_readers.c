/* Who may read a snapshot while btrfs sends it. */
#include "workload/storage/pool_readers.h"

#include <stdlib.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

#include "test.h"

#define HOLD_US 300000

static void only_recent_kernels_take_turns(void **state)
{
    (void)state;
    assert_false(pool_readers_conflict("6.1.0-28-amd64"));
    assert_false(pool_readers_conflict("6.12.48+deb13-amd64"));
    assert_false(pool_readers_conflict("6.9.12"));
    assert_true(pool_readers_conflict("6.17.0-5-generic"));
    assert_true(pool_readers_conflict("7.3.0"));
}

/* Returns the pid of a process that has its turn. It ends after HOLD_US, and its last act is to create `mark`. */
static pid_t start_reader(struct pool *p, const char *snapshot, enum pool_reader reader,
                          const char *mark)
{
    int ends[2];
    char byte = 0;

    assert_int_equal(pipe(ends), 0);
    pid_t pid = fork();

    if (pid == 0)
        _exit(!pool_readers_await_turn(p, snapshot, reader) || write(ends[1], &byte, 1) != 1 ||
              usleep(HOLD_US) || symlink("done", mark));
    close(ends[1]);
    assert_int_equal(read(ends[0], &byte, 1), 1);
    close(ends[0]);
    return pid;
}

static void await_reader(pid_t pid, const char *mark)
{
    int status;

    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    assert_int_equal(unlink(mark), 0);
}

static void a_send_overlaps_with_no_other_reader(void **state)
{
    (void)state;
    static const enum pool_reader pairs[][2] = {{POOL_READER_SEND, POOL_READER_SEND},
                                                {POOL_READER_SEND, POOL_READER_FILES},
                                                {POOL_READER_FILES, POOL_READER_SEND}};
    char directory[] = "/tmp/kith-readers-XXXXXX", target[8];
    struct backup_job job = {0};
    struct pool p = {.job = &job};
    struct utsname system;

    assert_int_equal(uname(&system), 0);
    assert_non_null(mkdtemp(directory));
    const char *snapshot = arena_printf(&job.mem, "%s/d", directory);
    const char *first_mark = arena_printf(&job.mem, "%s/first", directory);
    const char *second_mark = arena_printf(&job.mem, "%s/second", directory);

    for (size_t k = 0; k < sizeof(pairs) / sizeof(*pairs); k++) {
        pid_t first = start_reader(&p, snapshot, pairs[k][0], first_mark);
        pid_t second = start_reader(&p, snapshot, pairs[k][1], second_mark);

        if (pool_readers_conflict(system.release))
            assert_true(readlink(first_mark, target, sizeof(target)) > 0);
        await_reader(first, first_mark);
        await_reader(second, second_mark);
    }
    assert_int_equal(rmdir(directory), 0);
    arena_deinit(&job.mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_recent_kernels_take_turns),
        cmocka_unit_test(a_send_overlaps_with_no_other_reader),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
