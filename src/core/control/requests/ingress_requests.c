#include "core/control/requests/ingress_requests.h"

#include "core/control/commands/floating_update.h"
#include "core/control/common/reply.h"
#include "core/control/control_internal.h"
#include "core/control/endpoints/ingress.h"
#include "core/control/endpoints/route_passwords.h"
#include "core/control/network/host_subnets.h"
#include "core/network/network_range.h"
#include "core/wire/ingress_names.h"
#include "core/wire/text.h"
#include "lib/base/ipaddr.h"

#include <string.h>

/* A host reports a conflict seconds after a first deploy has ended, but its listening sockets are known before. */
static struct bytes predict_conflict(const struct host_subnets *hosts, const struct member *m,
                                     uint16_t port, struct arena *mem)
{
    const struct host_subnet *host = host_subnets_find(hosts, &m->id);

    for (uint32_t i = 0; host && i < host->row.listeners.items_n; i++) {
        const struct port_listener *l = &host->row.listeners.items[i];
        bool may_be_ours = !l->program.len || bytes_starts(l->program, bytes_str("haproxy")) ||
                           bytes_starts(l->program, bytes_str("kith"));

        if (l->host_port.port == port && l->host_port.protocol == PORT_PROTOCOL_TCP && !may_be_ours)
            return bytes_str(arena_printf(
                mem, "cannot listen on 0.0.0.0:%u: another program, " BYTES_FMT ", uses the port",
                port, BYTES_ARG(l->program)));
    }
    return (struct bytes){0};
}

static struct ingress_info describe_ingress(const struct context *c, const struct state *state,
                                            struct arena *mem)
{
    const struct members *members = c->catalog.members;
    struct ingress_settings s = ingress_effective_settings(state, mem);
    struct bytes *selected = arena_array(mem, members_count(members), sizeof(*selected));
    struct bytes *problems = arena_array(mem, INGRESS_INFO_PROBLEMS_MAX_ITEMS, sizeof(*problems));
    struct ingress_info info = {.hosts = s.hosts,
                                .hosts_n = s.hosts_n,
                                .http_port = s.http_port,
                                .https_port = s.https_port,
                                .trusted_proxies = s.trusted_proxies,
                                .trusted_proxies_n = s.trusted_proxies_n,
                                .proxy_protocol = s.proxy_protocol,
                                .proxy_protocol_n = s.proxy_protocol_n,
                                .selected = selected,
                                .problems = problems};
    struct host_subnets hosts = ingress_wants_configured_ports(c, state)
                                    ? host_subnets_read(&c->catalog, state, RANGE_DEFAULT, mem)
                                    : (struct host_subnets){0};

    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->state != MEMBER_STATE_ALIVE || !m->row)
            continue;
        struct bytes problem = ingress_read_problem(state, m, mem);

        if (!problem.len && ingress_selects_host(&s, m))
            problem = predict_conflict(&hosts, m, s.http_port, mem);
        if (ingress_selects_host(&s, m) && info.selected_n < INGRESS_INFO_SELECTED_MAX_ITEMS)
            selected[info.selected_n++] = m->row->name;
        if (problem.len && info.problems_n < INGRESS_INFO_PROBLEMS_MAX_ITEMS)
            problems[info.problems_n++] = bytes_str(arena_printf(
                mem, "host " BYTES_FMT " " BYTES_FMT, BYTES_ARG(m->row->name), BYTES_ARG(problem)));
    }
    return info;
}

void handle_get_ingress(const struct context *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct ingress_info info = describe_ingress(c, t->state, &mem);
    struct buf out = {0};

    ingress_info_encode(&out, &info);
    reply_send(t, in, WIRE_INGRESS_INFO, &out);
    buf_deinit(&out);
    arena_deinit(&mem);
}

void ingress_explain(struct text_reply *l, const struct context *c, const struct state *state,
                     const struct service_spec *spec)
{
    if (!spec || !ingress_names_count(&spec->mesh))
        return;
    struct ingress_info info = describe_ingress(c, state, &l->mem);
    struct buf why = {0};

    if (!route_passwords_check(c, state, spec, /* must_open= */ true, &why))
        text_reply_add(l, "%s", buf_cstr(&why));
    buf_deinit(&why);
    if (!info.selected_n)
        text_reply_add(l,
                       "only hosts that were started with --ingress accept requests for " BYTES_FMT
                       "; `kith ingress set --hosts all` selects every host",
                       BYTES_ARG(ingress_names_get(&spec->mesh, 0).host));
    for (uint32_t i = 0; i < info.problems_n; i++)
        text_reply_add(l, "the ingress of " BYTES_FMT, BYTES_ARG(info.problems[i]));
}

/* ---- changes ---- */

static bool is_host_name(const struct members *members, struct bytes name)
{
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        if (m->row && !m->forgotten && bytes_equal(m->row->name, name))
            return true;
    }
    return false;
}

/* Returns an error message, or NULL. A named host must exist, because a typo would close the ports everywhere. */
static const char *check_selector(const struct context *c, struct bytes text, bool alone,
                                  struct arena *mem)
{
    const uint8_t *equals = text.len ? memchr(text.data, '=', text.len) : NULL;

    if (bytes_equal_str(text, INGRESS_ALL) || bytes_equal_str(text, INGRESS_NONE))
        return alone ? NULL : "`all` and `none` cannot be combined with other hosts";
    if (equals ? equals > text.data && equals + 1 < text.data + text.len
               : is_host_name(c->catalog.members, text))
        return NULL;
    return arena_printf(mem,
                        "there is no host \"" BYTES_FMT
                        "\": give all, none, names from `kith members`, or TAG=VALUE",
                        BYTES_ARG(text));
}

