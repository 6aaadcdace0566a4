#include "cmd/kith/hosts/setup.h"

#include "client/admin/credentials.h"
#include "client/admin/host_report.h"
#include "client/admin/host_setup.h"
#include "client/admin/state_download.h"
#include "client/admin/state_restore.h"
#include "client/docker/docker_session.h"
#include "client/libkith/address.h"
#include "client/remote/bind_choice.h"
#include "client/remote/port_check.h"
#include "client/remote/provision.h"
#include "client/remote/ssh_tunnel.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "formats/view/term_escape.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define HEALTH_TIMEOUT_MS 60000

static const char *const actions[] = {[PROVISION_UNCHANGED] = "unchanged",
                                      [PROVISION_JOINED] = "joined",
                                      [PROVISION_UPGRADED] = "upgraded",
                                      [PROVISION_STARTED] = "started",
                                      [PROVISION_RECONFIGURED] = "reconfigured"};

struct setup {
    struct kith *k;
    struct cluster_keys keys;
    struct provision provision;
};

static void print_progress(const char *line)
{
    kith_progress("%s", line);
}

static const char *cluster_id(struct setup *s)
{
    return arena_printf(&s->k->mem, "%s", ulid_text(&s->keys.cluster).s);
}

static const char *create_keys(void *user)
{
    struct setup *s = user;

    if (credentials_create_cluster(&s->keys, &s->k->conn, (struct key_options){0}))
        return NULL;
    kith_progress("back up %s: it has the cluster's keys", s->k->context.directory);
    return cluster_id(s);
}

static void issue_host_token(void *user, struct buf *out, const struct bytes *seeds,
                             uint32_t seeds_n, bool founder)
{
    const struct setup *s = user;
    struct buf encoded = {0};

    credentials_issue_host_token(&encoded, &s->keys, seeds, seeds_n, founder, s->provision.force);
    token_to_text(out, buf_bytes(&encoded));
    keys_wipe(encoded.data, encoded.len);
    buf_deinit(&encoded);
}

static int load_context(struct setup *s)
{
    struct kith *k = s->k;
    const char *name = cli_named_context(k), *base = operator_dir_base(&k->conn, &k->mem);

    if (!name && base)
        name = contexts_current(base, &k->mem);
    if (!name || strcmp(name, CONTEXTS_LOCAL) == 0)
        name = "default";
    if (operator_dir_load_context(&k->conn, name, &k->context, /* may_be_new= */ true))
        return KITH_FAILED;
    if (!operator_dir_has_cluster(&k->conn, k->context.directory))
        return k->context.hosts_n || cli_named_context(k) ||
                       !operator_dir_has_cluster(&k->conn, base)
                   ? KITH_DONE
                   : kith_failed(
                         "%s has the keys of a cluster that is in no context. To add hosts to it, run `kith context create default ssh://MEMBER` and copy " OPERATOR_DIR_CLUSTER_FILE
                         " to %s. To create another cluster, pass --context NAME",
                         base, k->context.directory);
    if (operator_dir_read_cluster(&k->conn, &s->keys))
        return KITH_FAILED;
    if (s->keys.unconfirmed)
        return kith_failed(
            "a rotation of the cluster's keys is unfinished: run `kith cluster rotate` first");
    s->provision.has_keys = true;
    s->provision.cluster = cluster_id(s);
    return KITH_DONE;
}

static int print_result(struct kith *k, const struct provision *p, kith_time took_us)
{
    double seconds = (double)took_us / KITH_SEC, apt_seconds = (double)p->apt_us / KITH_SEC;
    json_t *hosts = json_array();

    for (const struct provision_host *h = p->hosts; h < p->hosts + p->hosts_n; h++) {
        const struct host_member *m = h->state.self;

        if (!h->is_named || !m)
            continue;
        json_array_append_new(hosts, json_pack("{s:s, s:s, s:s, s:s, s:s}", "ssh", h->ssh.address,
                                               "name", m->name, "address", m->address, "version",
                                               m->version, "action", actions[h->action]));
        term_escape_lines(
            &k->out, bytes_str(arena_printf(&k->mem, "%s: %s; member %s at %s, Kith %s\n", h->name,
                                            actions[h->action], m->name, m->address, m->version)));
    }
    buf_printf(&k->out, "Context %s is ready after %.1f s, of which apt took %.1f s.\n",
               k->context.name, seconds, apt_seconds);
    if (p->backup.len)
        buf_str(
            &k->out,
            "Next, run `kith restore -p STACK --lost` for each stack whose data were on none of these disks.\n"
            "Then run `kith deploy -p STACK` in each project, because the backup has no shipped files or built images.\n"
            "Finally, `kith cluster rebalance` spreads the replicas, which have started on the first host.\n");
    if (object_is_requested(k)) {
        buf_reset(&k->out);
        object_show(k, json_pack("{s:s, s:s?, s:O, s:f, s:f}", "context", k->context.name,
                                 "cluster", p->cluster, "hosts", hosts, "seconds", seconds,
                                 "apt_seconds", apt_seconds));
    }
    json_decref(hosts);
    return kith_print(k);
}

