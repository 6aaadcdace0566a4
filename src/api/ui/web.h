#ifndef KITH_WEB_WEB_H
#define KITH_WEB_WEB_H
/*
 * The dashboard at /ui/: its files, and how one signs in. All that it shows and changes goes by /api/v1, as anybody's
 * requests do.
 *
 * Files are open to everybody and say nothing of the cluster. They go out as they lie in the program, by gzip, which
 * every browser takes. Whatever else is below /ui/ is a page's own address, so it is answered with the page.
 *
 * To sign in, a browser sends a token once. It gets a cookie (http/session.h) that scripts cannot read, and a key
 * without which the cookie is not valid. From other hosts, signing in needs TLS, as changes do.
 */
#include "http/route.h"

extern const struct route_table web_routes;

#endif
