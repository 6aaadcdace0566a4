#ifndef KITH_CONTROL_CERTIFICATE_IMPORT_H
#define KITH_CONTROL_CERTIFICATE_IMPORT_H
/*
 * `kith certs import`. The ACME thread validates the certificate, and finds the ingress names that it covers. It is
 * then stored like one that another CA has issued: it is served at once, and replaced by the first order that succeeds.
 *
 * A name keeps the certificate of its service's secret, a valid one that Kith has ordered, and one that lasts longer.
 */
#include "core/control/catalog/certificate_rows.h"
#include "core/control/common/context.h"
#include "core/control/common/reply.h"

struct certificate_import { /* valid when zeroed */
    struct ulid id;         /* of the task; zero: there is none */
    struct waiter client;
};

/* Responds once the result is there. */
void certificate_import_start(struct certificate_import *import, struct turn *t,
                              const struct incoming *in, const struct certificates *all,
                              struct bytes pem);
void certificate_import_on_result(struct certificate_import *import, const struct context *c,
                                  struct turn *t, struct certificates *all,
                                  const struct acme_result *result);

#endif
