#ifndef KITH_CMD_KITH_SETUP_H
#define KITH_CMD_KITH_SETUP_H
/*
 * `kith setup`: a host becomes part of a cluster by one command. The first one makes the cluster's keys and says what
 * to type on the next; that has a token in it. Each has then
 *
 *     /etc/kith/kithd.yaml   the daemon's configuration
 *     /etc/kith/token        what it joins by
 *
 * and a running daemon: by systemd, or, on a system without it, on its own with its log in /var/log/kithd.log.
 */
#include "cmd/kith/kith.h"

int kith_setup(struct kith *k);

/* cmd/kith/setup_remote.c */
int kith_setup_hosts(struct kith *k);
int kith_remote(struct kith *k);

/* Joins this host for `kith setup USER@HOST`. The tokens are in text form; `founder_token` is NULL except on the first
 * host, where it serves for the first start only. */
int setup_join_remotely(struct kith *k, const char *addr, const char *token,
                        const char *founder_token);

#endif
