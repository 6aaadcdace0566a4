#include "core/control/access/lost_tokens.h"

#include "core/control/catalog/service_status.h"
#include "core/control/control_internal.h"
#include "core/control/host/app_token.h"

static bool has_its_slot(const struct catalog *c, const struct ulid *node, const struct row *row)
{
    struct ulid id;
    int64_t made_ms;
    const struct instance *i =
        app_token_read(row, &id, &made_ms) ? catalog_instance(c, node, &id) : NULL;

    if (!i)
        return false;
    struct slot slot = instance_slot(i);
    const struct placement *p = catalog_placement(i->service, &slot);

    return p && ulid_equal(&p->row.instance, &id);
}

/* Returns true if any token of the host's instances is suspended. */
static bool look_at_host(struct control *c, const struct turn *t, const struct ulid *node,
                         bool lives)
{
    struct bytes own = ulid_bytes(node);
    bool any = false;

    for (const struct row *row = state_first(t->state, TABLE_ID_APP_TOKEN, own); row;
         row = state_next(t->state, row, own)) {
        struct bytes hash = bytes_of(row->key.data + own.len, row->key.len - own.len);
        bool is_good = rolebook_find(&c->context.rolebook, TABLE_ID_APP_TOKEN, hash) != NULL;
        bool counts = lives || has_its_slot(&c->context.catalog, node, row);

        if (counts != is_good)
            authorizer_row(c, t,
                           counts ? row : &(struct row){.table = row->table, .key = row->key});
        any = any || !counts;
    }
    return any;
}

void lost_tokens_look(struct control *c, const struct turn *t)
{
    const struct catalog *all = &c->context.catalog;
    bool suspended = c->door.suspends;

    if (!suspended && !c->context.rolebook.app_tokens_n)
        return;
    c->door.suspends = false;
    for (const struct member *m = members_first(all->members); m;
         m = members_next(all->members, m)) {
        bool lives = node_lives(all, &m->id);

        if ((suspended || !lives) && look_at_host(c, t, &m->id, lives))
            c->door.suspends = true;
    }
}
