#include "core/control/services/name_rules.h"

static struct authority_verdict verdict_of(const struct role_row *role, struct access_object about)
{
    struct authority_subject alone = {.roles_n = 1, .roles = {{.name = role->name, .row = role}}};
    struct authority_verdict ret;

    (void)may(&alone, ACCESS_RIGHT_SEE, about, &ret);
    return ret;
}

bool name_rules_escape(const struct role_row *role, struct bytes from, struct bytes to,
                       struct authority_verdict *ret)
{
    struct authority_verdict then = verdict_of(role, authority_one(OBJECT_KIND_SERVICE, to));

    *ret = verdict_of(role, authority_one(OBJECT_KIND_SERVICE, from));
    if (!ret->role.len || !ret->rule.on.name.len)
        return false;
    if (ret->rule.may == ACCESS_RIGHT_DENY)
        return !then.role.len || then.rule.may != ACCESS_RIGHT_DENY;
    return then.rule.may > ret->rule.may && then.rule.on.prefix &&
           bytes_starts(from, then.rule.on.name);
}

const char *name_rules_validate(const struct catalog *c, const struct role_row *role,
                                struct arena *mem)
{
    struct authority_verdict by;
    const struct content *n;

    INSTANCES_FOREACH (n, &c->renamed) {
        struct bytes former = content_key(n);
        const struct service *s = catalog_find(c, former);

        if (s && name_rules_escape(role, s->row.name, former, &by))
            return arena_printf(mem,
                                "it restricts " BYTES_FMT
                                ", which also has the previous name " BYTES_FMT
                                ": add the same rule for service:" BYTES_FMT,
                                BYTES_ARG(s->row.name), BYTES_ARG(former), BYTES_ARG(former));
    }
    return NULL;
}
