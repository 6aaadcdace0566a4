#include "client/remote/remote_preflight.h"

#include "client/remote/remote_steps.h"

#include <stdlib.h>
#include <string.h>

#define CLOCK_LIMIT_US     (3 * KITH_SEC)
#define OWN_CLOCK_LIMIT_US (3600 * KITH_SEC) /* the local clock only timestamps tokens */

static bool str_equal(const char *a, const char *b)
{
    return strcmp(a, b) == 0;
}

static bool check_root_access(struct provision *p, const struct provision_host *h)
{
    const char *access = h->system.access;

    return str_equal(access, "root") || str_equal(access, "sudo") ||
           steps_fail(
               p,
               "%s: %s. Log in as root, or allow the user in /etc/sudoers.d: USER ALL=(ALL) NOPASSWD: ALL",
               h->name,
               str_equal(access, "none") ? "the user is not root, and sudo is not installed"
                                         : "the user may not run sudo without a password");
}

static bool check_supported(struct provision *p, const struct provision_host *h)
{
    const struct host_system *s = &h->system;

    /* apt decides later whether the package fits, before it installs anything. */
    if (!*s->architecture || !s->has_apt)
        return steps_fail(
            p,
            "%s runs %s %s, which has no apt. Use Debian or Ubuntu, or run Kith's container image",
            h->name, s->os, s->os_version);
    return s->has_systemd ||
           steps_fail(
               p,
               "%s does not run systemd. Install the package there, and run `kith setup` on the host itself",
               h->name);
}

/* The same machine may be written in two ways. Virtual machines behind NAT can differ only in their boot IDs. */
static struct provision_host *find_duplicate_host(struct provision *p,
                                                  const struct provision_host *h)
{
    for (struct provision_host *o = p->hosts; o < h; o++) {
        if (str_equal(o->system.hostname, h->system.hostname) &&
            str_equal(o->system.boot_id, h->system.boot_id) &&
            str_equal(o->system.ssh_address, h->system.ssh_address))
            return o;
    }
    return NULL;
}

/* Returns whether the host takes part. */
static bool connect_host(struct provision *p, struct provision_host *h)
{
    struct buf why = {0};
    bool reached = steps_survey(p, h, &why);

    if (!reached && h->is_named)
        steps_fail(p, "%s: cannot log in: %s\nMake plain ssh to this host work first.", h->name,
                   buf_cstr(&why));
    else if (!reached)
        steps_progress(p, "warning: %s of context %s is not checked: %s", h->name, p->context->name,
                       buf_cstr(&why));
    buf_deinit(&why);
    struct provision_host *same = reached ? find_duplicate_host(p, h) : NULL;

    if (same)
        same->in_context |= h->in_context;
    if (same && h->is_named)
        steps_progress(p, "warning: %s is skipped: it is the same host as %s", h->name, same->name);
    return reached && !same && (!h->is_named || check_supported(p, h)) && check_root_access(p, h);
}

/* One at a time, because ssh may prompt. */
static bool connect_all(struct provision *p)
{
    uint32_t count = p->hosts_n;

    p->hosts_n = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct provision_host *h = &p->hosts[p->hosts_n];

        *h = p->hosts[i];
        h->ssh.control_path = arena_printf(&p->mem, "%s/%u", p->scratch, i);
        if (connect_host(p, h))
            p->hosts_n++;
        else
            ssh_disconnect(&h->ssh);
    }
    return !p->errors.len;
}

static void check_clocks(struct provision *p)
{
    const struct provision_host *fastest = p->hosts, *slowest = p->hosts;

    FOR_HOSTS (h, p) {
        if (h->clock_ahead_us - h->clock_error_us >
            fastest->clock_ahead_us - fastest->clock_error_us)
            fastest = h;
        if (h->clock_ahead_us + h->clock_error_us <
            slowest->clock_ahead_us + slowest->clock_error_us)
            slowest = h;
    }
    int64_t skew_us = fastest->clock_ahead_us - slowest->clock_ahead_us;
    const struct provision_host *wrong =
        llabs(fastest->clock_ahead_us) > llabs(slowest->clock_ahead_us) ? fastest : slowest;

    if (skew_us - fastest->clock_error_us - slowest->clock_error_us > CLOCK_LIMIT_US)
        failed_checks_add(
            &p->refusals,
            "the clock of %s is %.0f s ahead of the clock of %s. Synchronize %s: apt install systemd-timesyncd",
            fastest->name, (double)skew_us / KITH_SEC, slowest->name, wrong->name);
    else if (llabs(wrong->clock_ahead_us) - wrong->clock_error_us > OWN_CLOCK_LIMIT_US)
        failed_checks_add(
            &p->refusals,
            "the clocks of this machine and of %s differ by %.0f s. Correct the wrong one",
            wrong->name, (double)llabs(wrong->clock_ahead_us) / KITH_SEC);
}

