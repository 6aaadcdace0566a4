#ifndef KITH_SHELL_BUS_SAMPLE_H
#define KITH_SHELL_BUS_SAMPLE_H
/*
 * Reads the metrics that a message bus server on this host has written for the history
 * (core/control/services/bus_series.h). The service's user writes the file, so whatever it contains, it yields at most
 * BUS_SERIES_MAX series of the bus.
 */
#include "lib/base/arena.h"
#include "metrics/store/history.h"

#define BUS_SAMPLE_FRESH_MS 15000 /* older samples mean that the server has exited or hangs */

/* `prefix` is instance/SERVICE/SLOT, and `data` is the daemon's data directory. `ret` must hold BUS_SERIES_MAX
 * points; their names are allocated in `mem`. Returns the number of points: 0 if the instance is not a bus server or
 * has no recent sample. */
size_t bus_sample_read(struct history_point *ret, const char *data, struct bytes prefix,
                       int64_t wall_ms, struct arena *mem);

#endif
