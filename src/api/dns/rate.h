#ifndef KITH_DNS_RATE_H
#define KITH_DNS_RATE_H
/*
 * Response rate limiting: limits the UDP answers per second to one network (24 bits of an IPv4 address, 56 of IPv6),
 * because the source address of a UDP packet may be spoofed. Queries over the limit are dropped, except that every
 * RATE_SLIP-th gets an empty answer with TC, so that a real client retries over TCP. Pure.
 *
 * Each network has a token bucket of one second's allowance, in a table of RATE_BUCKETS. On a collision the new network
 * takes the bucket over, full. A flood from many networks therefore only loosens the limit for others.
 */
#include "lib/base/time.h"

#include <sys/socket.h>

#define RATE_BUCKETS        8192 /* 24 B each */
#define RATE_SLIP           2
#define RATE_PER_SECOND_MAX 4000000 /* more than one thread can serve */

enum rate_verdict { RATE_PASS, RATE_TRUNCATE, RATE_DROP };

struct rate;

/* `per_second` must be positive. A secret seed makes collisions unpredictable. */
struct rate *rate_new(uint32_t per_second, uint64_t seed);
void rate_free(struct rate *r); /* accepts NULL */

/* Takes a token for one response to this client. */
enum rate_verdict rate_take(struct rate *r, const struct sockaddr *client, kith_time now_us);

#endif
