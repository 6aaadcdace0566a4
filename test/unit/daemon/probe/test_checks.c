/* Checks against real listeners and programs. */
#include "test.h"

#include "daemon/actor_message.h"
#include "daemon/probe/checks.h"
#include "daemon/supervise/launcher.h"
#include "lib/base/rng.h"
#include "lib/os/clock.h"
#include "lib/os/procfs.h"
#include "lib/os/spawn.h"
#include "rig.h"
#include "workload/runtime/rundir.h"
#include <arpa/inet.h>
#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

struct lab {
    char *data;
    zactor_t *checks;
};

static const struct ulid instance = {{1, 2, 3}};

static void lab_init(struct lab *lab)
{
    lab->data = rig_temp_dir();
    struct checks_config config = {.data = lab->data, .kith_run = KITH_RUN};
    lab->checks = checks_new(&config);
}

static void lab_deinit(struct lab *lab)
{
    actor_msg_stop(&lab->checks);
    rig_remove(lab->data);
    free(lab->data);
}

static void ask(struct lab *lab, const struct effect_check *check)
{
    struct effect e = {.kind = EFFECT_CHECK, .check = *check};
    actor_msg_send(zactor_sock(lab->checks), job_new(&e));
}

static struct report *await(struct lab *lab)
{
    zmq_pollitem_t item = {.socket = zsock_resolve(lab->checks), .events = ZMQ_POLLIN};
    assert_int_equal(zmq_poll(&item, 1, RIG_DEADLINE_US / KITH_MS), 1);
    bool end = false;
    struct report *r = actor_msg_receive(zactor_sock(lab->checks), &end);
    assert_non_null(r);
    assert_int_equal(r->event.kind, EVENT_CHECKED);
    return r;
}

/* Runs one check; what it told must contain `text`. */
static bool verdict(struct lab *lab, const struct effect_check *check, const char *text)
{
    ask(lab, check);
    struct report *r = await(lab);
    struct event_checked *c = &r->event.checked;
    assert_true(ulid_equal(&c->instance, &check->instance));
    assert_int_equal(c->number, check->number);
    if (memmem(c->text.data, c->text.len, text, strlen(text)) == NULL) {
        print_message("told \"" BYTES_FMT "\", wanted \"%s\"\n", BYTES_ARG(c->text), text);
        fail();
    }
    bool ok = c->ok;
    report_free(r);
    return ok;
}

/* A listener on rig_address(1). If a response is set, a thread sends it to every client. */
struct server {
    int fd;
    const char *answer; /* NULL: accepts by the backlog only and says nothing */
    pthread_t thread;
};

static void *serve(void *arg)
{
    struct server *s = arg;
    for (int fd; (fd = accept(s->fd, NULL, NULL)) >= 0;) {
        char request[1024];
        ssize_t ignored = read(fd, request, sizeof request);
        ignored = write(fd, s->answer, strlen(s->answer));
        (void)ignored;
        close(fd);
    }
    return NULL;
}

