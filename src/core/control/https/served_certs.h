#ifndef KITH_CONTROL_SERVED_CERTS_H
#define KITH_CONTROL_SERVED_CERTS_H
/*
 * Notifies the mesh thread of the certificates that this host's ingress serves, and of the names for which it answers
 * challenges. Each key is decrypted and sent once. A host without an ingress decrypts none.
 */
#include "core/control/catalog/certificate_rows.h"
#include "core/control/common/context.h"

struct served_certs {  /* valid when zeroed */
    struct ulid *sent; /* owned, sorted: the secret ids of the certificates already sent */
    uint32_t sent_n;
    uint64_t hash; /* of the last effect without its keys; 0: it was empty */
};

void served_certs_deinit(struct served_certs *s);
void served_certs_update(struct served_certs *s, const struct context *c, struct turn *t,
                         const struct certificates *all, bool listens);

#endif
