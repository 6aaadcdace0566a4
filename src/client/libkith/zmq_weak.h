#ifndef KITH_CLIENT_ZMQ_WEAK_H
#define KITH_CLIENT_ZMQ_WEAK_H
/*
 * Weak declarations of the parts of libzmq that src/client/libkith/socket.c uses. They match libzmq's header
 * (test/unit/client/libkith/test_socket.c compares them). libkith is built and linked without libzmq, so the functions
 * are NULL in a program that does not link it.
 */
#include <stddef.h>

#define ZMQ_WEAK __attribute__((weak, visibility("default")))

enum {
    ZMQ_PAIR_ = 0,
    ZMQ_REQ_ = 3,
    ZMQ_DEALER_ = 5,
    ZMQ_ROUTER_ = 6,
    ZMQ_ROUTING_ID_ = 5,
    ZMQ_EVENTS_ = 15,
    ZMQ_LINGER_ = 17,
    ZMQ_ROUTER_MANDATORY_ = 33,
    ZMQ_IMMEDIATE_ = 39,
    ZMQ_IPV6_ = 42,
    ZMQ_REQ_CORRELATE_ = 52,
    ZMQ_REQ_RELAXED_ = 53,
    ZMQ_DONTWAIT_ = 1,
    ZMQ_SNDMORE_ = 2,
    ZMQ_POLLIN_ = 1,
    ZMQ_POLLOUT_ = 2,
};

#ifndef ZMQ_VERSION_MAJOR
typedef struct zmq_msg_t {
    unsigned char _[64] __attribute__((aligned(sizeof(void *))));
} zmq_msg_t;

typedef struct zmq_pollitem_t {
    void *socket;
    int fd;
    short events, revents;
} zmq_pollitem_t;

ZMQ_WEAK void *zmq_socket(void *context, int type);
ZMQ_WEAK int zmq_close(void *socket);
ZMQ_WEAK int zmq_setsockopt(void *socket, int option, const void *value, size_t len);
ZMQ_WEAK int zmq_getsockopt(void *socket, int option, void *value, size_t *len);
ZMQ_WEAK int zmq_bind(void *socket, const char *endpoint);
ZMQ_WEAK int zmq_connect(void *socket, const char *endpoint);
ZMQ_WEAK int zmq_disconnect(void *socket, const char *endpoint);
ZMQ_WEAK int zmq_send(void *socket, const void *data, size_t len, int flags);
ZMQ_WEAK int zmq_poll(zmq_pollitem_t *items, int n, long timeout_ms);
ZMQ_WEAK int zmq_msg_init(zmq_msg_t *m);
ZMQ_WEAK int zmq_msg_close(zmq_msg_t *m);
ZMQ_WEAK int zmq_msg_recv(zmq_msg_t *m, void *socket, int flags);
ZMQ_WEAK int zmq_msg_send(zmq_msg_t *m, void *socket, int flags);
ZMQ_WEAK int zmq_msg_more(const zmq_msg_t *m);
ZMQ_WEAK int zmq_errno(void);
#endif

#endif
