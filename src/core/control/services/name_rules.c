#include "core/control/services/name_rules.h"

static struct authority_verdict evaluate_role(const struct role_row *role,
                                              struct access_object object)
{
    struct authority_subject subject = {.roles_n = 1, .roles = {{.name = role->name, .row = role}}};
    struct authority_verdict ret;

    (void)authority_allows(&subject, ACCESS_PERMISSION_SEE, object, &ret);
    return ret;
}

bool name_rules_is_bypassed(const struct role_row *role, struct bytes from, struct bytes to,
                            struct authority_verdict *ret)
{
    struct authority_verdict to_verdict =
        evaluate_role(role, authority_object(OBJECT_KIND_SERVICE, to));

    *ret = evaluate_role(role, authority_object(OBJECT_KIND_SERVICE, from));
    /* Only a rule that matches `from` by name can be bypassed. */
    if (!ret->role.len || !ret->rule.object.name.len)
        return false;
    if (ret->rule.permission == ACCESS_PERMISSION_DENY)
        return !to_verdict.role.len || to_verdict.rule.permission != ACCESS_PERMISSION_DENY;
    /* `from` is an exception to a more permissive prefix rule, which applies to `to`. */
    return to_verdict.rule.permission > ret->rule.permission && to_verdict.rule.object.prefix &&
           bytes_starts(from, to_verdict.rule.object.name);
}

const char *name_rules_validate(const struct catalog *c, const struct role_row *role,
                                struct arena *mem)
{
    struct authority_verdict verdict;
    const struct content *name_entry;

    INSTANCES_FOREACH (name_entry, &c->renamed) {
        struct bytes previous = content_key(name_entry);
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
