#include "client/admin/audit_logs.h"

#include "core/audit/audit_line.h"
#include "core/auth/authority.h"
#include "lib/base/mem.h"

#include <stdio.h>
#include <string.h>

#define FORWARD_TIMEOUT_MS 12000 /* longer than the connected host waits for another host */

/* ---- hosts ---- */

static bool has_name_or_id(const struct member_info *m, const char *name)
{
    struct ulid id;

    return bytes_equal_str(m->name, name) ||
           (ulid_parse(&id, bytes_str(name)) == 0 && ulid_equal(&id, &m->id));
}

static void warn_of_hidden_hosts(struct connection *conn)
{
    struct check_permission query = {
        .required = {ACCESS_PERMISSION_SEE, authority_wildcard(OBJECT_KIND_NODE)}};
    struct conn_result res = connection_try(conn, WIRE_CHECK_PERMISSION, &query, CONN_TIMEOUT_MS);

    if (res.result == KITH_CLIENT_OK && res.kind == WIRE_PERMISSION_RESPONSE &&
        !((const struct permission_response *)res.response)->allowed)
        kith_progress("your roles lack `see` on node:*, so hosts that you may not see are omitted, "
                      "with their logs and the heads that they hold");
}

int audit_logs_list_hosts(struct audit_hosts *ret, struct connection *conn, const char *only)
{
    int status;
    const struct audit_settings *settings =
        connection_request(conn, WIRE_GET_AUDIT_SETTINGS, &(struct get_audit_settings){0},
                           WIRE_AUDIT_SETTINGS, &status);
    const struct member_list *list =
        settings ? connection_request(conn, WIRE_GET_MEMBERS, &(struct get_members){0},
                                      WIRE_MEMBER_LIST, &status)
                 : NULL;
    bool found = false;

    *ret = (struct audit_hosts){0};
    if (!list)
        return status;
    ret->enabled = settings->enabled;
    ret->items = mem_alloc((list->members_n + 1) * sizeof(*ret->items));
    for (; ret->count < list->members_n; ret->count++) {
        const struct member_info *m = &list->members[ret->count];
        struct audit_host *host = &ret->items[ret->count];

        *host = (struct audit_host){.id = m->id,
                                    .alive = m->state == MEMBER_STATE_ALIVE ||
                                             m->state == MEMBER_STATE_SUSPECT,
                                    .chosen = !only || has_name_or_id(m, only)};
        snprintf(host->name, sizeof(host->name), BYTES_FMT, BYTES_ARG(m->name));
        found = found || host->chosen;
    }
    if (!ret->count)
        return kith_failed("you may not see any host, so no log can be read: your roles need "
                           "`see` on node:* in addition to `read` on access");
    warn_of_hidden_hosts(conn);
    return found
               ? KITH_DONE
               : kith_failed("\"%s\" is neither a host nor a command: see `kith members` and `kith "
                             "help audit`",
                             only);
}

/* ---- lines ---- */

/* Returns NULL after appending the reason to *why. */
static const void *request_forwarded(struct connection *conn, enum wire_kind kind,
                                     const void *query, enum wire_kind expected, struct buf *why)
{
    struct conn_result res =
        connection_try(conn, kind, query, connection_timeout_ms(conn, FORWARD_TIMEOUT_MS));
    const struct failed *failed = res.response;

    if (res.result == KITH_CLIENT_OK && res.kind == expected)
        return res.response;
    if (res.result == KITH_CLIENT_OK && res.kind == WIRE_FAILED)
        buf_append(why, failed->text.data, failed->text.len);
    else
        buf_str(why, "no response");
    return NULL;
}

int audit_logs_read_host(struct connection *conn, const struct audit_host *host,
                         struct get_audit query, audit_consumer *consume, void *arg,
                         struct buf *why)
{
    struct ulid_text id = ulid_text(&host->id);
    uint32_t wanted = query.tail_lines;
    int status = KITH_DONE;

    query.node = bytes_str(id.s);
    if (!host->alive) {
        buf_str(why, "it is not alive");
        return KITH_FAILED;
    }
    do {
        const struct audit_page *page =
            request_forwarded(conn, WIRE_GET_AUDIT, &query, WIRE_AUDIT_PAGE, why);

        if (!page)
            return KITH_FAILED;
        status = consume(arg, page->lines);
        for (struct bytes rest = page->lines, line;
             query.tail_lines && audit_line_next(&rest, &line);)
            query.tail_lines--;
        query.file = wanted && !query.tail_lines ? 0 : page->file;
        query.offset = page->offset;
        if (!query.file && page->lag_reason.len)
            buf_printf(why, "its newest lines cannot be written to its files (" BYTES_FMT ")",
                       BYTES_ARG(page->lag_reason));
        arena_reset(conn->mem);
    } while (status == KITH_DONE && query.file);
    return why->len ? KITH_FAILED : status;
}

int audit_logs_read_all(struct connection *conn, const struct audit_hosts *hosts,
                        struct get_audit query, audit_consumer *consume, void *arg,
                        uint32_t *ret_missing)
{
    int status = KITH_DONE;
    struct buf why = {0};

    *ret_missing = 0;
    for (uint32_t i = 0; status == KITH_DONE && i < hosts->count; i++) {
        const struct audit_host *host = &hosts->items[i];

        buf_reset(&why);
        if (host->chosen)
            status = audit_logs_read_host(conn, host, query, consume, arg, &why);
        if (!why.len)
            continue;
        (void)kith_failed("lines of the host %s may be missing: %s", host->name, buf_cstr(&why));
        ++*ret_missing;
        status = KITH_DONE;
    }
    buf_deinit(&why);
    return status;
}

/* ---- heads ---- */

static bool read_heads_at(struct buf *out, struct connection *conn, const struct audit_host *holder,
                          const struct audit_host *subject)
{
    struct ulid_text node = ulid_text(&holder->id), log = ulid_text(&subject->id);
    struct get_audit_heads query = {.node = bytes_str(node.s), .log_owner = bytes_str(log.s)};
    struct buf why = {0};
    const struct audit_heads *heads =
        request_forwarded(conn, WIRE_GET_AUDIT_HEADS, &query, WIRE_AUDIT_HEADS, &why);

    for (uint32_t i = 0; heads && i < heads->signed_heads_n; i++) {
        struct bytes note = heads->signed_heads[i];

        if (!out->len || !memmem(out->data, out->len, note.data, note.len))
            buf_append(out, note.data, note.len);
    }
    if (!heads)
        kith_progress("%s did not report which heads it holds for the log of %s: %s", holder->name,
                      subject->name, buf_cstr(&why));
    buf_deinit(&why);
    return heads != NULL;
}

uint32_t audit_logs_read_heads(struct buf *out, struct connection *conn,
                               const struct audit_hosts *hosts, uint32_t index)
{
    uint32_t silent = 0, witnesses = 0;

    for (uint32_t i = 0; i < hosts->count && witnesses < AUDIT_WITNESSES; i++) {
        const struct audit_host *holder = &hosts->items[(index + i) % hosts->count];

        if (!holder->alive)
            continue;
        silent += !read_heads_at(out, conn, holder, &hosts->items[index]);
        witnesses += i > 0;
    }
    return silent;
}
