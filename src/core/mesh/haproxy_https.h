#ifndef KITH_MESH_HAPROXY_HTTPS_H
#define KITH_MESH_HAPROXY_HTTPS_H
/*
 * The cluster's certificates in this host's HAProxy, the answer to the CA's HTTP challenge, and the redirect to HTTPS.
 *
 * A certificate is served only for the name that it was given for, whatever other names it has. A new or renewed one is
 * loaded by commands. The first one, and a removal, need a reload.
 *
 * The answer to a challenge is its token and the thumbprint of the account key (RFC 8555, 8.3). So a host needs to know
 * nothing about an order.
 */
#include "core/mesh/haproxy_files.h"
#include "core/wire/gen/https.h"
#include "lib/base/tree.h"

#define HAPROXY_CERTIFICATES "certificates.list"
/* For a backend, after haproxy_https_location() in the frontend. */
#define HAPROXY_REDIRECT                                                                           \
    "  http-request redirect prefix %[var(txn.secure)] code 308 if { var(txn.secure) -m found }\n"

struct mesh_certificate;
TREE_HEAD(mesh_certificates, mesh_certificate);

struct mesh_https { /* a zeroed one is valid and empty */
    struct mesh_certificates certificates;
    uint32_t count, refused;
    struct buf thumbprint, challenges; /* the names, one per line */
    bool configured;                   /* HAProxy's configuration has HAPROXY_CERTIFICATES */
    bool pending;                      /* HAProxy may lack one of them */
};

void haproxy_https_deinit(struct mesh_https *h);

/* True: the configuration has to be written again. */
bool haproxy_https_take(struct mesh_https *h, const struct effect_certificates *e);
/* Whether there is a certificate to serve. */
bool haproxy_https_any(const struct mesh_https *h);

/* Rules for the frontend. Both read txn.name, and the second also the variables of haproxy_forwarded.h. */
void haproxy_https_challenge(struct buf *out, const struct mesh_https *h);
void haproxy_https_location(struct buf *out, struct bytes port);

uint32_t haproxy_https_files_most(const struct mesh_https *h);
void haproxy_https_files(struct haproxy_files *f, struct mesh_https *h);
/* Appends the commands for what has changed since. They contain keys. */
void haproxy_https_steps(struct buf *out, struct mesh_https *h);

/* HAProxy refused its configuration with this message. True: it names a certificate, which is left out until it is
 * replaced. */
bool haproxy_https_blame(struct mesh_https *h, const char *problem);
/* About the first that is left out; empty: none is. */
struct bytes haproxy_https_refusal(const struct mesh_https *h);

#endif
