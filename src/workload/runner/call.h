#ifndef KITH_CMD_KITH_RUN_CALL_H
#define KITH_CMD_KITH_RUN_CALL_H
/*
 * `kith-run call BUNDLE PROGRAM...` runs a program in the container whose directory is BUNDLE, with this process's
 * standard streams. kith-init starts it there (workload/runtime/init_call.h). The program and its descendants exit with
 * this process.
 */

#define CALL_NO_SERVER 256

/* Returns the program's exit status, or dies by the same signal. If the program cannot be run, prints an error and
 * returns 127. Returns CALL_NO_SERVER, and prints nothing, if kith-init has exited. */
int call_run(const char *bundle, char **argv);

/* The same over a connection to kith-init, but stores the signal, or 0. If `fd` is -1, it reports errno. */
int call_run_over(int fd, char **argv, int *ret_signal);

/* Makes this process's parent see the same exit as a program had: raises `signal` or, if that is 0, returns
 * `status`. */
int call_mirror_exit(int signal, int status);

#endif
