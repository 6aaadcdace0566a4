#ifndef KITH_WIRE_OOM_SCORES_H
#define KITH_WIRE_OOM_SCORES_H
/*
 * The order in which the kernel kills when the host runs out of memory. It picks the process with the highest sum of
 * its oom_score_adj and its share of the memory, in thousandths.
 *
 * kithd, kith-run and the proxy keep the score that kithd was started with. Those of services are positive, so the
 * order also holds where kithd lacks CAP_SYS_RESOURCE.
 */
#define OOM_SCORE_RESERVED 50  /* an instance within its reservation */
#define OOM_SCORE_DATA     300 /* any other one with data */
#define OOM_SCORE_OTHER    700 /* rises with the usage of the whole instance */
#define OOM_SCORE_MAX      1000

#endif
