#ifndef KITH_BUS_METER_H
#define KITH_BUS_METER_H
/*
 * Samples the message bus server in whose directory it runs, shortly before each interval of the metrics history ends,
 * and writes the metrics there (core/control/services/bus_series.h). An unavailable value is a gap.
 *
 * It also creates the stream of cached results, as soon as the accounts let a service use it.
 */

/* `host` and `port` are those of the server's monitoring pages. Returns when the process of `pidfd` has ended. */
void bus_meter_run(const char *host, const char *port, int pidfd);

#endif
