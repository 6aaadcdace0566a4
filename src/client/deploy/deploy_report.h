#ifndef KITH_DEPLOY_DEPLOY_REPORT_H
#define KITH_DEPLOY_DEPLOY_REPORT_H
/* The notes and warnings that a deploy prints on stderr, in the order of its steps. A failed request prints nothing. */
#include "client/connection/connection.h"
#include "core/wire/gen/client.h"
#include "core/wire/gen/source.h"
#include "core/wire/gen/stack.h"

void deploy_report_variables(const struct variable_list *stored);
/* Warns if the source of a clone has stored variables, and the clone has none. */
void deploy_report_uncopied_variables(struct connection *conn, const char *source,
                                      const char *clone);
void deploy_report_plan(const struct deploy_plan *plan);
/* The warnings that end the host's response. */
void deploy_report_warnings(const struct changed *accepted, struct arena *mem);
void deploy_report_urls(struct connection *conn, const struct service_spec *specs, uint32_t n);
/* A deploy waits for the admission of a database's standby, but not if something prevents that. */
void deploy_report_unprotected(struct connection *conn, const struct apply *request);

#endif
