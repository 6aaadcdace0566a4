#ifndef KITH_COMPOSE_INTERPOLATE_H
#define KITH_COMPOSE_INTERPOLATE_H
/*
 * Variable substitution, following the page "Interpolation" of the Compose specification: $NAME, ${NAME}, the operators
 * :- - :+ + :? and ?, nested defaults, and $$ for a dollar sign.
 */
#include "formats/compose/document.h"

/* Variables that cannot be listed in advance. get() returns NULL for one that is not set. */
struct compose_variables {
    const char *(*get)(void *arg, const char *name);
    void *arg;
};

/* Where names are looked up: in `overrides`, in `values`, then in `next`. A null value does not count. */
struct compose_scope {
    const struct tree *values;
    const struct compose_scope *next;
    struct tree *unset; /* names already warned about; used only in the first scope */
    const struct compose_variables *overrides; /* may be NULL */
    bool is_strict; /* in the first scope: an unset variable is an error, which does not name it */
};

/* NULL: the variable is not set. */
const char *interpolate_lookup(const struct compose_scope *scope, const char *name);
/* An unset variable without a default is empty, with one warning for each name. Errors are reported. */
const char *interpolate_text(struct compose_context *c, const struct compose_scope *scope,
                             const char *text, struct compose_at at);
/* Substitutes in all values of a tree. Keys stay as they are. */
void interpolate_tree(struct compose_context *c, const struct compose_scope *scope,
                      struct tree *node);

#endif
