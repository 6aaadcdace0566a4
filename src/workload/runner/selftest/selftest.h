#ifndef KITH_RUNNER_SELFTEST_H
#define KITH_RUNNER_SELFTEST_H
/* The program in the containers of `kith doctor --deep`. It is the only file of their image. */

/* Answers the transfers of selftest_check(). Exits after an hour, in case its stack is never removed. */
int selftest_serve(void);

/*
 * Checks the NULL-terminated targets at the same time, and repeats a failed check for `seconds`. A target is a
 * directory to write to, or the name of a server. Prints one line for each: the target, a space, and "ok" or what has
 * failed. Returns an exit status, which is 0 even if a check has failed.
 */
int selftest_check(char *const *targets, long seconds);

#endif
