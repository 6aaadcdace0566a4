#ifndef KITH_CONTROL_SOURCES_H
#define KITH_CONTROL_SOURCES_H
/*
 * What each release was made from: its Compose project (formats/compose/recording.h), sealed with the stack's key, its
 * images, the stamps of its variables, and whether it requires rehearsals. A row of table `stack` has them, for as long
 * as the release exists.
 */
#include "core/control/stacks/release_rows.h"
#include "core/wire/gen/stack.h"

/* Decodes into `mem`. Returns false, with *ret zeroed, if the release has no such row. */
bool sources_get(struct stack_row *ret, const struct state *state, struct bytes stack,
                 const struct ulid *release, struct arena *mem);
/* `source->name` is the stack. A source that does not fit into a row is left out. */
void sources_put(struct context *c, struct turn *t, const struct ulid *release,
                 const struct stack_row *source);
void sources_delete(struct context *c, struct turn *t, const struct release_row *r);
bool sources_has_variable(const struct stack_row *source, uint64_t stamp);

/* A text that changes with each release of the stack, with its withdrawal, and with each edit of its source. */
struct bytes sources_revision(const struct state *state, struct bytes stack, struct arena *mem);

#endif
