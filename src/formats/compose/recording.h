#ifndef KITH_COMPOSE_RECORDING_H
#define KITH_COMPOSE_RECORDING_H
/*
 * Loads a project with the stored variables of its stack, and records all that it reads, as the source of the release.
 * replay.h loads that again.
 *
 * A stored variable comes before the environment and .env. Of those two, only the variables that the project uses are
 * recorded. Each file is read once, so a project can be loaded twice even from a pipe: first for its name, and then
 * with the variables of that stack.
 */
#include "core/wire/gen/source.h"
#include "formats/compose/translate.h"

struct recording;

/* Allocated in c->mem, like everything that follows. */
struct recording *recording_new(struct compose_context *c, const struct compose_options *options);
/* Copies the list, and forgets the errors and warnings of an earlier load. */
void recording_use_variables(struct recording *r, const struct variable_list *stored);
/* Whether stored variables could change the outcome of the last load. */
bool recording_needs_variables(const struct recording *r);

/* Loads and translates. Returns false with the reasons in c->errors. */
bool recording_load(struct recording *r, struct compose_project *project,
                    struct translated *services, const struct translate_options *options);
/* Sets `source` and `variables` of the deployment, once the local mounts have their digests. A source that is too large
 * is left out with a warning. */
void recording_finish(struct recording *r, const struct compose_project *project,
                      const struct translated *services, const struct translate_options *options,
                      struct get_plan *request);

#endif
