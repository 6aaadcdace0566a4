#ifndef KITH_TEST_SHELL_RIG_H
#define KITH_TEST_SHELL_RIG_H
/* Helpers for the daemon's tests: private addresses, key pairs, polling of a transport, and temporary directories. */
#include "daemon/net/transport.h"
#include "daemon/pollset.h"

#define RIG_DEADLINE_US (20 * KITH_SEC) /* nothing here takes as long on a healthy machine */

/* A loopback address that no other test process uses; n from 1 to 250. Static text per n. */
const char *rig_address(unsigned n);

struct rig_keys {
    struct key32 public, secret;
};
struct rig_keys rig_key_pair(void);

/* Keys of a member of this ring: it may connect and bind. */
struct curve rig_member(const struct rig_keys *own, const struct rig_keys *ring);

/* A transport on rig_address(n) with the standard ports, without an ipc socket. */
struct transport *rig_transport(unsigned n, const struct curve *keys);

void rig_turn(struct transport *t); /* one turn of at most 20 ms */

/* The time that transports are given: the real clock, unless it is frozen. Freezing makes tests of behaviour before
 * a timeout independent of the machine's speed. */
kith_time rig_now_us(void);
void rig_hold_time(void);
void rig_let_time_go(void);

long rig_resident_kib(void);
int rig_descriptors(void);

/* Create a temporary directory, and remove it recursively. */
char *rig_temp_dir(void); /* caller frees (free) */
void rig_remove(const char *path);

#endif
