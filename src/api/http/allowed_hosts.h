#ifndef KITH_HTTP_ALLOWED_HOSTS_H
#define KITH_HTTP_ALLOWED_HOSTS_H
/*
 * The names that the HTTP server accepts in a request's Host header.
 *
 * A web page can make its own site's name resolve to 127.0.0.1 (DNS rebinding). The browser then treats requests to
 * this server as same-origin, and only the Host header distinguishes them from those of a local program.
 *
 * Accepted are all IP addresses, which cannot be a site's name; localhost and its subdomains (RFC 6761); this host's
 * names; the names in the certificate; names in the domains that Kith serves by DNS; and configured names. Other names
 * require a token (exchange.h).
 */
#include "lib/base/bytes.h"

struct tls;

struct allowed_hosts_config { /* borrowed until allowed_hosts_free() */
    const char *const *names; /* configured names, including this host's name in the cluster */
    size_t names_n;
    const char *const *domains; /* domains that Kith serves by DNS */
    size_t domains_n;
    struct tls *tls; /* NULL: there is no certificate */
};

struct allowed_hosts;

/* Reads the system's host name, its aliases in /etc/hosts, and the search domains in resolv.conf. Makes no DNS
 * query. */
struct allowed_hosts *allowed_hosts_new(const struct allowed_hosts_config *config);
void allowed_hosts_free(struct allowed_hosts *a); /* accepts NULL */

/* `host` is the header's value, NAME or NAME:PORT. The port is ignored, because a proxy or NAT may change it. */
bool allowed_hosts_has(const struct allowed_hosts *a, const char *host);

#endif
