#ifndef KITH_DIAGNOSE_TCP_PROBE_H
#define KITH_DIAGNOSE_TCP_PROBE_H
/*
 * Finds out what listens at a TCP address, with a plain connection that is closed immediately. It needs no keys and no
 * running cluster. An address is HOST:PORT or tcp://HOST:PORT, with brackets around an IPv6 address.
 */
#include "lib/base/bytes.h"

/* Whether it accepts a connection within 0.5 s. False for anything that is not such an address. */
bool tcp_probe_accepts(struct bytes address);

enum tcp_probe_greeting {
    GREETING_UNKNOWN, /* the URI is not tcp://, the connection failed, or the greeting is incomplete */
    GREETING_NOT_ZEROMQ,
    GREETING_CURVE, /* ZeroMQ with keys */
    GREETING_PLAIN, /* ZeroMQ without keys */
};

/* Reads the ZMTP greeting (RFC 23 of rfc.zeromq.org). libzmq is of no use for this: it may lose the reason for a failed
 * handshake if the other side closes the connection first. */
enum tcp_probe_greeting tcp_probe_read_greeting(const char *uri);

#endif
