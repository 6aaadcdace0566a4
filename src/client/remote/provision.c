#include "client/remote/provision.h"

#include "client/remote/bind_choice.h"
#include "client/remote/port_check.h"
#include "client/remote/remote_preflight.h"
#include "client/remote/remote_steps.h"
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

_Static_assert(CONTEXTS_HOSTS_MAX <= PORT_CHECK_HOSTS_MAX, "all hosts take part in the port check");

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

static bool is_new(const struct provision_host *h)
{
    return h->is_named && !steps_is_member(h);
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
        h->is_selected = is_new(h) && h->package;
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
static bool may_restart(struct provision *p, const struct provision_host *h)
{
    for (uint32_t i = 0; h->state.self && i < h->state.members_n; i++) {
        const struct host_member *m = &h->state.members[i];

        if (strcmp(m->state, "alive") != 0 && strcmp(m->state, "left") != 0)
            return steps_refuse(
                p,
                "%s is not upgraded while member %s is %s. Bring that back, or run `kith forget %s`",
                h->name, m->name, m->state, m->name);
    }
    return true;
}

static bool update_member(struct provision *p, struct provision_host *h)
{
    struct host_state before = h->state;

    FOR_HOSTS (o, p)
        o->is_selected = o == h;
    if (h->package && !(may_restart(p, h) && install_selected(p)))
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

/* ---- the network ---- */

static bool choose_addresses(struct provision *p)
{
    struct bind_host hosts[CONTEXTS_HOSTS_MAX];
    uint32_t n = 0;

    FOR_HOSTS (h, p) {
        h->is_selected = h->state.self || is_new(h);
        if (h->is_selected)
            hosts[n++] =
                (struct bind_host){h->state.addresses, h->state.addresses_n, h->system.ssh_address,
                                   h->state.self ? h->state.self->address : NULL};
    }
    bind_choice_assign(hosts, n, p->bind, &p->mem);
    n = 0;
    FOR_HOSTS (h, p) {
        h->address = h->is_selected ? hosts[n++].chosen : NULL;
        if (!h->is_selected || h->address)
            continue;
        buf_printf(&p->errors, "%s: %s. Pass one with --bind. It has:", h->name,
                   p->bind ? "no address matches --bind"
                           : "cannot tell which address the other hosts reach");
        for (uint32_t i = 0; i < h->state.addresses_n; i++)
            buf_printf(&p->errors, " %s", h->state.addresses[i]);
        buf_byte(&p->errors, '\n');
    }
    return !p->errors.len;
}

static bool check_ports(struct provision *p)
{
    struct port_check_host hosts[CONTEXTS_HOSTS_MAX];
    struct buf problems = {0};
    uint32_t n = 0;

    FOR_HOSTS (h, p) {
        if (!h->address || !h->state.addresses_n) { /* a release without `kith remote` lists none */
            steps_progress(
                p, "warning: the ports of %s are not checked: its Kith is stopped or too old",
                h->name);
            continue;
        }
        steps_start(p, h, PORT_CHECK_COMMAND, -1);
        hosts[n++] = (struct port_check_host){h->name, h->address,
                                              h->state.self ? h->state.self->port : 0, h->session};
    }
    port_check_run(hosts, n, &problems);
    bool ok = !problems.len ||
              steps_refuse(
                  p, "%sOpen these ports between the hosts, or choose other addresses with --bind",
                  buf_cstr(&problems));

    buf_deinit(&problems);
    return ok;
}

/* ---- joining ---- */

static void send_token(struct provision *p, const struct provision_host *h, bool founder)
{
    struct bytes seeds[SEEDS_MAX];
    struct buf text = {0};
    uint32_t n = 0;

    for (int members = 1; members >= 0 && !founder; members--) {
        FOR_HOSTS (o, p) {
            if (o != h && o->address && steps_is_member(o) == members && n < SEEDS_MAX)
                seeds[n++] = bytes_str(o->address);
        }
    }
    if (!n)
        seeds[n++] = bytes_str(h->address);
    p->hooks.issue_token(p->hooks.user, &text, seeds, n, founder);
    buf_byte(&text, '\0');
    ssh_send(&h->session, buf_bytes(&text));
    explicit_bzero(text.data, text.len);
    buf_deinit(&text);
}

static bool send_backup(struct provision *p, struct provision_host *h, bool founder)
{
    struct buf messages = {0};

    steps_start(p, h, founder ? "kith remote restore" : "kith remote reclaim", -1);
    ssh_send(&h->session, buf_bytes(&p->backup));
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

/* The input of `kith remote join` is the address, the token and, for a founder, the founder's token. NUL ends each. */
static bool join_selected(struct provision *p, bool founder)
{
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
                       h->address);
        steps_start(p, h, "kith remote join", -1);
        ssh_send(&h->session, bytes_of(h->address, strlen(h->address) + 1));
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
    bool has_member = false, has_running = false, has_new = false;

    FOR_HOSTS (h, p) {
        has_member |= steps_is_member(h);
        has_running |= h->state.self != NULL;
        has_new |= is_new(h);
        h->is_selected = h == p->hosts; /* named hosts come first */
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
    FOR_HOSTS (h, p)
        h->is_selected = is_new(h);
    return join_selected(p, /* founder= */ false) && steps_refresh(p);
}

/* ---- the whole procedure ---- */

static bool make_scratch(struct provision *p)
{
    /* Not $TMPDIR: the path of a socket must be short, and ssh expands % in it. */
    p->scratch = mkdtemp(arena_printf(&p->mem, "/tmp/kith-setup-XXXXXX"));
    return p->scratch || steps_fail(p, "cannot create a directory in /tmp: %s", strerror(errno));
}

bool provision_run(struct provision *p)
{
    bool ok = add_context(p) && make_scratch(p) && remote_preflight(p) && install_new(p) &&
              update_members(p) && choose_addresses(p) && check_ports(p) && join_new(p);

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
    buf_deinit(&p->errors);
    arena_deinit(&p->mem);
}
