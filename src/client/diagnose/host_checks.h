#ifndef KITH_DIAGNOSE_HOST_CHECKS_H
#define KITH_DIAGNOSE_HOST_CHECKS_H
/*
 * The checks of `kith doctor`: what kithd needs of the host that this process runs on. They change nothing. Each adds
 * at least one finding.
 */
#include "client/diagnose/findings.h"
#include "core/wire/gen/client.h"
#include "core/wire/gen/ingress.h"
#include "formats/spec/config.h"

/* The data directory of a configuration, or the default. */
const char *host_checks_data_directory(const struct config *config, struct arena *mem);
/* The socket of a daemon with that data directory. */
const char *host_checks_socket(const char *data_directory, struct arena *mem);

/* `daemon` is the get_info response from `socket`, or NULL. */
void host_check_daemon(struct findings *f, const struct info *daemon, const char *socket);
/* Checks that the daemon's ports are free. Call only while it is down. */
void host_check_ports(struct findings *f, const struct config *config);
/* Connects to the ports of up to 32 other hosts concurrently, for 2 s at most. `members` may be NULL. */
void host_check_peers(struct findings *f, const struct member_list *members,
                      const struct ulid *self);
/* Only another host can tell whether a rule lets its packets through, so a restrictive firewall is just a warning. */
void host_check_firewall(struct findings *f, const struct config *config);
/* The part of it for a host without ufw and firewalld. `chains` is the output of `nft list chains`, or NULL. */
void host_check_chains(struct findings *f, const struct config *config, const char *chains);
/* Looks for other programs on the ingress ports. `daemon` and `ingress` are responses of kithd, or NULL. */
void host_check_ingress(struct findings *f, const struct config *config, const struct info *daemon,
                        const struct ingress_info *ingress);
/* `daemon` may be NULL. */
void host_check_clock(struct findings *f, const struct info *daemon);
void host_check_disk(struct findings *f, const char *data_directory);
void host_check_kernel(struct findings *f);

#endif
