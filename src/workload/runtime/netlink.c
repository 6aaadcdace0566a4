#include "workload/runtime/netlink.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define RECEIVE_BYTES 32768 /* the kernel's maximum datagram size for a dump */
#define UNFINISHED    (-1)

static size_t align_to_4(size_t size)
{
    return (size + 3) & ~(size_t)3;
}

int netlink_open(struct netlink *n, int protocol, uint32_t groups)
{
    struct sockaddr_nl at = {.nl_family = AF_NETLINK, .nl_groups = groups};

    *n = (struct netlink){
        .fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | (groups ? SOCK_NONBLOCK : 0), protocol)};
    if (n->fd >= 0 && bind(n->fd, (struct sockaddr *)&at, sizeof at) == 0)
        return 0;
    int error = errno;

    netlink_close(n);
    return error;
}

int netlink_open_at(struct netlink *n, int protocol, uint32_t pid)
{
    char path[sizeof "/proc/4294967295/ns/net"];

    if (!pid)
        return netlink_open(n, protocol, /* groups= */ 0);
    snprintf(path, sizeof path, "/proc/%u/ns/net", pid);
    int host = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    int target = open(path, O_RDONLY | O_CLOEXEC);
    bool entered = host >= 0 && target >= 0 && setns(target, CLONE_NEWNET) == 0;
    int error = entered ? netlink_open(n, protocol, /* groups= */ 0) : ESRCH;

    if (entered && setns(host, CLONE_NEWNET) != 0)
        abort(); /* this thread would configure a container instead of the host */
    if (host >= 0)
        close(host);
    if (target >= 0)
        close(target);
    return error;
}

void netlink_close(struct netlink *n)
{
    if (n->fd >= 0)
        close(n->fd);
    n->fd = -1;
    buf_deinit(&n->request);
}

static void append_padded(struct netlink *n, const void *data, size_t size)
{
    buf_append(&n->request, data, size);
    while (n->request.len % 4)
        buf_byte(&n->request, 0);
}

/* Sets the length of the last message, and adds flags to it. */
static void update_header(struct netlink *n, uint16_t flags)
{
    struct nlmsghdr h;

    memcpy(&h, n->request.data + n->last_message, sizeof h);
    h.nlmsg_len = (uint32_t)(n->request.len - n->last_message);
    h.nlmsg_flags |= flags;
    memcpy(n->request.data + n->last_message, &h, sizeof h);
}

void netlink_begin_batch(struct netlink *n)
{
    buf_reset(&n->request);
    n->sequence++;
}

void netlink_append(struct netlink *n, uint16_t type, uint16_t flags, const void *header,
                    size_t size)
{
    struct nlmsghdr h = {.nlmsg_type = type,
                         .nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags),
                         .nlmsg_seq = n->sequence};

    if (n->request.len)
        update_header(n, /* flags= */ 0);
    n->last_message = n->request.len;
    append_padded(n, &h, sizeof h);
    append_padded(n, header, size);
}

void netlink_request_ack(struct netlink *n)
{
    update_header(n, NLM_F_ACK);
}

void netlink_begin(struct netlink *n, uint16_t type, uint16_t flags, const void *header,
                   size_t size)
{
    netlink_begin_batch(n);
    netlink_append(n, type, flags, header, size);
    netlink_request_ack(n);
}

void netlink_put(struct netlink *n, uint16_t type, const void *data, size_t size)
{
    struct nlattr a = {.nla_len = (uint16_t)(sizeof a + size), .nla_type = type};

    append_padded(n, &a, sizeof a);
    if (size)
        append_padded(n, data, size);
}

void netlink_put_u32(struct netlink *n, uint16_t type, uint32_t value)
{
    netlink_put(n, type, &value, sizeof value);
}

void netlink_put_ipv4(struct netlink *n, uint16_t type, uint32_t address)
{
    netlink_put_u32(n, type, htonl(address));
}

void netlink_put_str(struct netlink *n, uint16_t type, const char *text)
{
    netlink_put(n, type, text, strlen(text) + 1);
}

