#include "client/admin/host_setup.h"

#include "client/admin/credentials.h"
#include "client/admin/host_report.h"
#include "client/admin/state_restore.h"
#include "lib/base/ipaddr.h"
#include "lib/os/file.h"
#include "lib/os/own_addr.h"
#include "lib/os/spawn.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define DATA_DIR "/var/lib/kith"
#define LOG_FILE "/var/log/kithd.log"
#define SYSTEMD  "/run/systemd/system" /* sd_booted(3) */
/* The package creates this user, so that services do not share `nobody` with other programs. */
#define SERVICE_USER "kith"

#define TOKEN_BEGIN      "-----BEGIN KITH TOKEN-----\n"
#define TOKEN_END        "\n-----END KITH TOKEN-----\n"
#define READY_TIMEOUT_US (15 * KITH_SEC) /* for the daemon to respond */

/* ---- the token on a command line: one word ---- */

void host_setup_print_token(struct buf *out, struct bytes encoded)
{
    struct buf text = {0};

    token_to_text(&text, encoded);
    const char *body = buf_cstr(&text) + strlen(TOKEN_BEGIN), *end = strstr(body, TOKEN_END);

    for (; body < end; body++) {
        if (!isspace((unsigned char)*body))
            buf_byte(out, (uint8_t)*body);
    }
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
}

bool host_setup_read_token(struct buf *ret, const char *word)
{
    struct buf text = {0};
    int r = strlen(word) < 100 ? file_read(&text, word, KEYFILE_MAX_BYTES) : FILE_ABSENT;

    if (r == FILE_ABSENT)
        buf_printf(&text, TOKEN_BEGIN "%s" TOKEN_END, word);
    int problem = token_from_text(ret, buf_bytes(&text));

    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    return !problem;
}

/* ---- files ---- */

static int write_token(const struct host_setup *s, struct bytes encoded)
{
    struct buf text = {0};
    struct token token;
    struct grant grant;
    int problem = token_open(&token, &grant, encoded, clock_wall_us() / KITH_MS, s->conn->mem);

    if (problem)
        return kith_failed("%s", token_problem_text(problem));
    /* remote/steps.sh reads this line while the daemon is stopped. */
    buf_printf(&text, "The join token of cluster %s. It is a secret.\n",
               ulid_text(&grant.cluster).s);
    token_to_text(&text, encoded);
    int r = file_make_directory("/etc/kith", 0755);

    if (r == 0)
        r = file_write(HOST_CONFIG_TOKEN, buf_bytes(&text), 0600);
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    return r ? kith_failed("cannot write %s: %s", HOST_CONFIG_TOKEN, strerror(-r)) : KITH_DONE;
}

/* The URL of a proxy may contain a password. */
static mode_t config_mode(const struct host_settings *settings, mode_t usual)
{
    return settings->proxy && strchr(settings->proxy, '@') ? 0600 : usual;
}

static int write_config(const struct host_setup *s, const char *addr)
{
    struct host_settings settings = s->settings;
    struct buf text = {0};

    settings.bind = addr;
    host_config_print(&text, &settings, s->name, getpwnam(SERVICE_USER) ? SERVICE_USER : NULL);
    int r = file_create(HOST_CONFIG_FILE, buf_bytes(&text), config_mode(&settings, 0644));

    buf_deinit(&text);
    return r ? kith_failed("cannot write %s: %s", HOST_CONFIG_FILE, strerror(-r)) : KITH_DONE;
}

/* ---- the daemon ---- */

static int run_program(const char *const *argv)
{
    int status = spawn_run(&(struct spawn_plan){.argv = argv}).status;

    return WIFEXITED(status) ? WEXITSTATUS(status) : SPAWN_EXEC_FAILED;
}

/* Searches this program's directory, then ../sbin, and falls back to $PATH. */
static const char *find_kithd(struct arena *mem)
{
    char self[4096];
    ssize_t len = readlink("/proc/self/exe", self, sizeof(self) - 1);

    self[len > 0 ? len : 0] = '\0';
    char *slash = strrchr(self, '/');

    if (slash)
        *slash = '\0';
    char *paths[] = {arena_printf(mem, "%s/kithd", self),
                     arena_printf(mem, "%s/../sbin/kithd", self)};

    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        if (access(paths[i], X_OK) == 0)
            return paths[i];
    }
    return "kithd";
}

