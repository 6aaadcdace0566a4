#ifndef KITH_IMAGE_IMAGE_CONTEXT_H
#define KITH_IMAGE_IMAGE_CONTEXT_H
/*
 * The files of a local build context, as BuildKit sees them. A function that returns false or NULL leaves the reason in
 * w->why.
 */
#include "formats/compose/dockerignore.h"
#include "workload/image/image_work.h"

struct image_context {
    const char *directory;   /* absolute */
    const char *ignore_file; /* NULL: none */
    const struct dockerignore *rules;
};

/* Reads the rules of c->ignore_file. */
bool image_context_read_rules(struct image_context *c, struct image_work *w);

/* Whether a source of COPY, with or without wildcards, may match a file. It errs towards true. */
bool image_context_may_match(const struct image_context *c, const char *source, struct arena *mem);

/* Returns a temporary directory with the files that are not excluded. */
const char *image_context_copy(const struct image_context *c, struct image_work *w);
void image_context_remove_copy(const char *copy, struct image_work *w);

#endif
