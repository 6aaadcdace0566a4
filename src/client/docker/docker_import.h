#ifndef KITH_DOCKER_DOCKER_IMPORT_H
#define KITH_DOCKER_DOCKER_IMPORT_H
/*
 * Moves a running Compose project from this host's Docker engine into the cluster. It is a deploy (docker_project.h)
 * with these further steps:
 *
 *     docker_import_begin()      undoes an earlier attempt, and surveys the engine
 *     docker_import_check()      after the plan: the last refusals
 *     docker_import_prepare()    holds the stack, and creates its volumes; the deploy is then applied
 *     docker_import_switch()     copies the data while Docker serves, stops the containers, copies the last changes,
 *                                and lets the instances start without clients
 *     docker_import_commit()     once the release is live and its ports listen: releases the hold
 *
 * Until the commit, no client has written to the stack, and any failure returns to Docker (docker_return.h). Docker's
 * volumes are only read. A rehearsal pauses the containers instead of stopping them, and never commits.
 *
 * Functions that return an int return an exit status, and have reported any error on stderr.
 */
#include "client/docker/docker_project.h"
#include "client/docker/docker_session.h"

#define DOCKER_LISTEN_TIMEOUT_MS 120000 /* the default */

struct docker_import {
    struct docker_project *project;
    struct docker_session session;
    int64_t began_ms;               /* wall clock */
    kith_time stopped_us;           /* when the downtime began */
    bool commits_early;             /* its clients cannot be held */
    struct docker_survey switched;  /* just before that */
    struct docker_ports *listening; /* for each of its containers */
    struct docker_ports *open;      /* those of them that another host can reach */
};

/* Returns true in the process that is to run the deploy. Otherwise everything is over, with *ret_status. `stack` is
 * NULL for the project's own name. */
bool docker_import_begin(struct docker_import *ret, struct docker_project *p, const char *stack,
                         int *ret_status);
/* Selects the files that the containers were created from, unless the options name others. */
void docker_import_set_options(const struct docker_import *i, struct compose_options *options);
int docker_import_check(struct docker_import *i, const struct translated *services);
int docker_import_prepare(struct docker_import *i, const struct translated *services);
int docker_import_switch(struct docker_import *i, const struct translated *services);
/* For deploy_watch.check. Fails if the host has been cut off, since its instances may then never become healthy. */
int docker_import_check_majority(void *import);
int docker_import_commit(struct docker_import *i, const struct translated *services);

/* Returns to Docker after an import, or its rehearsal, was killed. */
int docker_import_cancel(struct connection *conn, const char *stack);

#endif
