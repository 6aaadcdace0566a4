#include "daemon/actor_message.h"
#include "lib/base/mem.h"
#include <assert.h>

struct job *job_new(const struct effect *e)
{
    struct job *j = mem_alloc(sizeof *j);
    effects_add(&j->effects, e);
    return j;
}

struct job *job_take_or_copy(struct effects *all, const struct effect *e)
{
    for (const struct effect *later = e + 1; later < all->items + all->count; later++) {
        if (later->kind != EFFECT_STORE)
            return job_new(e);
    }
    struct job *j = mem_alloc(sizeof *j);
    effects_swap(&j->effects, all);
    j->effects.items[0] = *e;
    j->effects.count = 1;
    return j;
}

void job_free(struct job *j)
{
    if (j == NULL)
        return;
    effects_deinit(&j->effects);
    mem_free(j);
}

struct report *report_new(enum event_kind kind)
{
    struct report *r = mem_alloc(sizeof *r);
    r->event.kind = kind;
    return r;
}

void report_free(struct report *r)
{
    if (r == NULL)
        return;
    arena_deinit(&r->mem);
    mem_free(r);
}

void actor_msg_send(zsock_t *to, void *object)
{
    int rc;
    do
        rc = zmq_send(zsock_resolve(to), &object, sizeof object, 0);
    while (rc < 0 && errno == EINTR);
    assert(rc == (int)sizeof object);
}

void *actor_msg_receive(zsock_t *from, bool *ret_end)
{
    /* A message that is not a pointer is czmq's "$TERM" command. */
    void *object = NULL;
    int rc;
    do
        rc = zmq_recv(zsock_resolve(from), &object, sizeof object, ZMQ_DONTWAIT);
    while (rc < 0 && errno == EINTR);
    if (rc == (int)sizeof object)
        return object;
    if (rc >= 0 || errno == ETERM)
        *ret_end = true;
    return NULL;
}

void actor_msg_send_exit(zsock_t *to)
{
    actor_msg_send(to, NULL);
}

void actor_msg_stop(zactor_t **actor)
{
    if (*actor == NULL)
        return;
    zstr_send(*actor, "$TERM");
    for (;;) {
        struct report *r = NULL;
        int rc = zmq_recv(zsock_resolve(*actor), &r, sizeof r, 0);
        if (rc < 0 && errno == EINTR)
            continue;
        if (rc != (int)sizeof r || r == NULL)
            break;
        report_free(r);
    }
    zactor_destroy(actor);
}
