#ifndef KITH_RUNNER_TOOL_H
#define KITH_RUNNER_TOOL_H
/* Runs a program of this host, such as runc or tar, to completion. The program is killed if kith-run exits. */
#include "lib/os/spawn.h"
#include "workload/runner/child.h"

#define TOOL_ABSENT SPAWN_EXEC_FAILED

/* fds[i] becomes its descriptor i, unless it is -1. Returns its exit status, 128 if it was killed, or TOOL_ABSENT. */
int tool_run_and_wait(char *const argv[], const int *fds, int fds_n);

/* Removes a tree, without crossing into other file systems. */
void tool_remove_tree(const char *path);

/*
 * Resolves a user that kithd has not resolved (daemon/supervise/launcher.h). That is rare: kithd is not root, is an
 * earlier release, or the user does not exist. kith-run is linked statically, and NSS needs dynamic libraries, so this
 * runs the program `id`. Sets the user and the groups of *ret. Returns 1 if there is no such user, or `id` cannot be
 * run.
 */
int tool_lookup_user(const char *name, struct child_user *ret);

#endif