/* Forks twice, so that the daemon is not a child of this process. */
static void start_detached(const char *program)
{
    pid_t pid = spawn_fork(/* death_signal= */ 0);

    if (pid == 0 && setsid() >= 0) {
        int file = open(LOG_FILE, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640),
            log = file >= 0 ? file : SPAWN_INHERIT;
        struct spawn_plan plan = {
            .argv = (const char *const[]){"kithd", "--config", HOST_CONFIG_FILE, NULL},
            .program = program,
            .fds = {SPAWN_NULL, log, log},
            .fds_n = 3,
            .reset_signals = SPAWN_SIGNAL(SIGPIPE)};
        pid_t kithd;

        (void)spawn_start(&kithd, &plan);
        if (file >= 0)
            close(file);
    }
    if (pid == 0)
        _exit(0);
    if (pid > 0)
        (void)spawn_wait(pid);
}

/* Waits until `members` hosts are alive, for at most READY_TIMEOUT_US. Returns the daemon's latest response, or
 * NULL. */
static const struct info *wait_for_daemon(const struct host_setup *s, uint32_t members)
{
    const struct get_info request = {0};
    kith_time until_us = clock_now_us() + READY_TIMEOUT_US;
    const struct info *info = NULL;

    do {
        struct conn_result res = connection_try(s->conn, WIRE_GET_INFO, &request, 1000);

        if (res.result == KITH_CLIENT_OK && res.kind == WIRE_INFO)
            info = res.response;
        if (info && !ulid_is_zero(&info->cluster) && info->members_alive >= members)
            break;
        connection_close(s->conn);
        connection_pause();
    } while (clock_now_us() < until_us);
    return info;
}

static int start_daemon(const struct host_setup *s, bool joins)
{
    bool systemd = access(SYSTEMD, F_OK) == 0;

    if (!systemd)
        start_detached(find_kithd(s->conn->mem));
    else if (run_program((const char *const[]){"systemctl", "enable", "--now", "kithd", NULL}) != 0)
        return kith_failed("systemd did not start the daemon: see `systemctl status kithd`");
    uint32_t members = joins ? 2 : 1;
    const struct info *info = wait_for_daemon(s, members);
    const char *log = systemd ? "`journalctl -u kithd`" : LOG_FILE;

    if (!info)
        return kith_failed("the daemon does not respond: see %s", log);
    if (info->members_alive < members && joins)
        return kith_failed("the daemon is running, but no other host responds: see %s", log);
    if (info->members_alive < members)
        return kith_failed(
            "the daemon is running, but has not joined a cluster: see %s.\n"
            "If this host has lost its data, give it a token that names a running host, and "
            "restart kithd:\n"
            "  kith cluster join-token --seed ADDR --out " HOST_CONFIG_TOKEN
            " --force\nIf no other host is left, stop kithd, remove " HOST_CONFIG_FILE
            " and run `kith setup`",
            log);
    buf_printf(s->out, BYTES_FMT " is a member of cluster %s, with %u alive\n",
               BYTES_ARG(info->name), ulid_text(&info->cluster).s, info->members_alive);
    return KITH_DONE;
}

/* ---- creating and joining a cluster ---- */

static void wipe_secret(struct buf *secret)
{
    if (secret->len)
        keys_wipe(secret->data, secret->len);
    buf_deinit(secret);
}

static int restore_backup(const struct host_setup *s, const struct cluster_keys *keys, bool founder)
{
    struct buf bundle = {0};
    int status = state_restore_read(&bundle, s->backup, keys);

    if (status == KITH_DONE)
        status = state_restore_install(DATA_DIR, buf_bytes(&bundle), founder);
    wipe_secret(&bundle);
    return status;
}

static int receive_bundle(struct buf *ret)
{
    if (host_setup_is_done())
        return kith_failed(HOST_CONFIG_FILE " exists: this host is already set up");
    return file_read_all(STDIN_FILENO, ret, INT32_MAX) ? kith_failed("cannot read the backup")
                                                       : KITH_DONE;
}