/* Replaces the list, unless none is given. Returns an error message, or NULL. */
static const char *merge_ranges(const struct bytes **list, uint32_t *list_n,
                                const struct bytes *given, uint32_t given_n, struct arena *mem)
{
    if (!given_n)
        return NULL;
    *list = given;
    *list_n = given_n == 1 && bytes_equal_str(given[0], INGRESS_NONE) ? 0 : given_n;
    for (uint32_t i = 0; i < *list_n; i++) {
        if (!ipaddr_is_range(given[i]))
            return arena_printf(mem,
                                "the proxy \"" BYTES_FMT
                                "\" is not an IP address or a range such as 10.0.0.0/8",
                                BYTES_ARG(given[i]));
    }
    return NULL;
}

/* Applies the request to *s. Returns an error message, or NULL. */
static const char *merge_settings(struct ingress_settings *s, const struct put_ingress *r,
                                  const struct context *c, const struct ingress_settings *effective,
                                  struct arena *mem)
{
    const char *why = NULL;

    if (members_feature_level(c->catalog.members) < FEATURE_INGRESS)
        return "some hosts run a version without ingress settings: upgrade them first";
    if ((r->http_port ? r->http_port : effective->http_port) ==
        (r->https_port ? r->https_port : effective->https_port))
        return "HTTP and HTTPS need different ports";
    for (uint32_t i = 0; i < r->hosts_n && !why; i++)
        why = check_selector(c, r->hosts[i], r->hosts_n == 1, mem);
    if (!why)
        why = merge_ranges(&s->trusted_proxies, &s->trusted_proxies_n, r->trusted_proxies,
                           r->trusted_proxies_n, mem);
    if (!why)
        why = merge_ranges(&s->proxy_protocol, &s->proxy_protocol_n, r->proxy_protocol,
                           r->proxy_protocol_n, mem);
    if (!why && r->proxy_protocol_n && s->proxy_protocol_n &&
        members_feature_level(c->catalog.members) < FEATURE_MOVING_IN)
        why = "some hosts run a version without the PROXY protocol: upgrade them first";
    if (r->hosts_n) {
        s->hosts = r->hosts;
        s->hosts_n = r->hosts_n;
    }
    s->http_port = r->http_port ? r->http_port : s->http_port;
    s->https_port = r->https_port ? r->https_port : s->https_port;
    return why;
}

/* This is no error, because a host may run the load balancer. */
static void warn_of_listed_host(struct buf *out, const struct members *members,
                                const struct put_ingress *request)
{
    for (const struct member *m = members_first(members); m; m = members_next(members, m)) {
        for (uint32_t i = 0; m->row && !m->forgotten && i < request->proxy_protocol_n; i++) {
            if (!ipaddr_range_contains(request->proxy_protocol[i], m->row->host))
                continue;
            buf_printf(
                out,
                "; warning: " BYTES_FMT " contains the host " BYTES_FMT
                ", whose connections to the ingress now fail without a PROXY header: list only the load balancers",
                BYTES_ARG(request->proxy_protocol[i]), BYTES_ARG(m->row->name));
            return;
        }
    }
}

static void finish_change(struct control *control, struct turn *t, const struct incoming *in,
                          const struct put_ingress *request, struct arena *mem)
{
    struct context *c = &control->context;
    struct ingress_info info = describe_ingress(c, t->state, mem);
    struct confirm_rows rows = {0};
    struct buf text = {0}, out = {0};

    buf_printf(&text, "the ingress settings are stored; they select %u of %zu live hosts",
               (unsigned)info.selected_n, members_alive_count(c->catalog.members));
    if (request->hosts_n || request->http_port)
        floating_update_all(control, t, in, &info, &text);
    warn_of_listed_host(&text, c->catalog.members, request);
    done_encode(&out, &(struct done){.text = wire_text_clip(buf_bytes(&text), DONE_TEXT_MAX)});
    buf_deinit(&text);
    if (request->ack.kind != ACK_KIND_LOCAL)
        confirm_add_local_writes(&rows, t);
    confirm_respond(c, t, in, &request->ack, &rows, WIRE_DONE, buf_bytes(&out));
    confirm_rows_deinit(&rows);
    buf_deinit(&out);
}

static void put_settings(struct control *control, struct turn *t, const struct incoming *in,
                         const struct put_ingress *request, struct arena *mem)
{
    struct context *c = &control->context;
    struct ingress_settings s = ingress_stored_settings(t->state, mem),
                            effective = ingress_effective_settings(t->state, mem);
    const char *why = merge_settings(&s, request, c, &effective, mem);
    struct buf value = {0};

    ingress_settings_encode(&value, &s);
    if (why)
        turn_fail(t, in, FAIL_CODE_REJECTED, "%s", why);
    else if (context_put(c, t, TABLE_ID_CLUSTER, bytes_str(INGRESS_KEY), buf_bytes(&value),
                         /* major= */ 0))
        turn_fail(t, in, FAIL_CODE_NOT_READY, "this host cannot store the settings now; try again");
    else
        finish_change(control, t, in, request, mem);
    buf_deinit(&value);
}

void handle_put_ingress(struct control *c, struct turn *t, const struct incoming *in)
{
    struct arena mem = {0};
    struct put_ingress request;
    struct wire_error err;

    if (put_ingress_decode(&request, in->payload, &mem, &err))
        reply_malformed(t, in, &err);
    else
        put_settings(c, t, in, &request, &mem);
    arena_deinit(&mem);
}
