#ifndef KITH_SHELL_LOOKUPS_H
#define KITH_SHELL_LOOKUPS_H
/*
 * The thread that writes the lookup file (daemon/store/lookup_file.h). It is separate from the store's thread, so a
 * slow fsync never delays what applications read.
 *
 * It can forward each written update, whole and in order, to another thread (HTTP), which then knows what changed and
 * finds it in the file. An update that could not be written is not forwarded; the complete state is sent again instead.
 *
 * Takes jobs (actor_message.h): EFFECT_LOOKUP. Sends reports: EVENT_LOOKUP_FAILED, once until the complete state is
 * sent again. Updates in between are dropped, and the age that readers see grows.
 */
#include "core/wire/effect.h"
#include "daemon/store/lookup_file.h"
#include <czmq.h>
#include <stdatomic.h>

/* How often the loop says that all is well: readers' age is never more than this, and what waits in the queue,
 * while the daemon works. */
#define LOOKUPS_BEAT_US    (400 * KITH_MS)
#define LOOKUPS_BEAT_EARLY (250 * KITH_MS) /* so much earlier if something else wakes the loop */

struct shell_lookups { /* used until the actor has ended */
    struct lookup_file *file;
    zsock_t *onward; /* jobs go there when they are done, with who owns them; NULL: nowhere */
    zactor_t *actor;
    uint64_t given;            /* mails to the actor */
    atomic_uint_fast64_t done; /* of these, while the file has all that they said */
};

/* The first two are set; the rest is zeroed. */
void shell_lookups_begin(struct shell_lookups *l);

struct job;
void shell_lookups_give(struct shell_lookups *l,
                        struct job *j); /* of an EFFECT_LOOKUP; takes it over */
/* The peer's thread is alive, and has told all that it knows up to now. While the actor has nothing to do it sleeps
 * on: the file's age is set from here. */
void shell_lookups_beat(struct shell_lookups *l);

#endif
