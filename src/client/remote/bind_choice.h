#ifndef KITH_REMOTE_BIND_CHOICE_H
#define KITH_REMOTE_BIND_CHOICE_H
/*
 * Lists the addresses at which other hosts might reach a host, in the order in which address_plan.h tests them:
 *
 *  1. private before public;
 *  2. IPv4 before IPv6;
 *  3. its own addresses before the outer address of a NAT;
 *  4. those in a subnet with another host, then the one that ssh reached.
 *
 * An address that another host has too comes last. A member keeps its address unless that is gone or the user asks for
 * another, and only the user moves it from a private address to a public one.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

#define BIND_CHOICE_MAX 8 /* each candidate that fails costs a timeout */

struct bind_candidate {
    const char *bind, *advertise; /* they differ behind 1:1 NAT */
};

struct bind_host {
    const char *const *addresses; /* ADDRESS/BITS */
    uint32_t addresses_n;
    const char *ssh_address;       /* the host's end of the ssh connection */
    const char *dialled;           /* the address that ssh connected to, or NULL */
    const char *advertise;         /* given by the user, or NULL */
    struct bind_candidate current; /* of a member, else NULLs */
    bool lost_address;             /* it no longer has current.bind */
};

/* True for a comma-separated list of addresses and CIDR ranges. */
bool bind_choice_ranges_ok(const char *ranges);

bool bind_choice_host_has(const struct bind_host *h, const char *address);

/* Returns the number of candidates of `h`, which is one of `hosts`. `ranges` restricts them, unless it is NULL. */
uint32_t bind_choice_rank(struct bind_candidate ret[BIND_CHOICE_MAX], const struct bind_host *h,
                          const struct bind_host *hosts, uint32_t n, const char *ranges,
                          struct arena *mem);

/* Appends "address=ADDRESS/BITS" lines for this machine, without loopback, link-local and container networks. */
void bind_choice_list(struct buf *out);

#endif
