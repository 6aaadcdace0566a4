#ifndef KITH_OS_OUTBOUND_PROXY_H
#define KITH_OS_OUTBOUND_PROXY_H
/*
 * The HTTP proxy through which a host reaches the outside. It is kept in the environment, where libcurl and Go
 * programs such as skopeo, lego and restic look for it.
 *
 * Variables that kithd has merely inherited apply only to images, artifacts and OIDC. Backups, certificates and alerts
 * ignored them in version 0.3.0, and may depend on that.
 */
#include "lib/base/arena.h"

#define OUTBOUND_PROXY_VARIABLES_MAX 9

/* Whether the text is http://[USER:PASSWORD@]HOST:PORT, or the same with https. The port is required, because libcurl
 * and Go have different defaults. */
bool outbound_proxy_is_valid(struct bytes url);

/* Returns the NULL-terminated NAME=VALUE strings that configure this proxy. `bypass` lists names and address ranges,
 * separated by commas or spaces, or is `*`. Loopback is always bypassed. */
char **outbound_proxy_make_env(struct bytes url, struct bytes bypass, struct arena *mem);

/* Whether this process has the variables of outbound_proxy_make_env(). */
bool outbound_proxy_is_configured(void);

/* Returns this process's proxy variables in the same form, for a child that has an environment of its own. They may
 * contain a password. */
char **outbound_proxy_get_env(struct arena *mem);

#endif
