#ifndef KITH_CONTROL_SPEC_CACHE_H
#define KITH_CONTROL_SPEC_CACHE_H
/*
 * Decodes specifications on demand, and caches a few. Keeping all of them decoded would cost 500 bytes each, while a
 * step needs those of only a few services, mostly the same as the previous step. Within a step each is decoded once,
 * however often a request iterates over all services.
 */
#include "core/state/content.h"
#include "core/wire/gen/service.h"

/* The cache is keyed by struct content, which is the reference-counted storage of a row. */
struct spec_cache;

struct spec_cache *spec_cache_new(void);
void spec_cache_free(struct spec_cache *s);

/* Returns the decoded specification of a spec row, or NULL if it is malformed. Valid until spec_cache_trim(), provided
 * that the content stays referenced. */
const struct service_spec *spec_cache_get(struct spec_cache *s, const struct content *content);

/* Call before releasing a content, because its address may be reused. `content` may be NULL. */
void spec_cache_evict(struct spec_cache *s, const struct content *content);

/* Call between steps. Empties the cache if it has grown too large. */
void spec_cache_trim(struct spec_cache *s);

/* Like spec_cache_get(), without caching. The result borrows from `mem` and the content. */
const struct service_spec *spec_cache_decode(const struct content *content, struct arena *mem);

/* Returns whether the specification uses ${VARIABLE} or ${VARIABLE.ARG} in any field that expands variables. */
bool spec_uses_variable(const struct service_spec *spec, const char *variable);
/* Returns whether it uses exactly ${VARIABLE.ARG}. */
bool spec_uses_with_arg(const struct service_spec *spec, const char *variable, struct bytes arg);

/* For a hypothetical service without a row: returns a placeholder content for which spec_cache_get() yields `spec`,
 * until the next call. `spec` may be NULL. */
struct content *spec_cache_placeholder(struct spec_cache *s, const struct service_spec *spec);

/* Returns the name under which the service's instances run and store their data. A service with data keeps this name
 * when it is renamed. */
static inline struct bytes spec_data_dir(const struct service_spec *spec)
{
    return spec->dir_name.len ? spec->dir_name : spec->name;
}

#endif
