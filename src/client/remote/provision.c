#include "client/remote/provision.h"

#include "client/remote/address_plan.h"
#include "client/remote/remote_firewall.h"
#include "client/remote/remote_preflight.h"
#include "client/remote/remote_steps.h"
#include "lib/base/ipaddr.h"
#include "lib/os/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define UPLOAD    "sh -c 'umask 022; mkdir -p /var/cache/kith && cat >/var/cache/kith/kith.deb'"
#define SEE_LOG   "See `journalctl -u kithd` there, then repeat the command."
#define SEEDS_MAX 5
#define POLL_MS   200
#define STABLE_MS 2000 /* minimum uptime of a restarted daemon */

/* ---- the hosts ---- */

static struct provision_host *add_host(struct provision *p, const char *text)
{
    struct ssh_target ssh;

    if (!ssh_parse(&ssh, text, &p->mem)) {
        steps_fail(p, "'%s' is not a host: write USER@HOST[:PORT] or ssh://[USER@]HOST[:PORT]",
                   text);
        return NULL;
    }
    FOR_HOSTS (h, p) {
        if (strcmp(h->ssh.address, ssh.address) == 0)
            return h;
    }
    if (p->hosts_n == CONTEXTS_HOSTS_MAX) {
        steps_fail(p,
                   "a context has at most %d hosts: remove some with `kith context create --force`",
                   CONTEXTS_HOSTS_MAX);
        return NULL;
    }
    p->hosts[p->hosts_n] =
        (struct provision_host){.ssh = ssh, .name = ssh.address + strlen(SSH_SCHEME)};
    return &p->hosts[p->hosts_n++];
}

bool provision_add(struct provision *p, const char *text)
{
    struct provision_host *h = add_host(p, text);

    if (h)
        h->is_named = true;
    return h != NULL;
}

bool provision_set_advertise(struct provision *p, const char *text)
{
    const char *equals = strchr(text, '='), *address = equals ? equals + 1 : text;
    struct bytes name = bytes_of(text, strcspn(text, "="));

    if (ipaddr_scope(bytes_str(address)) < IPADDR_PRIVATE)
        return steps_fail(p, "--advertise %s: expected an IP address that other hosts can reach",
                          text);
    FOR_HOSTS (h, p) {
        bool matches = equals ? bytes_equal_str(name, h->ssh.host) || bytes_equal_str(name, h->name)
                              : p->hosts_n == 1;

        if (matches && !h->advertise) {
            h->advertise = address;
            return true;
        }
    }
    return steps_fail(
        p, "--advertise %s: write HOST=ADDRESS, at most once for each host of this command", text);
}

static bool add_context(struct provision *p)
{
    for (uint32_t i = 0; i < p->context->hosts_n; i++) {
        if (!ssh_is_address(p->context->hosts[i]))
            continue;
        struct provision_host *h = add_host(p, p->context->hosts[i]);

        if (!h)
            return false;
        h->in_context = true;
    }
    return true;
}

static bool save_in_context(struct provision *p, struct provision_host *h)
{
    if (h->in_context)
        return true;
    int r = contexts_add(p->context, h->ssh.address) ? contexts_save(p->context) : -E2BIG;

    h->in_context = true;
    return !r || steps_fail(p, "cannot add %s to %s/hosts: %s", h->name, p->context->directory,
                            strerror(-r));
}

/* ---- the package ---- */

static bool upload_selected(struct provision *p)
{
    FOR_HOSTS (h, p) {
        int fd = h->is_selected ? open(h->package->path, O_RDONLY | O_CLOEXEC) : -1;

        if (h->is_selected && fd < 0)
            h->is_selected = steps_fail(p, "cannot read %s: %s", h->package->path, strerror(errno));
        if (fd < 0)
            continue;
        steps_progress(p, "%s: installing Kith %s", h->name, h->package->version);
        steps_start(p, h, UPLOAD, fd);
        close(fd);
    }
    FOR_HOSTS (h, p) {
        if (h->is_selected)
            steps_finish(p, h, "cannot copy the package",
                         "Check the free space in /var/cache there.");
    }
    return !p->errors.len;
}

