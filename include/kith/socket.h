#ifndef KITH_SOCKET_H
#define KITH_SOCKET_H
/*
 * ZeroMQ sockets that find their other end by a service's name, and follow it when it moves:
 *
 *     void *s = kith_socket(k, context, ZMQ_REQ, "prices", NULL);
 *     zmq_send(s, "tea", 3, 0);
 *     zmq_recv(s, price, sizeof(price), 0);
 *     zmq_close(s);
 *
 * The service's own sockets bind as ever, at ${addr} and ${port.NAME} of its file. All healthy instances are
 * connected, but for ZMQ_PAIR, which has one at a time. What ZeroMQ does with messages stays as it is: who gets them
 * in turn, and that those to an instance that was killed are lost. A request that is not answered may be sent again:
 * set ZMQ_RCVTIMEO. zmq_ctx_term() does not wait for what was sent just before: if that is to arrive, wait for an
 * answer.
 *
 * Messages go through a thread of the library, which ends with the socket. What is set on the socket that is
 * returned holds for the way to this thread, and its own type is ZMQ_DEALER; so options for the network are set by
 * `prepare`. Part of libkith, for programs that are linked with libzmq 4.2 or later.
 */
#include "kith/kith.h"

#ifdef __cplusplus
extern "C" {
#endif
#pragma GCC visibility push(default)

struct kith_socket_options { /* what is 0 or NULL does not matter */
    const struct kith_filter
        *filter; /* its port, where the service has several; copied but for its texts */
    /* Is given the socket that is to be connected, before it is: for zmq_setsockopt(), keys and subscriptions. */
    void (*prepare)(void *socket, void *arg);
    void *arg;
};

/* TYPE: ZMQ_REQ, ZMQ_REP, ZMQ_PUSH, ZMQ_PULL, ZMQ_PAIR, ZMQ_DEALER, ZMQ_ROUTER, ZMQ_SUB or another one that connects.
 * NULL and errno: as zmq_socket(); ENOSYS: the program is not linked with libzmq. `k` stays open until the context has
 * ended. */
void *kith_socket(struct kith_reader *k, void *context, int type, const char *service,
                  const struct kith_socket_options *options);

#pragma GCC visibility pop
#ifdef __cplusplus
}
#endif

#endif
