#ifndef KITH_CONTROL_AUDIT_REQUESTS_H
#define KITH_CONTROL_AUDIT_REQUESTS_H
/*
 * Handles requests about the audit log (audit/audit.h). Requests for log lines and signed chain heads are forwarded to
 * the host that stores them; see reads.h.
 */
#include "core/control/requests/reads.h"

void audit_requests_receive(struct reads *r, struct context *c, struct turn *t,
                            const struct incoming *in, uint32_t kind, bool forwarded);
/* Handles a finished write or read of the log, and responds to the waiting request, if any. */
void audit_requests_complete(struct reads *r, struct context *c, struct turn *t,
                             const struct event_audited *e);

#endif
