#ifndef KITH_COMPOSE_TRAEFIK_HOSTS_H
#define KITH_COMPOSE_TRAEFIK_HOSTS_H
/*
 * Recognizes the arguments of HostRegexp that stand for all names, one name, or a wildcard. Traefik 3 has regular
 * expressions, and Traefik 2 has templates with {NAME} or {NAME:REGEX}.
 *
 *     .+                             {host:.+}                  all names
 *     ^[a-z]+\.shop\.example$        {sub:[a-z]+}.shop.example  subdomains, whatever the class of characters
 *     ^(.+\.)?shop\.example$                                    the domain and its subdomains
 */
#include "lib/base/arena.h"

struct traefik_hosts {
    const char *domain; /* empty: all names */
    bool has_domain, has_subdomains;
};

/* Returns false for any other expression. Allocates in `mem`. */
bool traefik_hosts_read(struct traefik_hosts *ret, const char *regex, struct arena *mem);

#endif
