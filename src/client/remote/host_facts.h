#ifndef KITH_REMOTE_HOST_FACTS_H
#define KITH_REMOTE_HOST_FACTS_H
/*
 * Parses the facts that a host reports about itself: the KEY=VALUE lines of steps.sh. Other lines, such as the output
 * of a login script, are ignored. Strings are allocated in the caller's arena and are never NULL; a missing fact is
 * empty.
 */
#include "lib/base/arena.h"

struct host_system {
    const char *os, *os_version, *architecture, *hostname, *boot_id;
    const char *ssh_address; /* the host's end of the ssh connection */
    const char *access;      /* root, sudo, denied or none */
    bool has_systemd, has_apt;
};

struct host_member {
    const char *id, *name, *state, *version;
    const char *address;
    uint16_t port; /* for clients */
};

struct host_service {
    const char *name;
    int64_t wanted, healthy; /* instances */
};

struct host_state {
    /* of the package; the build is empty unless it is fully installed */
    const char *version, *build;
    bool is_configured, has_identity, was_restored;
    const char *cluster;    /* the id from the daemon, else from the join token */
    const char **addresses; /* ADDRESS/BITS */
    uint32_t addresses_n;
    const char *bind, *advertise; /* of its configuration, if each is a single plain address */
    bool lost_address;            /* it no longer has `bind` */

    /* From the daemon. */
    const struct host_member *self; /* NULL: the daemon does not respond, or has not joined */
    int64_t uptime_ms;
    bool restricts_ports; /* `kith cluster firewall` is on */
    struct host_member *members;
    uint32_t members_n;
    struct host_service *services;
    uint32_t services_n;
};

struct host_inspection {
    const char *firewall;  /* ufw or firewalld */
    const char **commands; /* that add the rules which it lacks */
    const char **notes;    /* for the user */
    uint32_t commands_n, notes_n;
    bool blocks_containers;
};

/* Returns the values of all lines with this key, followed by NULL. */
const char **host_facts_list(struct bytes text, const char *key, uint32_t *ret_n,
                             struct arena *mem);

struct host_inspection host_facts_parse_inspection(struct bytes text, struct arena *mem);
struct host_system host_facts_parse_system(struct bytes text, struct arena *mem);
struct host_state host_facts_parse_state(struct bytes text, struct arena *mem);

/* Returns NULL if the host's member list does not have this id. */
const struct host_member *host_facts_find_member(const struct host_state *s, const char *id);

/* Returns a service with fewer healthy instances than desired and fewer than before, or NULL. */
const struct host_service *host_facts_find_degraded(const struct host_state *before,
                                                    const struct host_state *now);

#endif
