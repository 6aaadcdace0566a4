#ifndef KITH_AUTH_RESPONSE_FILTER_H
#define KITH_AUTH_RESPONSE_FILTER_H
/*
 * Filters a peer's response by permission. Any principal may request a list, and gets the items that it may see. A
 * service's specification contains its environment, so it requires permission to read the service.
 */
#include "core/auth/authority.h"

/* Returns true if anything was removed. Only then is the filtered response appended to *out. */
bool response_filter_apply(const struct authority_subject *who, enum wire_kind kind,
                           struct bytes payload, struct buf *out);

#endif
