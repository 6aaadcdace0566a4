/* `kith host probe`. It connects to each address separately, so it also works when the cluster does not. */
#include "client/diagnose/probe_output.h"
#include "client/libkith/address.h"
#include "client/remote/ssh.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"

static void diagnose_failure(struct kith *k, struct probe_peer *p, enum kith_client_result r)
{
    p->status = client_get_status(k->conn.client);
    peer_probe_diagnose(p, r, arena_str(&k->mem, bytes_str(kith_client_why(k->conn.client))),
                        k->conn.options.insecure);
}

static bool measure_round_trips(struct kith *k, struct probe_peer *p)
{
    for (kith_time start_us = clock_now_us();
         peer_probe_wants_ping(p, clock_now_us() - start_us);) {
        kith_time sent_wall_us = clock_wall_us(), sent_us = clock_now_us();
        struct conn_result reply =
            cli_request_once(k, WIRE_PING, &(struct ping){0}, cli_timeout_ms(k, CONN_TIMEOUT_MS));
        const struct pong *pong = reply.response;

        if (reply.result || reply.kind != WIRE_PONG) {
            diagnose_failure(k, p, reply.result);
            return false;
        }
        peer_probe_add_ping(p, sent_wall_us, clock_now_us() - sent_us, pong->wall_us);
    }
    return true;
}

static void probe_address(struct kith *k, struct probe_peer *p)
{
    int timeout_ms = cli_timeout_ms(k, CONN_TIMEOUT_MS);
    enum kith_client_result r =
        connection_open_address(&k->conn, p->addr, timeout_ms, /* any_version= */ true);

    if (r) {
        diagnose_failure(k, p, r);
    } else if (measure_round_trips(k, p)) {
        p->info =
            connection_query(&k->conn, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO, timeout_ms);
        p->members =
            connection_query(&k->conn, WIRE_GET_MEMBERS, &(struct get_members){.all = true},
                             WIRE_MEMBER_LIST, timeout_ms);
        p->status = client_get_status(k->conn.client);
    }
    cli_disconnect(k);
}

/* Sets p->local. Reports a usage error and returns false for an invalid address. */
static bool check_address(struct kith *k, struct probe_peer *p)
{
    struct buf uri = {0};
    bool is_ssh = ssh_is_address(p->addr);
    bool ok = is_ssh || address_to_uri(&uri, bytes_str(p->addr)) == 0;

    p->local = is_ssh || (ok && address_ipc_path(buf_cstr(&uri)) != NULL);
    buf_deinit(&uri);
    if (!ok)
        kith_usage(k,
                   "'%s' is not an address: give HOST, HOST:PORT or the path of a daemon's socket",
                   p->addr);
    return ok;
}

int kith_probe(struct kith *k)
{
    const char *defaults[CONTEXTS_HOSTS_MAX] = {0};
    uint32_t n =
        k->args.words_n > 0 ? (uint32_t)k->args.words_n : connection_addresses(&k->conn, defaults);
    struct probe_report r = {.peers = arena_array(&k->mem, n, sizeof(*r.peers)),
                             .peers_n = n,
                             .insecure = k->conn.options.insecure};

    if (k->args.words_n == 1 && kith_word(k, 0)[0] == '@')
        return kith_bridge_probe(k);
    for (uint32_t i = 0; i < n; i++) {
        r.peers[i].addr = k->args.words_n > 0 ? kith_word(k, (int)i) : defaults[i];
        if (!check_address(k, &r.peers[i]))
            return KITH_USAGE;
    }
    for (uint32_t i = 0; i < n; i++)
        probe_address(k, &r.peers[i]);
    peer_probe_compare(&r, &k->mem);
    if (object_is_requested(k))
        object_show(k, probe_output_json(&r));
    else
        probe_output_print(&k->out, &r);
    int status = kith_print(k);

    return status != KITH_DONE ? status : peer_probe_passed(&r) ? KITH_DONE : KITH_FAILED;
}
