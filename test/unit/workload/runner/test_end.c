/* Decisions about an end that test/unit/daemon/supervise/test_procs_end.c cannot bring about from outside. */
#include "test.h"

#include "lib/os/clock.h"
#include "workload/runner/end.h"
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* A first process that does nothing but wait for its end. */
static struct end begin(uint32_t grace_ms)
{
    struct end e = {.first = fork(), .stop = {.signal = SIGTERM, .grace_ms = grace_ms}};
    if (e.first == 0) {
        setpgid(0, 0);
        for (;;)
            pause();
    }
    setpgid(e.first, e.first);
    return e;
}

static int end_of(struct end *e)
{
    int status = 0;
    assert_int_equal(waitpid(e->first, &status, 0), e->first);
    return WTERMSIG(status);
}

static void what_systemd_tells_everybody_is_not_told_twice(void **state)
{
    (void)state;
    struct end e = begin(60000);
    end_signal(&e, SIGTERM, END_BY_SYSTEM);
    end_signal(&e, SIGUSR1, END_BY_SYSTEM);
    kill(e.first, SIGPROF); /* of several the lowest number ends a process: neither of those came */
    assert_int_equal(end_of(&e), SIGPROF);
    end_first(&e);
    assert_true(e.kill_us > clock_now_us() + 30 * KITH_SEC); /* what is left keeps its grace */
}

static void a_word_by_hand_is_passed_on_each_time(void **state)
{
    (void)state;
    struct end e = begin(60000);
    end_signal(&e, SIGTERM, END_BY_HAND);
    assert_int_equal(end_of(&e), SIGTERM);
    e = begin(60000);
    e.until_us = clock_now_us() + KITH_HOUR; /* it was asked before */
    end_signal(&e, SIGTERM, END_BY_HAND);
    assert_int_equal(end_of(&e), SIGTERM);
}

static void who_cannot_be_killed_costs_ever_less(void **state)
{
    (void)state;
    struct end e = begin(60000);
    end_signal(&e, SIGKILL, END_BY_KITHD);
    assert_int_equal(end_of(&e), SIGKILL);
    end_first(&e);
    kith_time former_us = e.again_us;
    for (int i = 0; i < 20; i++) {
        e.kill_us = 1; /* long over */
        kith_time next_us = end_time(&e);
        assert_true(next_us > 1 && next_us == e.kill_us);
        assert_true(e.again_us == 2 * former_us || e.again_us == END_SELDOM_US);
        former_us = e.again_us;
    }
    assert_int_equal(former_us, END_SELDOM_US);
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

static struct end begin_container(int *ret_fd)
{
    struct end e = {.stop = {.signal = SIGTERM, .grace_ms = 60000}, .boxed = true};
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
    struct end e = begin_container(&fd);

    end_signal(&e, SIGTERM, END_BY_KITHD);
    assert_true(end_time(&e) <= clock_now_us() + END_HANDLER_US);
    assert_int_equal(signals_of(fd), 0);
    assert_true(end_time(&e) == KITH_NEVER);
    assert_int_equal(signals_of(fd), 1);
    assert_true(end_time(&e) == KITH_NEVER);
    assert_int_equal(signals_of(fd), 1);
    close(fd);
    assert_int_equal(end_of(&e), 0);
}

static void a_container_with_a_handler_gets_one_stop_signal(void **state)
{
    (void)state;
    int fd;
    struct end e = begin_container(&fd);

    assert_int_equal(signals_of(fd), 0);
    end_signal(&e, SIGTERM, END_BY_KITHD);
    assert_int_equal(signals_of(fd), 1);
    assert_true(end_time(&e) == KITH_NEVER);
    assert_int_equal(signals_of(fd), 1);
    close(fd);
    assert_int_equal(end_of(&e), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_systemd_tells_everybody_is_not_told_twice),
        cmocka_unit_test(a_word_by_hand_is_passed_on_each_time),
        cmocka_unit_test(who_cannot_be_killed_costs_ever_less),
        cmocka_unit_test(a_container_gets_its_stop_signal_once_it_has_a_handler),
        cmocka_unit_test(a_container_with_a_handler_gets_one_stop_signal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
