#ifndef KITH_CONTROL_FLAG_REQUESTS_H
#define KITH_CONTROL_FLAG_REQUESTS_H
/*
 * Handles client requests about feature flags (proto/flag.toml). A flag that is applied again with the same value and
 * canary keeps its progress, so applying a file twice neither repeats a rollout nor restarts a rollout that was
 * withdrawn (rolled back).
 */
#include "core/control/flags/flag_reports.h"

#define FLAG_REQUESTS_FLAGS_MAX 1024u

/* Handles put_flags, drop_flag, get_flags or report_flag. The request is already authorized. */
void flag_requests_receive(struct flag_reports *reports, struct context *c, struct turn *t,
                           const struct incoming *in);

#endif
