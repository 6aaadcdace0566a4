#ifndef KITH_GOSSIP_VIVALDI_H
#define KITH_GOSSIP_VIVALDI_H
/*
 * Network coordinates: a position for each peer, such that the distance between two positions estimates their round
 * trip, even if the two peers never communicated. Each peer moves its own position slightly with each measured round
 * trip, as if a spring of that length connected it to the other's position.
 *
 * Source: Vivaldi (Dabek, Cox, Kaashoek and Morris, SIGCOMM 2004), sections 2.6 and 5.4. There are three axes and a
 * height, which models the delay that all paths to a host share. The more accurate a peer's position is compared with
 * the other's, the smaller its step. Three axes suffice: results with 2 to 8 differ by less than 1 %.
 *
 * All arithmetic is in integers. A round trip is clamped to between 1 us and VIVALDI_RTT_MAX, so neither a zero nor a
 * stopped clock can make a position jump. Each axis is limited to VIVALDI_AXIS_MAX, so no product overflows 64 bits. No
 * positions can represent round trips that violate the triangle inequality. These show as a larger error, which makes
 * other peers' steps towards this position smaller.
 *
 * struct coord, of proto/member.toml, is a position as other peers receive it, in whole microseconds.
 */
#include "core/wire/wire.h"
#include "lib/base/rng.h"
#include "lib/base/time.h"

#define VIVALDI_AXES     3
#define VIVALDI_SCALE    256 /* units per microsecond; on short paths, steps are below 1 us */
#define VIVALDI_RTT_MAX  (10 * KITH_SEC)
#define VIVALDI_AXIS_MAX (60 * KITH_SEC)
/* In microseconds. Every packet passes through at least the host's own network stack. */
#define VIVALDI_HEIGHT_MIN 5
/* Bounds of the error estimate, in thousandths. The minimum keeps a position from freezing. */
#define VIVALDI_ERROR_MIN 10
#define VIVALDI_ERROR_MAX 1500

/* This peer's own position, at full precision. */
struct vivaldi_self {
    int64_t axes[VIVALDI_AXES]; /* in 1/VIVALDI_SCALE microseconds, as is `height` */
    int64_t height;
    int64_t error; /* in 1/65536 */
};

void vivaldi_init(struct vivaldi_self *self);

/* Applies a round trip that was measured to a peer at `remote`. Coinciding positions are pushed apart in a random
 * direction. Ignores a `remote` that is unknown or out of bounds. */
void vivaldi_update(struct vivaldi_self *self, const struct coord *remote, kith_time rtt_us,
                    struct rng *rng);

/* Converts the position to its wire format. */
struct coord vivaldi_to_coord(const struct vivaldi_self *self);

bool vivaldi_is_known(const struct coord *c);
/* The estimated round trip between two positions; 0 if either is unknown or out of bounds. */
uint64_t vivaldi_rtt_us(const struct coord *a, const struct coord *b);
/* How far a peer's position has moved, including the change in height. */
uint64_t vivaldi_moved_us(const struct coord *before, const struct coord *now);

#endif