static int run_provisioning(struct setup *s)
{
    struct kith *k = s->k;
    struct provision *p = &s->provision;
    kith_time start_us = clock_now_us();
    bool is_new = !k->context.hosts_n;
    bool ok = debs_find(&p->packages, k->args.list[FLAG_PACKAGE], k->args.list_n[FLAG_PACKAGE],
                        &p->mem, &p->errors);

    for (int i = 0; ok && i < k->args.words_n; i++)
        ok = provision_add(p, kith_word(k, i));
    for (uint32_t i = 0; ok && i < k->args.list_n[FLAG_ADVERTISE]; i++)
        ok = provision_set_advertise(p, k->args.list[FLAG_ADVERTISE][i]);
    ok = ok && provision_run(p);
    /* Select the new context even after a failure, so that the next command finds the hosts that have joined. */
    if (is_new && k->context.hosts_n && operator_dir_use_context(&k->conn, k->context.name))
        return KITH_FAILED;
    if (ok)
        return print_result(k, p, clock_now_us() - start_us);
    return p->errors.len ? kith_failed("%.*s", (int)p->errors.len - 1, buf_cstr(&p->errors))
                         : KITH_FAILED;
}

static int read_backup(struct setup *s, const char *path)
{
    if (!s->provision.has_keys)
        return kith_failed("--restore needs the cluster's keys: copy " OPERATOR_DIR_CLUSTER_FILE
                           " to %s",
                           s->k->context.directory);
    return state_restore_read(&s->provision.backup, path, &s->keys);
}

static int setup_hosts(struct kith *k)
{
    struct setup s = {.k = k};

    s.provision =
        (struct provision){.context = &k->context,
                           .bind = k->args.text[FLAG_BIND],
                           .proxy = k->args.text[FLAG_PROXY],
                           .no_proxy = k->args.text[FLAG_NO_PROXY],
                           .open_firewall = args_has(&k->args, FLAG_OPEN_FIREWALL),
                           .force = args_has(&k->args, FLAG_FORCE),
                           .health_timeout_us = cli_timeout_ms(k, HEALTH_TIMEOUT_MS) * KITH_MS,
                           .hooks = {print_progress, create_keys, issue_host_token, &s}};
    if (args_has(&k->args, FLAG_NAME) || args_has(&k->args, FLAG_ADDR))
        return kith_usage(
            k,
            "--name and -a do not apply to USER@HOST: members are named by their hostnames, and --context names the cluster");
    if (s.provision.bind && !bind_choice_ranges_ok(s.provision.bind))
        return kith_usage(
            k, "--bind takes addresses or CIDR ranges, separated by commas, such as 10.0.0.0/24");
    int status = load_context(&s);

    if (status == KITH_DONE && k->args.text[FLAG_RESTORE])
        status = read_backup(&s, k->args.text[FLAG_RESTORE]);
    if (status == KITH_DONE)
        status = run_provisioning(&s);
    provision_deinit(&s.provision);
    keys_wipe(&s.keys, sizeof(s.keys));
    return status;
}

/* Distinguishes USER@HOST from a token or its file. A token has no @, and a path with an @ must also have a slash. */
static bool has_host_arguments(const struct kith *k)
{
    const char *word = kith_word(k, 0);

    return k->args.words_n > 1 ||
           (word && (ssh_is_address(word) || (strchr(word, '@') && !strchr(word, '/'))));
}

int kith_setup(struct kith *k)
{
    const char *word = kith_word(k, 0);
    struct host_setup s = {
        .conn = &k->conn,
        .settings = {.proxy = k->args.text[FLAG_PROXY], .no_proxy = k->args.text[FLAG_NO_PROXY]},
        .open_firewall = args_has(&k->args, FLAG_OPEN_FIREWALL),
        .name = k->args.text[FLAG_NAME],
        .backup = k->args.text[FLAG_RESTORE],
        .out = &k->out};

    if (args_has(&k->args, FLAG_RESTORE) && !s.backup)
        return kith_usage(k, "write --restore FILE after `setup`");
    if (!has_host_arguments(k)) {
        s.settings.bind = k->args.text[FLAG_BIND];
        s.settings.advertise = k->args.list[FLAG_ADVERTISE][0];
    }
    const char *problem = host_settings_check(&s.settings);

    if (problem)
        return kith_usage(k, "%s", problem);
    if (has_host_arguments(k))
        return setup_hosts(k);
    if (k->args.list_n[FLAG_ADVERTISE] > 1)
        return kith_usage(k, "without USER@HOST, --advertise takes one address");
    if (args_has(&k->args, FLAG_PACKAGE) || args_has(&k->args, FLAG_FORCE) ||
        args_has(&k->args, FLAG_CONTEXT))
        return kith_usage(k, "--package, --force and --context need USER@HOST");
    if (geteuid() != 0)
        return kith_failed(
            "this command writes to /etc and starts the daemon: run it as root, or with sudo");
    if (s.backup && host_setup_is_done())
        return kith_failed(
            "this host is set up. To replace its state, stop its daemon and remove " HOST_CONFIG_FILE
            " first");
    if (word && host_setup_is_done())
        return kith_failed(
            "%s already exists: this host is set up. To join another cluster, stop its daemon "
            "and remove that file and its data directory first",
            HOST_CONFIG_FILE);
    int status = word ? host_setup_join(&s, word) : host_setup_create(&s);

    return status == KITH_DONE ? kith_print(k) : status;
}

