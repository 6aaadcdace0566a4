/* Writes routes as flow maps. Each helper appends ", KEY: VALUE", unless the value is the default. */
#include "formats/spec/keys/route_keys.h"

#include "core/wire/ingress_names.h"
#include "core/wire/route_rules.h"
#include "formats/spec/yaml_write.h"

static void write_text(struct buf *out, const char *key, struct bytes text)
{
    if (!text.len)
        return;
    buf_printf(out, ", %s: ", key);
    yaml_write(out, text);
}

static void write_number(struct buf *out, const char *key, uint32_t number, const char *unit)
{
    if (number)
        buf_printf(out, ", %s: %u%s", key, (unsigned)number, unit);
}

static void write_texts(struct buf *out, const char *key, const struct bytes *texts, uint32_t n)
{
    if (n)
        buf_printf(out, ", %s: [", key);
    for (uint32_t i = 0; i < n; i++) {
        yaml_write(out, texts[i]);
        buf_str(out, i + 1 < n ? ", " : "]");
    }
}

static void write_headers(struct buf *out, const char *key, const struct pair *headers, uint32_t n)
{
    if (n)
        buf_printf(out, ", %s: {", key);
    for (uint32_t i = 0; i < n; i++) {
        yaml_write(out, headers[i].key);
        buf_str(out, ": ");
        yaml_write(out, headers[i].value);
        buf_str(out, i + 1 < n ? ", " : "}");
    }
}

static void write_access(struct buf *out, const struct route_spec *r)
{
    write_texts(out, "allow_from", r->allow_from, r->allow_from_n);
    if (r->rate_limit.requests) {
        write_number(out, "rate_limit: {requests", r->rate_limit.requests, "");
        write_number(out, "per", r->rate_limit.per_ms, "ms");
        write_number(out, "burst", r->rate_limit.burst, "");
        buf_byte(out, '}');
    }
    if (r->basic_auth.secret.len) {
        write_text(out, "basic_auth: {secret", r->basic_auth.secret);
        write_text(out, "realm", r->basic_auth.realm);
        write_text(out, "user_header", r->basic_auth.user_header);
        buf_str(out, r->basic_auth.remove_header ? ", remove_header: true}" : "}");
    }
    if (r->forward_auth.service.len) {
        write_text(out, "forward_auth: {service", r->forward_auth.service);
        write_text(out, "port", r->forward_auth.port);
        write_text(out, "path", r->forward_auth.path);
        write_texts(out, "copy_headers", r->forward_auth.copy_headers,
                    r->forward_auth.copy_headers_n);
        write_texts(out, "copy_cookies", r->forward_auth.copy_cookies,
                    r->forward_auth.copy_cookies_n);
        buf_byte(out, '}');
    }
}

static void write_cors(struct buf *out, const struct route_cors *cors)
{
    if (!route_has_cors(cors))
        return;
    buf_printf(out, ", cors: {credentials: %s", cors->credentials ? "true" : "false");
    write_texts(out, "origins", cors->origins, cors->origins_n);
    write_text(out, "origin_regex", cors->origin_regex);
    write_texts(out, "methods", cors->methods, cors->methods_n);
    write_texts(out, "headers", cors->headers, cors->headers_n);
    write_texts(out, "expose_headers", cors->expose_headers, cors->expose_headers_n);
    write_number(out, "max_age", cors->max_age_ms, "ms");
    buf_byte(out, '}');
}

static void write_redirect(struct buf *out, const struct route_redirect *to)
{
    buf_str(out, to->regex.len ? "{replacement: " : "{url: ");
    yaml_write(out, to->url);
    write_text(out, "regex", to->regex);
    write_number(out, "status", to->status, "");
    buf_str(out, to->regex.len   ? "}"
                 : to->keep_path ? ", keep_path: true}"
                                 : ", keep_path: false}");
}

static void write_responses(struct buf *out, const struct route_spec *r)
{
    write_cors(out, &r->cors);
    if (r->redirect_to.url.len) {
        buf_str(out, r->earlier_redirects_n ? ", redirect_to: [" : ", redirect_to: ");
        for (uint32_t i = 0; i < r->earlier_redirects_n; i++) {
            write_redirect(out, &r->earlier_redirects[i]);
            buf_str(out, ", ");
        }
        write_redirect(out, &r->redirect_to);
        buf_str(out, r->earlier_redirects_n ? "]" : "");
    }
    if (r->maintenance.enabled || r->maintenance.page.len) {
        buf_printf(out, ", maintenance: {enabled: %s", r->maintenance.enabled ? "true" : "false");
        write_text(out, "page", r->maintenance.page);
        buf_byte(out, '}');
    }
}

static void write_changes(struct buf *out, const struct route_spec *r)
{
    write_texts(out, "strip_prefix", r->rewrite.strip_prefix, r->rewrite.strip_prefix_n);
    if (r->rewrite.replacement.len) {
        write_text(out, "replace_path: {replacement", r->rewrite.replacement);
        write_text(out, "regex", r->rewrite.regex);
        buf_byte(out, '}');
    }
    write_text(out, "add_prefix", r->rewrite.add_prefix);
    write_headers(out, "request_headers", r->request_headers, r->request_headers_n);
    write_headers(out, "response_headers", r->response_headers, r->response_headers_n);
    buf_str(out, r->compress ? ", compress: true" : "");
}

static void write_names(struct buf *out, const struct mesh_spec *m, uint32_t route)
{
    struct buf names = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < ingress_names_count(m); i++) {
        if (ingress_names_route(m, i) != route)
            continue;
        buf_str(&names, count++ ? ", " : "");
        yaml_write(&names, ingress_names_get(m, i).host);
    }
    buf_printf(out, count == 1 ? "host: %s" : "host: [%s]", buf_cstr(&names));
    buf_deinit(&names);
}

void routes_write(struct buf *out, const struct mesh_spec *m)
{
    uint32_t count = ingress_routes_count(m);

    buf_str(out, count > 1 ? "ingress:\n" : "");
    for (uint32_t i = 0; i < count; i++) {
        struct route_spec r = ingress_routes_get(m, i);

        buf_str(out, count > 1 ? "  - {" : "ingress: {");
        write_names(out, m, i);
        write_text(out, "path", r.path.len ? r.path : bytes_str("/"));
        if (r.match != PATH_MATCH_SUBTREE)
            buf_printf(out, ", match: %s", path_match_name(r.match));
        write_text(out, "port", r.port);
        if (r.protocol)
            buf_printf(out, ", protocol: %s", route_protocol_name(r.protocol));
        write_text(out, "certificate", r.certificate);
        if (r.no_redirect)
            buf_str(out, ", redirect: false");
        else
            write_number(out, "redirect", r.https_status, "");
        write_access(out, &r);
        write_responses(out, &r);
        write_changes(out, &r);
        buf_str(out, m->access_log && i == 0 ? ", access_log: true}\n" : "}\n");
    }
}
