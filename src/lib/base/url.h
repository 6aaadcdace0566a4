#ifndef KITH_BASE_URL_H
#define KITH_BASE_URL_H
/* URLs as text (RFC 3986). */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

/* For messages: the URL or path without user information, query and fragment, which often hold secrets. In `mem`. */
struct bytes url_redact(struct bytes url, struct arena *mem);

/* Whether the URL names one host, and no port or one from 1 to 65535. It does not check the host's name. */
bool url_has_host(struct bytes url);

/* Appends HOST:PORT, with an IPv6 address in brackets (section 3.2.2). Port 0: only the host, without brackets. */
void hostport_print(struct buf *out, struct bytes host, uint32_t port);

#endif
