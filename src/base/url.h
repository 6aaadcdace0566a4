#ifndef KITH_BASE_URL_H
#define KITH_BASE_URL_H
/* URLs in messages. User information and queries often contain passwords and signatures. */
#include "base/arena.h"

/* The URL or path without user information, query and fragment (RFC 3986, section 3). Allocated in `mem`. */
struct bytes url_redact(struct bytes url, struct arena *mem);

#endif
