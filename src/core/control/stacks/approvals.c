#include "core/control/stacks/approvals.h"

const struct service_spec *approvals_find(const struct catalog *c, const struct service_spec *next)
{
    const struct service *s = next->stack.name.len ? catalog_find_current(c, next->name) : NULL;
    const struct service_spec *current =
        s && s->row.desired != DESIRED_REMOVED ? target_spec(c, s) : NULL;

    return current && bytes_equal(current->stack.name, next->stack.name) ? current : NULL;
}
