#ifndef KITH_CMD_IMAGE_TOOL_H
#define KITH_CMD_IMAGE_TOOL_H
/*
 * Runs a program that fills a directory, such as skopeo or umoci, to completion, and monitors how much it writes. The
 * program is killed if its caller exits.
 */
#include "lib/base/arena.h"
#include "lib/base/time.h"
#include "workload/image/image_sandbox.h"

#include <stdint.h>

#define TOOL_LINE_MAX 1024

enum tool_outcome {
    TOOL_DONE,
    TOOL_FAILED,    /* `error_line` has the reason */
    TOOL_MISSING,   /* the program is not installed */
    TOOL_TOO_LARGE, /* the directory exceeded max_bytes */
    TOOL_DISK_FULL, /* free space fell below the reserve */
    TOOL_STALLED,   /* the directory's size did not change for stall_us */
};

struct tool {
    const char *const *argv; /* NULL-terminated; a bare program name is looked up in PATH */
    struct image_sandbox sandbox;
    /* If set, the error is the first stderr line without this text, instead of the last line. */
    const char *harmless;
    const char *dir;    /* output directory to monitor; may be NULL */
    uint64_t max_bytes; /* 0: no limit */
    kith_time stall_us; /* 0: no timeout */
    /* Called for each line on standard error, and about once a second with a NULL line while `dir` is monitored. */
    void (*on_progress)(void *arg, const char *line, uint64_t bytes);
    void *arg;
    char error_line[TOOL_LINE_MAX]; /* results: the last line on standard error */
    int status;                     /* exit status for TOOL_FAILED; -1 if killed by a signal */
    uint64_t bytes;                 /* last measured size of `dir` */
};

enum tool_outcome tool_run(struct tool *t);

/* Passes registry logins (core/wire/registry_login.h) to every skopeo that this process starts, in a memfd.
 * Malformed logins are skipped, and the registry then refuses the request. Returns false with errno. */
bool image_login_use(const struct bytes *logins, uint32_t n);

#endif
