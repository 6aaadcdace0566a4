#ifndef KITH_REMOTE_BIND_CHOICE_H
#define KITH_REMOTE_BIND_CHOICE_H
/*
 * Chooses the address at which other hosts reach a new host. The first rule that applies counts:
 *
 *  1. its address within the ranges that the user gave;
 *  2. its address in the subnet of an existing member;
 *  3. in a new cluster of several hosts, a private subnet in which each has an address of its own;
 *  4. the address that ssh reached;
 *  5. its only address.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

struct bind_host {
    const char *const *addresses; /* ADDRESS/BITS */
    uint32_t addresses_n;
    const char *ssh_address;
    const char *chosen; /* input for members, else output; NULL if no rule applies */
};

/* True for a comma-separated list of addresses and CIDR ranges. */
bool bind_choice_ranges_ok(const char *ranges);

/* Sets `chosen` for each host that has none, allocated in `mem`. `ranges` may be NULL. */
void bind_choice_assign(struct bind_host *hosts, uint32_t n, const char *ranges, struct arena *mem);

/* Appends "address=ADDRESS/BITS" lines for this machine, without loopback, link-local and container networks. */
void bind_choice_list(struct buf *out);

#endif
