/* Stopping real processes: which ones are signalled, their grace period, and cleanup. */
#include "test.h"

#include "hosting.h"
#include "lib/os/procfs.h"
#include "rig.h"
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define TRIES 10

/* A server in shell: what it does when it is asked to end is up to the test. */
#define SERVER(on_term) "trap \"" on_term "\" TERM; echo up=$$; while :; do sleep 0.02; done"

static int count_in_output(struct host *h, unsigned n, const char *word)
{
    int count = 0;
    struct report *r = read_output(h, n);
    struct bytes rest = r->event.log_read.data;
    for (const uint8_t *at; rest.len > 0; count++) {
        at = memmem(rest.data, rest.len, word, strlen(word));
        if (at == NULL)
            break;
        rest.len -= (size_t)(at + 1 - rest.data);
        rest.data = at + 1;
    }
    report_free(r);
    return count;
}

static void children_of_a_shell_get_the_remaining_grace_period(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    start_script(&h, 1,
                 "echo prepares; sh -c '" SERVER("sleep 0.2; echo saved; exit") "'; echo over");
    await_output(&h, 1, "up=");
    send_signal(&h, 1, SIGTERM);
    assert_int_equal(await_exit(&h, 1), -SIGTERM); /* the shell's */
    await_output(&h, 1, "saved");
    assert_false(has_output(&h, 1, "over"));
    host_deinit(&h);
}

static void process_outside_the_group_is_signalled_after_main_exits(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    start_script(&h, 1, "setsid sh -c '" SERVER("echo saved; exit") "' & wait");
    await_output(&h, 1, "up=");
    send_signal(&h, 1, SIGTERM);
    await_exit(&h, 1);
    await_output(&h, 1, "saved");
    host_deinit(&h);
}

static void wrapper_that_forwards_no_signal_costs_half_the_grace_period(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    h.stop = (struct stop_policy){.signal = SIGTERM, .grace_ms = 2000};
    start_script(&h, 1,
                 "trap 'echo waits' TERM\n"
                 "setsid sh -c '" SERVER("echo saved; exit") "' & wait; wait; exit 5");
    await_output(&h, 1, "up=");
    send_signal(&h, 1, SIGTERM);
    assert_int_equal(await_exit(&h, 1), 5);
    await_output(&h, 1, "waits");
    await_output(&h, 1, "saved");
    host_deinit(&h);
}

static void custom_stop_signal_goes_to_the_main_process(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    h.stop = (struct stop_policy){.signal = SIGUSR1, .grace_ms = 20000};
    start_script(&h, 1,
                 "trap 'kill $!; wait; exit 6' USR1\n" /* before anything is up */
                 "sh -c 'trap \"echo worker heard\" USR1; " SERVER(
                     "echo told by its master; exit") "' & wait");
    await_output(&h, 1, "up=");
    send_signal(&h, 1, SIGUSR1);
    assert_int_equal(await_exit(&h, 1), 6);
    await_output(&h, 1, "told by its master");
    assert_false(has_output(&h, 1, "worker heard"));
    host_deinit(&h);
}

static void repeated_stop_request_signals_once(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    start_script(&h, 1, "trap 'echo seen' USR1; trap 'exit 3' HUP; " SERVER("echo heard"));
    await_output(&h, 1, "up=");
    send_signal(&h, 1, SIGTERM);
    await_output(&h, 1, "heard");
    host_close(&h);
    host_open(&h);
    send_signal(&h, 1, SIGTERM);
    send_signal(&h, 1, SIGUSR1);
    await_output(&h, 1, "seen");
    send_signal(&h, 1, SIGHUP);
    assert_int_equal(await_exit(&h, 1), 3);
    assert_int_equal(count_in_output(&h, 1, "heard"), 1);
    host_deinit(&h);
}

static void the_grace_ends_also_without_a_daemon(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    h.stop = (struct stop_policy){.signal = SIGTERM, .grace_ms = 100};
    start_script(&h, 1, "sh -c '" SERVER("") "'");
    pid_t deaf = number_in_output(&h, 1, "up="), runner = runner_of(&h, 1);
    send_signal(&h, 1, SIGTERM);
    host_close(&h);
    await_gone(deaf);
    await_gone(runner);
    host_open(&h);
    assert_int_equal(h.found.count, 1);
    assert_int_equal(h.found.items[0].exit_status, -SIGTERM);
    host_deinit(&h);
}

/* Leftover processes get one second. The test retries if the machine stalls for that long. */
static void crash_leftovers_get_a_stop_signal_first(void **state)
{
    (void)state;
    struct host h;
    bool saved = false;
    host_init(&h);
    for (unsigned n = 1; !saved && n <= TRIES; n++) {
        pid_t first = start_script(&h, n, "sh -c '" SERVER("echo saved; exit") "' & wait");
        await_output(&h, n, "up=");
        kill(first, SIGSEGV);
        assert_int_equal(await_exit(&h, n), -SIGSEGV);
        saved = has_output(&h, n, "saved");
    }
    assert_true(saved);
    host_deinit(&h);
}

static void crash_leftovers_that_ignore_the_signal_are_killed(void **state)
{
    (void)state;
    struct host h;
    host_init(&h);
    pid_t first = start_script(&h, 1, "setsid sh -c '" SERVER("") "' & wait");
    pid_t deaf = number_in_output(&h, 1, "up=");
    kill(first, SIGSEGV);
    assert_int_equal(await_exit(&h, 1), -SIGSEGV);
    assert_int_equal(procfs_start_time(deaf), 0);
    host_deinit(&h);
}

/* Makes this process as a daemon may be that takes care of itself. */
static int live_well(void)
{
    sigset_t blocked;
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGUSR1);
    sigprocmask(SIG_BLOCK, &blocked, NULL);
    signal(SIGUSR2, SIG_IGN);
    umask(0);
    setpriority(PRIO_PROCESS, 0, -5); /* as root */
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    ssize_t ignored = write(fd, "-500", 4); /* as root */
    (void)ignored;
    close(fd);
    return open("/dev/null", O_RDONLY); /* left open for every child */
}

static void service_inherits_nothing_private_to_the_daemon(void **state)
{
    (void)state;
    struct host h = {.data = rig_temp_dir(), .config = {.open_files = 300}};
    int stray = live_well();
    host_open(&h);
    start_script(&h, 1,
                 "ulimit -n; umask; grep -E 'Sig(Blk|Ign)' /proc/self/status\n"
                 "cat /proc/self/oom_score_adj; nice; ls /proc/self/fd | wc -l");
    assert_int_equal(await_exit(&h, 1), 0);
    await_output(&h, 1,
                 "300\n0022\nSigBlk:\t0000000000000000\nSigIgn:\t0000000000000000\n"
                 "700\n0\n4\n"); /* `ls` has a fourth to look with */
    close(stray);
    host_deinit(&h);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    zsys_handler_set(NULL);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(children_of_a_shell_get_the_remaining_grace_period),
        cmocka_unit_test(process_outside_the_group_is_signalled_after_main_exits),
        cmocka_unit_test(wrapper_that_forwards_no_signal_costs_half_the_grace_period),
        cmocka_unit_test(custom_stop_signal_goes_to_the_main_process),
        cmocka_unit_test(repeated_stop_request_signals_once),
        cmocka_unit_test(the_grace_ends_also_without_a_daemon),
        cmocka_unit_test(crash_leftovers_get_a_stop_signal_first),
        cmocka_unit_test(crash_leftovers_that_ignore_the_signal_are_killed),
        cmocka_unit_test(service_inherits_nothing_private_to_the_daemon),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
