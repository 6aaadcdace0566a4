#ifndef KITH_COMPOSE_TRANSLATION_H
#define KITH_COMPOSE_TRANSLATION_H
/* What the files translate*.c share. Each fills in a part of the current service. */
#include "formats/compose/translate.h"

struct translation {
    struct compose_context *c;
    struct arena *mem;
    const struct compose_project *project;
    const struct translate_options *options;
    struct translated *result;
    struct tree *notes;
    struct tree *directories; /* local paths that are mounted, and whether any mount is writable */
    bool *remapped;           /* for each of options->publish: it has matched a port */

    const struct tree *service; /* NULL: a top-level key is being read */
    struct service_spec *spec;
    struct bundle *bundle;
    const struct image_facts *image; /* NULL: not known yet */
};

/* Whether --ignore names this key, or one above it. */
bool translation_is_ignored(const struct translation *t, const char *key);
/* Reports that `node`, the value of `key`, cannot be honoured: an error, or a note if the key is ignored. */
void translation_refuse(struct translation *t, const struct tree *node, const char *key,
                        const char *format, ...) __attribute__((format(printf, 4, 5), nonnull(4)));
/* A line of the plan, about the current service. */
void translation_note(struct translation *t, const char *format, ...)
    __attribute__((format(printf, 2, 3), nonnull(2)));

struct bytes translation_full_name(const struct translation *t, const char *service);
/* The specification of a service of the project; NULL: it is not active. */
struct service_spec *translation_spec_of(const struct translation *t, const char *service);
/* The texts of a list, which may be NULL. */
const struct bytes *translation_texts(struct arena *mem, const struct tree *list, uint32_t *ret_n);
/* The duration at a path in milliseconds, rounded up; `otherwise` if it is absent. */
uint32_t translation_ms(const struct tree *map, const char *path, uint32_t otherwise);

/* `build` and pull_policy, once the container has the name of its `image`. */
void translate_build(struct translation *t);
/* Environment, arguments, health check and stop signal. */
void translate_process(struct translation *t);
/* Replicas, resources, restart policy, placement, updates and dependencies. */
void translate_scheduling(struct translation *t);
/* Of that, what `kith import compose` uses too: replicas and resources. */
void translate_resources(const struct tree *service, struct service_spec *spec);
/* Kernel settings and privileges. */
void translate_container(struct translation *t);
void translate_devices(struct translation *t);
void translate_network(struct translation *t);
/* Fills t->directories, before the first translate_mounts(). */
void translate_survey_mounts(struct translation *t);
/* After the services that `volumes_from` names. */
void translate_mounts(struct translation *t);
/* x-kith, last of all. */
void translate_extension(struct translation *t);

#endif
