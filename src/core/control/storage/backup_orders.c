#include "core/control/storage/backup_orders.h"

#include "core/control/catalog/spec_fields.h"
#include "core/control/secrets/sealing.h"
#include "core/state/hash.h"
#include "core/state/restore.h"
#include "lib/base/ascii.h"
#include "lib/base/name_syntax.h"

static void wipe_value(struct bytes value)
{
    if (value.len)
        keys_wipe((void *)(uintptr_t)value.data, value.len);
}

static const char *open_secret(struct bytes *ret, const struct context *c, const struct turn *t,
                               struct bytes name, struct arena *mem)
{
    const char *why =
        label_is_valid(name) ? sealing_open(ret, c, t->state, name, mem) : "is not valid";

    return why ? arena_printf(mem, "it needs the secret " BYTES_FMT ", which %s", BYTES_ARG(name),
                              why)
               : NULL;
}

const char *backup_order_set_source(struct backup_order *order, const struct context *c,
                                    const struct turn *t, const struct backup_source *source,
                                    struct arena *mem)
{
    const char *why = open_secret(&order->password, c, t, source->password, mem);
    struct bytes next =
        bytes_str(arena_printf(mem, BYTES_FMT BACKUP_NEXT_SUFFIX, BYTES_ARG(source->password)));

    order->repository = source->repository;
    order->cluster = restore_get_owner(t->state, &t->post->cluster);
    if (!ulid_equal(&order->cluster, &t->post->cluster))
        order->origin = t->post->cluster;
    if (!why && label_is_valid(next) && state_get(t->state, TABLE_ID_SECRET, next))
        why = open_secret(&order->next_password, c, t, next, mem);
    if (!why && source->credentials.len)
        why = open_secret(&order->credentials, c, t, source->credentials, mem);
    return why;
}

uint32_t backup_password_checksum(const struct context *c, const struct turn *t,
                                  struct bytes secret, struct arena *mem)
{
    struct backup_order order = {0};

    if (open_secret(&order.password, c, t, secret, mem))
        return 0;
    /* restic ignores white space around a password. */
    uint32_t checksum = 1u + (uint16_t)hash64(ascii_trim(order.password, " \t\r\n"));

    backup_order_wipe(&order);
    return checksum;
}

struct secret_names {
    struct backup_secret *items;
    uint32_t count;
    const struct backup_spec *backup;
};

/* Skips names that are not valid labels: these are files of the stack's bundle, which come from the project's
 * directory. */
static bool collect_secret_name(void *arg, const struct spec_value *value)
{
    struct secret_names *all = arg;

    if (value->field->rule.needs != WIRE_NEEDS_SECRET || value->owner == all->backup ||
        !value->text || !label_is_valid(*value->text))
        return true;
    for (uint32_t k = 0; k < all->count; k++) {
        if (bytes_equal(all->items[k].name, *value->text))
            return true;
    }
    all->items[all->count++].name = *value->text;
    return true;
}

static_assert(BACKUP_ORDER_SECRETS_MAX_ITEMS >=
                  SERVICE_SPEC_SECRETS_MAX_ITEMS + CONTAINER_SPEC_MOUNTS_MAX_ITEMS + 8,
              "an order holds all secrets of a service");

const char *backup_order_add_secrets(struct backup_order *order, const struct context *c,
                                     const struct turn *t, const struct service_spec *spec,
                                     struct arena *mem)
{
    struct secret_names all = {
        .items = arena_array(mem, BACKUP_ORDER_SECRETS_MAX_ITEMS, sizeof(*all.items)),
        .backup = spec->backup};
    const char *why = NULL;

    (void)spec_walk(spec, collect_secret_name, &all);
    order->secrets = all.items;
    for (uint32_t k = 0; k < all.count && !why; k++) {
        struct backup_secret *next = &all.items[order->secrets_n];

        /* A registry login can be removed while a service still refers to it. */
        if (!state_get(t->state, TABLE_ID_SECRET, all.items[k].name))
            continue;
        next->name = all.items[k].name;
        why = open_secret(&next->value, c, t, next->name, mem);
        order->secrets_n += !why;
    }
    return why;
}

/* The host may have the image, even if the login was removed. */
const char *backup_order_encode_intent(struct bytes *ret, const struct context *c,
                                       const struct turn *t, struct run_intent *intent,
                                       struct arena *mem)
{
    struct buf encoded = {0};

    if (intent->container.login.len)
        (void)sealing_open(&intent->login, c, t->state, intent->container.login, mem);
    run_intent_encode(&encoded, intent);
    bool fits = encoded.len <= POSTGRES_BACKUP_REPLAY_MAX;

    if (fits)
        *ret = arena_bytes(mem, buf_bytes(&encoded));
    wipe_value(intent->login);
    wipe_value(buf_bytes(&encoded));
    buf_deinit(&encoded);
    return fits ? NULL : "the service has too many mounts for a replay";
}

void backup_order_send(struct turn *t, const struct backup_order *order, uint64_t number)
{
    struct buf encoded = {0};

    backup_order_encode(&encoded, order);
    effects_add(t->out, &(struct effect){.kind = EFFECT_DATA_BACKUP,
                                         .wait = state_unstored_token(t->state),
                                         .data_backup = {.number = number,
                                                         .workspace = order->workspace,
                                                         .order = buf_bytes(&encoded)}});
    keys_wipe(encoded.data, encoded.len);
    buf_deinit(&encoded);
}

void backup_order_cancel(struct turn *t, struct bytes workspace)
{
    effects_add(t->out, &(struct effect){.kind = EFFECT_DATA_BACKUP,
                                         .wait = state_unstored_token(t->state),
                                         .data_backup.workspace = workspace});
}

void backup_order_wipe(const struct backup_order *order)
{
    wipe_value(order->password);
    wipe_value(order->next_password);
    wipe_value(order->credentials);
    wipe_value(order->probe);
    if (order->postgres)
        wipe_value(order->postgres->replay);
    for (uint32_t k = 0; k < order->secrets_n; k++)
        wipe_value(order->secrets[k].value);
}
