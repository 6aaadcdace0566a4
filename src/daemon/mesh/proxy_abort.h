#ifndef KITH_DAEMON_PROXY_ABORT_H
#define KITH_DAEMON_PROXY_ABORT_H
/*
 * Aborts HAProxy's connections to a silent host, including those of the workers that reloads have replaced.
 *
 * The kernel destroys the sockets, so HAProxy sees a failed server and retries what is safe to retry. That needs root
 * and CONFIG_INET_DIAG_DESTROY. Otherwise HAProxy ends the sessions itself, without a retry. It also does for a single
 * instance, whose sockets look like those of its host's other instances.
 */
#include "core/wire/effect.h"
#include "daemon/mesh/proxy.h"

void proxy_abort_connections(struct proxy *p, const struct effect_silent_host *host);

#endif
