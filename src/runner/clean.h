#ifndef KITH_CMD_KITH_RUN_CLEAN_H
#define KITH_CMD_KITH_RUN_CLEAN_H
/*
 * `kith-run clean DATA`, which kithd runs when its disk is nearly full (daemon/alerts/mender.h): removes rotated output
 * of services, all but the file that each writes to, and by kith-image the images and artifacts that nothing runs. Says
 * on standard error what that was. Returns its exit status.
 */
int clean_run(const char *data);

#endif
