#include "core/control/alerts/shared_user.h"

#include "core/control/services/dedicated_uid.h"

static bool may_run(const struct rolebook *book, struct bytes role, struct access_object object)
{
    struct authority_subject who;

    return rolebook_make_subject(book, role, &role, 1, &who) &&
           authority_allows(&who, ACCESS_PERMISSION_RUN, object, /* why= */ NULL);
}

static bool has_run_rule(const struct role_row *role)
{
    for (uint32_t k = 0; k < role->rules_n; k++) {
        if (role->rules[k].permission >= ACCESS_PERMISSION_RUN)
            return true;
    }
    return false;
}

struct team_roles shared_user_find_teams(const struct catalog *c, const struct rolebook *book,
                                         struct arena *mem)
{
    struct team_roles teams = {.rolebook = book};

    if (!book->roles_n || members_feature_level(c->members) < FEATURE_NETWORKS)
        return teams;
    teams.roles = arena_array(mem, book->roles_n, sizeof(*teams.roles));
    for (const struct rolebook_entry *e = rolebook_first(book, TABLE_ID_ROLE); e;
         e = rolebook_next(e)) {
        if (has_run_rule(&e->role) &&
            !may_run(book, e->key, authority_wildcard(OBJECT_KIND_NODE)) &&
            !may_run(book, e->key, authority_wildcard(OBJECT_KIND_SERVICE)))
            teams.roles[teams.roles_n++] = e->key;
    }
    return teams;
}

bool shared_user_is_exposed(const struct team_roles *teams, const struct catalog *c,
                            const struct service *s)
{
    const struct service_spec *spec = teams->roles_n ? target_spec(c, s) : NULL;

    if (!spec || !dedicated_uid_uses_shared(spec))
        return false;
    for (uint32_t k = 0; k < teams->roles_n; k++) {
        if (may_run(teams->rolebook, teams->roles[k],
                    authority_object(OBJECT_KIND_SERVICE, s->row.name)))
            return true;
    }
    return false;
}
