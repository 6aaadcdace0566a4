#ifndef KITH_CONTROL_SPECS_H
#define KITH_CONTROL_SPECS_H
/*
 * Decodes specifications on demand, and caches a few. Keeping all of them decoded would cost 500 bytes each, while a
 * step needs those of only a few services, mostly the same as the previous step. Within a step each is decoded once,
 * however often a request iterates over all services.
 */
#include "core/state/content.h"
#include "core/wire/gen/service.h"

/* The cache is keyed by struct content, which is the reference-counted storage of a row. */
struct specs;

struct specs *specs_new(void);
void specs_free(struct specs *s);

/* Returns the decoded specification of a spec row, or NULL if it is malformed. Valid until specs_trim(), provided
 * that the content stays referenced. */
const struct service_spec *specs_get(struct specs *s, const struct content *content);

/* Call before releasing a content, because its address may be reused. `content` may be NULL. */
void specs_forget(struct specs *s, const struct content *content);

/* Call between steps. Empties the cache if it has grown too large. */
void specs_trim(struct specs *s);

/* Like specs_get(), without caching. The result borrows from `mem` and the content. */
const struct service_spec *specs_decode(const struct content *content, struct arena *mem);

/* Returns whether the specification uses ${VARIABLE} or ${VARIABLE.ARG} in any field that expands variables. */
bool spec_uses_variable(const struct service_spec *spec, const char *variable);
/* Returns whether it uses exactly ${VARIABLE.ARG}. */
bool spec_uses_with_arg(const struct service_spec *spec, const char *variable, struct bytes arg);

/* For a hypothetical service without a row: returns a placeholder content for which specs_get() yields `spec`, until
 * the next call. `spec` may be NULL. */
struct content *specs_placeholder(struct specs *s, const struct service_spec *spec);

/* Returns the name under which the service's instances run and store their data. A service with data keeps this name
 * when it is renamed. */
static inline struct bytes spec_data_dir(const struct service_spec *spec)
{
    return spec->folder.len ? spec->folder : spec->name;
}

#endif
