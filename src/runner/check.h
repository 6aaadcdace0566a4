#ifndef KITH_CMD_KITH_RUN_CHECK_H
#define KITH_CMD_KITH_RUN_CHECK_H
/*
 * `kith-run check USER DIR PROGRAM...`: one run of a health check's program, as USER in DIR.
 *
 * Whatever the program starts ends with it, also what has left its session: kith-run adopts and kills
 * it. The same happens when kithd says so (SIGRTMIN), when kithd ends, and, should both fail, soon
 * after the check's own time is over; RUNDIR_CHECK tells that.
 */

/* Ends as the program did; 127 and a line on stderr when it could not be run. */
int check_run(const char *user, const char *dir, char **argv);

#endif
