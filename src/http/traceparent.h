#ifndef KITH_HTTP_TRACEPARENT_H
#define KITH_HTTP_TRACEPARENT_H
/* The header traceparent. Source: W3C Trace Context, section 3.2. Pure. */
#include "base/ulid.h"

/* Its trace id; zero when it is not valid, which is no reason to refuse a request. */
struct ulid traceparent_id(struct bytes value);

#endif
