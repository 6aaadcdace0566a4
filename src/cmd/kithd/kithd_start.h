#ifndef KITH_CMD_KITHD_START_H
#define KITH_CMD_KITHD_START_H
/* The parts of the daemon, and the event that starts its peer: its identity, the host's resources, and the stored
 * state. */
#include "api/dns/dns.h"
#include "api/http/http.h"
#include "cmd/kithd/kithd_flags.h"
#include "core/pki/token.h"
#include "daemon/alerts/alert_sender.h"
#include "daemon/loop.h"
#include "daemon/metrics/recorder.h"
#include "daemon/network/network_actor.h"
#include "daemon/probe/checks.h"
#include "daemon/shell_lookups.h"
#include "daemon/store/identity.h"
#include "daemon/supervise/procs.h"

#include <sys/resource.h>

struct kithd_history { /* a zeroed one is closed; stays where it is */
    struct recorder_config config;
    const struct http *http; /* NULL: none */
    struct dns *dns;         /* NULL: none */
};

struct kithd_network {
    struct network_actor_config actor;
    struct dns_config dns_config;
    const char *addresses[1];
    char address[sizeof "255.255.255.255:65535"];
    uint32_t block;  /* that `dns` listens in */
    struct dns *dns; /* NULL: none */
};

struct daemon {
    struct flags flags;
    struct arena mem;
    struct arena loaded; /* stored rows, until the machine has them */
    struct store *store;
    struct lookup_file *lookups;
    struct shell_lookups told;
    struct identity identity;
    struct sign_pair sign;
    struct buf token; /* encoded; empty: none */
    struct token opened;
    char *kith_run;
    struct rlimit files; /* open ones, as the daemon was started */
    int signal_fd;
    struct notify notify;
    struct procs *procs; /* until its actor takes it over */
    struct stream_actor_config streams;
    struct remediator_config mender;
    struct mesh_actor_config mesh;
    struct buf pass; /* the token of HTTP */
    struct http_config http_config;
    struct http *http; /* NULL: none */
    struct dns_config dns_config;
    struct dns *dns; /* NULL: none */
    struct kithd_network network;
    struct listener_watch listeners;
    struct kithd_history history;
    struct loop_parts parts;
};

/* All but what is stored. */
void kithd_start_fill(struct event_start *s, struct daemon *d);
/* What is stored, and what is to be restored. 0, or 1: it has said why not. */
int kithd_start_load(struct event_start *s, struct daemon *d);

#endif
