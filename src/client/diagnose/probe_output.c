#include "client/diagnose/probe_output.h"

#include "core/wire/frame.h"
#include "formats/view/term_escape.h"
#include "lib/base/mem.h"

#include <string.h>

static const char *probe_result_name(enum probe_result r)
{
    static const char *const names[] = {
        [PROBE_OK] = "ok",
        [PROBE_UNREACHABLE] = "unreachable",
        [PROBE_HANDSHAKE_TIMEOUT] = "silent",
        [PROBE_NOT_ZEROMQ] = "no-zeromq",
        [PROBE_KEYS] = "keys-on-one-side",
        [PROBE_FOREIGN] = "foreign-ring",
        [PROBE_NO_KEY] = "no-key-here",
        [PROBE_NOT_ADMITTED] = "not-admitted",
        [PROBE_CLUSTER] = "other-cluster",
        [PROBE_VERSION] = "version",
        [PROBE_NO_RESPONSE] = "mute",
    };

    return names[r];
}

static const char *remedy_of(const struct probe_peer *p)
{
    switch (p->result) {
    case PROBE_OK:
        break;
    case PROBE_UNREACHABLE:
        return "check the address, that kithd runs there, and that no firewall drops the traffic";
    case PROBE_HANDSHAKE_TIMEOUT:
        return "kithd may be stopped or hung: check that host and its load";
    case PROBE_NOT_ZEROMQ:
        return "another program listens there: kithd uses port 5488 for this unless --port-base "
               "is set";
    case PROBE_KEYS:
        return "use keys on both sides, or pass --insecure for a cluster that has none";
    case PROBE_FOREIGN:
        return "it belongs to another cluster, or is not kithd: use that cluster's key (--key or "
               "--dir), or correct the address";
    case PROBE_NO_KEY:
        return "give the operator's key with --key or --dir; create one with `kith cluster join-token "
               "--kind operator` and `kith auth key create`";
    case PROBE_NOT_ADMITTED:
        return "create a new token with `kith cluster join-token --kind operator`, and a key from it with "
               "`kith auth key create`";
    case PROBE_CLUSTER:
        return "the address now belongs to a host of another cluster: correct it, or use that "
               "cluster's key";
    case PROBE_VERSION:
        return "update the older of the two";
    case PROBE_NO_RESPONSE:
        return "it is stopped, hung, or has not joined yet: see its log, and probe its local "
               "socket on that host";
    }
    return "";
}

static double to_ms(kith_time us)
{
    return (double)us / 1000.0;
}

static kith_time rtt_percentile(const struct probe_peer *p, unsigned percent)
{
    return p->rtts_us[(p->rtts_n - 1) * percent / 100];
}

static bool is_version_known(const struct probe_peer *p)
{
    return p->status.stage >= CLIENT_RESPONDED && p->status.peer.format != 0;
}

static const char *key_text(const struct probe_peer *p, bool insecure)
{
    if (p->local)
        return "none needed: the socket's file permissions decide";
    return insecure ? "none: the cluster runs without keys" : "admitted";
}

/* ---- queues ---- */

/* A counter of the queue of a lane (a traffic class): lane.LANE.queued, queued_bytes, dropped_full or dropped_stale. */
struct queue_counter {
    struct bytes lane, what;
    int64_t value;
};

/* Returns false for any other counter. */
static bool parse_queue_counter(const struct counter *c, struct queue_counter *ret)
{
    static const char prefix[] = "lane.";
    const uint8_t *lane = c->name.data + sizeof(prefix) - 1, *end = c->name.data + c->name.len;

    if (!bytes_starts(c->name, bytes_str(prefix)))
        return false;
    const uint8_t *dot = memchr(lane, '.', (size_t)(end - lane));

    if (!dot)
        return false;
    *ret = (struct queue_counter){.lane = bytes_of(lane, (size_t)(dot - lane)),
                                  .what = bytes_of(dot + 1, (size_t)(end - dot - 1)),
                                  .value = c->value};
    return bytes_starts(ret->what, bytes_str("queued")) ||
           bytes_starts(ret->what, bytes_str("dropped_"));
}

/* ---- JSON ---- */

static json_t *text_or_null(const char *text)
{
    return text && *text ? json_string(text) : json_null();
}

static json_t *bytes_json(struct bytes text)
{
    return json_stringn_nocheck((const char *)text.data, text.len);
}

/* By lane, then by counter. */
static json_t *queues_json(const struct info *i)
{
    json_t *lanes = json_object();

    for (uint32_t n = 0; n < i->counters_n; n++) {
        struct queue_counter c;

        if (!parse_queue_counter(&i->counters[n], &c))
            continue;
        char *lane = bytes_to_str(c.lane), *what = bytes_to_str(c.what);

        if (!json_object_get(lanes, lane))
            json_object_set_new(lanes, lane, json_object());
        json_object_set_new(json_object_get(lanes, lane), what, json_integer(c.value));
        mem_free(lane);
        mem_free(what);
    }
    return lanes;
}

