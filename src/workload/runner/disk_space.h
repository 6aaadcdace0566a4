#ifndef KITH_RUNNER_DISK_SPACE_H
#define KITH_RUNNER_DISK_SPACE_H
/* The tools that measure and free disk space. */

/*
 * `kith-run clean DATA`, which kithd runs when its disk is nearly full (daemon/alerts/alert_sender.h). It removes the
 * rotated output of services, keeping each one's current file, and has kith-image remove unused images and artifacts.
 * It reports what it removed on standard error. Returns its exit status.
 */
int clean_run(const char *data);

/*
 * `kith-run measure [--recent SECONDS] DIRECTORY...`, which kithd runs (daemon/supervise/sizes.h), prints the
 * directories' disk usage in bytes, excluding mounts inside them, and the part of it that has changed recently. It has
 * the lowest priority, except with --recent: a writer that fills the disk would starve it. Returns its exit status.
 */
int measure_run(char **dirs);

#endif
