#ifndef KITH_CMD_KITH_RUN_CALL_H
#define KITH_CMD_KITH_RUN_CALL_H
/*
 * `kith-run call BOX PROGRAM...` runs a program in the container whose directory is BOX, with this process's standard
 * input and output. kith-init starts it there (workload/runtime/init_call.h). The program and its descendants exit with
 * this process.
 */

/* Ends as the program did; 127 and a line on stderr when it could not be run. */
int call_run(const char *box, char **argv);

/* As a program ended that way; `signal` 0: by its status. Its parent is to see the same of this process. */
int call_end_as(int signal, int status);

#endif
