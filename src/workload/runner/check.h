#ifndef KITH_CMD_KITH_RUN_CHECK_H
#define KITH_CMD_KITH_RUN_CHECK_H
/*
 * `kith-run check USER DIR PROGRAM...`: runs a health check's program once, as USER in DIR.
 *
 * All processes that the program starts are killed when it exits, including those that left its session, which kith-run
 * adopts. They are also killed when kithd requests that (SIGRTMIN), and when kithd exits. If both fail, they are killed
 * soon after the check's own timeout, which RUNDIR_CHECK gives.
 */

/* Returns the program's exit status, or dies by the same signal. If the program cannot be run, prints an error and
 * returns 127. */
int check_run(const char *user, const char *dir, char **argv);

#endif
