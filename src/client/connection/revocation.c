#include "client/connection/revocation.h"

#include "core/wire/gen/access.h"

const char *revocation_find(struct connection *conn)
{
    /* This request needs no permission. */
    struct conn_result res = connection_try(conn, WIRE_GET_IDENTITY, &(struct get_identity){0},
                                            connection_timeout_ms(conn, CONN_TIMEOUT_MS));
    const struct failed *refusal = !res.result && res.kind == WIRE_FAILED ? res.response : NULL;

    if (res.result == KITH_CLIENT_REFUSED && conn->client)
        return arena_str(conn->mem, bytes_str(kith_client_why(conn->client)));
    return refusal && refusal->code == FAIL_CODE_NOT_ALLOWED ? arena_str(conn->mem, refusal->text)
                                                             : NULL;
}
