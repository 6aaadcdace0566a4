#ifndef KITH_COMPOSE_TRAEFIK_INTERNAL_H
#define KITH_COMPOSE_TRAEFIK_INTERNAL_H
/*
 * Declarations shared by the traefik*.c files.
 *
 * An option is a label or a flag, as a scalar node. Its `key_literal` is its full name as written. Its `key` is in
 * lower case, and relative to its group. A group is a map with the options of one router, service, middleware or entry
 * point. The `text` of a group is the Compose service that defines it, or empty. The name of a group from the file
 * provider ends with @file, and the `text` of such a service is the Compose service at its URL.
 */
#include "formats/compose/project.h"
#include "formats/compose/traefik_rule.h"

#define TRAEFIK_BINDINGS_MAX 2048u /* they are compared in pairs */

/* What one router does with the requests for one host and path, at one entry point. */
struct traefik_binding {
    struct traefik_match match;
    const struct tree *cause; /* the option that decides its priority */
    int64_t priority;
    bool https;
    bool may_be_redirected;   /* by its entry point, whose flags are unknown */
    const char *https_status; /* not NULL: it only redirects to HTTPS */
    struct tree *service;     /* of the project */
    const struct tree *keys;  /* of its route, except those that select requests */
    uint32_t behaviour;       /* equal if `service` and `keys` are */
};

struct traefik {
    struct compose_context *c;
    struct compose_project *project;
    const struct tree *setting;
    const struct tree *proxy; /* the Traefik service, or NULL */
    bool is_proxy_outside;    /* it is in x-kith.traefik.project */
    struct tree *flags;       /* the options of the static configuration */
    struct tree *entry_points, *routers, *services, *middlewares; /* groups by name */
    struct tree
        *outside_routers; /* those of x-kith.traefik.project, most of which serve other stacks */
    struct tree *tls_options;  /* of the file provider */
    struct tree *schemes;      /* by which the routers reach each Compose service */
    struct tree *own_services; /* for each Compose service, the groups of its Traefik services */
    struct tree *behaviours;   /* a set, which numbers them */
    struct traefik_binding *bindings;
    uint32_t bindings_n;
};

enum traefik_exposure { TRAEFIK_INTERNAL, TRAEFIK_HTTP, TRAEFIK_HTTPS };

/* The result of the middlewares so far. Valid with an empty map and zeros. */
struct traefik_chain {
    struct tree *keys;
    const char *https_status;
    uint32_t length;
};

/* ---- traefik_options.c ---- */

char *traefik_to_lower(struct traefik *t, const char *text);
/* The rest of `text`, or NULL if it lacks the prefix. Ignores case. */
const char *traefik_skip_prefix(const char *text, const char *prefix);
/* Whether `key` is one of the space-separated `names`, or below one. */
bool traefik_is_among(const char *key, const char *names);
struct tree *traefik_new_option(struct traefik *t, const char *name, const char *value,
                                struct compose_at at);
/* Adds the option to its group. `path` is GROUP.KEY. */
void traefik_add_to_group(struct traefik *t, struct tree *groups, const char *path,
                          struct tree *option, const char *owner);
/* These accept NULL. A list is separated by commas. */
struct tree *traefik_read_list(struct traefik *t, const struct tree *option);
bool traefik_read_bool(struct traefik *t, const struct tree *option, bool otherwise);
int64_t traefik_read_int(struct traefik *t, const struct tree *option, int64_t otherwise);
/* Looks up NAME, NAME@docker, NAME@swarm or NAME@file. The setting's labels define a name for all providers. */
const struct tree *traefik_find_group(struct traefik *t, const struct tree *groups,
                                      const char *reference);

void traefik_refuse(struct traefik *t, const struct tree *option, const char *format, ...)
    __attribute__((format(printf, 3, 4), nonnull(3)));
/* As translation_note_item(). `service` and `item` may be empty. */
void traefik_note(struct traefik *t, const char *service, const char *item, const char *text);
void traefik_note_no_effect(struct traefik *t, const struct tree *group, const struct tree *option);

/* The Compose service that has this host name, or NULL. */
const struct tree *traefik_find_service(struct traefik *t, const char *host);

/* ---- traefik_files.c ---- */

/* The local path of a file in the Traefik container. Empty if its mount is not local; NULL if nothing is mounted. */
const char *traefik_locate_file(struct traefik *t, const char *path);
/* Reports configuration that cannot be read, unless the setting ignores it. */
void traefik_refuse_unread(struct traefik *t, const char *name, struct compose_at at);
/* Replaces `flags` with a static configuration. Returns false if the container has no such file. */
bool traefik_read_config_file(struct traefik *t, const char *path);
/* Adds the groups of the file provider. */
void traefik_read_file_provider(struct traefik *t);

/* ---- the stages ---- */

/* Fills in `flags` and `entry_points`. */
void traefik_read_static(struct traefik *t);
/* An option of the Docker or Swarm provider, or NULL. */
const struct tree *traefik_get_provider_flag(struct traefik *t, const char *name);
enum traefik_exposure traefik_get_exposure(struct traefik *t, const char *entry_point);

/* `option` lists the middlewares, and may be NULL. */
void traefik_apply_middlewares(struct traefik *t, struct traefik_chain *chain,
                               const struct tree *option);
void traefik_bind_redirection(struct traefik *t, const struct tree *entry_point);
void traefik_bind_router(struct traefik *t, const struct tree *router);
/* Skips the router unless it leads to this stack, or only redirects to HTTPS. */
void traefik_bind_outside_router(struct traefik *t, const struct tree *router);
void traefik_add_binding(struct traefik *t, const struct traefik_binding *b);
void traefik_write_routes(struct traefik *t);

#endif