int host_setup_survey_remotely(struct buf *out)
{
    struct buf bundle = {0};
    int status = receive_bundle(&bundle);

    if (status == KITH_DONE)
        status = state_restore_survey(out, DATA_DIR, buf_bytes(&bundle));
    wipe_secret(&bundle);
    return status;
}

int host_setup_restore_remotely(bool founder)
{
    struct buf bundle = {0};
    int status = receive_bundle(&bundle);

    if (status == KITH_DONE)
        status = state_restore_install(DATA_DIR, buf_bytes(&bundle), founder);
    wipe_secret(&bundle);
    return status;
}

static const char *advertised_address(const struct host_setup *s, const char *bind)
{
    return s->settings.advertise ? s->settings.advertise : bind;
}

static struct bytes own_seed(const struct host_setup *s, const char *bind)
{
    return bytes_str(host_settings_format_seed(advertised_address(s, bind), s->conn->mem));
}

static void print_invitation(const struct host_setup *s, const struct cluster_keys *keys,
                             const char *addr)
{
    struct bytes seed = own_seed(s, addr);
    struct buf encoded = {0};

    credentials_issue_host_token(&encoded, keys, &seed, 1, /* founder= */ false,
                                 /* allows_older= */ false);
    buf_str(s->out,
            "\n"
            "Run this as root on each additional host within a day (the token is a secret):\n\n"
            "  kith setup ");
    if (s->backup)
        buf_printf(s->out, "--restore %s ", s->backup);
    host_setup_print_token(s->out, buf_bytes(&encoded));
    buf_str(s->out, "\n\n");
    wipe_secret(&encoded);
}

static int write_own_token(const struct host_setup *s, const struct cluster_keys *keys,
                           const char *addr, bool founder)
{
    struct bytes seed = own_seed(s, addr);
    struct buf encoded = {0};

    credentials_issue_host_token(&encoded, keys, &seed, 1, founder, /* allows_older= */ false);
    int status = write_token(s, buf_bytes(&encoded));

    wipe_secret(&encoded);
    return status;
}

/* The founder's token is replaced after the first start. With it, a host that lost its data would create a second
 * cluster with the same id. */
static int bootstrap_cluster(const struct host_setup *s, const struct cluster_keys *keys,
                             const char *addr)
{
    int status = write_own_token(s, keys, addr, /* founder= */ true);

    if (status == KITH_DONE)
        status = write_config(s, addr);
    if (status == KITH_DONE)
        status = start_daemon(s, /* joins= */ false);
    return status == KITH_DONE ? write_own_token(s, keys, addr, /* founder= */ false) : status;
}

/* Returns NULL after reporting an error. */
static const char *choose_address(const struct host_setup *s)
{
    char *all;

    if (s->settings.bind)
        return s->settings.bind;
    const char *addr = own_addr_find_single(s->conn->mem, &all);

    if (!addr)
        kith_failed(
            *all ? "this host has several addresses: use --bind to choose the one that other "
                   "hosts reach: %s"
                 : "this host has only a loopback address%s: other hosts could not reach it",
            all);
    return addr;
}

static int prepare_host(const struct host_setup *s, const char *addr)
{
    if (own_addr_is_missing(addr))
        return kith_failed(
            "this host does not have the address %s. Behind NAT, pass the outer address with --advertise",
            addr);
    if (ipaddr_scope(bytes_str(advertised_address(s, addr))) == IPADDR_PUBLIC)
        kith_progress("%s " HOST_SETTINGS_PUBLIC_NOTE, advertised_address(s, addr));
    return host_report_show_inspection(s->open_firewall, s->conn->mem);
}

bool host_setup_is_done(void)
{
    return access(HOST_CONFIG_FILE, F_OK) == 0;
}

static bool daemon_responds(const struct host_setup *s)
{
    const struct get_info request = {0};
    struct conn_result res = connection_try(s->conn, WIRE_GET_INFO, &request, 1000);

    connection_close(s->conn);
    return res.result == KITH_CLIENT_OK;
}