static void add_node(json_t *o, const struct probe_peer *p)
{
    const struct info *i = p->info;

    json_object_set_new(o, "node", json_string(ulid_text(&i->id).s));
    json_object_set_new(o, "name", bytes_json(i->name));
    json_object_set_new(o, "cluster", json_string(ulid_text(&i->cluster).s));
    json_object_set_new(o, "version", bytes_json(i->version));
    json_object_set_new(o, "uptime_ms", json_integer((json_int_t)i->uptime_ms));
    json_object_set_new(o, "members_alive", json_integer(i->members_alive));
    json_object_set_new(o, "members_known", json_integer(i->members_known));
    json_object_set_new(o, "rows", json_integer((json_int_t)i->rows));
    json_object_set_new(o, "clock_ahead", json_boolean(i->clock_ahead));
    json_object_set_new(o, "queues", queues_json(i));
}

static json_t *peer_json(const struct probe_peer *p, bool insecure)
{
    json_t *o = json_object();

    json_object_set_new(o, "addr", json_string(p->addr));
    json_object_set_new(o, "result", json_string(probe_result_name(p->result)));
    json_object_set_new(o, "why", text_or_null(p->why));
    json_object_set_new(o, "todo", text_or_null(remedy_of(p)));
    json_object_set_new(o, "reached", json_boolean(p->status.stage >= CLIENT_CONNECTED));
    json_object_set_new(o, "handshake", json_boolean(p->status.stage >= CLIENT_HANDSHAKE_DONE));
    json_object_set_new(o, "admitted", json_boolean(p->result == PROBE_OK));
    json_object_set_new(o, "key",
                        p->result == PROBE_OK ? json_string(key_text(p, insecure)) : json_null());
    json_object_set_new(o, "proto_min",
                        is_version_known(p) ? json_integer(p->status.peer.proto_min) : json_null());
    json_object_set_new(o, "proto_max",
                        is_version_known(p) ? json_integer(p->status.peer.proto_max) : json_null());
    json_object_set_new(o, "pings", json_integer(p->rtts_n));
    if (p->result == PROBE_OK) {
        json_object_set_new(o, "rtt_p50_ms", json_real(to_ms(rtt_percentile(p, 50))));
        json_object_set_new(o, "rtt_p99_ms", json_real(to_ms(rtt_percentile(p, 99))));
        json_object_set_new(o, "clock_ahead_ms", json_real(to_ms(p->ahead_us)));
        json_object_set_new(o, "clock_error_ms", json_real(to_ms(p->ahead_error_us)));
    }
    if (p->info)
        add_node(o, p);
    return o;
}

static json_t *difference_json(const struct probe_report *r, const struct probe_difference *d)
{
    json_t *o = json_object(), *saw = json_object();

    for (uint32_t i = 0; i < r->peers_n; i++)
        if (d->views[i])
            json_object_set_new(saw, r->peers[i].addr, json_string(d->views[i]));
    json_object_set_new(o, "what", json_string(d->what));
    json_object_set_new(o, "saw", saw);
    return o;
}

json_t *probe_output_json(const struct probe_report *r)
{
    json_t *o = json_object(), *peers = json_array(), *differences = json_array();

    for (uint32_t i = 0; i < r->peers_n; i++)
        json_array_append_new(peers, peer_json(&r->peers[i], r->insecure));
    for (uint32_t i = 0; i < r->differences_n; i++)
        json_array_append_new(differences, difference_json(r, &r->differences[i]));
    json_object_set_new(o, "peers", peers);
    json_object_set_new(o, "differences", differences);
    return o;
}

/* ---- text ---- */

static void print_title(struct buf *out, const char *title)
{
    buf_printf(out, "  %-11s ", title);
}

static void print_node(struct buf *out, const struct probe_peer *p)
{
    const struct info *i = p->info;

    print_title(out, "node");
    term_escape_line(out, i->name);
    buf_printf(out, " (%s), up %llu s\n", ulid_text(&i->id).s,
               (unsigned long long)i->uptime_ms / 1000);
    print_title(out, "cluster");
    buf_printf(out, "%s\n",
               ulid_is_zero(&i->cluster) ? "none: it has not joined yet"
                                         : ulid_text(&i->cluster).s);
    print_title(out, "version");
    term_escape_line(out, i->version);
    buf_printf(out, ", protocol %u to %u (here %d to %d)\n", (unsigned)p->status.peer.proto_min,
               (unsigned)p->status.peer.proto_max, FRAME_PROTO_MIN, FRAME_PROTO_MAX);
}

