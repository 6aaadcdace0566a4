#ifndef KITH_CONTROL_FLAG_REQUESTS_H
#define KITH_CONTROL_FLAG_REQUESTS_H
/*
 * The messages of proto/flag.toml. A flag that is put again with the same value and the same trial goes on where it is,
 * so applying a file twice neither repeats a roll-out nor brings back one that was withdrawn.
 */
#include "control/flags/flag_reports.h"

#define FLAG_REQUESTS_FLAGS_MAX 1024u

/* put_flags, drop_flag, get_flags or report_flag, of somebody who may. */
void flag_requests_receive(struct flag_reports *reports, struct context *c, struct turn *t,
                           const struct incoming *in);

#endif
