#ifndef KITH_SHELL_STREAMS_FLOW_H
#define KITH_SHELL_STREAMS_FLOW_H
/*
 * Flow control of a byte stream. Pure.
 *
 * Window: each side advertises the offset up to which it is ready to receive, at most FLOW_ROOM beyond what its user
 * has read. So a user that reads nothing stops the writer at the other end, a stream holds no more memory than that,
 * and a link with a round trip of 50 ms reaches 80 MB/s. Data carries its offset, so bytes that were lost with a
 * connection are detected.
 *
 * Pacing: rate-limited data is sent in small portions, because bursts would delay other traffic on the link.
 */
#include "lib/base/time.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FLOW_ROOM       (4u << 20)
#define FLOW_TELL       (FLOW_ROOM / 4) /* so much more room is worth a message */
#define FLOW_PORTION_US (10 * KITH_MS)  /* what goes out at once, at a rate */
/* A sender that was woken late, since its host has much to do, makes up for so much of it: a portion for each wake
 * would be a tenth of the rate. One that sent nothing for longer than FLOW_QUIET_US had nothing to send. */
#define FLOW_LATE_US  (40 * KITH_MS)
#define FLOW_QUIET_US (1 * KITH_SEC)

struct flow {                /* a zeroed one has begun, with room for nothing */
    uint64_t sent, may_send; /* bytes; up to here the other side has room */
    uint64_t got, taken;     /* bytes that came; of these, the user's now */
    uint64_t told;           /* up to here the other side was told that there is room */
};

size_t flow_may_send(const struct flow *f, size_t want);

/* `len` bytes came, which the other side calls those from `offset` on. 0; FLOW_LOST: others were lost before;
 * FLOW_OVER: there was no room for them. */
enum { FLOW_LOST = 1, FLOW_OVER = 2 };
int flow_got(struct flow *f, uint64_t offset, size_t len);

/* Up to where there is room now; to be told when it is worth it, or as a sign of life. */
uint64_t flow_room(const struct flow *f);
bool flow_is_news(const struct flow *f);

struct pace {
    uint64_t per_s;    /* bytes; 0: no limit */
    kith_time free_us; /* by then all that went out has gone, at this rate */
};

/* How much of `want` may go out now. */
size_t pace_may(const struct pace *p, size_t want, kith_time now_us);
void pace_sent(struct pace *p, size_t len, kith_time now_us);
kith_time pace_next(const struct pace *p, kith_time now_us); /* when to ask again; now_us: now */

#endif