size_t netlink_nest(struct netlink *n, uint16_t type)
{
    size_t at = n->request.len;

    netlink_put(n, (uint16_t)(type | NLA_F_NESTED), NULL, 0);
    return at;
}

void netlink_nest_end(struct netlink *n, size_t nest)
{
    uint16_t len = (uint16_t)(n->request.len - nest);

    memcpy(n->request.data + nest, &len, sizeof len);
}

/* Sequence 0 matches any message. Returns the result of the request, or UNFINISHED. */
static int parse_datagram(struct bytes rest, uint32_t sequence, netlink_visitor *visit, void *arg)
{
    struct nlmsghdr h;

    while (rest.len >= sizeof h) {
        memcpy(&h, rest.data, sizeof h);
        if (h.nlmsg_len < sizeof h || h.nlmsg_len > rest.len)
            return EBADMSG;
        struct bytes payload = bytes_of(rest.data + sizeof h, h.nlmsg_len - sizeof h);
        size_t step = align_to_4(h.nlmsg_len) < rest.len ? align_to_4(h.nlmsg_len) : rest.len;
        int result;

        rest = bytes_of(rest.data + step, rest.len - step);
        if (sequence && h.nlmsg_seq != sequence)
            continue;
        if (h.nlmsg_type == NLMSG_ERROR || h.nlmsg_type == NLMSG_DONE) {
            (void)netlink_read_header(payload, &result, sizeof result);
            return result < 0 ? -result : 0;
        }
        if (visit != NULL)
            visit(arg, h.nlmsg_type, payload);
    }
    return UNFINISHED;
}

static int receive_messages(struct netlink *n, uint32_t sequence, netlink_visitor *visit, void *arg)
{
    uint8_t in[RECEIVE_BYTES];
    int result = UNFINISHED;

    while (result == UNFINISHED) {
        ssize_t got = recv(n->fd, in, sizeof in, 0);

        if (got < 0 && errno != EINTR)
            return errno;
        if (got > 0)
            result = parse_datagram(bytes_of(in, (size_t)got), sequence, visit, arg);
    }
    return result;
}

int netlink_call(struct netlink *n, netlink_visitor *visit, void *arg)
{
    update_header(n, /* flags= */ 0);
    if (send(n->fd, n->request.data, n->request.len, 0) < 0)
        return errno;
    return receive_messages(n, n->sequence, visit, arg);
}

int netlink_read_events(struct netlink *n, netlink_visitor *visit, void *arg)
{
    int result, lost = 0;

    while ((result = receive_messages(n, /* sequence= */ 0, visit, arg)) == ENOBUFS)
        lost = ENOBUFS;
    return result == EAGAIN ? lost : result;
}

struct bytes netlink_read_header(struct bytes payload, void *ret, size_t size)
{
    memset(ret, 0, size);
    if (payload.len < align_to_4(size))
        return (struct bytes){0};
    memcpy(ret, payload.data, size);
    return bytes_of(payload.data + align_to_4(size), payload.len - align_to_4(size));
}

struct bytes netlink_get(struct bytes attributes, uint16_t type)
{
    struct nlattr a;

    for (size_t at = 0; at + sizeof a <= attributes.len; at += align_to_4(a.nla_len)) {
        memcpy(&a, attributes.data + at, sizeof a);
        if (a.nla_len < sizeof a || a.nla_len > attributes.len - at)
            break;
        if ((a.nla_type & NLA_TYPE_MASK) == type)
            return bytes_of(attributes.data + at + sizeof a, a.nla_len - sizeof a);
    }
    return (struct bytes){0};
}

void netlink_get_fixed(struct bytes attributes, uint16_t type, void *ret, size_t size)
{
    struct bytes value = netlink_get(attributes, type);

    memset(ret, 0, size);
    if (value.len == size)
        memcpy(ret, value.data, size);
}

uint32_t netlink_get_ipv4(struct bytes attributes, uint16_t type)
{
    uint32_t address;

    netlink_get_fixed(attributes, type, &address, sizeof address);
    return ntohl(address);
}
