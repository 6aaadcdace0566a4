#ifndef KITH_MESH_HAPROXY_HTTPS_H
#define KITH_MESH_HAPROXY_HTTPS_H
/*
 * The cluster's certificates in this host's HAProxy, the response to the ACME HTTP challenge, and the redirect to
 * HTTPS.
 *
 * A certificate is served only for the name that it was given for, whatever other names it has. A new or renewed one is
 * loaded by runtime commands. The first one, and a removal, need a reload. That of INGRESS_ANY_NAME is the default
 * for all other names.
 *
 * The response to a challenge is its token and the thumbprint of the account key (RFC 8555, 8.3). So a host needs to
 * know nothing about an order.
 */
#include "core/mesh/haproxy_files.h"
#include "core/wire/gen/https.h"
#include "lib/base/tree.h"

#define HAPROXY_CERTIFICATES "certificates.list"

struct mesh_certificate;
TREE_HEAD(mesh_certificates, mesh_certificate);

struct mesh_https { /* valid and empty when zeroed */
    struct mesh_certificates certificates;
    uint32_t count, refused;
    struct buf thumbprint, challenges; /* `challenges` lists host names, one per line */
    struct buf
        self_signed; /* a certificate with its key, which the daemon provides before it is needed */
    struct buf self_signed_lines; /* of HAPROXY_CERTIFICATES */
    bool self_signed_is_default;
    bool configured; /* HAProxy's configuration has HAPROXY_CERTIFICATES */
    bool pending;    /* HAProxy may lack a certificate */
};

void haproxy_https_deinit(struct mesh_https *h);

/* Replaces the certificates and challenges. Returns true if HAProxy needs a reload. */
bool haproxy_https_update(struct mesh_https *h, const struct effect_certificates *e);
/* Whether there is a certificate to serve. */
bool haproxy_https_has_cert(const struct mesh_https *h);
/* Whether the first of HAPROXY_CERTIFICATES is for all names. */
bool haproxy_https_has_default(const struct mesh_https *h);

/* These write frontend rules: the response to ACME challenges, and the HTTPS URL to redirect to (txn.secure). Both
 * read txn.name (the requested host name), and the second also the variables of haproxy_forwarded.h. */
void haproxy_https_write_challenge(struct buf *out, const struct mesh_https *h);
void haproxy_https_write_location(struct buf *out, struct bytes port);

uint32_t haproxy_https_max_files(const struct mesh_https *h);
void haproxy_https_add_files(struct haproxy_files *f, struct mesh_https *h);
/* Appends the runtime commands for new and renewed certificates. They contain private keys. */
void haproxy_https_write_commands(struct buf *out, struct mesh_https *h);

/* Call it with HAProxy's error for a refused configuration. Returns true if the error names a certificate, which is
 * then excluded until it is replaced. */
bool haproxy_https_exclude_refused(struct mesh_https *h, const char *problem);
/* The error message for the first excluded certificate; empty if there is none. */
struct bytes haproxy_https_refusal(const struct mesh_https *h);

#endif
