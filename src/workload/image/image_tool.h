#ifndef KITH_CMD_IMAGE_TOOL_H
#define KITH_CMD_IMAGE_TOOL_H
/*
 * Runs a program that fills a directory, such as skopeo or umoci, to completion, and monitors how much it writes. The
 * program is killed if its caller exits.
 */
#include "lib/base/arena.h"
#include "lib/base/time.h"

#include <stdbool.h>
#include <stdint.h>

#define TOOL_SAID_MAX      1024
#define TOOL_RESERVE_SHARE 20                  /* the disk keeps one part in so many, */
#define TOOL_RESERVE_MAX   (UINT64_C(1) << 30) /* and not more than this */

enum tool_end {
    TOOL_DONE,
    TOOL_FAILED,  /* `said` has why */
    TOOL_MISSING, /* there is no such program */
    TOOL_LARGE,   /* the folder got larger than `most_bytes` */
    TOOL_TIGHT,   /* its disk is nearly full */
    TOOL_STILL,   /* nothing came for `still_us` */
};

struct tool {
    const char *const *argv; /* the first by its name alone; NULL behind the last */
    const char *
        remark; /* given: the first line that does not have this says what went wrong, not the last */
    const char *folder;  /* that it fills; NULL: none */
    uint64_t most_bytes; /* 0: any */
    kith_time still_us;  /* 0: it may take its time */
    /* Each line that it writes on its standard error, and with NULL once a second. */
    void (*tell)(void *arg, const char *line, uint64_t bytes);
    void *arg;
    char said[TOOL_SAID_MAX]; /* the last of these lines */
    int status;               /* its exit status, of TOOL_FAILED; -1: a signal ended it */
    uint64_t bytes;           /* in the folder, when it was last looked at */
};

enum tool_end tool_run(struct tool *t);

/* Whether the disk of a directory keeps its reserve if this much is added. */
bool tool_has_room(const char *directory, uint64_t bytes);

/* Gives registry logins (core/wire/registry_login.h) to every skopeo that this process starts, in a file in memory.
 * Values that are not logins are left out, and the registry then refuses the request. False with errno. */
bool image_login_use(const struct bytes *logins, uint32_t n);

#endif
