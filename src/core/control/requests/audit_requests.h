#ifndef KITH_CONTROL_AUDIT_REQUESTS_H
#define KITH_CONTROL_AUDIT_REQUESTS_H
/*
 * The requests about the audit log (audit/audit.h). Lines and heads are requested from the host that has them: see
 * reads.h.
 */
#include "core/control/requests/reads.h"

void audit_requests_receive(struct reads *r, struct context *c, struct turn *t,
                            const struct incoming *in, uint32_t kind, bool forwarded);
void audit_requests_answered(struct reads *r, struct context *c, struct turn *t,
                             const struct event_audited *e);

#endif
