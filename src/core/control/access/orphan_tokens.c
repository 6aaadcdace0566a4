#include "core/control/access/orphan_tokens.h"

#include "core/control/catalog/service_status.h"
#include "core/control/control_internal.h"
#include "core/control/host/app_token.h"

static bool is_still_placed(const struct catalog *c, const struct ulid *node, const struct row *row)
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
static bool update_host_tokens(struct control *c, const struct turn *t, const struct ulid *node,
                               bool alive)
{
    struct bytes key_prefix = ulid_bytes(node);
    bool any_suspended = false;

    for (const struct row *row = state_first(t->state, TABLE_ID_APP_TOKEN, key_prefix); row;
         row = state_next(t->state, row, key_prefix)) {
        struct bytes hash = bytes_of(row->key.data + key_prefix.len, row->key.len - key_prefix.len);
        bool is_accepted = rolebook_find(&c->context.rolebook, TABLE_ID_APP_TOKEN, hash) != NULL;
        bool should_accept = alive || is_still_placed(&c->context.catalog, node, row);

        if (should_accept != is_accepted)
            authorizer_on_row(
                c, t, should_accept ? row : &(struct row){.table = row->table, .key = row->key});
        any_suspended = any_suspended || !should_accept;
    }
    return any_suspended;
}

void orphan_tokens_update(struct control *c, const struct turn *t)
{
    const struct catalog *catalog = &c->context.catalog;
    bool suspended = c->authorizer.has_suspended_tokens;

    if (!suspended && !c->context.rolebook.app_tokens_n)
        return;
    c->authorizer.has_suspended_tokens = false;
    for (const struct member *m = members_first(catalog->members); m;
         m = members_next(catalog->members, m)) {
        bool alive = node_is_alive(catalog, &m->id);

        if ((suspended || !alive) && update_host_tokens(c, t, &m->id, alive))
            c->authorizer.has_suspended_tokens = true;
    }
}
