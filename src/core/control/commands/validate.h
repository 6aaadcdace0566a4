#ifndef KITH_CONTROL_VALIDATE_H
#define KITH_CONTROL_VALIDATE_H
/*
 * Validates a request before any of it is executed: each specification of an apply, its dependencies, and the resulting
 * dependency graph of the whole cluster. src/formats/spec has already checked the text of a service file. This module
 * checks against the registry, and also covers clients that send no file.
 */
#include "core/auth/authority.h"
#include "core/control/catalog/service_status.h"
#include "core/wire/gen/client.h"

#define VALIDATE_COUNT_MAX 10000u
#define VALIDATE_NAME_RULE                                                                         \
    "a service's name has 1 to 63 lower case letters, digits and inner hyphens"

/* An error message for the user, and the service that it concerns. */
struct validate_error {
    struct bytes service;
    struct buf text;
};

/* ids[i] is the existing or future id of specs[i]. Returns true if the request is valid. */
bool validate_apply(const struct catalog *c, const struct apply *request, const struct ulid *ids,
                    struct validate_error *err);
/* The part of validate_apply() that checks for dependency cycles and unsatisfiable affinity rules. An edge that the
 * graph already ignores may stay. */
bool validate_cycles(const struct catalog *c, const struct apply *request, const struct ulid *ids,
                     struct validate_error *err);
/* Whether the request replaces this existing service, or removes it as an orphan. Its ports and names are then free. */
bool validate_is_superseded(const struct catalog *c, const struct apply *request,
                            const struct service *s);
/* Whether `spec` turns a service with placements into a job. Its instances would keep running next to the job's
 * runs, or be mistaken for them. */
bool validate_becomes_job(const struct service *s, const struct service_spec *spec);
#define VALIDATE_BECOMES_JOB_TEXT                                                                  \
    "it is a long-running service, and cannot become a job: `kith service rm` it first, or choose another name"
/* Whether hosts of this feature level (members.h) would run the specification incorrectly. If so, appends the
 * missing feature to *what. */
bool validate_is_unsupported(const struct service_spec *spec, uint32_t feature, struct buf *what);
/* Whether renaming the service to `name` creates a cycle, because one of its dependencies waits for a service of
 * that name. */
bool validate_rename_has_cycle(const struct catalog *c, const struct service *s, struct bytes name);
/* Returns the direct and indirect dependents of a service, in mem, each before the services that it needs. Lists
 * only active ones or, with `remove`, all that are not being removed. */
struct graph_ids validate_list_dependents(const struct catalog *c, const struct service *s,
                                          bool remove, struct arena *mem);
/* Whether the caller has this permission on a service. A NULL `who` is Kith itself or a batch, and has all
 * permissions. */
bool validate_has_permission(const struct authority_subject *who, enum access_permission permission,
                             struct bytes service);
/* Whether `dependent`, one of validate_list_dependents() of `s`, keeps the caller from stopping or removing `s`.
 * Another team's service does not. */
bool validate_dependent_blocks(const struct catalog *c, const struct authority_subject *who,
                               const struct service *dependent, const struct service *s);

#endif
