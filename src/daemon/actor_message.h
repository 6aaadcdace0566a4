#ifndef KITH_DAEMON_ACTOR_MESSAGE_H
#define KITH_DAEMON_ACTOR_MESSAGE_H
/*
 * Messages between the daemon's threads: heap objects, passed by pointer over inproc sockets. The peer's thread sends
 * jobs to the actors (writer, procs, checks) and receives reports.
 *
 * The receiver owns a message. Messages are lost if they are still in a socket when its reader exits. So actors read
 * until they receive the order to exit, and the loop reads until all actors have exited.
 */
#include "core/wire/effect.h"
#include "core/wire/event.h"
#include <czmq.h>

/* A copy of the state machine's effects for one actor. */
struct job {
    struct effects effects;
};

/* An event for the state machine, with its data in `mem`. The loop fills in the timestamps. */
struct report {
    struct event event;
    struct arena mem;
};

struct job *job_new(const struct effect *e); /* holds a deep copy */
/* Like job_new(), but avoids the copy where possible. `e` is in `all`; the effects before it and all EFFECT_STOREs
 * must have been executed. If no other effect remains, the job takes over the memory of `all`, including `e`, and
 * leaves `all` empty. */
struct job *job_take_or_copy(struct effects *all, const struct effect *e);
void job_free(struct job *j);

struct report *report_new(enum event_kind kind);
void report_free(struct report *r);

/* Sends the object, and transfers ownership. The socket's high-water mark must be off, so that this never blocks; an
 * actor's pipe has a mark of 1,000 per side unless zsys_set_pipehwm(0) was called first. The sender must therefore
 * limit what it queues for a stalled actor. */
void actor_msg_send(zsock_t *to, void *object);

/* Returns the next object without blocking, or NULL if there is none. Sets *ret_end if the actor must exit. */
void *actor_msg_receive(zsock_t *from, bool *ret_end);

/* Signals that the actor has finished. Must be its last message. */
void actor_msg_send_exit(zsock_t *to);

/* Stops an actor after it has handled its queued jobs. Frees its remaining reports, which zactor_destroy() alone
 * would leak. */
void actor_msg_stop(zactor_t **actor);

#endif
