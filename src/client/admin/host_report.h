#ifndef KITH_ADMIN_HOST_REPORT_H
#define KITH_ADMIN_HOST_REPORT_H
/* What this host tells `kith setup` about itself, as the lines that client/remote/host_facts.h parses. Needs root. */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

/* The addresses that it has, and those in its configuration. */
void host_report_addresses(struct buf *out, struct arena *mem);

/* Its firewall, programs and ingress ports. With `open_firewall` it adds the missing rules instead of listing them.
 * Returns an exit status, and has reported a failure. */
int host_report_inspection(struct buf *out, bool open_firewall, struct arena *mem);

/* The same as messages, for `kith setup` on the host itself. */
int host_report_show_inspection(bool open_firewall, struct arena *mem);

#endif
