#ifndef KITH_DEPLOY_SENT_PROJECT_H
#define KITH_DEPLOY_SENT_PROJECT_H
/*
 * A Compose project from another machine: one tar archive, or the responses of project_client.h.
 *
 * The loader sees the client's paths, and neither this host's files nor its environment. The stack's origin and the
 * names of its volumes therefore do not depend on where the files are unpacked. Paths are replaced with those of the
 * copies only for the builder and for uploads.
 *
 * Functions that return an int return an exit status, and have reported any error on stderr. A path outside an archive
 * ends the process, as the errors of project_client.h do.
 */
#include "client/deploy/archive_input.h"
#include "formats/compose/translate.h"

/* The caller sets the first group of members, and zeroes the rest. */
struct sent_project {
    struct archive_input input;
    const char *scratch;           /* a directory for the copies */
    struct compose_list variables; /* NAME=VALUE; they override the client's */
    struct compose_context *c;

    bool has_client;
    const char *directory; /* the client's working directory */
    const char *user;      /* the client's login name, or NULL */
    const char *mirror;    /* the copy of a mounted path is this prefix and the path */
    struct tree *values, *types, *mirrored, *contexts; /* what is already known, by name or path */
    struct compose_variables source;
};

/* Unpacks the whole input, as if it were at the absolute path `directory`. */
int sent_project_open_archive(struct sent_project *p, const char *directory);
int sent_project_open_client(struct sent_project *p);

/* Replaces the files, the variables and the working directory. */
void sent_project_set_options(struct sent_project *p, struct compose_options *options);

/* Warns of the variables that the project of an archive uses and has not received, even if they have defaults. */
void sent_project_report_unset(const struct sent_project *p, const struct compose_project *project);

/* These fetch the files, and replace their paths. */
int sent_project_fetch_builds(struct sent_project *p, struct compose_build *builds);
void sent_project_fetch_mounts(struct sent_project *p, struct local_mount *mounts);

/* Returns where the copy of a mounted path is. `path` may be relative to the client's working directory. */
const char *sent_project_locate(const struct sent_project *p, const char *path);

#endif
