#ifndef KITH_CONTROL_SPECS_H
#define KITH_CONTROL_SPECS_H
/*
 * Decodes specifications on demand, and caches a few. Keeping all of them decoded would cost 500 bytes each, while a
 * step needs those of only a few services, mostly the same as the previous step. Within a step each is decoded once,
 * however often a request iterates over all services.
 */
#include "core/state/content.h"
#include "core/wire/gen/service.h"

struct specs;

struct specs *specs_new(void);
void specs_free(struct specs *s);

/* What the row of a specification says, decoded now or before; NULL: it cannot be read. Borrowed until
 * specs_rest(), and as long as somebody holds the content. */
const struct service_spec *specs_get(struct specs *s, const struct content *of);

/* Before a content is released, because another one may get its address. `of` may be NULL. */
void specs_forget(struct specs *s, const struct content *of);

/* Between steps: frees what was decoded when it has become much. */
void specs_rest(struct specs *s);

/* The same without keeping it: in `mem` and the content. */
const struct service_spec *specs_decode(const struct content *of, struct arena *mem);

/* Whether its program, environment or check has ${VARIABLE} or ${VARIABLE.ARG}. */
bool spec_uses(const struct service_spec *spec, const char *variable);
/* Whether it has this very ${VARIABLE.ARG}. */
bool spec_uses_of(const struct service_spec *spec, const char *variable, struct bytes arg);

/* For a service that is only thought of: what stands for this specification until the next one is lent, or NULL. */
struct content *specs_lend(struct specs *s, const struct service_spec *spec);

/* The name that its instances run under and their data lie under, which a service with data keeps when it is
 * renamed. */
static inline struct bytes spec_data_dir(const struct service_spec *spec)
{
    return spec->folder.len ? spec->folder : spec->name;
}

#endif
