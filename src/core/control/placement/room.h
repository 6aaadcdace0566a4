#ifndef KITH_CONTROL_ROOM_H
#define KITH_CONTROL_ROOM_H
/*
 * Explains to users why no host takes a slot: which requirement of the service exceeds what the live hosts have free.
 */
#include "core/control/placement/rank.h"

/* `tally` as for placing: counted once for all services that are asked about. */
void room_explain(struct buf *out, const struct catalog *c, const struct service *s,
                  struct tally *tally);
/* Some live host has the room, the tags and the neighbours for one of it. */
bool room_anywhere(const struct catalog *c, const struct service *s, struct tally *tally);

#endif
