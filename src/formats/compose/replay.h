#ifndef KITH_COMPOSE_REPLAY_H
#define KITH_COMPOSE_REPLAY_H
/*
 * Translates the stored source of a release again (recording.h). A replay reads no local file and no environment
 * variable, and builds and uploads nothing: images and mounted files are those of the release. The steps:
 *
 *     replay_open(), and perhaps replay_edit()
 *     replay_load()
 *     replay_build_request()
 */
#include "formats/compose/deployment.h"
#include "formats/compose/recording.h"

struct replay {
    struct compose_context *c;
    struct release_source release;
    struct project_source source;
    struct recording *recording; /* of the next release */
    struct bytes edited_path, edited_text;
    const char *unknown_path; /* the last one whose type the source does not have; may be NULL */
};

/* All functions allocate in c->mem, and return false with the reasons in c->errors. */
bool replay_open(struct replay *ret, struct compose_context *c,
                 const struct release_source *release);

/* The Compose file number i: its path for display, and its text as UTF-8. */
struct pair replay_show_file(const struct replay *r, uint32_t i);
/* Replaces the Compose file with that displayed path, or the first one if `path` is NULL. */
bool replay_edit(struct replay *r, const char *path, struct bytes text);

/* Sets *project, *services and *options. */
bool replay_load(struct replay *r, const char *stack, const struct variable_list *variables,
                 struct compose_project *project, struct translated *services,
                 struct translate_options *options);
/* Takes the place of compose_resolve(), compose_build_request() and recording_finish(). The caller has set
 * options->mounts. A service keeps the count, backups and copies that it has now, unless the files change them. */
bool replay_build_request(struct replay *r, struct get_plan *ret,
                          const struct compose_project *project, struct translated *services,
                          struct translate_options *options, struct compose_resolver resolver);

#endif
