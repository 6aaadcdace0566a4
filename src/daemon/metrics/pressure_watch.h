#ifndef KITH_DAEMON_PRESSURE_WATCH_H
#define KITH_DAEMON_PRESSURE_WATCH_H
/*
 * The actor that watches the host's memory (oom_ranking.h) and disks (disk_gauge.h) once a second. It starts with the
 * first instance. It has its own thread, because /proc and statvfs() can block on a host under pressure.
 *
 * Takes jobs (actor_message.h): EFFECT_RANK_MEMORY. Sends reports: EVENT_PRESSURE, at its start, while something is
 * short, and once afterwards.
 */
#include <czmq.h>

/* `data`, the daemon's directory, must outlive the actor. */
zactor_t *pressure_watch_new(const char *data);

#endif
