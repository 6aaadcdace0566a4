#include "client/admin/secret_client.h"

#include "client/connection/older_daemon.h"
#include "client/connection/wait.h"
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

static int restart_services(struct connection *conn, const struct bytes *names, uint32_t count)
{
    kith_time deadline_us = clock_now_us() + connection_timeout_ms(conn, WAIT_TIMEOUT_MS) * KITH_MS;
    struct arena mem = {0}; /* the wait resets conn->mem */
    struct bytes *accepted = arena_array(&mem, count, sizeof(*accepted));
    struct wait wait = {.names = accepted};
    int status;

    for (uint32_t i = 0; i < count; i++) {
        struct change request = {
            .id = connection_new_id(), .kind = COMMAND_KIND_RESTART, .service = names[i]};

        kith_progress("restarting " BYTES_FMT, BYTES_ARG(names[i]));
        if (connection_request(conn, WIRE_CHANGE, &request, WIRE_CHANGED, &status))
            accepted[wait.names_n++] = arena_bytes(&mem, names[i]);
    }
    status = wait.names_n ? wait_for_services(conn, &wait, deadline_us) : KITH_DONE;
    arena_deinit(&mem);
    return wait.names_n < count ? KITH_FAILED : status;
}

int secret_client_restart_users(struct connection *conn, struct bytes name)
{
    if (older_daemon_is_before_0_4(conn, CONN_TIMEOUT_MS))
        return kith_failed(
            "nothing was restarted, because the host runs an earlier release: use `kith restart`");
    int status;
    const struct secret_info *secret = secret_client_find(conn, name, &status);

    if (secret && !secret->to_restart_n)
        kith_progress("note: no running service is given the secret " BYTES_FMT
                      ", so nothing restarts",
                      BYTES_ARG(name));
    if (secret)
        status = restart_services(conn, secret->to_restart, secret->to_restart_n);
    secret = status == KITH_DONE ? secret_client_find(conn, name, &status) : NULL;
    for (uint32_t i = 0; secret && i < secret->outdated_n; i++)
        kith_progress("note: " BYTES_FMT " keeps the previous value until it ends",
                      BYTES_ARG(secret->outdated[i]));
    return status;
}

void secret_client_advise_restart(struct connection *conn, struct bytes name)
{
    int status;
    const struct secret_info *secret = secret_client_find(conn, name, &status);

    if (secret && secret->to_restart_n)
        kith_progress("note: run `kith restart SERVICE`, or set the secret with --restart");
}
