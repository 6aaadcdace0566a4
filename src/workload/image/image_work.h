#ifndef KITH_IMAGE_IMAGE_WORK_H
#define KITH_IMAGE_IMAGE_WORK_H
/*
 * Shared state for building, exporting and packing images on the user's machine: a temporary directory, the running
 * program, and the last error. Only `kith` uses it, and only one at a time.
 *
 * While the directory exists, SIGINT, SIGTERM and SIGHUP stop the running program and remove the directory before they
 * terminate the process.
 */
#include "lib/base/arena.h"
#include "lib/base/buf.h"

/* Runs a program from somewhere else than this machine's PATH. */
struct image_launcher {
    const char *program;
    const char *variable; /* NAME=VALUE for its environment */
    void (*before_exec)(const void *arg);
    const void *arg;
};

struct image_work {                        /* zero-initialize */
    const char *interrupt_message;         /* the line to print after such a signal; may be NULL */
    const char *directory;                 /* NULL: none was needed yet */
    const struct image_launcher *launcher; /* for the following commands; may be NULL */
    unsigned paths;
    struct buf why;
    struct arena mem;
};

void image_work_deinit(struct image_work *w);

/* Replaces w->why. Returns false. */
bool image_work_fail(struct image_work *w, const char *format, ...)
    __attribute__((format(printf, 2, 3), nonnull(2)));

/* Returns a new path in the temporary directory, which is below $TMPDIR or /var/tmp. On failure, returns NULL and
 * sets w->why. */
const char *image_work_new_path(struct image_work *w);
/* These also create it. */
const char *image_work_make_directory(struct image_work *w);
const char *image_work_write_file(struct image_work *w, struct bytes content);

struct image_command {
    const char *const *argv; /* never given to a shell */
    /* NULL-terminated NAME=VALUE list added to the environment; may be NULL. */
    const char *const *variables;
    const char *input, *output; /* files; NULL: no input, and the output is kept in `printed` */
    bool show_output;           /* all its output goes to this process's standard error instead */
    bool missing;               /* result: the program is not installed */
    const char *printed;
};

/* Runs the command to completion. On failure, w->why has the reason or the command's standard error. */
bool image_work_run(struct image_work *w, struct image_command *c);

#endif
