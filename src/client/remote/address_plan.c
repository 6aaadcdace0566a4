#include "client/remote/address_plan.h"

#include "client/remote/remote_steps.h"
#include "lib/base/default_ports.h"
#include "lib/base/ipaddr.h"

#include <string.h>

static_assert(CONTEXTS_HOSTS_MAX <= PORT_CHECK_HOSTS_MAX, "all hosts take part in the port check");

struct search {
    struct provision_host *host;
    const struct bind_host *facts;
    struct bind_candidate candidates[BIND_CHOICE_MAX];
    uint32_t candidates_n, best_score;
};

static struct port_path path_between(const struct provision *p, const struct provision_host *from,
                                     const struct provision_host *to)
{
    return to->paths ? to->paths[from - p->hosts] : (struct port_path){0};
}

bool address_plan_reaches(const struct provision *p, const struct provision_host *from,
                          const struct provision_host *to)
{
    return to->address.advertise && !path_between(p, from, to).closed;
}

uint32_t address_plan_count_blocked(const struct provision *p, const struct provision_host *to)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < p->hosts_n; i++)
        count += path_between(p, &p->hosts[i], to).closed > 0;
    return count;
}

struct provision_host *address_plan_find_founder(struct provision *p)
{
    struct provision_host *best = NULL;

    FOR_HOSTS (h, p) {
        if (steps_is_member(h))
            return NULL;
        if (h->is_named &&
            (!best || address_plan_count_blocked(p, h) < address_plan_count_blocked(p, best)))
            best = h;
    }
    return best;
}

/* ---- candidates ---- */

static struct bind_candidate current_address(const struct provision_host *h)
{
    const struct host_state *s = &h->state;
    const char *known = s->self ? s->self->address : NULL;

    return *s->bind ? (struct bind_candidate){s->bind, s->advertise}
                    : (struct bind_candidate){known, known};
}

bool address_plan_moves(const struct provision_host *h)
{
    struct bind_candidate now = current_address(h);

    return now.bind && h->address.bind &&
           (strcmp(now.bind, h->address.bind) != 0 ||
            strcmp(now.advertise, h->address.advertise) != 0);
}

static struct bind_host describe_host(struct provision *p, const struct provision_host *h)
{
    return (struct bind_host){.addresses = h->state.addresses,
                              .addresses_n = h->state.addresses_n,
                              .ssh_address = h->system.ssh_address,
                              .dialled = h->is_named ? ssh_resolve_ipv4(&h->ssh, &p->mem) : NULL,
                              .advertise = h->advertise,
                              .current = current_address(h),
                              .lost_address = h->is_named && h->state.lost_address};
}

static void report_no_candidate(struct provision *p, const struct provision_host *h)
{
    buf_printf(&p->errors, "%s: %s. Pass one with --bind. It has:", h->name,
               p->bind ? "no address matches --bind"
               : h->state.lost_address
                   ? arena_printf(&p->mem, "%s is gone, and it has no other private address",
                                  h->state.bind)
                   : "it has no address that other hosts could reach");
    for (uint32_t i = 0; i < h->state.addresses_n; i++)
        buf_printf(&p->errors, " %s", h->state.addresses[i]);
    buf_byte(&p->errors, '\n');
}

/* Returns whether the host takes part in the tests. */
static bool start_search(struct provision *p, struct search *s, const struct bind_host *all)
{
    struct provision_host *h = s->host;

    if (h->state.self || steps_is_new(h) || (h->is_named && *h->state.bind)) {
        s->candidates_n = bind_choice_rank(s->candidates, s->facts, all, p->hosts_n,
                                           h->is_named ? p->bind : NULL, &p->mem);
        if (!s->candidates_n) {
            report_no_candidate(p, h);
            return false;
        }
        h->address = s->candidates[0];
    }
    if (address_plan_moves(h) && !*h->state.bind)
        return steps_fail(
            p,
            "%s: setup changes only a single plain address. Edit `bind` and `advertise` in /etc/kith/kithd.yaml there",
            h->name);
    if (s->candidates_n && h->state.addresses_n) /* a release without `kith remote` lists none */
        return true;
    steps_progress(p, "warning: the ports of %s are not checked: its Kith is stopped or too old",
                   h->name);
    return false;
}

