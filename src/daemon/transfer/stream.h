#ifndef KITH_SHELL_STREAMS_STREAM_H
#define KITH_SHELL_STREAMS_STREAM_H
/*
 * One stream: converts between frames and the descriptors of its user, the local code that opened or accepted it. It
 * knows nothing of connections. It passes outgoing frames to stream_send(), and stream_set.c delivers incoming ones.
 * The interface for users is in stream_set.h.
 */
#include "core/wire/frame.h"
#include "daemon/net/queue.h"
#include "daemon/pollset.h"
#include "daemon/transfer/stream_set.h"
#include "lib/base/buf.h"

#include <bsd/sys/queue.h>

struct stream {
    struct stream_set *owner;
    TAILQ_ENTRY(stream) link;
    struct ulid node;
    const char *purpose;      /* of an accepted stream; otherwise NULL */
    struct envelope envelope; /* for outgoing frames */

    /* The transport: a route of the peer's ROUTER if the stream was accepted, otherwise its own connection. */
    uint64_t route;
    struct dial dial;
    struct queue unsent; /* frames that `dial` has not accepted yet */
    bool paused;         /* the transport is full, so the user is not read */
    /* Instead of those, for a stream with another cluster, whose id is `node`. */
    struct {
        struct ulid id;   /* zero: the stream stays within this cluster */
        struct ulid host; /* at the other end; zero until it has responded */
        struct buf subject;
    } bridged;

    struct flow flow;
    struct pacer pacer; /* this stream's rate limit, in addition to the set's */
    bool established;
    bool sent_eof, received_eof; /* the outgoing or the incoming direction has ended */
    bool finishing;              /* stream_finish() was called */
    struct buf why;              /* the local or remote user's error; empty: none */
    bool retryable;              /* the failure is transient, such as a lost connection */
    struct buf failure;          /* the error that it was closed with */
    bool closed;                 /* stream_set_tick() frees it after its last frame */

    struct stream_user user;
    struct pollset_item from_item, to_item;
    struct buf pending; /* received bytes that wait for to_fd */
    size_t pending_at;  /* offset of the first unwritten byte */
    kith_time opened_us, last_received_us, last_sent_us;
    /* when the rate limit allows sending again; KITH_NEVER: not throttled */
    kith_time next_send_us;
};

TAILQ_HEAD(stream_list, stream);

/* Takes ownership of the user's descriptors. */
void stream_begin(struct stream *s, const struct stream_user *user);

/* Reads from the user and sends as much as the window and the rate limits allow. */
void stream_pump(struct stream *s, kith_time now_us);

void stream_handle_frame(struct stream *s, const struct frame *frame, kith_time now_us);

/* Advertises the receive window to the remote side, in the message `stream_window`. */
void stream_send_window(struct stream *s, kith_time now_us);

/* Repeats the end of the sent data: as an empty frame, or as the EOF. The remote side then notices if the last frames
 * were lost, which no later data would reveal while both users wait. */
void stream_send_position(struct stream *s, kith_time now_us);

/* Closes the stream and calls the user's ended(). With `notify`, also informs the remote side. `why` is NULL on
 * success. */
void stream_close(struct stream *s, const char *why, bool notify);
/* Like stream_close(), for a transport failure: the result is marked as retryable. */
void stream_close_retryable(struct stream *s, const char *why, bool notify);

/* ---- implemented in stream_set.c ---- */

/* A frame that the transport cannot take yet is queued, and the stream is then paused. */
void stream_send(struct stream *s, enum wire_kind kind, struct bytes payload);
struct pacer *stream_shared_pacer(const struct stream *s);

#endif
