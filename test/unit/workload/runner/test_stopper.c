/* Stop scenarios that test/unit/daemon/supervise/test_procs_end.c cannot trigger from outside. */
#include "test.h"

#include "lib/os/clock.h"
#include "workload/runner/stopper.h"
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* A first process that does nothing but wait for its end. */
static struct stopper begin(uint32_t grace_ms)
{
    struct stopper e = {.first = fork(), .stop = {.signal = SIGTERM, .grace_ms = grace_ms}};
    if (e.first == 0) {
        setpgid(0, 0);
        for (;;)
            pause();
    }
    setpgid(e.first, e.first);
    return e;
}

static int end_of(struct stopper *e)
{
    int status = 0;
    assert_int_equal(waitpid(e->first, &status, 0), e->first);
    return WTERMSIG(status);
}

static void signal_that_systemd_sent_to_all_is_not_repeated(void **state)
{
    (void)state;
    struct stopper e = begin(60000);
    stopper_signal(&e, SIGTERM, SIGNAL_BY_SYSTEMD);
    stopper_signal(&e, SIGUSR1, SIGNAL_BY_SYSTEMD);
    kill(e.first, SIGPROF); /* of several the lowest number ends a process: neither of those came */
    assert_int_equal(end_of(&e), SIGPROF);
    stopper_on_first_exit(&e);
    assert_true(e.kill_us > clock_now_us() + 30 * KITH_SEC); /* what is left keeps its grace */
}

static void manual_signal_is_always_forwarded(void **state)
{
    (void)state;
    struct stopper e = begin(60000);
    stopper_signal(&e, SIGTERM, SIGNAL_BY_USER);
    assert_int_equal(end_of(&e), SIGTERM);
    e = begin(60000);
    e.grace_end_us = clock_now_us() + KITH_HOUR; /* it was asked before */
    stopper_signal(&e, SIGTERM, SIGNAL_BY_USER);
    assert_int_equal(end_of(&e), SIGTERM);
}

static void kill_is_retried_with_exponential_backoff(void **state)
{
    (void)state;
    struct stopper e = begin(60000);
    stopper_signal(&e, SIGKILL, SIGNAL_BY_KITHD);
    assert_int_equal(end_of(&e), SIGKILL);
    stopper_on_first_exit(&e);
    kith_time former_us = e.retry_us;
    for (int i = 0; i < 20; i++) {
        e.kill_us = 1; /* long over */
        kith_time next_us = stopper_tick(&e);
        assert_true(next_us > 1 && next_us == e.kill_us);
        assert_true(e.retry_us == 2 * former_us || e.retry_us == STOPPER_RETRY_MAX_US);
        former_us = e.retry_us;
    }
    assert_int_equal(former_us, STOPPER_RETRY_MAX_US);
}

static volatile sig_atomic_t signals;

static void count_signal(int number)
{
    (void)number;
    signals++;
}

/* Each byte from the test installs a handler, and is answered with the number of signals so far. Until then SIGTERM is
 * dropped, as the kernel does for process 1. */
static void answer_with_signal_count(int fd)
{
    char byte = 0;

    signal(SIGTERM, SIG_IGN);
    while (write(fd, &byte, 1) == 1 && read(fd, &byte, 1) == 1) {
        sigaction(SIGTERM, &(struct sigaction){.sa_handler = count_signal, .sa_flags = SA_RESTART},
                  NULL);
        byte = (char)signals;
    }
    _exit(0);
}

static struct stopper begin_container(int *ret_fd)
{
    struct stopper e = {.stop = {.signal = SIGTERM, .grace_ms = 60000}, .in_container = true};
    int pair[2];
    char ready;

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    e.first = fork();
    assert_true(e.first >= 0);
    close(pair[e.first ? 1 : 0]);
    if (e.first == 0)
        answer_with_signal_count(pair[1]);
    assert_int_equal(read(pair[0], &ready, 1), 1);
    *ret_fd = pair[0];
    return e;
}

static int signals_of(int fd)
{
    char byte = 0;

    assert_int_equal(write(fd, &byte, 1), 1);
    assert_int_equal(read(fd, &byte, 1), 1);
    return byte;
}

static void a_container_gets_its_stop_signal_once_it_has_a_handler(void **state)
{
    (void)state;
    int fd;
    struct stopper e = begin_container(&fd);

    stopper_signal(&e, SIGTERM, SIGNAL_BY_KITHD);
    assert_true(stopper_tick(&e) <= clock_now_us() + STOPPER_HANDLER_US);
    assert_int_equal(signals_of(fd), 0);
    assert_true(stopper_tick(&e) == KITH_NEVER);
    assert_int_equal(signals_of(fd), 1);
    assert_true(stopper_tick(&e) == KITH_NEVER);
    assert_int_equal(signals_of(fd), 1);
    close(fd);
    assert_int_equal(end_of(&e), 0);
}

static void a_container_with_a_handler_gets_one_stop_signal(void **state)
{
    (void)state;
    int fd;
    struct stopper e = begin_container(&fd);

    assert_int_equal(signals_of(fd), 0);
    stopper_signal(&e, SIGTERM, SIGNAL_BY_KITHD);
    assert_int_equal(signals_of(fd), 1);
    assert_true(stopper_tick(&e) == KITH_NEVER);
    assert_int_equal(signals_of(fd), 1);
    close(fd);
    assert_int_equal(end_of(&e), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(signal_that_systemd_sent_to_all_is_not_repeated),
        cmocka_unit_test(manual_signal_is_always_forwarded),
        cmocka_unit_test(kill_is_retried_with_exponential_backoff),
        cmocka_unit_test(a_container_gets_its_stop_signal_once_it_has_a_handler),
        cmocka_unit_test(a_container_with_a_handler_gets_one_stop_signal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
