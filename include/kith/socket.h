#ifndef KITH_SOCKET_H
#define KITH_SOCKET_H
/*
 * ZeroMQ sockets that connect to a service by name, and follow it when it moves:
 *
 *     void *s = kith_socket(k, context, ZMQ_REQ, "prices", NULL);
 *     zmq_send(s, "tea", 3, 0);
 *     zmq_recv(s, price, sizeof(price), 0);
 *     zmq_close(s);
 *
 * The service binds its own sockets as usual, at ${addr} and ${port.NAME} of its service file. The socket connects to
 * all healthy instances, except ZMQ_PAIR, which connects to one at a time. ZeroMQ's semantics are unchanged: it
 * distributes messages as usual, and messages to a killed instance are lost. To resend a request that gets no response,
 * set ZMQ_RCVTIMEO. zmq_ctx_term() does not wait for messages that were just sent; wait for a response if they must
 * arrive.
 *
 * Messages pass through a library thread, which exits with the socket. The returned socket is a ZMQ_DEALER, and its
 * options apply only to the connection to that thread. Set network options in `prepare`. Part of libkith, for programs
 * that are linked with libzmq 4.2 or later.
 */
#include "kith/kith.h"

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)

struct kith_socket_options { /* All fields are optional. */
    /* Selects the port if the service has several. The struct is copied, but its strings are not. */
    const struct kith_filter *filter;
    /* Called with the network socket before it connects: for zmq_setsockopt(), keys and subscriptions. */
    void (*prepare)(void *socket, void *arg);
    void *arg;
};

/* `type` is ZMQ_REQ, ZMQ_REP, ZMQ_PUSH, ZMQ_PULL, ZMQ_PAIR, ZMQ_DEALER, ZMQ_ROUTER, ZMQ_SUB or another type that can
 * connect. On failure, returns NULL and sets errno as zmq_socket() does, or to ENOSYS if the program is not linked
 * with libzmq. `k` must stay open until the context is terminated. */
void *kith_socket(struct kith_reader *k, void *context, int type, const char *service,
                  const struct kith_socket_options *options);

#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif

#endif
