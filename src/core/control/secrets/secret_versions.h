#ifndef KITH_CONTROL_SECRET_VERSIONS_H
#define KITH_CONTROL_SECRET_VERSIONS_H
/*
 * Finds the instances that run with a previous value of a secret. Only variables and files count: Kith itself rereads
 * the secrets of certificates, routes and backups.
 */
#include "core/control/catalog/catalog.h"
#include "core/wire/gen/secret.h"

/* Returns instance_row.secrets_version for a process that starts now. */
uint64_t secret_versions_newest(const struct state *state, const struct service_spec *spec);

/* Fills in `outdated` and `to_restart` from `name` and `services`. They borrow from the catalog and from mem. */
void secret_versions_describe(struct secret_info *info, const struct catalog *c,
                              const struct state *state, struct arena *mem);

#endif
