/* API routes for the audit log (docs/guides/secure/audit-log.md). A request reads the log of one host. */
#include "core/wire/gen/audit.h"
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "formats/view/audit_fields.h"

static void show_page(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct audit_page page;
    struct wire_error err;

    if (kind != WIRE_AUDIT_PAGE || audit_page_decode(&page, payload, &x->mem, &err) != 0) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
        return;
    }
    json_t *lines = json_array();
    json_t *next = page.file ? json_sprintf("file=%llu&offset=%llu", (unsigned long long)page.file,
                                            (unsigned long long)page.offset)
                             : json_null();

    (void)audit_lines_parse(lines, page.lines);
    native_respond(x, 200, json_pack("{s:o, s:o}", "lines", lines, "next", next));
}

void native_audit(struct exchange *x)
{
    struct get_audit request = {0};

    if (native_read_fields(x, &get_audit_struct, &request))
        native_request(x, WIRE_GET_AUDIT, &request, show_page);
}

/* A head is a signed checkpoint of a host's log. */
static void show_heads(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct audit_heads heads;
    struct wire_error err;
    struct buf text = {0};

    if (kind != WIRE_AUDIT_HEADS || audit_heads_decode(&heads, payload, &x->mem, &err) != 0) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
        return;
    }
    for (uint32_t i = 0; i < heads.signed_heads_n; i++)
        buf_append(&text, heads.signed_heads[i].data, heads.signed_heads[i].len);
    response_text(x, "text/plain; charset=utf-8", buf_cstr(&text));
    buf_deinit(&text);
}

void native_audit_heads(struct exchange *x)
{
    struct get_audit_heads request = {0};

    if (native_read_fields(x, &get_audit_heads_struct, &request))
        native_request(x, WIRE_GET_AUDIT_HEADS, &request, show_heads);
}

static void put_settings(struct exchange *x, bool on)
{
    struct put_audit_settings request = {0};

    if (!native_read_fields(x, &put_audit_settings_struct, &request))
        return;
    request.enabled = on;
    native_request(x, WIRE_PUT_AUDIT_SETTINGS, &request, native_one);
}

void native_audit_on(struct exchange *x)
{
    put_settings(x, /* on= */ true);
}

void native_audit_off(struct exchange *x)
{
    put_settings(x, /* on= */ false);
}
