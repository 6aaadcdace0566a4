#include "daemon/transfer/program.h"

#include "daemon/transfer/rsh_call.h"
#include "lib/os/clock.h"
#include "rig.h"
#include "test.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

struct run {
    struct program program;
    struct pollset set;
    struct program_plan plan;
    bool over;
    int status;
    char why[2000];
};

static void on_ended(void *arg, int status, const char *why)
{
    struct run *r = arg;
    r->over = true;
    r->status = status;
    snprintf(r->why, sizeof r->why, "%s", why);
}

/* Runs `sh -c SCRIPT` as the current user. */
static void start(struct run *r, const char *script)
{
    struct buf why = {0};
    r->over = false;
    r->plan.argv[0] = "sh";
    r->plan.argv[1] = "-c";
    r->plan.argv[2] = script;
    r->plan.on_exit = on_ended;
    r->plan.arg = r;
    pollset_init(&r->set);
    if (program_start(&r->program, &r->set, &r->plan, &why) != 0)
        fail_msg("%s", buf_cstr(&why));
    buf_deinit(&why);
}

static void await_end(struct run *r)
{
    kith_time until_us = clock_now_us() + RIG_DEADLINE_US;
    while (!r->over && clock_now_us() < until_us)
        pollset_wait(&r->set, until_us);
    assert_true(r->over);
    pollset_deinit(&r->set);
}

static void stdin_and_stdout_are_connected(void **state)
{
    (void)state;
    struct run r = {.plan.piped = true};
    char got[32] = "";
    start(&r, "read word; echo \"$word, too\"");
    assert_int_equal(write(r.plan.to_fd, "hello\n", 6), 6);
    assert_int_equal(read(r.plan.from_fd, got, sizeof got - 1), 11);
    assert_string_equal(got, "hello, too\n");
    await_end(&r);
    assert_int_equal(r.status, 0);
    close(r.plan.from_fd);
    close(r.plan.to_fd);
}

static void exit_is_reported_with_the_error_output(void **state)
{
    (void)state;
    struct run r = {0};
    start(&r, "echo 'sh: no room' >&2; echo more >&2; exit 7");
    await_end(&r);
    assert_int_equal(r.status, 7);
    assert_string_equal(r.why, "sh: no room");
    start(&r, "exit 3");
    await_end(&r);
    assert_string_equal(r.why, "sh: exit status 3");
    start(&r, "kill -9 $$");
    await_end(&r);
    assert_int_equal(r.status, -9);
    assert_string_equal(r.why, "sh: killed by signal 9");
}

static void program_inherits_only_the_given_descriptor(void **state)
{
    (void)state;
    int pair[2];
    char got[8] = "";
    assert_int_equal(pipe(pair), 0);
    struct run r = {.plan.extra_fd = pair[1]};
    start(&r, "echo given >&3 && exec ls /proc/self/fd/4");
    await_end(&r);
    assert_int_equal(read(pair[0], got, sizeof got - 1), 6);
    assert_string_equal(got, "given\n");
    assert_int_equal(r.status, 2); /* there is none */
    close(pair[0]);
    close(pair[1]);
}

static void program_is_killed_with_its_descendants(void **state)
{
    (void)state;
    int pair[2];
    char c;
    assert_int_equal(pipe2(pair, O_CLOEXEC), 0);
    struct run r = {.plan.extra_fd = pair[1]};
    start(&r, "sleep 1000 & wait");
    close(pair[1]);
    program_stop(&r.program);
    assert_int_equal(read(pair[0], &c, 1), 0); /* nobody has the other end any more */
    assert_false(r.over);
    pollset_deinit(&r.set);
    close(pair[0]);
}

static void root_runs_the_program_as_the_requested_user(void **state)
{
    (void)state;
    if (geteuid() != 0)
        skip();
    struct run r = {.plan = {.uid = 12345, .gid = 54321}};
    start(&r, "test \"$(id -u) $(id -g)\" = '12345 54321' && test $(id -G | wc -w) = 1");
    await_end(&r);
    assert_int_equal(r.status, 0);
}

static void missing_program_is_reported(void **state)
{
    (void)state;
    struct pollset set;
    struct program p = {0};
    struct program_plan plan = {.argv = {"rsink", NULL}, .on_exit = on_ended};
    struct buf why = {0};
    pollset_init(&set);
    assert_int_equal(program_start(&p, &set, &plan, &why), 1);
    assert_non_null(strstr(buf_cstr(&why), "apt install rsink"));
    program_stop(&p); /* fine when it never ran */
    pollset_deinit(&set);
    buf_deinit(&why);
}

static void rsh_call_with_one_descriptor_is_dropped(void **state)
{
    (void)state;
    union {
        struct cmsghdr head;
        char buffer[CMSG_SPACE(sizeof(int))];
    } control = {.buffer = {0}};
    char argv[RSH_CALL_MAX + 1] = "x";
    struct iovec text = {argv, 2};
    struct msghdr msg = {.msg_iov = &text,
                         .msg_iovlen = 1,
                         .msg_control = &control,
                         .msg_controllen = sizeof(control)};
    int pair[2], fds[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_DGRAM, 0, pair), 0);
    int before = rig_descriptors();

    control.head.cmsg_len = CMSG_LEN(sizeof(int));
    control.head.cmsg_level = SOL_SOCKET;
    control.head.cmsg_type = SCM_RIGHTS;
    memcpy(CMSG_DATA(&control.head), &pair[0], sizeof(int));
    assert_int_equal(sendmsg(pair[0], &msg, 0), 2);
    assert_int_equal(rsh_call_receive(pair[1], argv, fds), 0);
    assert_int_equal(rig_descriptors(), before);
    close(pair[0]);
    close(pair[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stdin_and_stdout_are_connected),
        cmocka_unit_test(exit_is_reported_with_the_error_output),
        cmocka_unit_test(program_inherits_only_the_given_descriptor),
        cmocka_unit_test(program_is_killed_with_its_descendants),
        cmocka_unit_test(root_runs_the_program_as_the_requested_user),
        cmocka_unit_test(missing_program_is_reported),
        cmocka_unit_test(rsh_call_with_one_descriptor_is_dropped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
