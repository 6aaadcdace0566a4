#ifndef KITH_CLIENT_H
#define KITH_CLIENT_H
/*
 * libkith: a client of Kith's protocol. It can connect to any host of a cluster, usually the local one.
 *
 * Requests and responses are messages of proto/client.toml (docs/internals/protocol.md), encoded as MessagePack. A
 * handle belongs to one thread and has one request in flight at a time. No call blocks longer than its timeout.
 */
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define KITH_DEFAULT_ADDRESS "ipc:///run/kith/kithd.sock"
#define KITH_DEFAULT_PORT    5488

struct kith_client;

struct kith_client_options {
    /* PATH or ipc://PATH of a daemon's socket, where file permissions control access; or HOST[:PORT] or
     * tcp://HOST:PORT of any host, with a key. NULL selects $KITH_ADDR, or else KITH_DEFAULT_ADDRESS. */
    const char *address;
    const char *key; /* Contents of a key file from `kith cluster init`, or NULL. */
    int insecure;    /* the cluster runs without keys */
    int wait;        /* Wait for a daemon that is not listening yet, until the timeout. */
    int any_version; /* Offer all protocol versions, so that an incompatible daemon responds too. */
    int timeout_ms;  /* For connecting and admission. Default: 5000. */
    /* An API token from `kith token create`, or NULL. It authenticates all requests, so no key is needed. */
    const char *token;
};

enum kith_client_result {
    KITH_CLIENT_OK = 0,
    KITH_CLIENT_BAD_ADDRESS, /* not an address */
    KITH_CLIENT_BAD_KEY,     /* A key is required, or `key` is not a key file. */
    KITH_CLIENT_UNREACHABLE, /* nothing listens there, or the connection broke */
    KITH_CLIENT_REFUSED,     /* The daemon rejects this key. */
    KITH_CLIENT_TIMEOUT,     /* No response in time; a change may or may not have happened. */
    KITH_CLIENT_GARBLED      /* The response is malformed. */
};

/* Never returns NULL. After a failure, the handle provides kith_client_why() and must still be closed. */
struct kith_client *kith_client_open(const struct kith_client_options *options,
                                     enum kith_client_result *ret);
void kith_client_close(struct kith_client *client);

/* Returns a message for users with the cause and remedy of the last failed call. */
const char *kith_client_why(const struct kith_client *client);

struct kith_answer {
    uint16_t kind;       /* 100 is `failed`: the request was understood, but not carried out. */
    const void *payload; /* Valid until the next call. */
    size_t payload_len;
};

enum kith_client_result kith_client_request(struct kith_client *client, uint16_t kind,
                                            const void *payload, size_t payload_len, int timeout_ms,
                                            struct kith_answer *ret);

/*
 * Streaming: sends a frame without waiting for a response. For example, the messages of a `subscribe` arrive as
 * `delivery` frames, interleaved with the responses to renewals; distinguish them by kind. Do not mix this with
 * kith_client_request(), which discards all frames except its own response.
 */
enum kith_client_result kith_client_send(struct kith_client *client, uint16_t kind,
                                         const void *payload, size_t payload_len);
/* Receives the next frame. KITH_CLIENT_TIMEOUT only means that none arrived: the connection stays usable, and
 * kith_client_why() is not set. */
enum kith_client_result kith_client_next(struct kith_client *client, int timeout_ms,
                                         struct kith_answer *ret);

#ifdef __cplusplus
}
#endif

#endif
