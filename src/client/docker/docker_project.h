#ifndef KITH_DOCKER_DOCKER_PROJECT_H
#define KITH_DOCKER_DOCKER_PROJECT_H
/*
 * The Docker project that a deploy replaces. A Compose file does not say which data and images the project really has,
 * so the engine is asked. A deploy calls these functions in their order here:
 *
 *     docker_project_survey()         after loading the files
 *     docker_images_choose()          docker_images.h
 *     docker_project_adjust()         before compose_resolve()
 *     docker_project_plan()           after it: decides what becomes of each mount, and refuses what would lose data
 *     docker_volumes_import_all()     docker_volumes.h, or the steps of docker_import.h
 *
 * Functions that return an int return an exit status, and have reported any error on stderr.
 */
#include "client/connection/connection.h"
#include "client/docker/docker_survey.h"
#include "formats/compose/deployment.h"
#include "formats/view/failed_checks.h"

#include <string.h>

enum docker_intent {
    DOCKER_IGNORED,        /* the data come from elsewhere, as in a redeploy */
    DOCKER_DATA_UNWANTED,  /* --empty: only a second writer is refused */
    DOCKER_UNDECIDED,      /* data that would be left behind are refused too */
    DOCKER_IMPORT_VOLUMES, /* the data of a stopped project are uploaded */
    DOCKER_IMPORT,         /* docker_import.h */
    DOCKER_REHEARSAL,      /* docker_rehearsal.h */
};

/* Data that fill one volume of the stack. */
struct docker_data {
    struct bytes volume;
    const char *path;          /* on the engine's machine */
    const char *docker_volume; /* NULL: a bind mount */
    bool is_file, is_anonymous, is_external;
    bool replaces; /* the cluster has that volume already */
    uint64_t bytes;
    struct docker_data *next;
};

/* The caller sets the first group of members, and zeroes the rest. */
struct docker_project {
    struct connection *conn;
    struct docker_engine engine;
    enum docker_intent intent;
    bool force, dry_run;
    const char *name; /* NULL: that of the stack */

    bool is_surveyed;
    struct docker_survey survey;
    const struct compose_project *project;
    struct stack_info stack;    /* zeroed if it was never deployed */
    struct volume_list volumes; /* all that the cluster has */
    struct image_metadata *images;
    uint32_t images_n;
    uint64_t image_bytes; /* of all those, unpacked */
    struct docker_data *data;
    struct docker_texts shipped_files; /* those that Docker mounts writable */
    struct failed_checks refusals;     /* those that --force overrides */
};

#define DOCKER_MEMBERS_FOREACH(c, p)                                                               \
    DOCKER_CONTAINERS_FOREACH (c, &(p)->survey)                                                    \
        if (strcmp((c)->project, (p)->name) == 0)

/* Without an import, it asks the engine only if a service or a volume is new, and accepts one that does not respond. */
int docker_project_survey(struct docker_project *p, const struct compose_project *project,
                          const struct translated *services);
/* Makes the translation use Docker's images, and give its anonymous volumes a place. */
void docker_project_adjust(struct docker_project *p, const struct translated *services,
                           struct deployed_mounts *mounts, struct compose_resolver *resolver);
int docker_project_plan(struct docker_project *p, struct translated *services);
/* Whether a mount needs no seed, because its volume is imported or because a dry run would read files in use. */
bool docker_project_fills(const struct docker_project *p, const struct mount_spec *mount);
/* Lets a plan or an import accept the ports that the project still has. */
void docker_project_list_ports(const struct docker_project *p, struct deployment *ret);

/* ---- for the other modules of this directory ---- */

static inline bool docker_project_moves(const struct docker_project *p)
{
    return p->intent >= DOCKER_IMPORT;
}

/* Fails if anything was refused. The dry run of a deploy only notes refusals. */
int docker_project_conclude(const struct docker_project *p);
/* These return NULL if there is none. A container is the one that has started last, and running if any is. */
const struct docker_container *docker_project_find_container(const struct docker_project *p,
                                                             struct bytes service);
const struct volume_info *docker_project_find_volume(const struct docker_project *p,
                                                     struct bytes name);
bool docker_project_is_deployed(const struct docker_project *p, const struct service_spec *spec);
uint32_t docker_project_count_replicas(const struct docker_project *p, struct bytes service);

#endif
