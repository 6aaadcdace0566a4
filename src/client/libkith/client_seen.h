#ifndef KITH_CLIENT_SEEN_H
#define KITH_CLIENT_SEEN_H
/*
 * How far a client got in connecting to a daemon, for the diagnosis of `kith probe`. It is also readable after
 * kith_client_open() failed. Not part of libkith's public API.
 */
#include "client/libkith/link.h"
#include "core/wire/frame.h"
#include "kith/client.h"

enum client_stage {
    CLIENT_NOWHERE,   /* nothing takes a connection there */
    CLIENT_CONNECTED, /* something does, and shook no hands */
    CLIENT_SHAKEN,    /* the handshake succeeded: with keys, it holds those of this cluster */
    CLIENT_ANSWERED,  /* a frame came back: `peer` is known */
    CLIENT_OPEN,      /* requests are taken */
};

struct client_seen {
    enum client_stage stage;
    enum link_state state;
    struct link_story story;
    struct envelope peer; /* of the last frame that came back */
    int frame_problem;    /* FRAME_CLUSTER, FRAME_PROTO...: what was wrong with it */
};

/* kith_client_open(), but messages call the peer `name`, unless that is NULL. */
struct kith_client *client_open_named(const struct kith_client_options *options, const char *name,
                                      enum kith_client_result *ret);
/* A handle that could not be opened, for this reason. */
struct kith_client *client_new_failed(const char *why);

struct client_seen client_seen(const struct kith_client *client);
/* Its requests belong to this trace from now on; zero: to none. */
void client_trace(struct kith_client *client, const struct ulid *id);

#endif
