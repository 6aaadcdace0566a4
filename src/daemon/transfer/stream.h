#ifndef KITH_SHELL_STREAMS_STREAM_H
#define KITH_SHELL_STREAMS_STREAM_H
/*
 * One stream: converts between its user's descriptors and frames. It knows nothing of connections. It passes outgoing
 * frames to stream_send(), and stream_set.c delivers incoming ones. The interface for users is in stream_set.h.
 */
#include "core/wire/frame.h"
#include "daemon/pollset.h"
#include "daemon/transfer/stream_set.h"
#include "lib/base/buf.h"

#include <bsd/sys/queue.h>

struct stream {
    struct stream_set *all;
    TAILQ_ENTRY(stream) others;
    struct ulid node;
    struct envelope envelope; /* of what it sends */

    /* Its way: a route of the peer's ROUTER, or a connection of its own. */
    uint64_t route;
    struct dial dial;
    struct buf call; /* stream_open, until the connection takes it */

    struct flow flow;
    struct pace pace; /* its own, beside that of all */
    bool answered;
    bool said_end, heard_end; /* of one direction each: no more bytes come */
    bool finishing;           /* its user here has done all */
    struct buf
        why;    /* what the user here or there had to say to its end; with a NUL; empty: nothing */
    bool again; /* its end is the way's fault */
    bool over;  /* it has ended, and is freed soon */

    struct stream_user user;
    struct pollset_item from_item, to_item;
    struct buf came; /* that to_fd has not taken yet, */
    size_t came_at;  /* from here on */
    kith_time opened_us, heard_us, said_us;
    kith_time next_us; /* when its pace lets it go on; KITH_NEVER: it waits for something else */
};

TAILQ_HEAD(stream_list, stream);

/* Takes the user's descriptors over. */
void stream_begin(struct stream *s, const struct stream_user *user);

/* Reads from its user and sends, as much as room and pace allow now. */
void stream_pump(struct stream *s, kith_time now_us);

/* A frame came for it. */
void stream_take(struct stream *s, const struct frame *frame, kith_time now_us);

/* Tells the other side how much room there is. */
void stream_tell_room(struct stream *s, kith_time now_us);

/* Ends it and tells its user, and the other side when `tell`. `why` NULL: all is well. */
void stream_close(struct stream *s, const char *why, bool tell);
/* The same when the way to the other side is at fault: another try may do. */
void stream_break(struct stream *s, const char *why, bool tell);

/* ---- stream_set.c's ---- */

/* False: its way takes nothing. */
bool stream_send(struct stream *s, enum wire_kind kind, struct bytes payload);
struct pace *stream_pace_of_all(const struct stream *s);

#endif
