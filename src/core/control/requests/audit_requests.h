#ifndef KITH_CONTROL_AUDIT_REQUESTS_H
#define KITH_CONTROL_AUDIT_REQUESTS_H
/*
 * Handles requests about the audit log (audit/audit.h). Requests for log lines and signed chain heads are forwarded to
 * the host that stores them; see host_query.h.
 */
#include "core/control/requests/host_query.h"

void audit_requests_receive(struct host_queries *r, struct context *c, struct turn *t,
                            const struct incoming *in, uint32_t kind, bool forwarded);
/* Handles a finished write or read of the log, and responds to the waiting request, if any. */
void audit_requests_complete(struct host_queries *r, struct context *c, struct turn *t,
                             const struct event_audited *e);

#endif