static bool install_selected(struct provision *p)
{
    if (!upload_selected(p))
        return false;
    kith_time start_us = clock_now_us();

    FOR_HOSTS (h, p) {
        if (h->is_selected)
            steps_start_function(p, h, "install_package");
    }
    FOR_HOSTS (h, p) {
        if (h->is_selected)
            steps_finish(
                p, h, "apt could not install the package",
                "The whole output is in /var/log/kith-setup.log there. Fix the cause, then repeat the command.");
    }
    p->apt_us += clock_now_us() - start_us;
    return !p->errors.len;
}

static bool install_new(struct provision *p)
{
    bool any = false;

    FOR_HOSTS (h, p) {
        h->is_selected = steps_is_new(h) && h->package;
        any |= h->is_selected;
    }
    return !any || (install_selected(p) && steps_refresh(p));
}

/* ---- members ---- */

/* Why the host is not healthy, or NULL. `before` is what it reported before a restart, or NULL. */
static const char *unhealthy_reason(struct provision *p, const struct provision_host *h,
                                    const struct host_state *before)
{
    if (!h->state.self)
        return "its daemon does not respond";
    FOR_HOSTS (o, p) {
        const struct host_member *m = host_facts_find_member(&o->state, h->state.self->id);

        if (o->state.self && (!m || strcmp(m->state, "alive") != 0))
            return arena_printf(&p->mem, "%s sees it as %s", o->name, m ? m->state : "no member");
    }
    const struct host_service *s = before ? host_facts_find_degraded(before, &h->state) : NULL;

    if (s)
        return arena_printf(&p->mem, "service %s has %lld of %lld healthy instances", s->name,
                            (long long)s->healthy, (long long)s->wanted);
    return before && h->state.uptime_ms < STABLE_MS ? "its daemon keeps restarting" : NULL;
}

/* The first check uses the most recently read state, without a refresh. */
static bool wait_healthy(struct provision *p, const struct provision_host *h,
                         const struct host_state *before)
{
    kith_time until_us = clock_now_us() + p->health_timeout_us;

    for (const char *why; (why = unhealthy_reason(p, h, before));) {
        if (clock_now_us() > until_us)
            return steps_fail(p, "%s is not healthy after %lld s: %s. " SEE_LOG, h->name,
                              (long long)(p->health_timeout_us / KITH_SEC), why);
        poll(NULL, 0, POLL_MS);
        if (!steps_refresh(p))
            return false;
    }
    return true;
}

/* A restart while another member is down could cost the cluster its majority. */
static bool may_restart(struct provision *p, const struct provision_host *h, const char *change)
{
    for (uint32_t i = 0; h->state.self && i < h->state.members_n; i++) {
        const struct host_member *m = &h->state.members[i];

        if (strcmp(m->state, "alive") != 0 && strcmp(m->state, "left") != 0)
            return failed_checks_add(
                &p->refusals,
                "%s is not %s while member %s is %s. Bring that back, or run `kith host rm %s`",
                h->name, change, m->name, m->state, m->name);
    }
    return true;
}

static bool update_member(struct provision *p, struct provision_host *h)
{
    struct host_state before = h->state;

    FOR_HOSTS (o, p)
        o->is_selected = o == h;
    if (h->package && !(may_restart(p, h, "upgraded") && install_selected(p)))
        return false;
    if (!before.self) {
        steps_progress(p, "%s: starting the daemon", h->name);
        steps_start_function(p, h, "start_daemon");
        if (!steps_finish(p, h, "the daemon does not start", SEE_LOG))
            return false;
    }
    h->action = h->package ? PROVISION_UPGRADED : PROVISION_STARTED;
    h->package = NULL;
    return steps_refresh(p) && wait_healthy(p, h, &before);
}