static void print_members(struct buf *out, const struct probe_peer *p)
{
    uint32_t n[MEMBER_STATE_LEFT + 1] = {0}, restarting = 0;

    for (uint32_t i = 0; i < p->members->members_n; i++) {
        const struct member_info *m = &p->members->members[i];

        if (m->return_by_ms > 0)
            restarting++;
        else if (m->state <= MEMBER_STATE_LEFT)
            n[m->state]++;
    }
    print_title(out, "sees");
    buf_printf(out, "%u alive, %u suspect, %u dead, %u left", n[MEMBER_STATE_ALIVE],
               n[MEMBER_STATE_SUSPECT], n[MEMBER_STATE_DEAD], n[MEMBER_STATE_LEFT]);
    if (restarting > 0)
        buf_printf(out, ", %u restarting", restarting);
    buf_str(out, "\n");
    if (n[MEMBER_STATE_ALIVE] == 1 && n[MEMBER_STATE_DEAD] > 0)
        buf_str(
            out,
            "              it sees no other host: it is partitioned from them, or they are down; "
            "probe them too\n");
}

/* The frames that are queued in each lane, and those that were dropped. */
static void print_queues(struct buf *out, const struct info *i)
{
    int64_t dropped = 0;
    bool any = false;

    for (uint32_t n = 0; n < i->counters_n; n++) {
        struct queue_counter c;

        if (!parse_queue_counter(&i->counters[n], &c))
            continue;
        if (bytes_starts(c.what, bytes_str("dropped_")))
            dropped += c.value;
        if (!bytes_equal_str(c.what, "queued"))
            continue;
        if (!any)
            print_title(out, "queues");
        buf_str(out, any ? ", " : "");
        term_escape_line(out, c.lane);
        buf_printf(out, " %lld", (long long)c.value);
        any = true;
    }
    if (any)
        buf_printf(out, " frames waiting; %lld dropped since it started\n", (long long)dropped);
}

static void print_success(struct buf *out, const struct probe_peer *p, bool insecure)
{
    if (p->info)
        print_node(out, p);
    print_title(out, "key");
    buf_printf(out, "%s\n", key_text(p, insecure));
    print_title(out, "round trip");
    buf_printf(out, "p50 %.3f ms, p99 %.3f ms, of %u\n", to_ms(rtt_percentile(p, 50)),
               to_ms(rtt_percentile(p, 99)), p->rtts_n);
    print_title(out, "clock");
    buf_printf(out, "%.3f ms %s this host's, +/- %.3f\n",
               to_ms(p->ahead_us < 0 ? -p->ahead_us : p->ahead_us),
               p->ahead_us < 0 ? "behind" : "ahead of", to_ms(p->ahead_error_us));
    if (p->info && p->info->clock_ahead)
        buf_str(out,
                "              it is ahead of most other hosts, which blocks its writes to the "
                "cluster state: correct it\n");
    if (p->members)
        print_members(out, p);
    if (p->info)
        print_queues(out, p->info);
    if (!p->info || !p->members)
        buf_str(out, "  it refuses some requests from this key\n");
}

static void print_failure(struct buf *out, const struct probe_peer *p)
{
    buf_str(out, "  ");
    term_escape_line(out, bytes_str(p->why));
    buf_printf(out, "\n  to do: %s\n", remedy_of(p));
    if (p->status.stage >= CLIENT_CONNECTED && p->status.stage < CLIENT_HANDSHAKE_DONE)
        buf_str(out, "  reached: yes, handshake: no\n");
    else if (p->status.stage >= CLIENT_HANDSHAKE_DONE)
        buf_str(out, "  reached: yes, handshake: yes\n");
}

/* This is only a hint, because rows may be in flight. */
static bool states_differ(const struct probe_report *r)
{
    const struct info *first = NULL;

    for (uint32_t i = 0; i < r->peers_n; i++) {
        const struct info *info = r->peers[i].info;

        if (first && info && info->digest != first->digest)
            return true;
        first = info ? info : first;
    }
    return false;
}

static void print_differences(struct buf *out, const struct probe_report *r)
{
    uint32_t answered = 0;

    for (uint32_t i = 0; i < r->peers_n; i++)
        answered += r->peers[i].members != NULL;
    if (answered < 2)
        return;
    buf_printf(out, "\n%s\n",
               r->differences_n > 0 ? "They differ:"
                                    : "They see the same members in the same state.");
    for (uint32_t i = 0; i < r->differences_n; i++) {
        const struct probe_difference *d = &r->differences[i];

        buf_str(out, "  ");
        term_escape_line(out, bytes_str(d->what));
        buf_byte(out, ':');
        for (uint32_t j = 0; j < r->peers_n; j++)
            if (d->views[j])
                buf_printf(out, " %s at %s;", d->views[j], r->peers[j].addr);
        out->data[out->len - 1] = '\n';
    }
    if (states_differ(r))
        buf_str(
            out,
            "Their cluster states differ: updates may be in flight; if this persists, check for "
            "a network partition between them.\n");
}

void probe_output_print(struct buf *out, const struct probe_report *r)
{
    for (uint32_t i = 0; i < r->peers_n; i++) {
        const struct probe_peer *p = &r->peers[i];

        buf_printf(out, "%s%s: %s\n", i > 0 ? "\n" : "", p->addr, probe_result_name(p->result));
        if (p->result == PROBE_OK)
            print_success(out, p, r->insecure);
        else
            print_failure(out, p);
    }
    print_differences(out, r);
}
