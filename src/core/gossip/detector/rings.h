#ifndef KITH_GOSSIP_RINGS_H
#define KITH_GOSSIP_RINGS_H
/*
 * Assigns observers to members. Every peer computes the same assignment from the same list of live members.
 *
 * The members are arranged on a ring in pseudo-random order (a hash of the id). A member's observers are the
 * rings_wanted() members that follow it, or all if there are fewer. So of any two observers of a member, one also
 * observes the other. The connection for their reports therefore already exists, and it is known without a request
 * whether one of them is silent. A small cluster uses few observers, because each connection and probe is a larger part
 * of a peer's cost there. From RINGS_OBSERVERS * RINGS_PER_OBSERVER members on there are RINGS_OBSERVERS. Source: Rapid
 * (Suresh et al., 2018) for observers on rings.
 */
#include "lib/base/ulid.h"

/* K, at most. With the agreement of 7 in 10: six agree late where packets are lost, fourteen cost a quarter more
 * traffic. */
#define RINGS_OBSERVERS 10
/* K, at least: fewer agree on wrong deaths where packets are lost. */
#define RINGS_OBSERVERS_LEAST 5
/* In between there is one for each so many members: K changes by one when the cluster grows or shrinks by that,
 * which gives or takes each member one observer. */
#define RINGS_PER_OBSERVER 8

struct rings;

struct rings *rings_new(void);
void rings_free(struct rings *r);

/* K for so many members; fewer observe each where there are no more others. */
size_t rings_wanted(size_t members);

/* Takes a member in or out; doing so twice changes nothing. True: it did. `id` is borrowed while the member is in. */
bool rings_set(struct rings *r, const struct ulid *id, bool in);

/* The observers of a member, whether or not it is on the rings itself; itself never among them. In the
 * order of the rings. Returns how many: min(rings_wanted(), others on the rings). */
size_t rings_observers(struct rings *r, const struct ulid *id, struct ulid ret[RINGS_OBSERVERS]);

/* The ring is divided into equal arcs of RINGS_ARC to twice as many members, so most of a member's observers share its
 * arc. Returns where the arc of `id` begins, in 2^32 parts of the ring. */
#define RINGS_ARC 32
uint32_t rings_arc(const struct rings *r, const struct ulid *id);

/* The members that `id` observes, itself on the rings. At most RINGS_SUBJECTS, ordered by the rings. */
#define RINGS_SUBJECTS (4 * RINGS_OBSERVERS)
size_t rings_subjects(struct rings *r, const struct ulid *id, struct ulid ret[RINGS_SUBJECTS]);

#endif