static int restart_daemon(const struct host_setup *s)
{
    if (access(SYSTEMD, F_OK) != 0)
        return kith_failed(
            HOST_CONFIG_FILE
            " is updated, but there is no systemd to restart kithd: stop it, and run `kith setup`");
    if (run_program((const char *const[]){"systemctl", "restart", "kithd", NULL}) != 0 ||
        !wait_for_daemon(s, /* members= */ 1))
        return kith_failed("the daemon did not restart: see `journalctl -u kithd`");
    return KITH_DONE;
}

int host_setup_reconfigure(const struct host_setup *s, bool *ret_changed)
{
    struct buf text = {0};
    struct stat st = {0};
    bool ok =
        stat(HOST_CONFIG_FILE, &st) == 0 && file_read(&text, HOST_CONFIG_FILE, INT32_MAX) == 0;
    struct bytes before = arena_bytes(s->conn->mem, buf_bytes(&text));

    ok = ok && host_config_update(&text, &s->settings);
    *ret_changed = ok && !bytes_equal(before, buf_bytes(&text));
    int r = *ret_changed ? file_write(HOST_CONFIG_FILE, buf_bytes(&text),
                                      config_mode(&s->settings, st.st_mode & 0777))
                         : 0;

    buf_deinit(&text);
    if (!ok)
        return kith_failed("cannot update " HOST_CONFIG_FILE
                           ": it must be valid, with each key at the start of a line");
    if (r)
        return kith_failed("cannot write %s: %s", HOST_CONFIG_FILE, strerror(-r));
    return *ret_changed ? restart_daemon(s) : KITH_DONE;
}

/* Completes the settings of a host that is set up. A VPN that is down must not make the host public. */
static int keep_or_replace_address(struct host_setup *s, const struct host_settings *now)
{
    struct host_settings *next = &s->settings;

    if (!next->advertise && strcmp(now->bind, now->advertise) != 0 &&
        (!next->bind || strcmp(next->bind, now->bind) == 0))
        next->advertise = now->advertise;
    if (next->bind)
        return KITH_DONE;
    next->bind = own_addr_is_lost(now->bind) ? choose_address(s) : now->bind;
    if (next->bind && ipaddr_scope(bytes_str(next->bind)) > ipaddr_scope(bytes_str(now->bind)))
        return kith_failed(
            "this host no longer has %s. To use %s, which more machines can reach, pass it with --bind",
            now->bind, next->bind);
    return next->bind ? KITH_DONE : KITH_FAILED;
}

/* Chooses s->settings.bind, and brings an existing configuration up to date. */
static int apply_settings(struct host_setup *s, bool *ret_changed)
{
    struct config config = host_config_load(s->conn->mem);
    struct host_settings now = host_config_get_address(&config, s->conn->mem);

    if (now.bind && keep_or_replace_address(s, &now) != KITH_DONE)
        return KITH_FAILED;
    struct host_setup update = *s;

    s->settings.bind = choose_address(s);
    int status = s->settings.bind ? prepare_host(s, s->settings.bind) : KITH_FAILED;

    if (status != KITH_DONE || !host_setup_is_done())
        return status;
    if (!now.bind && (update.settings.bind || update.settings.advertise)) {
        kith_progress("warning: the addresses in " HOST_CONFIG_FILE
                      " stay as they are: setup changes only a single plain address");
        update.settings.bind = NULL;
    }
    return host_setup_reconfigure(&update, ret_changed);
}

/* A host without the cluster keys cannot invite others, but its daemon may need to be started. */
static int resume_member(const struct host_setup *s, const char *keys, bool changed)
{
    bool responds = daemon_responds(s);

    if (responds && (changed || s->open_firewall))
        return KITH_DONE;
    if (responds)
        return kith_failed(
            "this host is set up and its daemon is running; %s, which is needed to invite hosts, "
            "is not here: run `kith setup` where the cluster was created",
            keys);
    return start_daemon(s, /* joins= */ false);
}

