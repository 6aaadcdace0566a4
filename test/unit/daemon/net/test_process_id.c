#include "daemon/net/process_id.h"

#include "test.h"

#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static void a_child_does_not_inherit_the_cached_id(void **state)
{
    (void)state;
    int status = 0;

    process_id_cache();
    assert_int_equal(getpid(), syscall(SYS_getpid));
    pid_t child = fork();

    if (child == 0)
        _exit(getpid() == syscall(SYS_getpid) ? 0 : 1);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_int_equal(getpid(), syscall(SYS_getpid));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_child_does_not_inherit_the_cached_id)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
