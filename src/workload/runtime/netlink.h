#ifndef KITH_RUNTIME_NETLINK_H
#define KITH_RUNTIME_NETLINK_H
/*
 * Requests to the kernel over netlink, one at a time. kith-run is linked statically, and Debian has no static libmnl.
 *
 * A socket belongs to the network namespace of the thread that opened it. Calls return 0 or a positive errno.
 */
#include "lib/base/buf.h"

#include <linux/netlink.h>

struct netlink {
    int fd; /* -1: closed */
    uint32_t sequence;
    struct buf request;
    size_t last_message; /* its offset in `request` */
};

/* With `groups` the socket does not block, and is for netlink_read_events() only. */
int netlink_open(struct netlink *n, int protocol, uint32_t groups);
/* The same without groups, in the network namespace of a process; 0: in this thread's. */
int netlink_open_at(struct netlink *n, int protocol, uint32_t pid);
void netlink_close(struct netlink *n);

/* Starts a request with the fixed header of its family. */
void netlink_begin(struct netlink *n, uint16_t type, uint16_t flags, const void *header,
                   size_t size);
/* Starts a request of several messages, such as an nftables transaction. Its result is the first error or
 * acknowledgement, so call netlink_request_ack() once, after appending the last message that can fail. */
void netlink_begin_batch(struct netlink *n);
void netlink_append(struct netlink *n, uint16_t type, uint16_t flags, const void *header,
                    size_t size);
void netlink_request_ack(struct netlink *n);

void netlink_put(struct netlink *n, uint16_t type, const void *data, size_t size);
void netlink_put_u32(struct netlink *n, uint16_t type, uint32_t value);
/* from host byte order */
void netlink_put_ipv4(struct netlink *n, uint16_t type, uint32_t address);
void netlink_put_str(struct netlink *n, uint16_t type, const char *text);
size_t netlink_nest(struct netlink *n, uint16_t type);
void netlink_nest_end(struct netlink *n, size_t nest);

/* `payload` starts with the fixed header. The visitor must not use the same socket. */
typedef void netlink_visitor(void *arg, uint16_t type, struct bytes payload);

/* Sends the request and waits for its acknowledgement or the end of its dump. `visit` may be NULL. */
int netlink_call(struct netlink *n, netlink_visitor *visit, void *arg);
/* Reads all pending notifications. Returns ENOBUFS if some were lost. */
int netlink_read_events(struct netlink *n, netlink_visitor *visit, void *arg);

/* Copies the fixed header, and returns the attributes after it. Both are zero if the payload is too short. */
struct bytes netlink_read_header(struct bytes payload, void *ret, size_t size);
/* The value of an attribute; empty if there is none. */
struct bytes netlink_get(struct bytes attributes, uint16_t type);
/* Copies a value of exactly this size; else zeroes *ret. */
void netlink_get_fixed(struct bytes attributes, uint16_t type, void *ret, size_t size);
uint32_t netlink_get_ipv4(struct bytes attributes, uint16_t type); /* in host byte order; 0: none */

#endif
