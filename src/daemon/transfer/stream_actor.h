#ifndef KITH_SHELL_STREAMS_STREAM_ACTOR_H
#define KITH_SHELL_STREAMS_STREAM_ACTOR_H
/*
 * The thread for byte streams and the tasks that use them. It is created on first use.
 *
 * Takes jobs (actor_message.h): EFFECT_STREAM, EFFECT_MOVE_DATA, EFFECT_BLOB, EFFECT_IMAGES, EFFECT_DATA_BACKUP,
 * EFFECT_RING. Sends reports: EVENT_DATA_MOVED.
 */
#include "core/wire/effect.h"
#include "daemon/net/sockets.h"

#include <czmq.h>

/* Half of what a line of 1 Gbit/s carries. Probes are in time also when one is full: what is spared is the other users
 * of it. */
#define STREAM_ACTOR_RATE (UINT64_C(64) << 20)

struct stream_actor_config { /* texts are borrowed until the actor has ended */
    const char *data;        /* as in move.h, with the next two */
    const char *kith_run;
    const char *default_user;
    uint64_t image_bytes;
    uint64_t rate; /* bytes a second that this host's streams send together; 0: no limit */
};

/* `context`: of the peer's sockets. `keys` are copied. */
zactor_t *stream_actor_new(const struct stream_actor_config *c, void *context,
                           const struct curve *keys, const struct ulid *self,
                           const struct ulid *boot);

#endif