/* Stopped members come first, so that a repeated run does not pass over the host on which the last one failed. */
static bool update_members(struct provision *p)
{
    bool ok = true;

    FOR_HOSTS (h, p) {
        if (ok && h->is_named && steps_is_member(h))
            ok = save_in_context(p, h) && (h->state.self || update_member(p, h));
    }
    FOR_HOSTS (h, p) {
        if (ok && h->is_named && steps_is_member(h) && h->package)
            ok = update_member(p, h);
    }
    FOR_HOSTS (h, p) {
        if (!ok && steps_is_member(h) && h->package && !h->is_selected)
            steps_fail(p, "%s was not upgraded", h->name);
    }
    return ok;
}

/* ---- settings ---- */

/* The hosts that `h` reaches, members first. With --force it may reach none yet, and then gets the others. */
static uint32_t list_seeds(struct provision *p, const struct provision_host *h,
                           const char *ret[SEEDS_MAX])
{
    uint32_t n = 0;

    for (int any = 0; any < (p->force ? 2 : 1) && !n; any++) {
        for (int members = 1; members >= 0; members--) {
            FOR_HOSTS (o, p) {
                if (o != h && o->address.advertise && steps_is_member(o) == members &&
                    n < SEEDS_MAX && (any || address_plan_reaches(p, h, o)))
                    ret[n++] = host_settings_format_seed(o->address.advertise, &p->mem);
            }
        }
    }
    return n;
}

/* A member that moves gets seeds, because the addresses that it remembers may have changed too. */
static void send_settings(struct provision *p, const struct provision_host *h)
{
    const char *seeds[SEEDS_MAX];
    bool moves = address_plan_moves(h);
    struct host_settings s = {.bind = moves || steps_is_new(h) ? h->address.bind : NULL,
                              .advertise = h->address.advertise,
                              .proxy = p->proxy,
                              .no_proxy = p->no_proxy,
                              .seeds = seeds,
                              .seeds_n = moves ? list_seeds(p, h, seeds) : 0};
    struct buf text = {0};

    host_settings_print(&text, &s);
    buf_byte(&text, '\0');
    ssh_send(&h->session, buf_bytes(&text));
    buf_deinit(&text);
}

static bool reconfigure_member(struct provision *p, struct provision_host *h)
{
    struct buf output = {0}, errors = {0};
    uint32_t changed;

    if (address_plan_moves(h))
        steps_progress(p, "%s: moving from %s to %s", h->name, h->state.advertise,
                       h->address.advertise);
    steps_start(p, h, "kith remote configure", -1);
    send_settings(p, h);
    bool ok = ssh_finish(&h->session, &output, &errors) == 0 ||
              steps_fail(p, "%s: cannot change its configuration:\n%s", h->name, buf_cstr(&errors));

    (void)host_facts_list(buf_bytes(&output), "changed", &changed, &p->mem);
    if (changed && h->action == PROVISION_UNCHANGED)
        h->action = PROVISION_RECONFIGURED;
    buf_deinit(&output);
    buf_deinit(&errors);
    return ok && steps_refresh(p);
}

/* Whether the member moves because its address has stopped working, and not at the user's request. */
static bool needs_repair(struct provision *p, const struct provision_host *h)
{
    return address_plan_moves(h) &&
           (h->state.lost_address || (!p->bind && !h->advertise) || unhealthy_reason(p, h, NULL));
}

/* Repairs come first and together, because no member looks healthy to one that is cut off. */
static bool reconfigure_members(struct provision *p)
{
    bool ok = true;

    FOR_HOSTS (h, p)
        h->is_selected = needs_repair(p, h);
    FOR_HOSTS (h, p)
        ok = ok && (!h->is_selected || reconfigure_member(p, h));
    FOR_HOSTS (h, p)
        ok = ok && (!h->is_selected || wait_healthy(p, h, NULL));
    FOR_HOSTS (h, p) {
        struct host_state before = h->state;

        if (ok && h->is_named && steps_is_member(h) && !h->is_selected &&
            (address_plan_moves(h) || p->proxy))
            ok = may_restart(p, h, "reconfigured") && reconfigure_member(p, h) &&
                 wait_healthy(p, h, &before);
    }
    return ok;
}

