#ifndef KITH_CMD_KITH_SETUP_H
#define KITH_CMD_KITH_SETUP_H
/*
 * `kith setup`: adds a host to a cluster with one command. The first host creates the cluster's keys and prints the
 * command for the next host, which contains a token. Each host then has
 *
 *     /etc/kith/kithd.yaml   the daemon's configuration
 *     /etc/kith/token        its join token
 *
 * and a running daemon: under systemd or, without systemd, in the background with its log in /var/log/kithd.log.
 */
#include "cmd/kith/kith.h"

int kith_setup(struct kith *k);

/* cmd/kith/hosts/setup_remote.c */
int kith_setup_hosts(struct kith *k);
int kith_remote(struct kith *k);

/* Joins this host for `kith setup USER@HOST`. The tokens are in text form; `founder_token` is NULL except on the first
 * host, where it serves for the first start only. */
int setup_join_remotely(struct kith *k, const char *addr, const char *token,
                        const char *founder_token);

#endif