static void check_membership(struct provision *p, const struct provision_host *h)
{
    const struct host_state *s = &h->state;

    if (!steps_is_member(h) && s->has_identity && !p->backup.len)
        steps_fail(
            p,
            "%s has the data of an earlier member in /var/lib/kith. Start its daemon, or move that directory away",
            h->name);
    else if (steps_is_member(h) && !*s->cluster && h->is_named && !h->in_context)
        steps_fail(
            p,
            "%s is set up for an unknown cluster, and its daemon does not respond. Start kithd there, or run: apt purge kith",
            h->name);
    else if (steps_is_member(h) && *s->cluster &&
             !(p->cluster && str_equal(s->cluster, p->cluster)))
        steps_fail(
            p,
            "%s belongs to another cluster, %s, than context %s. To use that cluster: kith context create NAME %s. "
            "To move the host, drain it and run there: apt purge kith",
            h->name, s->cluster, p->context->name, h->ssh.address);
}

/* A clone looks like a member whose address has changed. Repairing it would start a second daemon with its keys. */
static void check_clone(struct provision *p, const struct provision_host *h)
{
    FOR_HOSTS (o, p) {
        if (h->is_named && h->state.lost_address && !o->state.lost_address &&
            str_equal(o->state.advertise, h->state.advertise))
            failed_checks_add(
                &p->refusals,
                "%s looks like a clone of %s, whose address it is set up for. To add it as a new host, run there first: `apt purge kith`",
                h->name, o->name);
    }
}

/* Members are accepted only if the command continues a restore. The hosts of a rehearsal must not join the original. */
static void check_restore(struct provision *p)
{
    bool continues = false;

    FOR_HOSTS (h, p)
        continues |= h->is_named && steps_is_member(h) && h->state.was_restored;
    if (continues) {
        steps_progress(p, "the cluster state is already restored, and stays as it is");
        return;
    }
    FOR_HOSTS (h, p) {
        if (steps_is_member(h))
            steps_fail(
                p,
                "%s is still set up. To replace its state, stop kithd and remove /etc/kith/kithd.yaml there. "
                "To continue a restore, name its first host too. For a rehearsal, copy cluster.keys to another context",
                h->name);
    }
}

static void check_cluster(struct provision *p)
{
    bool has_member = false, has_new = false;

    FOR_HOSTS (h, p) {
        if (!p->cluster && h->in_context && steps_is_member(h) && *h->state.cluster)
            p->cluster = h->state.cluster;
    }
    FOR_HOSTS (h, p) {
        check_membership(p, h);
        check_clone(p, h);
        has_member |= steps_is_member(h);
        has_new |= steps_is_new(h);
        for (const struct provision_host *o = p->hosts; o < h; o++) {
            if (str_equal(o->system.hostname, h->system.hostname) &&
                !(steps_is_member(o) && steps_is_member(h)))
                steps_fail(
                    p, "%s and %s both have the hostname %s. Change one: hostnamectl hostname NAME",
                    o->name, h->name, h->system.hostname);
        }
    }
    if (p->backup.len)
        check_restore(p);
    if (p->errors.len || !has_new)
        return;
    if (!has_member && p->context->hosts_n && !p->backup.len)
        steps_fail(
            p,
            "no member of context %s is reachable by ssh. Name one too, or create another cluster with --context NAME",
            p->context->name);
    else if (has_member && !p->has_keys)
        steps_fail(
            p,
            "a new host needs the cluster's keys. Copy cluster.keys from the machine that created the cluster to %s. If it is lost, run `kith cluster recover`",
            p->context->directory);
}

static const char *newest_version(struct provision *p, const struct provision_host *h)
{
    const char *newest = h->state.version;

    FOR_HOSTS (o, p) {
        for (uint32_t i = 0; !steps_is_member(h) && i < o->state.members_n; i++) {
            if (strverscmp(o->state.members[i].version, newest) > 0)
                newest = o->state.members[i].version;
        }
    }
    return newest;
}

static void choose_package(struct provision *p, struct provision_host *h)
{
    const char *architecture = h->system.architecture, *newest = newest_version(p, h);
    struct deb *d = debs_pick_newest(&p->packages, architecture);
    const char *version = d ? d->version : h->state.version;

    if (!d && !*h->state.build) {
        steps_fail(
            p,
            "%s needs a package for %s, and none was found. Build it with `scripts/package --arch %s`, and pass it with --package",
            h->name, architecture, architecture);
        return;
    }
    if (!d)
        steps_progress(p, "%s keeps Kith %s: there is no package for %s here", h->name, version,
                       architecture);
    if (strverscmp(version, newest) < 0)
        failed_checks_add(
            &p->refusals,
            "%s would get Kith %s, but %s is already in use. Pass a newer package with --package",
            h->name, version, newest);
    if (d && !(str_equal(d->build, h->state.build) && str_equal(d->version, h->state.version)))
        h->package = d;
}

bool remote_preflight(struct provision *p)
{
    if (!connect_all(p) || !steps_refresh(p))
        return false;
    check_clocks(p);
    check_cluster(p);
    FOR_HOSTS (h, p) {
        if (h->is_named)
            choose_package(p, h);
    }
    FOR_HOSTS (h, p) {
        if (!p->errors.len && h->package)
            debs_ensure_file(h->package, p->scratch, &p->mem, &p->errors);
    }
    return !p->errors.len;
}
