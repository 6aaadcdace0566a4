#ifndef KITH_DNS_RATE_H
#define KITH_DNS_RATE_H
/*
 * Response rate limiting: limits the UDP answers per second to one network (24 bits of an IPv4 address, 56 of IPv6),
 * because the source address of a UDP packet may be spoofed. Queries over the limit are dropped, except that every
 * RATE_SLIP-th gets an empty answer with TC, so that a real client retries over TCP. Pure.
 *
 * Each network has a bucket of one second's allowance, in a table of RATE_PLACES. On a collision the new network takes
 * the bucket over, full. A flood from many networks therefore only loosens the limit for others.
 */
#include "lib/base/time.h"

#include <stdbool.h>
#include <sys/socket.h>

#define RATE_PLACES 8192 /* 24 B each */
#define RATE_SLIP   2
#define RATE_MOST   4000000 /* a second: beyond what one thread answers */

enum rate_verdict { RATE_PASS, RATE_SLIPS, RATE_DROP };

struct rate;

struct rate *rate_new(uint32_t per_second,
                      uint64_t seed); /* per_second > 0; the seed hides who shares a place */
void rate_free(struct rate *r);       /* may be given NULL */

/* One answer to this client, now. */
enum rate_verdict rate_take(struct rate *r, const struct sockaddr *client, kith_time now_us);

#endif