int kith_cluster_restore(struct kith *k)
{
    k->args.given[FLAG_RESTORE] = true;
    k->args.text[FLAG_RESTORE] = kith_word(k, 0);
    args_drop_words(&k->args, 1);
    return kith_setup(k);
}

/* ---- `kith remote`, on a host ---- */

static const char *find_socket(const struct kith *k)
{
    const char *addresses[CONTEXTS_HOSTS_MAX];

    connection_addresses(&k->conn, addresses);
    return address_ipc_path(addresses[0]) ? address_ipc_path(addresses[0]) : addresses[0];
}

static int repeat_with_sudo(const char *step, const char *path)
{
    execlp("sudo", "sudo", "-n", "kith", "remote", step, "-a", path, (char *)NULL);
    return kith_failed("%s belongs to another user, and sudo is not installed", path);
}

static int run_dial_step(struct kith *k)
{
    const char *path = find_socket(k);
    int error = ssh_tunnel_serve(path);

    if (error == EACCES && geteuid() != 0)
        return repeat_with_sudo("dial", path);
    return error ? kith_failed("kithd is not running (%s: %s)", path, strerror(error)) : KITH_DONE;
}

/* Only the daemon's user can read a backup. */
static int run_backup_step(struct kith *k)
{
    const char *path = find_socket(k);
    struct stat st;

    if (geteuid() != 0 && (stat(path, &st) != 0 || st.st_uid != geteuid()))
        return repeat_with_sudo("backup", path);
    return state_download_serve();
}

static int reconfigure_host(struct kith *k, const struct host_setup *setup)
{
    bool changed;
    int status = host_setup_reconfigure(setup, &changed);

    buf_str(&k->out, changed ? "\nchanged=yes\n" : "");
    return status == KITH_DONE ? kith_print(k) : status;
}

/* Reads up to three NUL-separated fields from stdin. They are described in client/remote/provision.c. */
static int run_settings_step(struct kith *k, bool joins)
{
    struct buf input = {0};
    const char *fields[3] = {0};
    size_t n = 0;

    buf_reserve(&input, 2 * KEYFILE_MAX_BYTES + 1);
    input.len = fread(input.data, 1, 2 * KEYFILE_MAX_BYTES, stdin);
    const char *text = buf_cstr(&input);

    for (size_t at = 0; at < input.len && n < 3; at += strlen(text + at) + 1)
        fields[n++] = text + at;
    struct host_setup setup = {.conn = &k->conn, .out = &k->out};
    bool valid = feof(stdin) && n > 0 && host_settings_parse(&setup.settings, fields[0], &k->mem) &&
                 (!joins || (n > 1 && setup.settings.bind));
    int status =
        !valid  ? kith_failed("the request is not valid: `kith setup USER@HOST` runs this command")
        : joins ? host_setup_join_remotely(&setup, fields[1], fields[2])
                : reconfigure_host(k, &setup);

    keys_wipe(input.data, input.len);
    buf_deinit(&input);
    return status;
}

static int run_ports_step(void)
{
    struct buf why = {0};
    int status = port_check_serve(&why) ? KITH_DONE : kith_failed("%s", buf_cstr(&why));

    buf_deinit(&why);
    return status;
}

static int run_inspect_step(struct kith *k, bool open_firewall)
{
    buf_byte(&k->out, '\n'); /* ends the output of a login script */
    int status = host_report_inspection(&k->out, open_firewall, &k->mem);

    return status == KITH_DONE ? kith_print(k) : status;
}

int kith_remote(struct kith *k)
{
    const char *step = kith_word(k, 0);

    if (strcmp(step, "dial") == 0)
        return run_dial_step(k);
    if (strcmp(step, "backup") == 0)
        return run_backup_step(k);
    if (strcmp(step, "docker") == 0)
        return docker_session_serve(&k->conn, &k->mem);
    if (strcmp(step, "join") == 0 || strcmp(step, "configure") == 0)
        return run_settings_step(k, /* joins= */ strcmp(step, "join") == 0);
    if (strcmp(step, "inspect") == 0 || strcmp(step, "open") == 0)
        return run_inspect_step(k, /* open_firewall= */ strcmp(step, "open") == 0);
    if (strcmp(step, "survey") == 0)
        return host_setup_survey_remotely(&k->out) ? KITH_FAILED : kith_print(k);
    if (strcmp(step, "restore") == 0 || strcmp(step, "reclaim") == 0)
        return host_setup_restore_remotely(/* founder= */ strcmp(step, "restore") == 0);
    if (strcmp(step, "ports") == 0)
        return run_ports_step();
    if (strcmp(step, "addresses") != 0)
        return kith_usage(k, "there is no step '%s'", step);
    host_report_addresses(&k->out, &k->mem);
    return kith_print(k);
}
