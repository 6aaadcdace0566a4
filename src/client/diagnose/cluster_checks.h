#ifndef KITH_DIAGNOSE_CLUSTER_CHECKS_H
#define KITH_DIAGNOSE_CLUSTER_CHECKS_H
/*
 * The checks of `kith status`: everything that can be wrong in a cluster, with the next step for each problem. Each
 * check evaluates the response to one request, which the caller sends.
 *
 * GET /api/v1/status runs the same checks, and the dashboard shows its result.
 */
#include "client/diagnose/findings.h"
#include "core/wire/gen/client.h"
#include "core/wire/gen/kinds.h"

struct cluster_check {
    const char *name;
    enum wire_kind request_kind, response_kind;
    const void *request;
    void (*evaluate)(struct findings *f, const void *response, int64_t now_ms);
    /* Only daemons with this counter support the request. NULL if all do. */
    const char *required_counter;
};

/* In the order of the output. */
extern const struct cluster_check cluster_checks[];
extern const size_t cluster_checks_n;

bool cluster_check_is_supported(const struct cluster_check *check, const struct info *daemon);

/* Adds the finding for a request that has failed. `refusal` is NULL if there was no response. */
void cluster_check_add_failure(struct findings *f, const struct cluster_check *check,
                               const struct failed *refusal);

#endif