static void server_open(struct server *s, uint16_t port, const char *answer)
{
    int on = 1;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(port)};
    inet_pton(AF_INET, rig_address(1), &at.sin_addr);
    *s = (struct server){.fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), .answer = answer};
    setsockopt(s->fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    assert_int_equal(bind(s->fd, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(s->fd, 50), 0);
    if (answer != NULL)
        pthread_create(&s->thread, NULL, serve, s);
}

static void server_close(struct server *s)
{
    shutdown(s->fd, SHUT_RDWR);
    if (s->answer != NULL)
        pthread_join(s->thread, NULL);
    close(s->fd);
}

static struct effect_check http_check(uint16_t port)
{
    return (struct effect_check){.instance = instance,
                                 .number = 42,
                                 .kind = CHECK_KIND_HTTP,
                                 .addr = bytes_str(rig_address(1)),
                                 .port = port,
                                 .path = bytes_str("/health"),
                                 .timeout_ms = 5000};
}

static void http_check_evaluates_the_status(void **state)
{
    (void)state;
    struct lab lab;
    struct server s;
    lab_init(&lab);
    struct effect_check check = http_check(20200);
    server_open(&s, 20200, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n");
    assert_true(verdict(&lab, &check, "GET /health -> 204"));
    server_close(&s);
    server_open(&s, 20200, "HTTP/1.1 503 Busy\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
    assert_false(verdict(&lab, &check, "GET /health -> 503"));
    server_close(&s);
    server_open(&s, 20200, "this is not HTTP\r\n\r\n");
    assert_false(verdict(&lab, &check, "GET /health: "));
    server_close(&s);
    assert_false(verdict(&lab, &check, "GET /health: "));
    lab_deinit(&lab);
}

static void a_server_that_says_nothing_times_out(void **state)
{
    (void)state;
    struct lab lab;
    struct server s;
    lab_init(&lab);
    server_open(&s, 20201, NULL);
    struct effect_check check = http_check(20201);
    check.timeout_ms = 100;
    assert_false(verdict(&lab, &check, "timed out after 100 ms"));
    server_close(&s);
    lab_deinit(&lab);
}

static void a_tcp_check_wants_a_connection(void **state)
{
    (void)state;
    struct lab lab;
    struct server s;
    lab_init(&lab);
    struct effect_check check = http_check(20202);
    check.kind = CHECK_KIND_TCP;
    assert_false(verdict(&lab, &check, "refused"));
    server_open(&s, 20202, NULL);
    assert_true(verdict(&lab, &check, "port 20202"));
    server_close(&s);
    check.addr = bytes_str("nowhere");
    assert_false(verdict(&lab, &check, "connect"));
    lab_deinit(&lab);
}

/* Puts down the intent of the instance, as if it ran. */
static void write_intent(struct lab *lab)
{
    char run[RUNDIR_PATH_MAX], dir[RUNDIR_PATH_MAX];
    rundir_path(run, lab->data, "run", NULL);
    rundir_path(dir, run, ulid_text(&instance).s, NULL);
    mkdir(run, 0700);
    mkdir(dir, 0700);
    struct bytes arg = bytes_str("/bin/true");
    struct pair env[] = {{bytes_str("PATH"), bytes_str("/usr/bin:/bin")},
                         {bytes_str("COLOUR"), bytes_str("blue")}};
    struct run_intent in = {.instance = instance, .argv = &arg, .argv_n = 1, .env = env};
    in.env_n = 2;
    in.data_dir = bytes_str(lab->data);
    struct buf out = {0};
    run_intent_encode(&out, &in);
    assert_int_equal(rundir_write(dir, "intent", buf_bytes(&out), false), 0);
    assert_int_equal(rundir_write(dir, "state", (struct bytes){0}, false), 0); /* it runs */
    buf_deinit(&out);
}

static bool script_within(struct lab *lab, uint32_t timeout_ms, const char *text, const char *told)
{
    struct bytes argv[] = {bytes_str("sh"), bytes_str("-c"), bytes_str(text)};
    struct effect_check check = http_check(0);
    check.kind = CHECK_KIND_EXEC;
    check.argv = argv;
    check.argv_n = 3;
    check.timeout_ms = timeout_ms;
    return verdict(lab, &check, told);
}

static bool script(struct lab *lab, const char *text, const char *told)
{
    return script_within(lab, RIG_DEADLINE_US / KITH_MS, text, told);
}

static void an_exec_check_runs_as_the_instance_would(void **state)
{
    (void)state;
    struct lab lab;
    lab_init(&lab);
    assert_false(script(&lab, "true", "is not running"));
    write_intent(&lab);
    assert_true(script(&lab, "test $COLOUR = blue && test \"$PWD\" = '${data}'", "exit status 0"));
    assert_false(script(&lab, "exit 3", "exit status 3"));
    assert_false(script(&lab, "kill -9 $$", "signal 9"));
    lab_deinit(&lab);
}

static void output_of_a_failing_program_is_reported(void **state)
{
    (void)state;
    struct lab lab;
    lab_init(&lab);
    write_intent(&lab);
    assert_false(script(&lab, "echo; echo no such; printf ' table\\t\\377' >&2; exit 2",
                        "exit status 2: no such table \xef\xbf\xbd"));
    assert_false(script(&lab, "./nowhere", "./nowhere: not found"));
    assert_true(script(&lab, "echo well", "exit status 0"));
    assert_false(script(&lab, "head -c 1000000 /dev/zero | tr '\\0' x; echo; exit 1",
                        "exit status 1: xxx")); /* more than a pipe holds */
    assert_false(script_within(&lab, 3000, "echo waits; exec sleep 1000", "after 3000 ms: waits"));
    lab_deinit(&lab);
}

/* For scripts: starts what lives for ever in a session of its own, and goes on when that has put down its pid. */
#define LEAVE                                                                                      \
    "setsid sh -c 'echo $$ > pid.new; mv pid.new pid; exec sleep 1000' & "                         \
    "while [ ! -e pid ]; do sleep 0.01; done; "

static void assert_left_is_gone(const struct lab *lab)
{
    char path[RUNDIR_PATH_MAX];
    int pid = 0;
    kith_time until_us = clock_now_us() + RIG_DEADLINE_US;
    assert_true(rundir_path(path, lab->data, "pid", NULL));
    FILE *file = fopen(path, "r");
    if (file == NULL)
        return; /* its time was over before it got that far */
    assert_int_equal(fscanf(file, "%d", &pid), 1);
    fclose(file);
    while (procfs_start_time(pid) != 0 && clock_now_us() < until_us)
        zmq_poll(NULL, 0, 5);
    assert_int_equal(procfs_start_time(pid), 0);
    unlink(path);
}

static void leftover_children_are_killed_with_the_check(void **state)
{
    (void)state;
    struct lab lab;
    lab_init(&lab);
    write_intent(&lab);
    assert_true(script(&lab, LEAVE "exit 0", "exit status 0"));
    assert_left_is_gone(&lab);
    assert_false(script(&lab, LEAVE "kill -SEGV $$", "signal 11"));
    assert_left_is_gone(&lab);
    lab_deinit(&lab);
}

static void a_program_that_hangs_is_killed_with_all_it_started(void **state)
{
    (void)state;
    struct lab lab;
    lab_init(&lab);
    write_intent(&lab);
    assert_false(script_within(&lab, 1500, LEAVE "trap '' TERM; sleep 1000", "timed out"));
    assert_left_is_gone(&lab);
    kith_time until_us = clock_now_us() + RIG_DEADLINE_US;
    while (waitpid(-1, NULL, WNOHANG) != -1 && clock_now_us() < until_us)
        zmq_poll(NULL, 0, 5);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    lab_deinit(&lab);
}

static void a_program_ends_with_the_daemon(void **state)
{
    (void)state;
    struct lab lab = {.data = rig_temp_dir()};
    char pid[RUNDIR_PATH_MAX];
    char *argv[] = {KITH_RUN, "check", "", lab.data, "sh", "-c", LEAVE "sleep 1000", NULL};
    char *env[] = {"PATH=/usr/bin:/bin", NULL};
    assert_true(rundir_path(pid, lab.data, "pid", NULL));
    pid_t daemon = fork();
    if (daemon == 0) {
        struct launched s;
        const int fds[] = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL};
        if (launcher_start_with_stdio(&s, argv, env, fds) == 0)
            pause();
        _exit(1);
    }
    kith_time until_us = clock_now_us() + RIG_DEADLINE_US;
    while (access(pid, F_OK) < 0 && clock_now_us() < until_us)
        zmq_poll(NULL, 0, 5);
    kill(daemon, SIGKILL);
    waitpid(daemon, NULL, 0);
    assert_left_is_gone(&lab);
    rig_remove(lab.data);
    free(lab.data);
}

static void check_inherits_nothing_private_to_the_daemon(void **state)
{
    (void)state;
    struct lab lab = {.data = rig_temp_dir()};
    struct checks_config config = {.data = lab.data, .kith_run = KITH_RUN, .open_files = 300};
    signal(SIGUSR2, SIG_IGN);
    lab.checks = checks_new(&config);
    write_intent(&lab);
    assert_true(
        script(&lab,
               "test $(ulimit -n) = 300 && test $(umask) = 0022 && test -z \"$KITH_CHECK\" &&"
               "test $(grep -cE 'Sig(Blk|Ign):.0{16}$' /proc/self/status) = 2",
               "exit status 0"));
    lab_deinit(&lab);
}

static void concurrent_checks_take_turns(void **state)
{
    (void)state;
    enum { MANY = CHECKS_MAX * 3 };
    struct lab lab;
    struct server s;
    lab_init(&lab);
    server_open(&s, 20203, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n");
    struct effect_check check = http_check(20203);
    for (check.number = 0; check.number < MANY; check.number++)
        ask(&lab, &check);
    bool seen[MANY] = {false};
    for (int i = 0; i < MANY; i++) {
        struct report *r = await(&lab);
        assert_true(r->event.checked.ok);
        assert_false(seen[r->event.checked.number]);
        seen[r->event.checked.number] = true;
        report_free(r);
    }
    server_close(&s);
    lab_deinit(&lab);
}

/* A count of sockets is answered after the pipe was read. A job that arrived during it used to wait for a minute. */
static void no_check_is_overlooked_while_sockets_are_counted(void **state)
{
    (void)state;
    struct lab lab;
    struct rng rng;
    const struct effect_check checks[] = {
        {.kind = CHECK_KIND_TCP, .addr = bytes_str(rig_address(1)), .port = 1, .timeout_ms = 1000},
        {.timeout_ms = 1000, .requests = {.ports = &(struct bound_port){.port = 1}, .ports_n = 1}}};

    lab_init(&lab);
    rng_seed(&rng, 1);
    for (int round = 0; round < 300; round++) {
        for (int k = 0; k < 3; k++) {
            ask(&lab, &checks[k > 0]);
            usleep((useconds_t)rng_below(&rng, 300));
        }
        for (int k = 0; k < 3; k++)
            report_free(await(&lab));
    }
    lab_deinit(&lab);
}

static void checks_that_finish_immediately_do_not_stall_the_queue(void **state)
{
    (void)state;
    struct lab lab;
    struct server s;
    lab_init(&lab);
    server_open(&s, 20219, NULL);
    /* These occupy all slots until they time out, so that the others are queued. */
    struct effect_check slow = http_check(20219);
    slow.timeout_ms = 300;
    for (int i = 0; i < CHECKS_MAX; i++)
        ask(&lab, &slow);
    for (int i = 0; i < 12 * CHECKS_MAX; i++)
        ask(&lab, &(struct effect_check){.kind = CHECK_KIND_EXEC});
    for (int i = 0; i < 13 * CHECKS_MAX; i++)
        report_free(await(&lab));
    server_close(&s);
    lab_deinit(&lab);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    zsys_handler_set(NULL);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(http_check_evaluates_the_status),
        cmocka_unit_test(a_server_that_says_nothing_times_out),
        cmocka_unit_test(a_tcp_check_wants_a_connection),
        cmocka_unit_test(an_exec_check_runs_as_the_instance_would),
        cmocka_unit_test(output_of_a_failing_program_is_reported),
        cmocka_unit_test(leftover_children_are_killed_with_the_check),
        cmocka_unit_test(a_program_that_hangs_is_killed_with_all_it_started),
        cmocka_unit_test(a_program_ends_with_the_daemon),
        cmocka_unit_test(check_inherits_nothing_private_to_the_daemon),
        cmocka_unit_test(concurrent_checks_take_turns),
        cmocka_unit_test(no_check_is_overlooked_while_sockets_are_counted),
        cmocka_unit_test(checks_that_finish_immediately_do_not_stall_the_queue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
