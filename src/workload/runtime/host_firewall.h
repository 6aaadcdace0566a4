#ifndef KITH_RUNTIME_HOST_FIREWALL_H
#define KITH_RUNTIME_HOST_FIREWALL_H
/*
 * Finds the rules that ufw or firewalld lacks for Kith on this host, as the commands that add them.
 *
 * The commands only allow traffic. They never enable or reload a firewall: a reload of firewalld drops its runtime
 * rules, and ssh may depend on one. The cluster's ports are opened to every source, because they authenticate their
 * peers and the addresses of hosts change. Rules for single sources are not evaluated.
 */
#include "formats/spec/config.h"

struct host_firewall {      /* valid when zeroed */
    const char *name;       /* NULL: neither is active */
    struct buf commands;    /* one on each line; no word needs quotes */
    bool blocks_containers; /* kithd makes up for missing forward rules only in ufw */
    /* An input: the TCP ports that are published on IPv6, as uint16_t. Unlike on IPv4, the firewall filters them. */
    struct buf published;
};

void host_firewall_deinit(struct host_firewall *f);

/* Both need root, and return false with the reason in *why. */
bool host_firewall_inspect(struct host_firewall *f, const struct config *config, struct buf *why);
bool host_firewall_open(const struct host_firewall *f, struct buf *why);

/* Evaluate the output of `ufw status verbose`, and of `firewall-cmd [--permanent] --list-all-zones`. */
void host_firewall_read_ufw(struct host_firewall *f, const struct config *config,
                            const char *status);
void host_firewall_read_zones(struct host_firewall *f, const struct config *config,
                              const char *zones, const char *default_zone, bool permanent);

/* ---- closed ports ---- */

bool host_firewall_is_installed(struct arena *mem);
/* Replaces *ret by a description of the TCP ports that are certainly closed, which is empty if none is, and
 * *ret_ports by their numbers, as uint16_t. A rule for some sources or interfaces opens a port. Returns false with the
 * reason in *why, and then leaves both as they are. */
bool host_firewall_find_closed(struct buf *ret, struct buf *ret_ports, const uint16_t *ports,
                               uint32_t ports_n, struct buf *why);
/* The same for one port, and the output of the commands above. */
bool host_firewall_ufw_closes(const char *status, uint16_t port);
bool host_firewall_zones_close(const char *zones, const char *default_zone, uint16_t port);

#endif
