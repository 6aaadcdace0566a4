#include "api/http/worker.h"

#include "lib/base/mem.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <unistd.h>

#define POLL_US     (20 * KITH_MS)
#define STACK_BYTES (8u << 20)
#define NICENESS    10

struct worker {
    atomic_uint references;
    atomic_bool ended;
    worker_function *run, *destroy;
    void *data;
    bool counted; /* in `reserved` */
};

static atomic_uint reserved; /* not in the hub, which a thread may outlive */

static struct worker *worker_new(void *data, worker_function *destroy)
{
    struct worker *w = mem_alloc(sizeof(*w));

    atomic_init(&w->references, 1);
    atomic_init(&w->ended, false);
    w->destroy = destroy;
    w->data = data;
    return w;
}

void *worker_reserve(struct exchange *x, size_t size, worker_function *destroy)
{
    if (atomic_fetch_add(&reserved, 1) >= WORKERS_MAX) {
        atomic_fetch_sub(&reserved, 1);
        x->response.retry_after = "2";
        response_error(x, 429, "busy",
                       "this host is working on %d such requests: try again, or use another host",
                       WORKERS_MAX);
        return NULL;
    }
    x->worker = worker_new(mem_alloc(size), destroy);
    x->worker->counted = true;
    return x->worker->data;
}

void worker_release(struct worker *w)
{
    if (!w || atomic_fetch_sub(&w->references, 1) > 1)
        return;
    w->destroy(w->data);
    mem_free(w->data);
    atomic_fetch_sub(&reserved, w->counted);
    mem_free(w);
}

static void *run_worker(void *arg)
{
    struct worker *w = arg;

    (void)setpriority(PRIO_PROCESS, (id_t)gettid(), NICENESS);
    w->run(w->data);
    atomic_store(&w->ended, true);
    worker_release(w);
    return NULL;
}

void worker_poll(struct exchange *x)
{
    x->state = EXCHANGE_PARKED;
    x->deadline_us = x->hub->now_us + POLL_US;
}

static bool start_thread(struct worker *w, worker_function *run)
{
    pthread_attr_t attributes;
    pthread_t thread;

    w->run = run;
    atomic_store(&w->ended, false);
    atomic_fetch_add(&w->references, 1);
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    bool started = pthread_create(&thread, &attributes, run_worker, w) == 0;

    if (!started)
        atomic_fetch_sub(&w->references, 1);
    pthread_attr_destroy(&attributes);
    return started;
}

void worker_start(struct exchange *x, worker_function *run)
{
    if (start_thread(x->worker, run))
        worker_poll(x);
    else
        response_error(x, 503, "busy",
                       "this host cannot start a thread: try again, or use another host");
}

struct worker *worker_spawn(void *data, worker_function *run, worker_function *destroy)
{
    struct worker *w = worker_new(data, destroy);

    if (start_thread(w, run))
        return w;
    worker_release(w);
    return NULL;
}

void *worker_result(const struct worker *w)
{
    return atomic_load(&w->ended) ? w->data : NULL;
}

bool worker_has_ended(struct exchange *x)
{
    if (x->disconnected)
        response_error(x, 400, "bad_request",
                       "the client has closed the connection: nothing was changed");
    else if (atomic_load(&x->worker->ended))
        return true;
    else
        worker_poll(x);
    return false;
}

void *worker_data(const struct exchange *x)
{
    return x->worker->data;
}
