#include "cmd/kith/hosts/setup.h"

#include "base/default_ports.h"
#include "base/ipaddr.h"
#include "cmd/kith/ask.h"
#include "cmd/kith/issue.h"
#include "os/file.h"
#include "os/own_addr.h"
#include "os/spawn.h"
#include "remote/ssh.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define CONFIG_FILE "/etc/kith/kithd.yaml"
#define TOKEN_FILE  "/etc/kith/token"
#define LOG_FILE    "/var/log/kithd.log"
#define SYSTEMD     "/run/systemd/system" /* sd_booted(3) */
#define USER                                                                                       \
    "kith" /* that the package makes: services should not share nobody with others' programs */

#define TOKEN_BEGIN "-----BEGIN KITH TOKEN-----\n"
#define TOKEN_END   "\n-----END KITH TOKEN-----\n"
#define DAY_MS      INT64_C(86400000)
#define READY_US    (15 * KITH_SEC) /* for the daemon to answer */

/* ---- the token on a command line: one word ---- */

static void put_word(struct buf *out, struct bytes encoded)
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

/* The word, or a file that has the token as `kith token new` writes it. */
static int read_token(struct kith *k, const char *word, struct buf *ret)
{
    struct buf text = {0};
    int r = strlen(word) < 100 ? file_read(&text, word, KEYFILE_MAX_BYTES) : FILE_ABSENT;

    if (r == FILE_ABSENT)
        buf_printf(&text, TOKEN_BEGIN "%s" TOKEN_END, word);
    int problem = token_from_text(ret, buf_bytes(&text));

    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    return problem
               ? kith_usage(
                     k, "that is neither a token nor a file with one: copy the whole line that "
                        "`kith setup` printed on the first host. To set up a host over ssh, give "
                        "USER@HOST")
               : KITH_DONE;
}

/* ---- files ---- */

static int write_token(struct kith *k, struct bytes encoded)
{
    struct buf text = {0};
    struct token token;
    struct grant grant;
    int problem = token_open(&token, &grant, encoded, ask_wall_ms(), &k->mem);

    if (problem)
        return kith_failed("%s", token_problem_text(problem));
    /* remote/steps.sh reads this line while the daemon is stopped. */
    buf_printf(&text, "The join token of cluster %s. It is a secret.\n",
               ulid_text(&grant.cluster).s);
    token_to_text(&text, encoded);
    int r = file_make_directory("/etc/kith", 0755);

    if (r == 0)
        r = file_write(TOKEN_FILE, buf_bytes(&text), 0600);
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    return r ? kith_failed("cannot write %s: %s", TOKEN_FILE, strerror(-r)) : KITH_DONE;
}

/* At the host's address, as everywhere, and for those who are on the host where the manual says. */
static void print_listeners(struct buf *text, const char *key, const char *addr, int port)
{
    bool is_v6 = strchr(addr, ':') && addr[0] != '[';

    buf_printf(text, "%s: [\"%s%s%s:%d\"", key, is_v6 ? "[" : "", addr, is_v6 ? "]" : "", port);
    if (strcmp(addr, "127.0.0.1") != 0)
        buf_printf(text, ", \"127.0.0.1:%d\"", port);
    buf_str(text, "]\n");
}

static int write_config(const struct kith *k, const char *addr, const char *api_addr)
{
    struct buf text = {0};

    buf_printf(&text,
               "# Configuration of kithd, written by `kith setup`. Every flag of kithd is a key "
               "here:\n"
               "# kithd --sample shows them all.\n"
               "bind: \"%s\"\n"
               "token: " TOKEN_FILE "\n",
               addr);
    print_listeners(&text, "http", api_addr, PORT_HTTP_API);
    print_listeners(&text, "dns", api_addr, PORT_DNS);
    if (args_has(&k->args, FLAG_NAME))
        buf_printf(&text, "name: \"%s\"\n", k->args.text[FLAG_NAME]);
    if (getpwnam(USER))
        buf_str(&text, "user: " USER "\n");
    int r = file_create(CONFIG_FILE, buf_bytes(&text), 0644);

    buf_deinit(&text);
    return r ? kith_failed("cannot write %s: %s", CONFIG_FILE, strerror(-r)) : KITH_DONE;
}

/* ---- the daemon ---- */

static int run(const char *const *argv)
{
    int status = spawn_run(&(struct spawn_plan){.argv = argv}).status;

    return WIFEXITED(status) ? WEXITSTATUS(status) : SPAWN_ABSENT;
}

/* Beside this program, in the neighbouring sbin, or wherever the shell finds it. */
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

