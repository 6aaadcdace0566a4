#ifndef KITH_DOCKER_EXPORTED_PROJECT_H
#define KITH_DOCKER_EXPORTED_PROJECT_H
/*
 * Turns a stack into a project for Docker Compose. Its stored source is loaded again with all variables, and the
 * images, ports and mounts are replaced by those that the services really have. The project is a new directory:
 *
 *     compose.yaml         with every variable substituted
 *     data/VOLUME/         the volumes of relative bind mounts
 *     files/SERVICE/N      shipped files, configs and secrets
 *     original/            the Compose files as they were deployed, and a .env with their variables
 *
 * Other data get volumes that Docker does not have yet, so nothing that it has is changed.
 *
 * Functions that return an int return an exit status, and have reported any error on stderr.
 */
#include "client/docker/data_copy.h"
#include "client/docker/docker_session.h"
#include "client/docker/docker_survey.h"
#include "formats/compose/replay.h"
#include "formats/view/failed_checks.h"

#define EXPORTED_COMPOSE_FILE "compose.yaml"

/* Something that the containers write to, and that is therefore copied in passes. */
struct exported_data {
    const struct service_spec *spec;
    const struct mount_spec *mount; /* a volume, an anonymous one, or a writable shipped file */
    const char *docker_volume;      /* NULL: it goes to `path` */
    const char *path;
    struct data_copy copy;
    struct exported_data *next;
};

struct exported_image {
    const char *layout, *name;
    struct exported_image *next;
};

struct exported_file;

/* The caller sets the first group of members, and zeroes the rest. */
struct exported_project {
    struct docker_session *session;
    const struct docker_survey *survey;
    const char *directory; /* absolute */
    bool force;

    const struct stack_info *stack;
    struct compose_context c;
    struct replay replay;
    struct compose_project project;
    struct translated services;
    struct stack_secrets secrets;
    json_t *model;
    struct exported_data *data;
    struct exported_image *images;
    struct exported_file *files;
    struct failed_checks refusals;
};

/* Refuses what cannot be exported, and warns of what Docker will not do. It changes nothing. */
int exported_project_plan(struct exported_project *p, const struct stack_info *stack);
/* Creates the directory, without the data. */
int exported_project_write(const struct exported_project *p);
void exported_project_deinit(struct exported_project *p);

/* Stores where the data are now, or NULL if there are none. Fails if they are on another host. */
int exported_project_locate(struct exported_project *p, const struct exported_data *data,
                            const char **ret);

#endif
