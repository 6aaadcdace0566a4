#ifndef KITH_CMD_KITH_AUDIT_H
#define KITH_CMD_KITH_AUDIT_H
/* The commands of the audit log. */
#include "cmd/kith/cli_request.h"

int kith_audit(struct kith *k);
int kith_audit_on(struct kith *k);
int kith_audit_off(struct kith *k);
int kith_audit_status(struct kith *k);
int kith_audit_export(struct kith *k);
int kith_audit_heads(struct kith *k);
int kith_audit_verify(struct kith *k);
int kith_audit_residency(struct kith *k);

#endif