/* ---- tests ---- */

static bool is_searching(const struct provision *p, const struct search *s, uint32_t round)
{
    return round < s->candidates_n && (round == 0 || address_plan_count_blocked(p, s->host));
}

static void record_result(struct provision *p, struct search *s, const struct search *all,
                          uint32_t n, const struct port_check_host *tested)
{
    struct provision_host *h = s->host;
    struct port_path *paths = arena_array(&p->mem, p->hosts_n, sizeof(*paths));
    uint32_t score = 0;

    for (uint32_t i = 0; i < n; i++) {
        struct port_path path = tested->paths[i];

        /* Running daemons redirect TCP into their tunnel, which hides that the direct path is closed. */
        if (path.closed && !path.tcp_closed && h->state.self && all[i].host->state.self)
            path.closed = PORT_CHECK_PORTS;
        /* Such a host has connected to itself. */
        if (&all[i] != s && bind_choice_host_has(all[i].facts, tested->address))
            path.closed = PORT_CHECK_PORTS;
        paths[all[i].host - p->hosts] = path;
        /* Single ports only break ties, so that an error names the address that nearly works. */
        score += path.closed ? PORT_CHECK_PORTS - path.closed : PORT_CHECK_PORTS * n;
    }
    h->tested =
        h->tested ? arena_printf(&p->mem, "%s, %s", h->tested, tested->address) : tested->address;
    if (h->paths && score <= s->best_score)
        return;
    s->best_score = score;
    h->address = (struct bind_candidate){tested->bind, tested->address};
    h->paths = paths;
}

/* Returns whether another round is needed. */
static bool run_round(struct provision *p, struct search *all, uint32_t n, uint32_t round)
{
    struct port_check_host hosts[CONTEXTS_HOSTS_MAX];
    struct buf why = {0};
    bool again = false;

    for (uint32_t i = 0; i < n; i++) {
        struct provision_host *h = all[i].host;
        struct bind_candidate c =
            is_searching(p, &all[i], round) ? all[i].candidates[round] : h->address;
        bool daemon_listens = h->state.self && strcmp(c.bind, all[i].facts->current.bind) == 0;

        steps_start(p, h, PORT_CHECK_COMMAND, -1);
        hosts[i] = (struct port_check_host){.name = h->name,
                                            .address = c.advertise,
                                            .bind = c.bind,
                                            .client_port = daemon_listens ? h->state.self->port : 0,
                                            .is_member = steps_is_member(h),
                                            .session = h->session};
    }
    bool ok = port_check_run(hosts, n, &p->mem, &why);

    if (!ok)
        failed_checks_add(&p->refusals, "%sThe ports between the hosts could not be tested",
                          buf_cstr(&why));
    for (uint32_t i = 0; ok && i < n; i++) {
        if (is_searching(p, &all[i], round))
            record_result(p, &all[i], all, n, &hosts[i]);
        again |= is_searching(p, &all[i], round + 1);
    }
    buf_deinit(&why);
    return again;
}

bool address_plan_choose(struct provision *p)
{
    struct bind_host facts[CONTEXTS_HOSTS_MAX];
    struct search all[CONTEXTS_HOSTS_MAX];
    uint32_t n = 0;

    for (uint32_t i = 0; i < p->hosts_n; i++)
        facts[i] = describe_host(p, &p->hosts[i]);
    for (uint32_t i = 0; i < p->hosts_n; i++) {
        all[n] = (struct search){.host = &p->hosts[i], .facts = &facts[i]};
        n += start_search(p, &all[n], facts);
    }
    for (uint32_t round = 0; n && !p->errors.len && run_round(p, all, n, round);)
        round++;
    return !p->errors.len;
}

/* ---- review ---- */

static bool tunnel_can_reach(const struct provision_host *from, const struct provision_host *to)
{
    struct bind_host sender = {.addresses = from->state.addresses,
                               .addresses_n = from->state.addresses_n};

    return !strchr(to->address.advertise, ':') &&
           !bind_choice_host_has(&sender, to->address.advertise);
}