/* On its own, as a child of nobody here. */
static void start_alone(const char *program)
{
    pid_t pid = spawn_fork(/* death_signal= */ 0);

    if (pid == 0 && setsid() >= 0) {
        int file = open(LOG_FILE, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640),
            log = file >= 0 ? file : SPAWN_INHERIT;
        struct spawn_plan plan = {.argv =
                                      (const char *const[]){"kithd", "--config", CONFIG_FILE, NULL},
                                  .program = program,
                                  .fds = {SPAWN_NULL, log, log},
                                  .fds_n = 3,
                                  .defaults = SPAWN_SIGNAL(SIGPIPE)};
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

/* The daemon's last answer; NULL: there was none. It waits until that many members are alive. */
static const struct info *wait_for_daemon(struct kith *k, uint32_t members)
{
    const struct get_info request = {0};
    kith_time until_us = ask_now() + READY_US;
    const struct info *info = NULL;

    do {
        struct ask a = ask_once(k, WIRE_GET_INFO, &request, 1000);

        if (a.result == KITH_CLIENT_OK && a.kind == WIRE_INFO)
            info = a.answer;
        if (info && !ulid_is_zero(&info->cluster) && info->members_alive >= members)
            break;
        ask_hang_up(k);
        ask_pause();
    } while (ask_now() < until_us);
    return info;
}

static int start(struct kith *k, bool joins)
{
    bool systemd = access(SYSTEMD, F_OK) == 0;

    if (!systemd)
        start_alone(find_kithd(&k->mem));
    else if (run((const char *const[]){"systemctl", "enable", "--now", "kithd", NULL}) != 0)
        return kith_failed("systemd did not start the daemon: see `systemctl status kithd`");
    uint32_t members = joins ? 2 : 1;
    const struct info *info = wait_for_daemon(k, members);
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
            "  kith token new --seed ADDR --out " TOKEN_FILE
            " --force\nIf no other host is left, stop kithd, remove " CONFIG_FILE
            " and run `kith setup`",
            log);
    buf_printf(&k->out, BYTES_FMT " is a member of cluster %s, with %u alive\n",
               BYTES_ARG(info->name), ulid_text(&info->cluster).s, info->members_alive);
    return KITH_DONE;
}

/* ---- the first host, and the next ones ---- */

static void wipe(struct buf *secret)
{
    if (secret->len)
        keys_wipe(secret->data, secret->len);
    buf_deinit(secret);
}

/* The line for the next host: its token is good for a day, and for any number of hosts. */
static void invite(struct kith *k, const struct cluster_keys *keys, const char *addr)
{
    struct bytes seed = bytes_str(addr);
    struct buf encoded = {0};

    issue_token(
        &encoded, keys,
        (struct token_request){
            .kind = PRINCIPAL_KIND_NODE, .seeds = &seed, .seeds_n = 1, .expires_ms = DAY_MS});
    buf_str(&k->out,
            "\n"
            "Run this as root on each additional host within a day (the token is a secret):\n\n"
            "  kith setup ");
    put_word(&k->out, buf_bytes(&encoded));
    buf_str(&k->out, "\n\n");
    wipe(&encoded);
}

static int write_own_token(struct kith *k, const struct cluster_keys *keys, const char *addr,
                           bool founder)
{
    struct bytes seed = bytes_str(addr);
    struct token_request request = {
        .kind = PRINCIPAL_KIND_NODE, .seeds = &seed, .seeds_n = 1, .expires_ms = DAY_MS};
    struct buf encoded = {0};

    if (founder)
        request.ring_secret = keys->ring_secret;
    issue_token(&encoded, keys, request);
    int status = write_token(k, buf_bytes(&encoded));

    wipe(&encoded);
    return status;
}

/* The founder's token does not stay: with it, a host that lost its data would start a second cluster with the same
 * id. */
static int found(struct kith *k, const struct cluster_keys *keys, const char *addr)
{
    int status = write_own_token(k, keys, addr, /* founder= */ true);

    if (status == KITH_DONE)
        status = write_config(k, addr, addr);
    if (status == KITH_DONE)
        status = start(k, /* joins= */ false);
    return status == KITH_DONE ? write_own_token(k, keys, addr, /* founder= */ false) : status;
}

/* --bind, or what can be found out. NULL: said why not. */
static const char *own_addr(struct kith *k)
{
    char *all;

    if (args_has(&k->args, FLAG_BIND))
        return k->args.text[FLAG_BIND];
    const char *addr = own_addr_only(&k->mem, &all);

    if (!addr)
        kith_failed(
            *all ? "this host has several addresses: use --bind to choose the one that other "
                   "hosts reach: %s"
                 : "this host has only a loopback address%s: other hosts could not reach it",
            all);
    return addr;
}

static bool is_set_up(void)
{
    return access(CONFIG_FILE, F_OK) == 0;
}

static bool answers(struct kith *k)
{
    const struct get_info request = {0};
    struct ask a = ask_once(k, WIRE_GET_INFO, &request, 1000);

    ask_hang_up(k);
    return a.result == KITH_CLIENT_OK;
}

/* One that joined: it can invite nobody, but its daemon may have ended. */
static int go_on(struct kith *k, const char *keys)
{
    if (answers(k))
        return kith_failed(
            "this host is set up and its daemon is running; %s, which is needed to invite hosts, "
            "is not here: run `kith setup` where the cluster was created",
            keys);
    int status = start(k, /* joins= */ false);

    return status == KITH_DONE ? kith_print(k) : status;
}

static int begin(struct kith *k)
{
    struct cluster_keys keys = {0};
    struct buf path = {0};
    const char *addr = own_addr(k);
    bool known = operator_dir_path(&k->conn, &path, OPERATOR_DIR_CLUSTER_FILE) &&
                 access(buf_cstr(&path), F_OK) == 0;
    int status = addr ? KITH_DONE : KITH_FAILED;

    if (status == KITH_DONE && is_set_up() && !known) {
        status = go_on(k, buf_cstr(&path));
        buf_deinit(&path);
        return status;
    }
    if (status == KITH_DONE)
        status = known ? operator_dir_read_cluster(&k->conn, &keys) : issue_cluster(k, &keys);
    if (status == KITH_DONE && !is_set_up())
        status = found(k, &keys, addr);
    else if (status == KITH_DONE && !answers(k))
        status = start(k, /* joins= */ false);
    if (status == KITH_DONE)
        invite(k, &keys, addr);
    keys_wipe(&keys.issuer_seed, sizeof(keys.issuer_seed));
    keys_wipe(&keys.ring_secret, sizeof(keys.ring_secret));
    buf_deinit(&path);
    return status == KITH_DONE ? kith_print(k) : status;
}

static int join(struct kith *k, const char *word)
{
    struct buf encoded = {0};
    struct token token;
    struct grant grant;
    int status = read_token(k, word, &encoded);
    int problem =
        status ? 0 : token_open(&token, &grant, buf_bytes(&encoded), ask_wall_ms(), &k->mem);
    const char *addr = k->args.text[FLAG_BIND];

    if (status == KITH_DONE && problem)
        status = kith_failed("%s", token_problem_text(problem));
    if (status == KITH_DONE && grant.kind != PRINCIPAL_KIND_NODE)
        status =
            kith_failed("this token is for a user, not for a host: use it with `kith key new`");
    if (status == KITH_DONE && !addr && token.seeds_n > 0)
        addr = own_addr_towards(&k->mem, token.seeds[0]);
    if (status == KITH_DONE && !addr && !(addr = own_addr(k)))
        status = KITH_FAILED;
    if (status == KITH_DONE)
        status = write_token(k, buf_bytes(&encoded));
    if (status == KITH_DONE)
        status = write_config(k, addr, addr);
    wipe(&encoded);
    if (status == KITH_DONE)
        status = start(k, /* joins= */ true);
    return status == KITH_DONE ? kith_print(k) : status;
}

static int write_token_text(struct kith *k, const char *text)
{
    struct buf encoded = {0};
    int problem = token_from_text(&encoded, bytes_str(text));
    int status = problem ? kith_failed("%s", token_problem_text(problem))
                         : write_token(k, buf_bytes(&encoded));

    wipe(&encoded);
    return status;
}

int setup_join_remotely(struct kith *k, const char *addr, const char *token,
                        const char *founder_token)
{
    /* HTTP and DNS answer reads without a token, which is not for the Internet. */
    bool is_public = ipaddr_scope(bytes_str(addr)) == IPADDR_PUBLIC;

    if (is_set_up())
        return kith_failed(CONFIG_FILE " exists: this host is already set up");
    int status = write_token_text(k, founder_token ? founder_token : token);

    if (status == KITH_DONE)
        status = write_config(k, addr, is_public ? "127.0.0.1" : addr);
    if (status == KITH_DONE)
        status = start(k, /* joins= */ !founder_token);
    return status == KITH_DONE && founder_token ? write_token_text(k, token) : status;
}

/* A token has no @, and the path of its file has a slash if it has one. */
static bool names_hosts(const struct kith *k)
{
    const char *word = kith_word(k, 0);

    return k->args.words_n > 1 ||
           (word && (ssh_is_address(word) || (strchr(word, '@') && !strchr(word, '/'))));
}

int kith_setup(struct kith *k)
{
    const char *word = kith_word(k, 0);

    if (names_hosts(k))
        return kith_setup_hosts(k);
    if (args_has(&k->args, FLAG_PACKAGE) || args_has(&k->args, FLAG_FORCE) ||
        args_has(&k->args, FLAG_CONTEXT))
        return kith_usage(k, "--package, --force and --context need USER@HOST");
    if (geteuid() != 0)
        return kith_failed(
            "this command writes to /etc and starts the daemon: run it as root, or with sudo");
    if (word && is_set_up())
        return kith_failed(
            "%s already exists: this host is set up. To join another cluster, stop its daemon "
            "and remove that file and its data directory first",
            CONFIG_FILE);
    return word ? join(k, word) : begin(k);
}
