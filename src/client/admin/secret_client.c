#include "client/admin/secret_client.h"

#include "core/pki/sealed.h"
#include "daemon/store/identity.h"

static const struct secret_list *list_secrets(struct connection *conn, int *ret_status)
{
    return connection_request(conn, WIRE_GET_SECRETS, &(struct get_secrets){0}, WIRE_SECRET_LIST,
                              ret_status);
}

const struct secret_info *secret_client_find(struct connection *conn, struct bytes name,
                                             int *ret_status)
{
    const struct secret_list *all = list_secrets(conn, ret_status);

    for (uint32_t i = 0; all && i < all->secrets_n; i++) {
        if (bytes_equal(all->secrets[i].name, name))
            return &all->secrets[i];
    }
    return NULL;
}

const struct done *secret_client_set(struct connection *conn, struct bytes name, struct bytes value,
                                     int *ret_status)
{
    const struct secret_list *list = list_secrets(conn, ret_status);
    uint8_t wrapped_key[SEALED_KEY_BYTES];
    struct key32 key;

    if (!list)
        return NULL;
    identity_random(key.b, sizeof(key.b));
    struct put_secret request = {.name = name,
                                 .value = sealed_value_make(name, value, &key, conn->mem),
                                 .key = bytes_of(wrapped_key, sizeof(wrapped_key))};
    bool sealed = sealed_key_make(wrapped_key, &key, &list->seal_to, /* own= */ &key);

    keys_wipe(&key, sizeof(key));
    if (sealed)
        return connection_request(conn, WIRE_PUT_SECRET, &request, WIRE_DONE, ret_status);
    *ret_status = kith_failed("the host has no key to encrypt a secret to");
    return NULL;
}