static void review_path(struct provision *p, const struct provision_host *from,
                        const struct provision_host *to, struct buf *problems)
{
    struct port_path path = path_between(p, from, to);

    if (path.closed && path.closed < PORT_CHECK_PORTS)
        buf_str(problems, path.problems);
    else if (path.closed && from < to && path_between(p, to, from).closed == PORT_CHECK_PORTS)
        buf_printf(problems, "there is no path in either direction between %s (%s) and %s (%s)\n",
                   from->name, from->tested, to->name, to->tested);
    else if (path.closed && !path_between(p, to, from).closed && !tunnel_can_reach(from, to))
        buf_printf(
            problems,
            "%s cannot reach %s (%s), which needs a unique IPv4 address to be reached through the tunnel\n",
            from->name, to->name, to->tested);
    else if (!path.closed && path.mesh_closed)
        steps_progress(
            p, "warning: TCP port %d of %s is closed to %s. Open it for the ingress and the mesh",
            PORT_MESH_TLS, to->name, from->name);
}

/* A host joins over TCP, before it has a tunnel. */
static void review_join(struct provision *p, const struct provision_host *h, struct buf *problems)
{
    const struct provision_host *founder = address_plan_find_founder(p), *member = NULL;

    FOR_HOSTS (o, p) {
        if (o != founder && !o->state.self && !address_plan_moves(o))
            continue;
        if (address_plan_reaches(p, h, o))
            return;
        member = o;
    }
    if (!member)
        return;
    const char *dialled = ssh_resolve_ipv4(&member->ssh, &p->mem);

    buf_printf(problems, "%s cannot join, because it reaches no member, such as %s at %s\n",
               h->name, member->name, member->address.advertise);
    if (!founder && dialled && strcmp(dialled, member->address.advertise) != 0)
        buf_printf(
            problems,
            "To move that member to the address that ssh uses: kith setup --advertise %s %s\n",
            dialled, member->ssh.address);
}

static void describe_exposure(struct provision *p, const struct provision_host *h)
{
    const char *dialled = ssh_resolve_ipv4(&h->ssh, &p->mem);

    if (address_plan_count_blocked(p, h))
        steps_progress(
            p,
            "%s accepts no connections from %u of the other hosts, as behind NAT. They will reach it through the tunnel",
            h->name, address_plan_count_blocked(p, h));
    if (ipaddr_scope(bytes_str(h->address.advertise)) == IPADDR_PUBLIC)
        steps_progress(p, "%s: %s " HOST_SETTINGS_PUBLIC_NOTE, h->name, h->address.advertise);
    else if (!address_plan_count_blocked(p, h) &&
             strcmp(h->address.bind, h->system.ssh_address) == 0 && dialled &&
             ipaddr_scope(bytes_str(dialled)) == IPADDR_PUBLIC)
        steps_progress(p, "%s: %s, which a NAT forwards to %s, " HOST_SETTINGS_PUBLIC_NOTE, h->name,
                       dialled, h->address.bind);
}

bool address_plan_review(struct provision *p)
{
    struct buf problems = {0};

    FOR_HOSTS (from, p) {
        FOR_HOSTS (to, p)
            review_path(p, from, to, &problems);
    }
    FOR_HOSTS (h, p) {
        if (steps_is_new(h))
            review_join(p, h, &problems);
    }
    bool ok =
        !problems.len ||
        failed_checks_add(
            &p->refusals,
            "%sOpen TCP %d, %d, %d and %d and UDP %d between the hosts, also in the provider's firewall, or choose "
            "other addresses with --bind or --advertise. Two hosts behind different NATs need a VPN",
            buf_cstr(&problems), PORT_MESH_TLS, PORT_BASE, PORT_BROADCAST, PORT_CLIENT,
            PORT_WIREGUARD);

    FOR_HOSTS (h, p) {
        if (ok && (steps_is_new(h) || address_plan_moves(h)))
            describe_exposure(p, h);
    }
    buf_deinit(&problems);
    return ok;
}
