#ifndef KITH_TRUST_SIEVE_H
#define KITH_TRUST_SIEVE_H
/*
 * Lists are for everybody, and have what each may see: this leaves the rest out of a peer's answer. The specification
 * of a service has its environment, so it is for those who may read the service.
 */
#include "auth/authority.h"

/* True: something was left out, and the answer without it is appended to *out. */
bool sieve_answer(const struct authority_subject *who, enum wire_kind kind, struct bytes payload,
                  struct buf *out);

#endif
