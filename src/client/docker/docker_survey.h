#ifndef KITH_DOCKER_DOCKER_SURVEY_H
#define KITH_DOCKER_DOCKER_SURVEY_H
/*
 * What a Docker engine has: all its containers, because those of other projects may share a volume, a path or a
 * network. Everything is in the engine's arena, and a text that the engine omits is empty.
 */
#include "client/docker/docker_engine.h"

struct docker_texts {
    const char **items; /* ends with NULL */
    uint32_t count;
};

struct docker_ports {
    uint16_t *items;
    uint32_t count;
};

struct docker_mount {
    const char *type;   /* volume, bind or tmpfs */
    const char *volume; /* its name */
    const char *source, *target;
    bool is_writable;
};

struct docker_container {
    const char *id, *name, *image_id;
    const char *project, *service; /* empty unless `docker compose up` has created it */
    const char *directory;         /* of its project */
    struct docker_texts files, env_files;
    bool is_running; /* or paused, or about to restart */
    bool is_paused, has_failed;
    const char *restart; /* as for `docker update --restart` */
    int pid;
    int64_t created_ms, started_ms;
    struct docker_mount *mounts;
    uint32_t mounts_n;
    struct docker_texts env, networks;
    struct docker_ports published; /* of the host */
    struct docker_ports exposed;   /* of the container; only TCP */
};

struct docker_volume {
    const char *name, *driver, *path;
    bool has_options;
};

struct docker_survey {
    struct docker_container *containers; /* in the order of their last start */
    uint32_t count;
    struct docker_texts volumes; /* the names of all */
    bool is_local;               /* see docker_engine_is_local() */
};

#define DOCKER_CONTAINERS_FOREACH(c, survey)                                                       \
    for (const struct docker_container *c = (survey)->containers;                                  \
         (c) && (c) < (survey)->containers + (survey)->count; (c)++)

/* These return false with the reason in e->why. */
bool docker_survey_read(struct docker_survey *ret, struct docker_engine *e);
bool docker_survey_inspect_volume(struct docker_volume *ret, struct docker_engine *e,
                                  const char *name);

/* Returns NULL if no container has this ID. */
const struct docker_container *docker_survey_find(const struct docker_survey *survey,
                                                  const char *id);
bool docker_texts_have(struct docker_texts all, const char *text);
/* Whether Docker has named the volume. */
bool docker_mount_is_anonymous(const struct docker_mount *m);

#endif
