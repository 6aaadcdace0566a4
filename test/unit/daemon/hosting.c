#include "hosting.h"
#include "daemon/logs/log_actor.h"

#include "test.h"

#include "core/wire/oom_scores.h"
#include "daemon/actor_message.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/procfs.h"
#include "rig.h"
#include "workload/runtime/rundir.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void host_open(struct host *h)
{
    h->config.data = h->data;
    h->config.kith_run = KITH_RUN;
    struct procs *p = procs_new(&h->config);
    h->found = procs_adopt_all(p, &h->mem);
    h->procs = procs_start(p);
}

void host_close(struct host *h)
{
    actor_msg_stop(&h->procs);
}

void host_init(struct host *h)
{
    *h = (struct host){.data = rig_temp_dir()};
    host_open(h);
}

void host_deinit(struct host *h)
{
    host_close(h);
    arena_deinit(&h->mem);
    rig_remove(h->data);
    free(h->data);
}

void host_ask(struct host *h, const struct effect *e)
{
    actor_msg_send(zactor_sock(h->procs), job_new(e));
}

struct report *host_await(struct host *h, enum event_kind kind)
{
    zmq_pollitem_t item = {.socket = zsock_resolve(h->procs), .events = ZMQ_POLLIN};
    assert_int_equal(zmq_poll(&item, 1, RIG_DEADLINE_US / KITH_MS), 1);
    bool end = false;
    struct report *r = actor_msg_receive(zactor_sock(h->procs), &end);
    assert_non_null(r);
    if (r->event.kind != kind)
        print_message("got report %d, wanted %d\n", (int)r->event.kind, (int)kind);
    assert_int_equal(r->event.kind, kind);
    return r;
}

/* Processes are found by this id, so it must differ between concurrent tests. */
struct ulid hosted_id(unsigned n)
{
    unsigned own = (unsigned)getpid();
    struct ulid u = {{1, (uint8_t)n, (uint8_t)(own >> 16), (uint8_t)(own >> 8), (uint8_t)own}};
    return u;
}

void start_argv(struct host *h, unsigned n, const char *const *argv, uint32_t argv_n)
{
    struct bytes args[8];
    for (uint32_t i = 0; i < argv_n; i++)
        args[i] = bytes_str(argv[i]);
    struct bound_port port = {.name = bytes_str("http"), .port = 20001};
    struct effect e = {.kind = EFFECT_START};
    e.start = (struct effect_start){.instance = hosted_id(n),
                                    .oom_score = OOM_SCORE_OTHER,
                                    .service = bytes_str("api"),
                                    .slot = bytes_str("0"),
                                    .argv = args,
                                    .argv_n = argv_n,
                                    .ports = &port,
                                    .ports_n = 1,
                                    .stop = h->stop,
                                    .before_start = h->before_start,
                                    .before_stop = h->before_stop,
                                    .files = h->files,
                                    .files_n = h->files_n};
    host_ask(h, &e);
}

pid_t start_script(struct host *h, unsigned n, const char *script)
{
    const char *argv[] = {"/bin/sh", "-c", script};
    start_argv(h, n, argv, 3);
    struct report *r = host_await(h, EVENT_STARTED);
    if (r->event.started.why.len > 0)
        print_message(BYTES_FMT "\n", BYTES_ARG(r->event.started.why));
    pid_t pid = (pid_t)r->event.started.pid;
    assert_true(pid > 0);
    assert_true(r->event.started.started_ms > 0);
    report_free(r);
    return pid;
}

void send_signal(struct host *h, unsigned n, int signal)
{
    struct effect e = {.kind = EFFECT_SIGNAL, .signal = {hosted_id(n), signal}};
    host_ask(h, &e);
}

int64_t await_exit(struct host *h, unsigned n)
{
    struct report *r = host_await(h, EVENT_EXITED);
    struct ulid id = hosted_id(n);
    assert_true(ulid_equal(&r->event.exited.instance, &id));
    int64_t status = r->event.exited.exit_status;
    report_free(r);
    return status;
}

struct report *read_output(struct host *h, unsigned n)
{
    return log_actor_read(h->data,
                          &(struct effect_read_log){.request = 5, .instance = hosted_id(n)});
}

bool has_output(struct host *h, unsigned n, const char *text)
{
    struct report *r = read_output(h, n);
    struct bytes d = r->event.log_read.data;
    bool has = d.len > 0 && memmem(d.data, d.len, text, strlen(text)) != NULL;
    report_free(r);
    return has;
}

void await_output(struct host *h, unsigned n, const char *text)
{
    kith_time until_us = clock_now_us() + RIG_DEADLINE_US;
    bool seen = has_output(h, n, text);
    while (!seen && clock_now_us() < until_us) {
        zmq_poll(NULL, 0, 5);
        seen = has_output(h, n, text);
    }
    if (!seen) {
        struct report *r = read_output(h, n);
        print_message("waited in vain for \"%s\" in \"" BYTES_FMT "\"\n", text,
                      BYTES_ARG(r->event.log_read.data));
        report_free(r);
    }
    assert_true(seen);
}

pid_t number_in_output(struct host *h, unsigned n, const char *name)
{
    await_output(h, n, "\n");
    struct report *r = read_output(h, n);
    char *text = bytes_to_str(r->event.log_read.data);
    char *at = strstr(text, name);
    assert_non_null(at);
    pid_t pid = (pid_t)atoi(at + strlen(name));
    mem_free(text);
    report_free(r);
    return pid;
}

void await_gone(pid_t pid)
{
    kith_time until_us = clock_now_us() + RIG_DEADLINE_US;
    while (procfs_start_time(pid) != 0 && clock_now_us() < until_us)
        zmq_poll(NULL, 0, 5);
    assert_int_equal(procfs_start_time(pid), 0);
}

pid_t runner_of(struct host *h, unsigned n)
{
    char run[RUNDIR_PATH_MAX], dir[RUNDIR_PATH_MAX];
    struct ulid id = hosted_id(n);
    struct run_state state;
    rundir_path(run, h->data, "run", NULL);
    rundir_path(dir, run, ulid_text(&id).s, NULL);
    kith_time until_us = clock_now_us() + RIG_DEADLINE_US;
    while (!rundir_read_state(dir, &state,
                              &h->mem)) { /* it comes after the word that it has started */
        assert_true(clock_now_us() < until_us);
        zmq_poll(NULL, 0, 5);
    }
    return (pid_t)state.runner_pid;
}
