#ifndef KITH_GOSSIP_RINGS_H
#define KITH_GOSSIP_RINGS_H
/*
 * Assigns observers to members. An observer is a peer that probes a member, its subject, to detect a failure. Every
 * peer computes the same assignment from the same list of live members.
 *
 * The members are arranged on a ring in pseudo-random order (a hash of the id). A member's observers are the
 * rings_observer_count() members that follow it, or all if there are fewer. So of any two observers of a member, one
 * also observes the other. The connection for their failure reports therefore already exists, and an unresponsive
 * observer is noticed without extra requests. A small cluster uses few observers, because each connection and probe is
 * a larger part of a peer's cost there. From RINGS_OBSERVERS * RINGS_PER_OBSERVER members on there are RINGS_OBSERVERS.
 * Source: Rapid (Suresh et al., 2018) for observers on rings.
 */
#include "lib/base/ulid.h"

/* Max observers per member (Rapid's K). With a 70 % quorum, six are slow to agree under packet loss, and fourteen
 * cost 25 % more traffic. */
#define RINGS_OBSERVERS 10
/* Min observers per member. Fewer cause false positives under packet loss. */
#define RINGS_OBSERVERS_MIN 5
/* Between these limits, there is one observer per this many members. So a change of the cluster size adds or removes
 * one observer at a time. */
#define RINGS_PER_OBSERVER 8

struct rings;

struct rings *rings_new(void);
void rings_free(struct rings *r);

/* The desired number of observers for this cluster size. It may exceed the number of other members. */
size_t rings_observer_count(size_t members);

/* Adds or removes a member, and returns whether the ring changed. `id` is borrowed while the member is on the ring. */
bool rings_set_member(struct rings *r, const struct ulid *id, bool present);

/* Lists a member's observers in ring order. The member need not be on the ring, and never observes itself. Returns
 * the count: min(rings_observer_count(), other members on the ring). */
size_t rings_list_observers(struct rings *r, const struct ulid *id,
                            struct ulid ret[RINGS_OBSERVERS]);

/* The ring is divided into equal arcs of RINGS_ARC to twice as many members, so most of a member's observers share its
 * arc. Returns where the arc of `id` begins, in 2^32 parts of the ring. */
#define RINGS_ARC 32
uint32_t rings_arc_start(const struct rings *r, const struct ulid *id);

/* rings_list_subjects() lists the subjects of `id`, the members that it observes, nearest first. `id` must be on the
 * ring. Returns the count, at most RINGS_SUBJECTS. */
#define RINGS_SUBJECTS (4 * RINGS_OBSERVERS)
size_t rings_list_subjects(struct rings *r, const struct ulid *id, struct ulid ret[RINGS_SUBJECTS]);

#endif
