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

#endif
