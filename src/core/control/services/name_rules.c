#include "core/control/services/name_rules.h"

static struct authority_verdict evaluate_role(const struct role_row *role,
                                              struct access_object object)
{
    struct authority_subject subject = {.roles_n = 1, .roles = {{.name = role->name, .row = role}}};
    struct authority_verdict ret;

    (void)authority_allows(&subject, ACCESS_RIGHT_SEE, object, &ret);
    return ret;
}

bool name_rules_is_bypassed(const struct role_row *role, struct bytes from, struct bytes to,
                            struct authority_verdict *ret)
{
    struct authority_verdict after = evaluate_role(role, authority_object(OBJECT_KIND_SERVICE, to));

    *ret = evaluate_role(role, authority_object(OBJECT_KIND_SERVICE, from));
    /* Only a rule that matches `from` by name can be bypassed. */
    if (!ret->role.len || !ret->rule.on.name.len)
        return false;
    if (ret->rule.may == ACCESS_RIGHT_DENY)
        return !after.role.len || after.rule.may != ACCESS_RIGHT_DENY;
    /* `from` is an exception to a more permissive prefix rule, which applies to `to`. */
    return after.rule.may > ret->rule.may && after.rule.on.prefix &&
           bytes_starts(from, after.rule.on.name);
}

const char *name_rules_validate(const struct catalog *c, const struct role_row *role,
                                struct arena *mem)
{
    struct authority_verdict verdict;
    const struct content *n;

    INSTANCES_FOREACH (n, &c->renamed) {
        struct bytes previous = content_key(n);
        const struct service *s = catalog_find(c, previous);

        if (s && name_rules_is_bypassed(role, s->row.name, previous, &verdict))
            return arena_printf(mem,
                                "it restricts " BYTES_FMT
                                ", which also has the previous name " BYTES_FMT
                                ": add the same rule for service:" BYTES_FMT,
                                BYTES_ARG(s->row.name), BYTES_ARG(previous), BYTES_ARG(previous));
    }
    return NULL;
}
