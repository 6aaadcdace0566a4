#ifndef KITH_CONTROL_CERTIFICATE_STATUS_H
#define KITH_CONTROL_CERTIFICATE_STATUS_H
/* What `kith certs` and `kith why` say about the certificate of a name. */
#include "core/control/catalog/certificate_rows.h"
#include "core/control/common/context.h"

/* By its row alone: the last order or import has failed, or no order can be placed. */
bool certificate_status_is_failing(const struct site_certificate *cert, int64_t now_ms);

/* What keeps every name from being ordered, with its remedy; NULL: nothing. */
const char *certificate_status_obstacle(const struct context *c, const struct state *state,
                                        const struct certificates *all);

/* In mem and `cert`. */
struct certificate_info certificate_status(const struct context *c, const struct turn *t,
                                           const struct certificates *all,
                                           const struct site_certificate *cert,
                                           const char *obstacle, struct arena *mem);

#endif
