#include "daemon/acme/acme_actor.h"

#include "daemon/acme/lego.h"
#include "daemon/acme/name_check.h"
#include "daemon/acme/pem.h"
#include "daemon/actor_message.h"
#include "daemon/pollset.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define ROOT       "acme"
#define EVENTS_MAX 16

struct task {
    struct task *next;
    struct job *job;
    const struct effect_acme *effect; /* points into `job` */
    struct name_check *check;         /* NULL if the task is a run of lego */
    struct lego lego;
};

struct acme_actor {
    char root[RUNDIR_PATH_MAX];
    zsock_t *pipe;
    struct pollset set;
    int epoll_fd;
    struct http_get *http;
    struct task *tasks;
    kith_time sweep_us;
};

static void task_free(struct task **at)
{
    struct task *task = *at;
    *at = task->next;
    if (task->check != NULL)
        name_check_deinit(task->check);
    mem_free(task->check);
    lego_deinit(&task->lego);
    job_free(task->job);
    mem_free(task);
}

static struct task **find_task(struct acme_actor *a, const char *id)
{
    struct task **at = &a->tasks;
    while (*at != NULL && strcmp(ulid_text(&(*at)->effect->id).s, id) != 0)
        at = &(*at)->next;
    return at;
}

static struct report *result_new(const struct effect_acme *e)
{
    struct report *r = report_new(EVENT_ACME);
    r->event.acme.id = e->id;
    return r;
}

/* ---- new tasks ---- */

static void release_run(struct acme_actor *a, const char *id)
{
    struct task **at = find_task(a, id);
    if (*at != NULL)
        task_free(at);
    lego_remove(a->root, id);
    (void)rmdir(a->root); /* fails while there is another run */
}

/* Returns false if the task has already finished, with its result in *r. */
static bool start_task(struct acme_actor *a, struct task *task, struct report *r)
{
    const struct effect_acme *e = task->effect;
    struct acme_result *result = &r->event.acme;
    if (e->task == ACME_TASK_ORDER || e->task == ACME_TASK_TEST_DNS)
        return lego_start(&task->lego, a->root, e, result, &r->mem);
    if (e->task == ACME_TASK_ACCOUNT) {
        pem_new_account(result, &r->mem);
    } else if (e->task == ACME_TASK_IMPORT) {
        pem_inspect(result, e->pem, e, clock_wall_us() / KITH_SEC, &r->mem);
    } else if (lego_is_installed(result, &r->mem) && e->thumbprint.len > 0) {
        task->check = mem_alloc(sizeof *task->check);
        name_check_start(task->check, e, a->http);
    }
    return task->check != NULL;
}

static void handle_job(struct acme_actor *a, struct job *job)
{
    const struct effect_acme *e = &job->effects.items[0].acme;
    if (e->task == ACME_TASK_RELEASE) {
        release_run(a, ulid_text(&e->id).s);
        job_free(job);
        return;
    }
    struct task *task = mem_alloc(sizeof *task);
    struct report *r = result_new(e);
    *task = (struct task){.next = a->tasks, .job = job, .effect = e};
    a->tasks = task;
    if (start_task(a, task, r)) {
        report_free(r);
        return;
    }
    actor_msg_send(a->pipe, r);
    task_free(&a->tasks);
}

/* ---- running tasks ---- */

static void handle_http_responses(struct acme_actor *a)
{
    struct epoll_event events[EVENTS_MAX];
    struct http_response result;
    int count = epoll_wait(a->epoll_fd, events, EVENTS_MAX, 0);
    for (int i = 0; i < count; i++)
        http_get_on_ready(a->http, (int)(uint32_t)events[i].data.u64, events[i].events);
    http_get_on_timer(a->http, clock_now_us());
    while (http_get_next(a->http, &result))
        name_check_on_response(&result);
}

/* Returns true if the task has finished, with its result in *r. */
static bool poll_task(struct acme_actor *a, struct task *task, struct report *r)
{
    if (task->check != NULL)
        return name_check_poll(task->check, &r->event.acme, &r->mem);
    if (!lego_has_ended(&task->lego))
        return false;
    lego_read_result(a->root, task->effect, &r->event.acme, &r->mem);
    return true;
}

static void poll_tasks(struct acme_actor *a)
{
    for (struct task **at = &a->tasks; *at != NULL;) {
        struct report *r = result_new((*at)->effect);
        if (poll_task(a, *at, r)) {
            actor_msg_send(a->pipe, r);
            task_free(at);
        } else {
            report_free(r);
            at = &(*at)->next;
        }
    }
}

static void remove_unclaimed_runs(struct acme_actor *a)
{
    DIR *dir = opendir(a->root);
    a->sweep_us = KITH_NEVER;
    if (dir == NULL)
        return;
    for (const struct dirent *e; (e = readdir(dir)) != NULL;)
        if (e->d_name[0] != '.' && *find_task(a, e->d_name) == NULL)
            release_run(a, e->d_name);
    closedir(dir);
}

static void run_turn(struct acme_actor *a, bool *ret_end)
{
    kith_time at_us = a->tasks != NULL ? clock_now_us() + PROCFS_POLL_US : a->sweep_us;
    pollset_wait(&a->set, kith_time_min(at_us, http_get_deadline(a->http)));
    if (clock_now_us() >= a->sweep_us)
        remove_unclaimed_runs(a);
    handle_http_responses(a);
    poll_tasks(a);
    for (struct job *job; (job = actor_msg_receive(a->pipe, ret_end)) != NULL;)
        handle_job(a, job);
}

static void run_actor(zsock_t *pipe, void *arg)
{
    struct acme_actor *a = arg;
    struct pollset_item jobs = {0}, events = {0};
    bool end = false;
    a->pipe = pipe;
    a->sweep_us = clock_now_us() + ACME_ACTOR_KEEP;
    a->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
    a->http = http_get_new(a->epoll_fd, /* tag= */ 0);
    pollset_init(&a->set);
    pollset_add_pipe(&a->set, &jobs, zsock_resolve(pipe));
    pollset_add_fd(&a->set, &events, a->epoll_fd, /* on_ready= */ NULL, /* arg= */ NULL);
    zsock_signal(pipe, 0);
    while (!end)
        run_turn(a, &end);
    while (a->tasks != NULL)
        task_free(&a->tasks);
    pollset_remove(&jobs);
    pollset_remove(&events);
    pollset_deinit(&a->set);
    http_get_free(a->http);
    close(a->epoll_fd);
    actor_msg_send_exit(pipe);
    mem_free(a);
}

bool acme_actor_has_files(const char *data)
{
    char root[RUNDIR_PATH_MAX];
    return rundir_path(root, data, ROOT, NULL) && access(root, F_OK) == 0;
}

zactor_t *acme_actor_new(const char *data)
{
    struct acme_actor *a = mem_alloc(sizeof *a);
    /* Cannot fail: longer paths below DATA are already in use. */
    (void)rundir_path(a->root, data, ROOT, NULL);
    return zactor_new(run_actor, a);
}
