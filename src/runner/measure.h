#ifndef KITH_CMD_KITH_RUN_MEASURE_H
#define KITH_CMD_KITH_RUN_MEASURE_H
/* `kith-run measure FOLDER...`, which kithd runs (daemon/supervise/sizes.h): prints how many bytes of its disk all that
 * takes, but for what is mounted there. Returns its exit status. */
int measure_run(char **folders);

#endif
