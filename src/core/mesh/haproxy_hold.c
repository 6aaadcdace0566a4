#include "core/mesh/haproxy_hold.h"

#define POLL_INTERVAL_MS 20 /* interval of the check for an available server */
#define SINCE_HEADER     "kith-held-since"

/* Each held request occupies one of the first `most` entries of `taken`. The entries have an expiry time, because
 * HAProxy aborts the script without notice when the client disconnects. On a reload the old worker forwards its held
 * requests with their start time in a header. Otherwise frequent reloads could hold a request forever. */
static const char LUA[] =
    "-- Written by kithd: do not change it.\n"
    "local taken = {}\n"
    "local function stopping(txn)\n"
    "  local flag = txn.f:stopping() -- a number before HAProxy 3.2\n"
    "  return flag == true or flag == 1\n"
    "end\n"
    "local function hold(txn, name, most, seconds)\n"
    "  local now, place = core.now().sec, 1\n"
    "  local held = txn.http and txn.http:req_get_headers()['" SINCE_HEADER "']\n"
    "  local since = math.min(held and tonumber(held[0]) or now, now)\n"
    "  while (taken[place] or 0) > now do place = place + 1 end\n"
    "  txn:log(core.info, name .. ' ' .. name .. ' <NOSRV> 0 CH 0 0 us 0 0')\n"
    "  if place > tonumber(most) then return end\n"
    "  local over = since + tonumber(seconds)\n"
    "  taken[place] = over + 1\n"
    "  while txn.f:nbsrv(name) == 0 and not stopping(txn) and core.now().sec < over do\n"
    "    core.msleep(%d)\n"
    "  end\n"
    "  taken[place] = 0\n"
    "  if not txn.http then return end\n"
    "  txn.http:req_del_header('" SINCE_HEADER "')\n"
    "  if stopping(txn) then txn.http:req_add_header('" SINCE_HEADER "', tostring(since)) end\n"
    "end\n"
    "core.register_action('kith_hold', {'tcp-req', 'http-req'}, hold, 3)\n";

void haproxy_hold_write_script(struct buf *out)
{
    buf_printf(out, LUA, POLL_INTERVAL_MS);
}

bool haproxy_hold_is_used(const struct mesh *m)
{
    struct mesh_service *s;

    TREE_FOREACH (s, mesh_services, (struct mesh_services *)(uintptr_t)&m->services) {
        if (s->scales_to_zero)
            return true;
    }
    return false;
}

/* The TCP counterpart of HANDOFF_BACKENDS in haproxy_config.c. */
void haproxy_hold_write_backends(struct buf *out, const struct mesh *m)
{
    if (haproxy_hold_is_used(m))
        buf_str(out, "backend .again.tcp\n  mode tcp\n  server here 0.0.0.0\n");
}

void haproxy_hold_write_rules(struct buf *out, const struct mesh_service *s)
{
    bool http = s->spec.kind == MESH_KIND_HTTP;
    struct buf no_servers = {0};

    if (!s->scales_to_zero || s->spec.fallback.len || s->spec.fallback_response.status)
        return;
    buf_printf(&no_servers, "{ nbsrv(" BYTES_FMT ") eq 0 }", BYTES_ARG(s->name));
    buf_str(out, "  .if feature(LUA)\n");
    if (!http) /* inspect-delay limits how long the Lua action may wait */
        buf_printf(out, "  tcp-request inspect-delay %ds\n", HAPROXY_HOLD_S + 1);
    buf_printf(out, "  %s lua.kith_hold " BYTES_FMT " %d %d if %s\n  .endif\n",
               http ? "http-request" : "tcp-request content", BYTES_ARG(s->name), HAPROXY_HOLD_MAX,
               HAPROXY_HOLD_S, buf_cstr(&no_servers));
    if (http)
        buf_printf(out,
                   "  http-request return status 503 content-type text/plain hdr Retry-After 5 "
                   "string \"" BYTES_FMT " has no instance yet: it is being started\" "
                   "if %s !{ stopping }\n",
                   BYTES_ARG(s->name), buf_cstr(&no_servers));
    else
        buf_printf(out, "  use_backend .again.tcp if %s { stopping }\n", buf_cstr(&no_servers));
    buf_deinit(&no_servers);
}
