#ifndef KITH_WEB_WEB_H
#define KITH_WEB_WEB_H
/*
 * The dashboard at /ui/: its files, and how one signs in. All that it shows and changes goes by /api/v1, as anybody's
 * requests do.
 *
 * Files are open to everybody and say nothing of the cluster. They go out as they lie in the program, by gzip, which
 * every browser takes. Whatever else is below /ui/ is a page's own address, so it is answered with the page.
 *
 * Whoever signs in sends the peer's token once and gets a cookie (http/session.h) that scripts cannot read and that no
 * page of another site makes the browser send. From other hosts that is taken by TLS only, as changes are.
 */
#include "http/route.h"

extern const struct route_table web_routes;

#endif
