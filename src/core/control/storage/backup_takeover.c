#include "core/control/storage/backup_takeover.h"

#include "core/control/catalog/replicas.h"
#include "core/control/stacks/start_order.h"

void backup_takeover_set_realm(struct backup_order *order, const struct catalog *c,
                               const struct service *s, struct arena *mem)
{
    struct realm realm;

    if (!replicas_find_realm(c, s, &realm, mem))
        return;
    (void)replicas_find_realm_partner(c, &realm, &order->partner);
    order->takeover_ms = (uint64_t)realm.row.activated_ms;
}

/* The status of the other cluster's backups is not copied, so its last manifest tells. */
bool backup_takeover_was_restored(const struct catalog *c, const struct service *s,
                                  const struct backup_scope *scope,
                                  const struct backup_status_row *status, struct arena *mem)
{
    struct realm realm;
    uint32_t restored = 0;

    if (!replicas_find_realm(c, s, &realm, mem) || status->saved_ms >= realm.row.activated_ms)
        return false;
    struct replica_manifest manifest = replicas_read_data(c->state, realm.name, mem).manifest;

    for (uint32_t k = 0; k < scope->parts_n; k++) {
        for (uint32_t j = 0; j < manifest.restored_n; j++)
            restored += ulid_equal(&scope->parts[k].id, &manifest.restored[j]);
    }
    return restored == scope->parts_n;
}

bool backup_takeover_is_due(const struct catalog *c, const struct service *s,
                            const struct backup_status_row *status, int64_t now_ms)
{
    int64_t takeover_ms = s->replicated ? start_order_takeover_ms(c, s) : 0;

    return status->saved_ms < takeover_ms && status->failed_ms < takeover_ms &&
           takeover_ms <= now_ms;
}
