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
#define VIVALDI_FINE     256 /* parts of a microsecond: short ways move by less than one */
#define VIVALDI_RTT_MAX  (10 * KITH_SEC)
#define VIVALDI_AXIS_MAX (60 * KITH_SEC)
/* Of a height, in microseconds. What leaves a host has to pass its own stack. */
#define VIVALDI_HEIGHT_MIN 5
/* Of an error, in thousandths. No place is so good that it moves no more. */
#define VIVALDI_ERROR_MIN 10
#define VIVALDI_ERROR_MAX 1500

/* Its own place. */
struct vivaldi_self {
    int64_t axes[VIVALDI_AXES]; /* COORD_FINEs of a microsecond, as is height */
    int64_t height;
    int64_t error; /* 1/65536 */
};

void vivaldi_init(struct vivaldi_self *self);

/* A round trip to a peer at `there` was measured. Places that coincide are pushed apart by `rng`. What is
 * no known place, or has a number out of bounds, is ignored. */
void vivaldi_update(struct vivaldi_self *self, const struct coord *there, kith_time rtt_us,
                    struct rng *rng);

/* As others are to hear of it. */
struct coord vivaldi_told(const struct vivaldi_self *self);

bool vivaldi_is_known(const struct coord *c);
/* Round trip of peers at these places; 0: one of them is not known. */
uint64_t vivaldi_rtt_us(const struct coord *a, const struct coord *b);
/* How far it is from one place to another, both of the same peer: its height counts as a way too. */
uint64_t vivaldi_moved_us(const struct coord *before, const struct coord *now);

#endif
