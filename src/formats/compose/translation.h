#ifndef KITH_COMPOSE_TRANSLATION_H
#define KITH_COMPOSE_TRANSLATION_H
/* Declarations shared by the translate*.c files, each of which fills in a part of the current service. */
#include "formats/compose/translate.h"

struct translation {
    struct compose_context *c;
    struct arena *mem;
    const struct compose_project *project;
    const struct translate_options *options;
    struct translated *result;
    struct tree *notes; /* nested maps: by text, by service, by item */
    /* Local bind sources that become volumes: writable directories and databases, and absent paths. */
    struct tree *directories;
    /* The names of the stack's volumes. A value is true if a deployed service mounts that volume. */
    struct tree *volumes;
    /* The top-level volumes that services mount. A value is the service, or empty if there are several. */
    struct tree *volume_users;
    bool *remapped;     /* for each of options->publish: it has matched a port */
    bool has_inherited; /* a service has got a default of the top-level x-kith */

    const struct tree *service; /* NULL: a top-level key is being read */
    struct service_spec *spec;
    /* The service's values that are stored encrypted: environment, command lines and secret files. */
    struct bundle *bundle;
    const struct image_metadata *image; /* NULL: not known yet */
};

/* Whether --ignore names this key, or one above it. */
bool translation_is_ignored(const struct translation *t, const char *key);
/* The current service's value of a key that version 0.3.0 refused, or NULL. --ignore still omits such a key, so that
 * an existing deploy command restarts nothing. */
const struct tree *translation_get_unless_ignored(struct translation *t, const char *key);
/* Reports that `node`, the value of `key`, cannot be honoured: an error, or a note if the key is ignored. */
void translation_refuse(struct translation *t, const struct tree *node, const char *key,
                        const char *format, ...) __attribute__((format(printf, 4, 5), nonnull(4)));
/* Adds a note about the current service to the deploy's plan. Services with the same note share its line. */
void translation_note(struct translation *t, const char *format, ...)
    __attribute__((format(printf, 2, 3), nonnull(2)));
/* The same for one of several items, such as mounts. The line is "db (ITEM, ITEM), web (ITEM): TEXT". */
void translation_note_item(struct translation *t, struct bytes item, const char *text);

struct bytes translation_full_name(const struct translation *t, const char *service);
/* The specification of a service of the project; NULL: it is not active. */
struct service_spec *translation_spec_of(const struct translation *t, const char *service);
/* Returns the strings of `list`, which may be NULL. */
const struct bytes *translation_texts(struct arena *mem, const struct tree *list, uint32_t *ret_n);
/* The duration at a path in milliseconds, rounded up; `otherwise` if it is absent. */
uint32_t translation_ms(const struct tree *map, const char *path, uint32_t otherwise);

/* `build` and pull_policy. The container's image must already be set from the key `image`. */
void translate_build(struct translation *t);
/* Environment, arguments, health check and stop signal. */
void translate_process(struct translation *t);
/* Replicas, resources, restart policy, placement, updates and dependencies. */
void translate_scheduling(struct translation *t);
/* Replicas and resources: the part of translate_scheduling() that `kith import compose` uses too. */
void translate_resources(const struct tree *service, struct service_spec *spec);
/* Kernel settings and privileges. */
void translate_container(struct translation *t);
void translate_devices(struct translation *t);
void translate_network(struct translation *t);
/* The services that `volumes_from` names must already be translated. */
void translate_mounts(struct translation *t);
/* Keeps the host that an earlier deploy chose for the service's host paths. Runs after x-kith. */
void translate_keep_host(struct translation *t);
/* Adds the defaults of the top-level x-kith to t->service, if it has data. Its mounts must already be translated. */
void translate_inherit_defaults(struct translation *t);
/* Returns why the daemon would refuse copies for the service, or NULL. */
const char *translate_find_obstacle_to_copies(const struct translation *t);
/* Checks the top-level x-kith, after all services. */
void translate_check_defaults(struct translation *t);
/* x-kith. Must run after the other keys. */
void translate_extension(struct translation *t);
/* Links to other clusters, and the limits of `failover`. Runs after x-kith. */
void translate_remote(struct translation *t);
/* Rewrites a copy of x-kith.ingress, which may be NULL, in the terms of a service file. */
void translate_route_references(struct translation *t, struct tree *ingress);
/* Call after all services are translated. */
void translate_route_relations(struct translation *t);

/* For a top-level secret or config: its contents, or the name in the cluster of an external one. */
struct bytes translation_read_secret(struct translation *t, const struct tree *declared);
struct bytes translation_external_secret(struct translation *t, const struct tree *declared);

#endif
