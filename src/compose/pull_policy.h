#ifndef KITH_COMPOSE_PULL_POLICY_H
#define KITH_COMPOSE_PULL_POLICY_H
/* The keys pull_policy and pull_refresh_after of a service. */
#include "compose/document.h"

enum pull_kind {
    PULL_DEFAULT, /* none, or `build`: a service with `build` is built, any other is as PULL_MISSING */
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

#endif
