#ifndef KITH_SHELL_STREAMS_STREAM_SET_H
#define KITH_SHELL_STREAMS_STREAM_SET_H
/*
 * Byte streams between two members, for bulk data: a service's data directory, and images.
 *
 * A user opens a stream to a member for a purpose that the member knows, with a short header. The stream connects two
 * local descriptors to two remote ones, such as the standard input and output of a program (program.h). It is full
 * duplex and rate-limited, and a side that does not read stops the other side's writer. At its end it reports whether
 * all data arrived. A broken stream is not resumed: its user opens another and gives the position in the header, which
 * costs a handshake.
 *
 * Each stream has its own connection from the opener's thread to the other peer's bulk ROUTER (port 5488), and its
 * bytes travel as frames (proto/stream.toml). So it works wherever the cluster does, through firewalls, NAT, container
 * networks and WebSocket. It has the same security as all traffic between members: CURVE, the ring's key, and the
 * admission of the opener's own key, which the peer checks before it accepts a stream. A stream closes when its member
 * dies or is revoked. On the accepting side the frames arrive on a socket of the peer's thread, which passes them on by
 * pointer without reading them (bypass.h). That takes 2 % of its time at 64 MB/s. A separate listener would avoid that
 * cost, but need another open port and another layer of encryption.
 *
 * No thread, socket or memory exists before the first use.
 *
 * Single-threaded and non-blocking. Limits: STREAMS_MAX concurrent streams, and FLOW_ROOM buffered bytes for each.
 */
#include "core/wire/effect.h"
#include "daemon/net/dial.h"
#include "daemon/transfer/flow.h"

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
