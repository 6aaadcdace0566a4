#ifndef KITH_BASE_IPADDR_H
#define KITH_BASE_IPADDR_H
/*
 * Classifies IP addresses by parsing them. A prefix of the text proves nothing: 127.example.com is a name, and
 * ::ffff:127.0.0.1 is a loopback address.
 *
 * The accepted forms are those of inet_pton(3): four decimal numbers, or IPv6 without brackets and zone.
 */
#include "lib/base/arena.h"

enum ipaddr_scope {
    IPADDR_INVALID,     /* not an address; it may be a name */
    IPADDR_UNSPECIFIED, /* 0.0.0.0 or :: */
    IPADDR_LOOPBACK,
    IPADDR_LINK_LOCAL,
    IPADDR_PRIVATE, /* RFC 1918, 4193 and 6598 */
    IPADDR_PUBLIC,
};

enum ipaddr_scope ipaddr_scope(struct bytes text);

/* For a valid address: whether it is written as IPv6. */
bool ipaddr_is_v6(struct bytes address);

/* Returns the address as inet_ntop(3) writes it, in `mem`; empty if it is invalid. A mapped address becomes IPv4. */
struct bytes ipaddr_normalize(struct bytes text, struct arena *mem);

/* True for a loopback address or the name localhost. */
bool ipaddr_is_localhost(struct bytes host);

/* True if `host` is not a valid address, but getaddrinfo(3) or libcurl may read it as one: 127.1, 0x7f000001. */
bool ipaddr_is_ambiguous(struct bytes host);

/* True for ADDRESS or ADDRESS/BITS. */
bool ipaddr_is_range(struct bytes text);

/* The same, if every program reads it in the same way: no bit is set beyond the prefix, BITS has no leading zero, and
 * an IPv6 address is neither IPv4-mapped nor written with dots. */
bool ipaddr_is_plain_range(struct bytes text);

/* False if either is not valid, or if they are of different families. */
bool ipaddr_range_contains(struct bytes range, struct bytes address);

#endif
