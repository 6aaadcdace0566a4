#ifndef KITH_CMD_BUS_METER_H
#define KITH_CMD_BUS_METER_H
/*
 * Measures the server of the message bus in whose folder it runs, shortly before each step of the history is over, and
 * leaves the figures there (control/catalog/bus_series.h). What cannot be had is a gap.
 */

/* `host` and `port` are those of the server's monitoring pages. Returns when the process of `pidfd` has ended. */
void bus_meter_run(const char *host, const char *port, int pidfd);

#endif
