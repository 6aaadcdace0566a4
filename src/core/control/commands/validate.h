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

/* What is wrong, for people; `service` is the one it is about. */
struct validate_error {
    struct bytes service;
    struct buf text;
};

/* ids[i] is what specs[i] is in the registry, or will be. True: fine. */
bool validate_apply(const struct catalog *c, const struct apply *request, const struct ulid *ids,
                    struct validate_error *err);
/* Of that, only whether what they need would form a cycle, or their rules about others could not be kept. An edge
 * that is held out already may stay. */
bool validate_cycles(const struct catalog *c, const struct apply *request, const struct ulid *ids,
                     struct validate_error *err);
/* Its instances would go on beside the runs of a job, or be taken for one. */
bool validate_becomes_job(const struct service *s, const struct service_spec *spec);
#define VALIDATE_BECOMES_JOB                                                                       \
    "it is a long-running service, and cannot become a job: `kith rm` it first, or choose another name"
/* Whether hosts of this feature level (members.h) would run it wrongly. If so, appends to *what what they lack. */
bool validate_unknown_at(const struct service_spec *spec, uint32_t feature, struct buf *what);
/* Something that the service needs waits for a service of this name, which it is to get. */
bool validate_closes_cycle(const struct catalog *c, const struct service *s, struct bytes name);
/* The services that need this one and are to run (for rm: that are not removed), directly or not, those
 * that need most first; in mem. */
struct graph_ids validate_users(const struct catalog *c, const struct service *s, bool remove,
                                struct arena *mem);
/* Whether the caller has this permission on a service. `who` NULL: it is Kith itself or a batch, and has all. */
bool validate_may(const struct authority_subject *who, enum access_right right,
                  struct bytes service);
/* Whether `user`, one of validate_users() of `s`, keeps the caller from stopping or removing `s`. Another team's
 * service does not. */
bool validate_user_blocks(const struct catalog *c, const struct authority_subject *who,
                          const struct service *user, const struct service *s);

#endif