static int create_or_resume(const struct host_setup *s, bool changed)
{
    struct cluster_keys keys = {0};
    struct buf path = {0};
    const char *addr = s->settings.bind;
    bool known = operator_dir_path(s->conn, &path, OPERATOR_DIR_CLUSTER_FILE) &&
                 access(buf_cstr(&path), F_OK) == 0;
    int status = KITH_DONE;

    if (s->backup && !known)
        status =
            kith_failed("--restore needs the cluster's keys: copy them to %s", buf_cstr(&path));
    if (status == KITH_DONE && host_setup_is_done() && !known) {
        status = resume_member(s, buf_cstr(&path), changed);
        buf_deinit(&path);
        return status;
    }
    if (status == KITH_DONE)
        status = known ? operator_dir_read_cluster(s->conn, &keys)
                       : credentials_create_cluster(&keys, s->conn,
                                                    (struct key_options){.name = s->name});
    if (status == KITH_DONE && s->backup)
        status = restore_backup(s, &keys, /* founder= */ true);
    if (status == KITH_DONE && !host_setup_is_done())
        status = bootstrap_cluster(s, &keys, addr);
    else if (status == KITH_DONE && !daemon_responds(s))
        status = start_daemon(s, /* joins= */ false);
    if (status == KITH_DONE)
        print_invitation(s, &keys, addr);
    keys_wipe(&keys.issuer_seed, sizeof(keys.issuer_seed));
    keys_wipe(&keys.ring_secret, sizeof(keys.ring_secret));
    buf_deinit(&path);
    return status;
}

int host_setup_create(const struct host_setup *s)
{
    struct host_setup chosen = *s;
    bool changed = false;
    int status = apply_settings(&chosen, &changed);

    return status == KITH_DONE ? create_or_resume(&chosen, changed) : status;
}

int host_setup_join(const struct host_setup *s, const char *word)
{
    struct buf encoded = {0};
    struct token token;
    struct grant grant;
    int status =
        host_setup_read_token(&encoded, word)
            ? KITH_DONE
            : kith_usage_error(
                  "that is neither a token nor a file with one: copy the whole line that "
                  "`kith setup` printed on the first host. To set up a host over ssh, give "
                  "USER@HOST");
    int problem = status ? 0
                         : token_open(&token, &grant, buf_bytes(&encoded),
                                      clock_wall_us() / KITH_MS, s->conn->mem);
    const char *addr = s->settings.bind;

    if (status == KITH_DONE && problem)
        status = kith_failed("%s", token_problem_text(problem));
    if (status == KITH_DONE && grant.kind != PRINCIPAL_KIND_NODE)
        status = kith_failed(
            "this token is for a user, not for a host: use it with `kith auth key create`");
    if (status == KITH_DONE && s->backup && !key32_is_zero(&token.ring_secret))
        status = kith_failed("a founder's token would start an empty cluster: omit it");
    if (status == KITH_DONE && !addr && token.seeds_n > 0)
        addr = own_addr_towards(s->conn->mem, token.seeds[0]);
    if (status == KITH_DONE && !addr && !(addr = choose_address(s)))
        status = KITH_FAILED;
    if (status == KITH_DONE)
        status = prepare_host(s, addr);
    if (status == KITH_DONE && s->backup)
        status = restore_backup(s, &(struct cluster_keys){.cluster = grant.cluster},
                                /* founder= */ false);
    if (status == KITH_DONE)
        status = write_token(s, buf_bytes(&encoded));
    if (status == KITH_DONE)
        status = write_config(s, addr);
    wipe_secret(&encoded);
    if (status == KITH_DONE)
        status = start_daemon(s, /* joins= */ true);
    return status;
}

static int write_token_text(const struct host_setup *s, const char *text)
{
    struct buf encoded = {0};
    int problem = token_from_text(&encoded, bytes_str(text));
    int status = problem ? kith_failed("%s", token_problem_text(problem))
                         : write_token(s, buf_bytes(&encoded));

    wipe_secret(&encoded);
    return status;
}

int host_setup_join_remotely(const struct host_setup *s, const char *token,
                             const char *founder_token)
{
    if (host_setup_is_done())
        return kith_failed(HOST_CONFIG_FILE " exists: this host is already set up");
    int status = write_token_text(s, founder_token ? founder_token : token);

    if (status == KITH_DONE)
        status = write_config(s, s->settings.bind);
    if (status == KITH_DONE)
        status = start_daemon(s, /* joins= */ !founder_token);
    return status == KITH_DONE && founder_token ? write_token_text(s, token) : status;
}
