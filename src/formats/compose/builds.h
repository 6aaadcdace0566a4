#ifndef KITH_COMPOSE_BUILDS_H
#define KITH_COMPOSE_BUILDS_H
/*
 * Decides whether the image of a service is pulled or built. The key `build` becomes arguments that docker, podman and
 * buildah have in common.
 */
#include "formats/compose/document.h"
#include "formats/compose/project.h"

/* ---- pull policy ---- */

/* The keys pull_policy and pull_refresh_after of a service. */

enum pull_kind {
    /* Unset, or `build`: a service with a `build` key is built. Otherwise like PULL_MISSING. */
    PULL_DEFAULT,
    PULL_MISSING,
    PULL_NEVER,
    PULL_REFRESH, /* the registry is asked when the digest is older than max_age_ms */
    PULL_INVALID,
};

struct pull_policy {
    enum pull_kind kind;
    int64_t max_age_ms;
};

struct pull_policy pull_policy_of(const struct tree *service);

/* ---- builds ---- */

/* When the services that have a `build` key are built. */

enum compose_building {
    BUILDING_REFUSED, /* the caller has no builder */
    BUILDING_BY_POLICY,
    BUILDING_ALWAYS,
    BUILDING_NEVER,
};

/* Not a key of a file. With --ignore, it lifts the refusal of what the builder does not support in a Dockerfile. */
#define COMPOSE_BUILD_SYNTAX "build.syntax"

struct build_option {
    const char *key;      /* the Compose key, such as "build.ssh" */
    const char *argument; /* --FLAG or --FLAG=VALUE */
    const char *variable; /* NAME=VALUE for the builder's environment, or NULL */
    struct build_option *next;
};

struct compose_build {
    const char *service;
    const char *image;             /* the image's name, in the builder and in the cluster */
    const char *context;           /* an absolute path, or a URL */
    const char *dockerfile_inline; /* NULL: an option names the file */
    const struct tree *platforms;  /* a list, or NULL */
    const char *platform;          /* of the service; may be empty */
    struct build_option *options;
    uint32_t options_n;
    bool ignores_syntax;
    struct compose_build *next;
};

/* Returns the platform to build for, such as linux/arm64. In order of preference: the service's platform, the hosts'
 * platform if `platforms` is empty or includes it, the first of `platforms`. */
const char *compose_build_platform(const struct compose_build *build, struct bytes architecture,
                                   struct arena *mem);

#endif
