#ifndef KITH_SHELL_STREAMS_STREAM_SET_H
#define KITH_SHELL_STREAMS_STREAM_SET_H
/*
 * Byte streams between two members, for what is no message: a service's data directory, and images.
 *
 * What users get: a stream to a member for a purpose that is known there, with a few bytes of theirs for its begin. It
 * joins two descriptors here with two there, such as the standard input and output of a program (program.h); both ways
 * at once; whoever does not read stops the other end's writer. It keeps to a rate. Its end says whether all came. One
 * that broke is not repaired: its user opens another and says in the header where to go on, which costs a handshake.
 *
 * Which way they take. Each stream has a connection of its own from the opener's thread to the bulk ROUTER of the other
 * peer (port 5488), and its bytes are frames (proto/stream.toml). So it goes wherever the cluster does, through
 * firewalls, NAT, container networks and WebSocket, and is as strong as all else between members: CURVE, the ring's
 * key, the admission of the opener's own key, which the peer looks at before it lets a stream begin; one with a member
 * that dies or is revoked ends. On the accepting side the frames come in by a socket of the peer's thread. It hands
 * them on unread, by pointer (bypass.h): 2 % of its time at 64 MB/s. A listener of their own would spare that, and cost
 * every operator another open port, and us another encryption.
 *
 * Nothing of this exists until it is used: no thread, socket or memory.
 *
 * One thread; nothing blocks. Limits: STREAMS_MAX at a time, FLOW_ROOM bytes held of each.
 */
#include "daemon/net/dial.h"
#include "daemon/transfer/flow.h"
#include "wire/effect.h"

#define STREAMS_MAX     16
#define STREAMS_OPEN_US (10 * KITH_SEC) /* to be connected, and answered */
#define STREAMS_SIGN_US                                                                            \
    (5 * KITH_SEC) /* whoever has nothing to say gives a sign of life so often */
#define STREAMS_SILENT_US (20 * KITH_SEC) /* and is given up when nothing came for so long */
#define STREAMS_WHY_MAX   STREAM_END_WHY_MAX

struct stream_set;
struct stream;

struct stream_result {
    uint64_t sent, got; /* bytes */
    const char *why;    /* what went wrong; NULL: all is well, and all came */
    bool again;         /* it broke on the way, or was one too many: another try may do */
};

/* Called once, when a stream is no more. */
typedef void stream_ended(void *arg, const struct stream_result *result);

/* What a stream joins on this host. The descriptors are two, taken over, and made non-blocking. */
struct stream_user {
    int from_fd; /* what is read here goes to the other side; its end is the end of that direction */
    int to_fd;   /* what comes is written here, and then its end */
    stream_ended *ended;
    void *arg;
};

struct stream_call {
    struct ulid node; /* the member at the other end */
    struct bytes purpose, header;
    uint64_t rate; /* bytes a second that the opener wants at most; 0: as the sender likes */
};

/* Who takes streams of a purpose that others open to this host. */
struct stream_purpose {
    const char *name;
    /* 0, and *ret is filled in; or 1 with what the other side is told in *why. */
    int (*take)(void *arg, struct stream *s, const struct stream_call *call,
                struct stream_user *ret, struct buf *why);
    void *arg;
};

struct stream_set_config { /* borrowed until stream_set_free() */
    struct pollset *set;
    struct ulid self, boot;
    const struct curve *keys; /* as they are at each moment */
    void *context; /* of the peer's sockets (daemon/net/transport.h): where bypass.h is */
    const struct stream_purpose *purposes;
    size_t purposes_n;
    uint64_t rate; /* bytes a second that all streams send together; 0: no limit */
};

struct stream_set *stream_set_new(const struct stream_set_config *c);
void stream_set_free(struct stream_set *s); /* those that are left end, and are told so */

/* Opens one to the bulk ROUTER at `uri`, of a member of this cluster. NULL: there are STREAMS_MAX, and nothing was
 * taken over. */
struct stream *stream_set_open(struct stream_set *s, const struct stream_call *call,
                               struct bytes uri, const struct ulid *cluster,
                               const struct stream_user *user);

/* Its user has done all it wanted, or all it could (`why`, copied): what is in from_fd still goes out, and then both
 * directions are over. */
void stream_finish(struct stream *s, const char *why);
/* At once, whatever is on its way. ended() is called from in here. */
void stream_cut(struct stream *s, const char *why);

/* The peer lets a member have a stream, or no more (EFFECT_STREAM). */
void stream_set_effect(struct stream_set *s, const struct effect_stream *e);

/* After each wait of the set: what time brings. */
void stream_set_time(struct stream_set *s, kith_time now_us);
kith_time stream_set_deadline(const struct stream_set *s);

#endif
