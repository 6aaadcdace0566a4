#ifndef KITH_LIBKITH_CLIENT_STATUS_H
#define KITH_LIBKITH_CLIENT_STATUS_H
/*
 * How far a client got in connecting to a daemon, for the diagnosis of `kith host probe`. It is also readable after
 * kith_client_open() failed. Not part of libkith's public API.
 */
#include "client/libkith/link.h"
#include "core/wire/frame.h"
#include "kith/client.h"

enum client_stage {
    CLIENT_UNCONNECTED,    /* nothing accepted the connection */
    CLIENT_CONNECTED,      /* connected, but no handshake has completed */
    CLIENT_HANDSHAKE_DONE, /* with keys, this proves that the peer has the cluster's server key */
    CLIENT_RESPONDED,      /* a frame arrived, so `peer` is valid */
    CLIENT_OPEN,           /* ready for requests */
};

struct client_status {
    enum client_stage stage;
    enum link_state state;
    struct link_history history;
    struct envelope peer; /* envelope of the last received frame */
    int frame_problem;    /* that frame's error, such as FRAME_WRONG_CLUSTER or FRAME_BAD_PROTO */
};

/* Like kith_client_open(), but error messages use `name` for the peer unless it is NULL. */
struct kith_client *client_open_named(const struct kith_client_options *options, const char *name,
                                      enum kith_client_result *ret);
/* Creates an unconnected handle whose kith_client_why() is `why`. */
struct kith_client *client_new_failed(const char *why);

struct client_status client_get_status(const struct kith_client *client);
/* Names the person behind later requests. Only for a daemon's own socket; at most BEARER_REQUEST_USER_MAX bytes. */
void client_set_user(struct kith_client *client, struct bytes name);
/* Sets the trace id of later requests. Zero clears it. */
void client_set_trace(struct kith_client *client, const struct ulid *id);

#endif