static bool configure_network(struct provision *p)
{
    return remote_firewall_inspect(p) && remote_firewall_admit(p) && address_plan_choose(p) &&
           remote_firewall_review(p) && address_plan_review(p) && reconfigure_members(p);
}

/* ---- joining ---- */

static void send_token(struct provision *p, const struct provision_host *h, bool founder)
{
    const char *addresses[SEEDS_MAX];
    struct bytes seeds[SEEDS_MAX];
    struct buf text = {0};
    uint32_t n = founder ? 0 : list_seeds(p, h, addresses);

    if (!n)
        addresses[n++] = host_settings_format_seed(h->address.advertise, &p->mem);
    for (uint32_t i = 0; i < n; i++)
        seeds[i] = bytes_str(addresses[i]);
    p->hooks.issue_token(p->hooks.user, &text, seeds, n, founder);
    buf_byte(&text, '\0');
    ssh_send(&h->session, buf_bytes(&text));
    explicit_bzero(text.data, text.len);
    buf_deinit(&text);
}

/* The founder must know which disk has the newest data of each volume before it starts any service. */
static bool survey_disks(struct provision *p)
{
    FOR_HOSTS (h, p) {
        struct buf errors = {0};

        if (!steps_is_new(h))
            continue;
        steps_start(p, h, "kith remote survey", -1);
        ssh_send(&h->session, buf_bytes(&p->backup));
        if (ssh_finish(&h->session, &p->surveys, &errors) != 0)
            steps_fail(p, "%s: cannot restore:\n%s", h->name, buf_cstr(&errors));
        buf_deinit(&errors);
    }
    return !p->errors.len;
}

static bool send_backup(struct provision *p, struct provision_host *h, bool founder)
{
    struct buf messages = {0};

    steps_start(p, h, founder ? "kith remote restore" : "kith remote reclaim", -1);
    ssh_send(&h->session, buf_bytes(&p->backup));
    ssh_send(&h->session, buf_bytes(&p->surveys));
    bool ok = ssh_finish(&h->session, /* output= */ NULL, &messages) == 0;

    if (ok)
        steps_progress(p, "%s: %s", h->name, buf_cstr(&messages));
    else
        steps_fail(p, "%s: cannot restore:\n%s", h->name, buf_cstr(&messages));
    buf_deinit(&messages);
    return ok;
}

/* If a former host came back, commands would reach either cluster. */
static void clear_context(struct provision *p)
{
    p->context->hosts_n = p->context->first = 0;
    FOR_HOSTS (h, p)
        h->in_context = false;
}

/* `kith remote join` reads the settings, the token and, for a founder, the founder's token. NUL ends each. */
static bool join_selected(struct provision *p, bool founder)
{
    if (founder && p->backup.len && !survey_disks(p))
        return false;
    FOR_HOSTS (h, p) {
        if (h->is_selected && p->backup.len && !send_backup(p, h, founder))
            return false;
    }
    if (founder && p->backup.len)
        clear_context(p);
    FOR_HOSTS (h, p) {
        if (!h->is_selected)
            continue;
        steps_progress(p, "%s: %s the cluster at %s", h->name, founder ? "creating" : "joining",
                       h->address.advertise);
        steps_start(p, h, "kith remote join", -1);
        send_settings(p, h);
        send_token(p, h, /* founder= */ false);
        if (founder)
            send_token(p, h, /* founder= */ true);
        ssh_send_end(&h->session);
    }
    FOR_HOSTS (h, p) {
        if (h->is_selected && steps_finish(p, h, "it did not join", SEE_LOG) &&
            save_in_context(p, h)) {
            h->action = PROVISION_JOINED;
            h->state.is_configured = true;
        }
    }
    return !p->errors.len;
}

