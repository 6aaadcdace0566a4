#ifndef KITH_WEB_WEB_H
#define KITH_WEB_WEB_H
/*
 * The dashboard at /ui/: its files and its sign-in. It reads and changes everything through /api/v1, like any client.
 *
 * The files are public and contain nothing about the cluster. They are sent as they are embedded in the program, with
 * gzip, which every browser accepts. Any other path below /ui/, except those of the manual (manual.h), is a client-side
 * route, and gets the page.
 *
 * To sign in, a browser sends a token once. It gets a cookie (api/http/session.h) that scripts cannot read, and a key
 * without which the cookie is not valid. From other hosts, signing in needs TLS, as changes do.
 */
#include "api/http/route.h"

extern const struct route_table web_routes;

#endif
