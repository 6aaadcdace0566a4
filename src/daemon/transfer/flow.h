#ifndef KITH_SHELL_STREAMS_FLOW_H
#define KITH_SHELL_STREAMS_FLOW_H
/*
 * Flow control of a byte stream. Pure.
 *
 * Window: each side advertises the offset up to which it is ready to receive, at most FLOW_WINDOW beyond what its user
 * has read. So a user that reads nothing stops the writer at the other end, a stream holds no more memory than that,
 * and a link with a round trip of 50 ms reaches 80 MB/s. Data carries its offset, so bytes that were lost with a
 * connection are detected.
 *
 * Pacing: rate-limited data is sent in small portions, because bursts would delay other traffic on the link.
 */
#include "lib/base/time.h"

#include <stddef.h>
#include <stdint.h>

#define FLOW_WINDOW     (4u << 20)
#define FLOW_UPDATE_MIN (FLOW_WINDOW / 4) /* window growth that triggers an update */
#define FLOW_BURST_US   (10 * KITH_MS)    /* a rate-limited burst holds the data for this long */
/* For a connection that is shared with heartbeats, which wait behind the data. */
#define FLOW_NARROW_WINDOW (1u << 20)
/* A sender that wakes late on a busy host may catch up on at most FLOW_CATCH_UP_US. With only one burst per wakeup,
 * it could drop to a tenth of its rate. After a gap longer than FLOW_IDLE_US it counts as idle, and does not catch
 * up. */
#define FLOW_CATCH_UP_US (40 * KITH_MS)
#define FLOW_IDLE_US     (1 * KITH_SEC)

struct flow {                    /* zeroed at the start, with both windows closed */
    uint64_t sent, send_limit;   /* bytes sent; the end of the remote side's window */
    uint64_t received, consumed; /* bytes received; bytes passed on to the user */
    bool narrow;                 /* the receive window is FLOW_NARROW_WINDOW */
    uint64_t advertised;         /* the window end that was last sent to the remote side */
};

/* Returns how many of `want` bytes fit into the remote side's window. */
size_t flow_sendable(const struct flow *f, size_t want);

/* flow_receive() accounts for `len` bytes received at `offset`. It returns 0, FLOW_LOST if the offset is not the
 * expected one, or FLOW_OVERRUN if the bytes exceed the advertised window. */
enum { FLOW_LOST = 1, FLOW_OVERRUN = 2 };
int flow_receive(struct flow *f, uint64_t offset, size_t len);

/* Returns the end of the receive window. It is advertised when flow_needs_update() is true, and as a keepalive. */
uint64_t flow_window_end(const struct flow *f);
bool flow_needs_update(const struct flow *f);

struct pacer {
    uint64_t bytes_per_s; /* 0: no limit */
    kith_time drained_us; /* when all data sent so far will have drained at this rate */
};

/* Returns how many of `want` bytes may be sent now. */
size_t pacer_allowance(const struct pacer *p, size_t want, kith_time now_us);
void pacer_record_sent(struct pacer *p, size_t len, kith_time now_us);
/* Returns the earliest time for the next send, at least `now_us`. */
kith_time pacer_next_send(const struct pacer *p, kith_time now_us);

#endif
