#include "client/connection/older_daemon.h"

#include "client/connection/operator_dir.h"
#include "core/control/commands/validate.h"
#include "core/pki/keys.h"
#include "core/wire/gen/ingress.h"
#include "core/wire/gen/operation.h"
#include "core/wire/gen/volume.h"

static const struct older_daemon releases[] = {{"0.1", 1}, {"0.2", 3}};
static const struct older_daemon release_0_3 = {"0.3.0", 4}, release_0_4 = {"0.4.0", 5};

static bool has_token(const struct connection *conn)
{
    struct buf token = {0};
    bool has = operator_dir_read_token(conn, &token);

    keys_wipe(token.data, token.len);
    buf_deinit(&token);
    return has;
}

static const struct older_daemon *find_release(struct connection *conn, int timeout_ms)
{
    /* Release 0.1 ignores requests that carry a token, and a later daemon may refuse this one and log the refusal. */
    if (has_token(conn))
        return NULL;
    const struct info *info =
        connection_query(conn, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO, timeout_ms);

    for (size_t i = 0; info && i < sizeof(releases) / sizeof(*releases); i++) {
        if (bytes_starts(info->version,
                         bytes_str(arena_printf(conn->mem, "%s.", releases[i].version))))
            return &releases[i];
    }
    /* Later builds have this version too, but with a suffix. */
    return info && bytes_equal_str(info->version, release_0_3.version) ? &release_0_3 : NULL;
}

const struct older_daemon *older_daemon_find(struct connection *conn, int timeout_ms)
{
    const struct older_daemon *older = find_release(conn, timeout_ms);

    return older == &release_0_3 ? NULL : older;
}

static const char *find_unsupported(uint32_t feature, enum wire_kind kind, const void *request,
                                    struct arena *mem)
{
    const struct apply *apply = kind == WIRE_APPLY ? request : NULL;
    const struct change *change = kind == WIRE_CHANGE ? request : NULL;
    struct buf what = {0};
    bool unknown = false;

    if (change && change->kind == COMMAND_KIND_RM && (change->force || change->purge) &&
        feature == releases[0].feature)
        return "do not support --force and --purge";
    for (uint32_t i = 0; apply && !unknown && i < apply->specs_n; i++)
        unknown = validate_is_unsupported(&apply->specs[i], feature, &what);
    const char *ret = unknown ? arena_str(mem, buf_bytes(&what)) : NULL;

    buf_deinit(&what);
    return ret;
}

static const char *find_unsupported_by_0_4(enum wire_kind kind, const void *request,
                                           struct arena *mem)
{
    switch (kind) {
    case WIRE_GET_OPERATIONS:
    case WIRE_CANCEL_OPERATION:
        return "do not run operations";
    case WIRE_GET_EVICTION:
    case WIRE_PUT_EVICTION:
        return "do not evict containers";
    case WIRE_GET_FIREWALL:
    case WIRE_PUT_FIREWALL:
        return "do not restrict their ports";
    case WIRE_PUT_RECEIVER:
    case WIRE_REMOVE_RECEIVER:
    case WIRE_TEST_RECEIVER:
        return "do not add, remove or test single receivers";
    case WIRE_GET_INGRESS_DNS:
    case WIRE_PUT_INGRESS_DNS:
        return "do not update DNS records";
    case WIRE_START_STACK_DRILL:
        return "do not drill whole stacks";
    case WIRE_START_REBOOT:
    case WIRE_PUT_REBOOT_WINDOW:
        return "do not reboot in turn";
    case WIRE_IMPORT_CERTIFICATE:
        return "do not import certificates";
    case WIRE_PUT_INGRESS:
        return ((const struct put_ingress *)request)->proxy_protocol_n
                   ? "do not accept the PROXY protocol"
                   : NULL;
    default:
        return find_unsupported(release_0_4.feature, kind, request, mem);
    }
}

/* A token may not be allowed to see the version. So send a request that needs no permission, and that the earlier
 * release does not know. Only the text tells its refusal from that of a bad token. */
static bool is_unknown_request(struct connection *conn, enum wire_kind kind, const void *request,
                               int timeout_ms)
{
    struct conn_result res = connection_try(conn, kind, request, timeout_ms);

    return res.result == KITH_CLIENT_OK && res.kind == WIRE_FAILED &&
           bytes_equal_str(((const struct failed *)res.response)->text,
                           "this request cannot be made with a token");
}

static bool is_at_most_0_3(struct connection *conn, int timeout_ms)
{
    return is_unknown_request(conn, WIRE_INSPECT_MOUNTS, &(struct inspect_mounts){0}, timeout_ms);
}

bool older_daemon_is_at_most_0_4(struct connection *conn, int timeout_ms)
{
    if (has_token(conn))
        return is_unknown_request(conn, WIRE_GET_OPERATIONS,
                                  &(struct get_operations){.id = connection_new_id()}, timeout_ms);
    const struct info *info =
        connection_query(conn, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO, timeout_ms);

    return info && (bytes_equal_str(info->version, "0.4.0") ||
                    bytes_starts(info->version, bytes_str("0.3.")) ||
                    bytes_starts(info->version, bytes_str("0.2.")) ||
                    bytes_starts(info->version, bytes_str("0.1.")));
}

bool older_daemon_is_before_0_4(struct connection *conn, int timeout_ms)
{
    return has_token(conn) ? is_at_most_0_3(conn, timeout_ms)
                           : find_release(conn, timeout_ms) != NULL;
}

const char *older_daemon_check_request(struct connection *conn, enum wire_kind kind,
                                       const void *request, int timeout_ms)
{
    const char *newer = find_unsupported(release_0_3.feature, kind, request, conn->mem);
    const char *after_0_4 = find_unsupported_by_0_4(kind, request, conn->mem);

    if (after_0_4 && older_daemon_is_at_most_0_4(conn, timeout_ms))
        return after_0_4;
    if (newer && has_token(conn))
        return is_at_most_0_3(conn, timeout_ms) ? newer : NULL;
    const struct older_daemon *older =
        find_unsupported(releases[0].feature, kind, request, conn->mem)
            ? find_release(conn, timeout_ms)
            : NULL;

    return older ? find_unsupported(older->feature, kind, request, conn->mem) : NULL;
}
