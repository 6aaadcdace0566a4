#ifndef KITH_IMAGE_IMAGE_WORK_H
#define KITH_IMAGE_IMAGE_WORK_H
/*
 * What building, exporting and packing images on the user's machine share: a temporary directory, the programs that
 * they run, and the reason of a failure. For `kith` alone, which has one of these at a time.
 *
 * While the directory exists, SIGINT, SIGTERM and SIGHUP stop the running program and remove the directory before they
 * end the process.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

struct image_work {          /* a zeroed one is valid */
    const char *interrupted; /* the line to print after such a signal; may be NULL */
    const char *directory;   /* NULL: none was needed yet */
    unsigned paths;
    struct buf why;
    struct arena mem;
};

void image_work_deinit(struct image_work *w);

/* Replaces w->why. Returns false. */
bool image_work_fail(struct image_work *w, const char *format, ...)
    __attribute__((format(printf, 2, 3), nonnull(2)));

/* A new name in the temporary directory, which is below $TMPDIR or /var/tmp. NULL: w->why. */
const char *image_work_path(struct image_work *w);

struct image_command {
    const char *const *argv; /* never given to a shell */
    const char *const
        *variables; /* NAME=VALUE, added to the environment; ended by NULL; may be NULL */
    const char *input, *output; /* files; NULL: no input, and the output is kept in `printed` */
    bool shown;                 /* all its output goes to this process's standard error instead */
    bool missing;               /* set: it is not installed */
    const char *printed;
};

/* Waits for it. False: w->why has the reason, or what it printed on its standard error. */
bool image_work_run(struct image_work *w, struct image_command *c);

#endif
