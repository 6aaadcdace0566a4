#ifndef KITH_COMPOSE_TRANSLATE_H
#define KITH_COMPOSE_TRANSLATE_H
/*
 * Translates a Compose project into the services of a stack.
 *
 * Nothing is dropped silently. A key or value that cannot be honoured is an error, unless `ignore` names the key. Keys
 * without effect are listed in the notes. key_table.h has the status of every key.
 */
#include "core/wire/wire.h"
#include "formats/compose/builds.h"

/* What the cluster has of a stack. Mounts depend on it, so that no edit moves a path away from its data, and a changed
 * default restarts nothing. Zeroed for a new stack. */
struct deployed_mounts {
    const struct stack_info *stack;
    struct service_spec *specs;
    uint32_t specs_n;
    bool has_old_hosts; /* some hosts lack FEATURE_MOUNTS */
};

/* Returns the deployed service with this full name, or NULL. */
const struct service_spec *deployed_mounts_find(const struct deployed_mounts *deployed,
                                                struct bytes name);

/* Adds the constraint `node.hostname == HOST`, unless the service has such a constraint or no room for it. Returns
 * whether it was added. */
bool compose_pin_to_host(struct service_spec *spec, struct bytes host, struct arena *mem);

/* The name that an anonymous volume has if it is a named one: because other services mount it, or because the stack
 * has that volume from an import. */
struct bytes compose_anonymous_volume_name(const char *stack, const char *service,
                                           const char *target, struct arena *mem);

struct translate_options {
    struct deployed_mounts mounts;
    /* keys, as the reference page names them; "deploy" covers all below it */
    struct compose_list ignore;
    struct compose_list publish; /* OLD=NEW, +OFFSET, auto or none */
    /* The images of the services. If NULL, their settings are not merged in; the translation still finds nearly all
     * errors. */
    const struct image_metadata *images;
    uint32_t images_n;
    enum compose_building building;
};

/* The digest that a dry run gives to an image that has never been built. */
#define COMPOSE_UNBUILT "sha256:0000000000000000000000000000000000000000000000000000000000000000"

/* A mount whose contents, or whose seed (a volume's initial contents), the caller has to pack from a local path. */
struct local_mount {
    struct mount_spec *mount;
    const char *path;
    const struct service_spec *owner;
    struct local_mount *next;
    const char *project_path; /* the same as `path`, until the caller points that to a copy */
};

struct translated {
    struct service_spec *specs; /* in the order of the file */
    struct bundle *bundles;     /* for each spec, the values that are stored encrypted */
    uint32_t count;
    struct local_mount *local;
    /* The builds that the caller must run: one for each image, in the order of the file. */
    struct compose_build *builds;
    const struct tree *notes;       /* a map whose keys are lines for the plan */
    struct pair *ingress_positions; /* one for each service: see routes_position() */
    bool is_replay;                 /* set by replay_load() */
};

/* Returns false with the reasons in c->errors. The result is allocated in c->mem. */
bool compose_translate(struct translated *ret, struct compose_context *c,
                       const struct compose_project *project,
                       const struct translate_options *options);

/* Returns `text` with "${" escaped, so that a host does not expand it as one of Kith's variables. */
struct bytes compose_escape(struct arena *mem, struct bytes text);

#endif
