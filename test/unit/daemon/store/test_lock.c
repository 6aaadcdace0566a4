#include "daemon/store/lock.h"

#include "temp_dir.h"
#include "test.h"

#include <errno.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

static void one_holder_at_a_time(void **state)
{
    (void)state;
    struct temp_dir f;
    int fd = -1, other = -1;
    long pid = 0;

    temp_dir_create(&f);
    const char *path = temp_dir_path(&f, "pid");

    assert_int_equal(lock_take(&fd, path, &pid), 0);
    assert_int_equal(lock_take(&other, path, &pid), LOCK_HELD);
    assert_int_equal(pid, getpid());
    close(fd);
    assert_int_equal(lock_take(&other, path, &pid), 0);
    close(other);
    temp_dir_remove(&f);
}

static void the_child_of_an_exited_holder_is_waited_for(void **state)
{
    (void)state;
    struct temp_dir f;
    int fd = -1, status = -1;
    long pid = 0;

    temp_dir_create(&f);
    const char *path = temp_dir_path(&f, "pid");
    pid_t holder = fork();

    if (holder == 0) {
        if (lock_take(&fd, path, &pid) != 0)
            _exit(1);
        if (fork() == 0)
            poll(NULL, 0, 300); /* a child that has not executed its program yet */
        _exit(0);
    }
    assert_int_equal(waitpid(holder, &status, 0), holder);
    assert_int_equal(status, 0);
    assert_int_equal(lock_take(&fd, path, &pid), 0);
    close(fd);
    temp_dir_remove(&f);
}

static void missing_directory_is_an_error(void **state)
{
    (void)state;
    int fd;
    long pid;

    assert_int_equal(lock_take(&fd, "/nonexistent/pid", &pid), -ENOENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_holder_at_a_time),
        cmocka_unit_test(the_child_of_an_exited_holder_is_waited_for),
        cmocka_unit_test(missing_directory_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
