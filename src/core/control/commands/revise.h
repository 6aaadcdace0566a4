#ifndef KITH_CONTROL_REVISE_H
#define KITH_CONTROL_REVISE_H
/*
 * Gives a service another version: a new specification, or the previous one again. Their outcome decides which version
 * runs: see core/control/placement/version_check.h.
 */
#include "core/control/commands/draft.h"

bool revise_same(const struct service_spec *a, const struct service_spec *b);
/* What is put into effect in place of `spec`: the service keeps its present name, its data directory, its user id,
 * and the size that was decided by its use (resize.h). Lists are shared. */
struct service_spec revise_kept(struct draft *r, const struct service *s,
                                const struct service_spec *spec);
/* But for these, `spec` says what the service runs, whose specification has to be there. */
bool revise_says_the_same(struct draft *r, const struct service *s,
                          const struct service_spec *spec);
/* Slots that are well now, or were before a change that still goes on, and one more: for service_row. */
uint32_t revise_served(const struct draft *r, const struct service *s);
void revise(struct draft *r, const struct service *s, const struct service_spec *spec,
            const struct ulid *spec_id);
/* The newest version that is older than the one that runs, says something else and is not bad is applied again. False:
 * there is none, which r->text says. The count stays. A `version` that is not zero is applied instead.
 * `with_data`: see rollback_data.h. After an automatic rollback, the version that runs is then applied again. */
bool revise_back(struct draft *r, const struct service *s, const struct ulid *version,
                 bool with_data);
/* Whether revise_back() would only confirm an automatic rollback, and apply nothing. */
bool revise_only_confirms(const struct service *s, const struct ulid *version);
/* The version that it would apply otherwise, in r->mem; NULL: none. */
const struct service_spec *revise_former(struct draft *r, const struct service *s,
                                         const struct ulid *version);

/* These former versions of the services `ids`, taken together, close no cycle. False: r->text names it. */
bool revise_keeps_order(struct draft *r, const struct service_spec *specs, const struct ulid *ids,
                        uint32_t count);

#endif
