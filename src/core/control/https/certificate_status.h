#ifndef KITH_CONTROL_CERTIFICATE_STATUS_H
#define KITH_CONTROL_CERTIFICATE_STATUS_H
/* Computes the status of a domain name's TLS certificate, as shown by `kith certs` and `kith why`. An order is a
 * request to the CA, made with the ACME client lego. */
#include "core/control/catalog/certificate_rows.h"
#include "core/control/common/context.h"

/* Whether the row shows that the last order or import has failed, or that no order can be placed. */
bool certificate_status_is_failing(const struct site_certificate *cert, int64_t now_ms);

/* Returns the problem that blocks all orders, with its remedy, or NULL. */
const char *certificate_find_obstacle(const struct context *c, const struct state *state,
                                      const struct certificates *all);

/* The result's strings are allocated in mem or borrowed from `cert`. */
struct certificate_info certificate_describe(const struct context *c, const struct turn *t,
                                             const struct certificates *all,
                                             const struct site_certificate *cert,
                                             const char *obstacle, struct arena *mem);

#endif
