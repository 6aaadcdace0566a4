/*
 * kith-run: supervises one instance for kithd, and provides the helpers that kithd runs as separate processes.
 *
 *     kith-run DIR                          runs an instance, see workload/runner/supervisor.h
 *     kith-run check USER DIR PROGRAM...    runs a health check, see workload/runner/check.h
 *     kith-run join INSTANCE check ...      runs a health check in the cgroup of a confined instance
 *     kith-run connect PID ADDRESS PORT     relays for `kith service forward`, see workload/runner/connect.h
 *     kith-run call CONTAINER PROGRAM...    runs a program in a container, see workload/runner/call.h
 *     kith-run enter DATA INSTANCE ...      does so with other settings, see workload/runner/enter.h
 *     kith-run once DATA                    runs a program of an image, see workload/runner/once.h
 *     kith-run measure DIR...               prints the sizes of directories, see workload/runner/disk_space.h
 *     kith-run clean DATA                   frees space on a full disk, see workload/runner/disk_space.h
 *     kith-run probe DATA IMAGE_BYTES       checks that an instance could start, see workload/runner/probe.h
 *     kith-run rsh HOST COMMAND...          is rsync's remote shell, see workload/runner/rsh.h
 *     kith-run address ADDRESS ...          holds a floating address, see workload/runner/floating.h
 *     kith-run sync ARCHIVE VOLUME          copies files into a volume, see workload/runner/volume_sync.h
 *     kith-run index VOLUME                 records the files of a new volume, see workload/runner/volume_sync.h
 *     kith-run inspect DIR DATA             reports on the mounts of a service, see workload/runner/inspect.h
 */
#include "lib/base/version.h"
#include "workload/runner/check.h"
#include "workload/runner/connect.h"
#include "workload/runner/disk_space.h"
#include "workload/runner/enter.h"
#include "workload/runner/fetch.h"
#include "workload/runner/floating.h"
#include "workload/runner/inspect.h"
#include "workload/runner/once.h"
#include "workload/runner/probe.h"
#include "workload/runner/rsh.h"
#include "workload/runner/supervisor.h"
#include "workload/runner/volume_sync.h"
#include "workload/runtime/confine.h"

#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>

int main(int argc, char **argv)
{
    (void)prctl(PR_SET_NAME, "kith-run", 0, 0, 0); /* the name would be "exe" after a re-exec */
    fetch_locate_self();
    if (argc >= 7 && strcmp(argv[1], "join") == 0)
        return confine_join_unified(argv[2]) != 0 ? 127 : check_run(argv[4], argv[5], argv + 6);
    if (argc >= 5 && strcmp(argv[1], "check") == 0)
        return check_run(argv[2], argv[3], argv + 4);
    if (argc >= 4 && strcmp(argv[1], "call") == 0)
        return enter_call(argv[2], argv + 3);
    if (argc >= 6 && strcmp(argv[1], "enter") == 0)
        return enter_run(argv[2], argv[3], argv[4], argv + 5);
    if (argc == 3 && strcmp(argv[1], "once") == 0)
        return once_run(argv[2]);
    if (argc == 5 && strcmp(argv[1], "connect") == 0)
        return connect_run(argv[2], argv[3], argv[4]);
    if (argc >= 3 && strcmp(argv[1], "measure") == 0)
        return measure_run(argv + 2);
    if (argc == 3 && strcmp(argv[1], "clean") == 0)
        return clean_run(argv[2]);
    if (argc == 4 && strcmp(argv[1], "probe") == 0)
        return probe_run(argv[2], argv[3]);
    if (argc == 4 && strcmp(argv[1], "sync") == 0)
        return volume_sync_run(argv[2], argv[3]);
    if (argc == 3 && strcmp(argv[1], "index") == 0)
        return volume_sync_index(argv[2]);
    if (argc == 4 && strcmp(argv[1], "inspect") == 0)
        return inspect_run(argv[2], argv[3]);
    if (argc == 6 && strcmp(argv[1], "address") == 0)
        return floating_run(argv + 2);
    if (argc >= 3 && strcmp(argv[1], "rsh") == 0)
        return rsh_run(argv + 2);
    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        printf("kith-run %s\n", kith_version);
        return 0;
    }
    if (argc != 2 || argv[1][0] == '-') {
        fputs("usage: kith-run DIR\n"
              "       kith-run check USER DIR PROGRAM [ARGUMENT]...\n"
              "       kith-run call BOX PROGRAM [ARGUMENT]...\n"
              "       kith-run measure DIR...\n"
              "       kith-run clean DATA\n"
              "       kith-run probe DATA IMAGE_BYTES\n"
              "       kith-run rsh HOST COMMAND...\n"
              "       kith-run sync ARCHIVE VOLUME\n"
              "Runs one process for kithd, which calls it; do not run it manually.\n",
              stderr);
        return argc == 2 && strcmp(argv[1], "--help") == 0 ? 0 : 2;
    }
    return supervisor_run(argv[1]);
}
