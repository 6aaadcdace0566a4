#ifndef KITH_GOSSIP_PEER_KEYRING_H
#define KITH_GOSSIP_PEER_KEYRING_H
/*
 * This peer's record of its cluster's key rotations (core/pki/rotation.h): the chain of signed rotations, the latest
 * ring key (the key pair that all members share), and the revoked hosts that must not receive its secret. The record is
 * stored in a local, unreplicated row, so it survives a restart and the host's removal from the member list.
 *
 * A peer that was away may not know yet that a host was revoked, which is often the reason for a rotation. So the
 * secret is never sent without the list of revoked hosts.
 */
#include "core/pki/rotation.h"
#include "core/state/state.h"
#include "core/state/turn.h"

struct peer_keyring {            /* valid when zeroed: no rotation yet */
    struct rotations chain;      /* allocated in `mem` */
    struct bytes revoked;        /* in `mem`; concatenated prefixes of the revoked keys */
    struct curve_pair ring;      /* the latest ring key */
    struct key32 issuer;         /* the latest issuer key */
    struct curve_pair host_pair; /* this host's key pair */
    struct sign_pair identity;   /* the same, for signatures */
    uint32_t recovery;           /* number of the latest recovery, or 0 */
    struct key32 root;           /* its issuer */
    struct approvals approvals;  /* its approvals, in `mem` */
    struct key32 addon_secret;   /* zero while the original ring secret applies */
    struct arena mem;
};

/* Loads the rotations that a previous run stored. */
void peer_keyring_load(struct peer_keyring *r, const struct event_start *start);
void peer_keyring_deinit(struct peer_keyring *r);
/* Returns the number of rotations that a previous run stored. */
uint32_t peer_keyring_stored_count(const struct event_start *start);

enum {
    PEER_KEYRING_UNDECRYPTABLE = ROTATION_FORGED + 1
}; /* the sealed secret cannot be decrypted */

/* Verifies and stores the new rotations in `news`, the message that announces them. `recipient` unseals the ring's
 * secret. Returns 0, an enum rotation_problem, or PEER_KEYRING_UNDECRYPTABLE. */
int peer_keyring_apply(struct peer_keyring *r, struct turn *t, const struct rotation_notice *news,
                       const struct key32 *root, const struct curve_pair *recipient);

/* Whether the host's key is in the `revoked` list. */
bool peer_keyring_is_revoked(const struct peer_keyring *r, const struct key32 *host);
/* Appends a rotation_notice with the secret sealed to `host`, or without the secret if `host` is NULL. Its list of
 * revoked hosts includes those revoked in this peer's admission rows. Returns false if `host` is not a valid key. */
bool peer_keyring_serialize(struct buf *out, const struct peer_keyring *r,
                            const struct state *state, const struct key32 *host);

/* Iterates over the admitted hosts, including revoked ones, like state_walk(). Only the fixed-size fields of *ret
 * are valid. */
bool peer_keyring_walk_hosts(const struct state *state, struct row *row, struct key32 *ret_key,
                             struct admission_row *ret);

#endif
