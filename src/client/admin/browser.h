#ifndef KITH_ADMIN_BROWSER_H
#define KITH_ADMIN_BROWSER_H
/* Opens pages with $BROWSER or xdg-open. Failures are silent, so callers print the address too. */
#include "lib/base/buf.h"

void browser_open(const char *url);

/* For a URL with a secret, which other users could read in a command line. The browser gets a private file that
 * redirects to it. The caller removes that file, unless *ret_path is empty. */
void browser_open_private(struct buf *ret_path, const char *url);

#endif
