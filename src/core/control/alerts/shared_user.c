#include "core/control/alerts/shared_user.h"

#include "core/control/services/own_users.h"

static bool may_run(const struct rolebook *book, struct bytes role, struct access_object object)
{
    struct authority_subject who;

    return rolebook_make_subject(book, role, &role, 1, &who) &&
           authority_allows(&who, ACCESS_RIGHT_RUN, object, /* why= */ NULL);
}

static bool has_run_rule(const struct role_row *role)
{
    for (uint32_t k = 0; k < role->rules_n; k++) {
        if (role->rules[k].may >= ACCESS_RIGHT_RUN)
            return true;
    }
    return false;
}

struct teams shared_user_find_teams(const struct catalog *c, const struct rolebook *book,
                                    struct arena *mem)
{
    struct teams teams = {.book = book};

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

bool shared_user_is_exposed(const struct teams *teams, const struct catalog *c,
                            const struct service *s)
{
    const struct service_spec *spec = teams->roles_n ? service_spec(c, s) : NULL;

    if (!spec || !own_users_is_shared(spec))
        return false;
    for (uint32_t k = 0; k < teams->roles_n; k++) {
        if (may_run(teams->book, teams->roles[k],
                    authority_object(OBJECT_KIND_SERVICE, s->row.name)))
            return true;
    }
    return false;
}
