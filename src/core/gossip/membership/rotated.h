#ifndef KITH_GOSSIP_ROTATED_H
#define KITH_GOSSIP_ROTATED_H
/*
 * This peer's record of its cluster's key rotations (core/pki/rotation.h): all rotations, the ring's latest secret, and
 * the hosts that must not receive it. It is stored in a local row, so it survives a restart and being forgotten.
 *
 * A peer that was away may not know yet that a host was revoked, which is often the reason for a rotation. So the
 * secret is never sent without the list of those hosts.
 */
#include "core/pki/rotation.h"
#include "core/state/state.h"
#include "core/state/turn.h"

struct rotated {            /* a zeroed one is valid: there was no rotation */
    struct rotations chain; /* in mem */
    struct bytes revoked;   /* likewise; as in ring_news */
    struct curve_pair ring; /* the latest */
    struct key32 issuer;    /* the latest */
    struct curve_pair own;  /* this host's */
    struct arena mem;
};

/* With what a former run stored. */
void rotated_start(struct rotated *r, const struct event_start *start);
void rotated_deinit(struct rotated *r);
/* How many rotations a former run stored. */
uint32_t rotated_stored(const struct event_start *start);

enum { ROTATED_SEALED = ROTATION_FORGED + 1 }; /* the secret in it cannot be had */

/* Takes and stores what is new, if it can be believed. `with` opens its box. 0, an enum rotation_problem, or
 * ROTATED_SEALED. */
int rotated_learn(struct rotated *r, struct turn *t, const struct ring_news *news,
                  const struct key32 *first_issuer, const struct curve_pair *with);

/* A host that the list names. */
bool rotated_excludes(const struct rotated *r, const struct key32 *host);
/* Appends a ring_news for a host, or without a box (NULL); its list has all hosts that this peer holds to be revoked,
 * too. False: it is no usable key. */
bool rotated_tell(struct buf *out, const struct rotated *r, const struct state *state,
                  const struct key32 *host);

/* Admitted hosts, revoked ones too, as state_walk() has it. Of *ret only what has a fixed size may be used. */
bool rotated_walk_hosts(const struct state *state, struct row *row, struct key32 *ret_key,
                        struct admission_row *ret);

#endif
