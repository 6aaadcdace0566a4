#ifndef KITH_SHELL_BUS_SAMPLE_H
#define KITH_SHELL_BUS_SAMPLE_H
/*
 * Reads the metrics that a message bus server on this host has written for the history
 * (core/control/services/bus_series.h). The service's user writes the file, so whatever it contains, it yields at most
 * BUS_SERIES_MAX series of the bus.
 */
#include "lib/base/arena.h"
#include "metrics/store/history.h"

#define BUS_SAMPLE_FRESH_MS 15000 /* an older one is of a server that has ended or hangs */

/* `of`: instance/SERVICE/SLOT, of the daemon whose folder is `data`. Returns how many points were put into `ret`, which
 * has room for BUS_SERIES_MAX; their names are in mem. 0: it is no server of the bus, or has left nothing of late. */
size_t bus_sample_read(struct history_point *ret, const char *data, struct bytes of,
                       int64_t wall_ms, struct arena *mem);

#endif
