/* The test process acts as kith-run, so its children count as the instance. */
#include "daemon/metrics/usage.h"

#include "test.h"
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static void burn_ms(long ms)
{
    struct timespec t;
    do
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    while (t.tv_sec * 1000 + t.tv_nsec / 1000000 < ms);
}

/* A program that starts another, which works for a while, ends, and is waited for; then both stay. */
static pid_t start(int *ret_ready)
{
    int ready[2];
    assert_int_equal(pipe(ready), 0);
    pid_t pid = fork();
    if (pid != 0) {
        close(ready[1]);
        *ret_ready = ready[0];
        return pid;
    }
    pid_t child = fork();
    if (child == 0) {
        burn_ms(200);
        _exit(0);
    }
    waitpid(child, NULL, 0);
    if (write(ready[1], "", 1) == 1)
        pause();
    _exit(0);
}

static void usage_includes_exited_children(void **unused)
{
    (void)unused;
    struct usage *u = usage_new();
    struct usage_sum sum;
    int ready;
    char byte;
    usage_sample(u, NULL, 0, NULL);
    struct metric_process p = {.series_prefix = bytes_str("x"), .pid = (uint32_t)start(&ready)};
    assert_int_equal(read(ready, &byte, 1), 1);
    usage_sample(u, &p, 1, &sum);
    assert_true(sum.cpu_known);
    assert_in_range(sum.cpu_us, 150000, 400000); /* of its own time, which others do not stretch */
    assert_true(sum.memory_bytes > 4096);
    usage_sample(u, &p, 1, &sum);
    assert_in_range(sum.cpu_us, 0, 20000);
    kill((pid_t)p.pid, SIGKILL);
    waitpid((pid_t)p.pid, NULL, 0);
    usage_sample(u, &p, 1, &sum);
    assert_int_equal(sum.memory_bytes, 0);
    close(ready);
    usage_free(u);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(usage_includes_exited_children),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
