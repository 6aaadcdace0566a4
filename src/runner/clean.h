#ifndef KITH_CMD_KITH_RUN_CLEAN_H
#define KITH_CMD_KITH_RUN_CLEAN_H
/*
 * `kith-run clean DATA`, which kithd runs when its disk is nearly full (daemon/alerts/alert_sender.h). It removes the
 * rotated output of services, keeping each one's current file, and has kith-image remove unused images and artifacts.
 * It reports what it removed on standard error. Returns its exit status.
 */
int clean_run(const char *data);

#endif