static bool join_new(struct provision *p)
{
    const struct provision_host *founder = address_plan_find_founder(p);
    bool has_member = false, has_running = false, has_new = false;

    FOR_HOSTS (h, p) {
        has_member |= steps_is_member(h);
        has_running |= h->state.self != NULL;
        has_new |= steps_is_new(h);
        h->is_selected = h == founder;
    }
    if (!has_new)
        return true;
    if (has_member && !has_running)
        return steps_fail(p, "no daemon of context %s is running. Name a member too, to start it",
                          p->context->name);
    if (!p->has_keys)
        p->cluster = p->hooks.create_keys(p->hooks.user);
    if (!p->cluster || (!has_member && !join_selected(p, /* founder= */ true)))
        return false;
    /* A restored cluster has the firewall of its backup. */
    if (!has_member && p->backup.len && !(steps_refresh(p) && remote_firewall_admit(p)))
        return false;
    FOR_HOSTS (h, p)
        h->is_selected = steps_is_new(h);
    return join_selected(p, /* founder= */ false) && steps_refresh(p);
}

static bool needs_new_tunnel(struct provision *p, const struct provision_host *from)
{
    FOR_HOSTS (to, p) {
        if (to != from && to->address.advertise && !address_plan_reaches(p, from, to) &&
            (from->action == PROVISION_JOINED || to->action == PROVISION_JOINED))
            return true;
    }
    return false;
}

static bool reaches_peers(struct provision *p, struct provision_host *h)
{
    struct buf errors = {0};

    steps_start_function(p, h, "reach_peers");
    bool ok = ssh_finish(&h->session, /* output= */ NULL, &errors) == 0;

    buf_deinit(&errors);
    return ok;
}

/* A host behind NAT looks alive between its false deaths, long before the others can connect to it. A timeout is only a
 * warning, because the cause may be another member that is down. */
static void wait_for_tunnels(struct provision *p)
{
    kith_time until_us = clock_now_us() + p->health_timeout_us;

    FOR_HOSTS (h, p) {
        bool reaches;

        if (!h->state.self || !needs_new_tunnel(p, h))
            continue;
        steps_progress(p, "%s: waiting for the tunnel", h->name);
        while (!(reaches = reaches_peers(p, h)) && clock_now_us() < until_us)
            poll(NULL, 0, POLL_MS);
        if (!reaches)
            steps_progress(p, "warning: %s does not reach all hosts yet: see `kith status`",
                           h->name);
    }
}

/* ---- the whole procedure ---- */

static bool make_scratch(struct provision *p)
{
    /* Not $TMPDIR: the path of a socket must be short, and ssh expands % in it. */
    p->scratch = mkdtemp(arena_printf(&p->mem, "/tmp/kith-setup-XXXXXX"));
    return p->scratch || steps_fail(p, "cannot create a directory in /tmp: %s", strerror(errno));
}

/* Upgrades normally come first, so that the network steps run the new version. But they need healthy members. */
static bool update_members_and_network(struct provision *p)
{
    FOR_HOSTS (h, p) {
        if (h->is_named && h->state.lost_address)
            return configure_network(p) && update_members(p);
    }
    return update_members(p) && configure_network(p);
}

bool provision_run(struct provision *p)
{
    p->refusals = (struct failed_checks){.accepted = failed_checks_label(p->force),
                                         .hint = " (--force skips this check)",
                                         .deferred = &p->errors};
    bool ok = add_context(p) && make_scratch(p) && remote_preflight(p) && install_new(p) &&
              update_members_and_network(p) && join_new(p);

    if (ok)
        wait_for_tunnels(p);
    FOR_HOSTS (h, p)
        ok = ok && (!h->is_named || wait_healthy(p, h, NULL));
    return ok;
}

void provision_deinit(struct provision *p)
{
    FOR_HOSTS (h, p)
        ssh_disconnect(&h->ssh);
    if (p->scratch) {
        unlink(arena_printf(&p->mem, "%s/kith.deb", p->scratch));
        rmdir(p->scratch);
    }
    if (p->backup.len)
        explicit_bzero(p->backup.data, p->backup.len);
    buf_deinit(&p->backup);
    buf_deinit(&p->surveys);
    buf_deinit(&p->errors);
    arena_deinit(&p->mem);
}
