#include "daemon/acme/lego.h"

#include "core/pki/keys.h"
#include "daemon/acme/lego_output.h"
#include "daemon/acme/pem.h"
#include "daemon/network/network_tool.h"
#include "daemon/supervise/launcher.h"
#include "lib/base/own_user.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"
#include "lib/os/outbound_proxy.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* File names in the directory of a run. Only WORK_DIR belongs to lego's user. The CA's URL is called `directory` in
 * ACME and in the settings. */
#define PROCESS_FILE "process"
#define CA_URL_FILE  "directory"
#define OUTPUT_FILE  "output"
#define WORK_DIR     "work"

#define ARGS_MAX           64
#define READ_MAX           65536
#define TIMED_OUT          124 /* exit status of timeout(1) */
#define SIGNAL_STATUS_BASE 128
#define SUPPORTED_MAJOR    4 /* lego 5 has other flags, and another layout of its files */
#define TEST_TIMEOUT       "30s"

/* Exit statuses of run_lego.sh. */
#define PROVIDER_UNSUPPORTED 3
#define PROVIDER_UNREACHABLE 4

extern const char run_lego_script[], lexicon_hook_script[];

static bool is_test(const struct effect_acme *task)
{
    return task->task == ACME_TASK_TEST_DNS;
}

static uid_t lego_user(void)
{
    return geteuid() == 0 ? own_user_builtin_id(bytes_str("kith-acme")) : geteuid();
}

static const char *run_dir_path(const char *root, const struct effect_acme *task, struct arena *mem)
{
    return arena_printf(mem, "%s/%s", root, ulid_text(&task->id).s);
}

/* Returns 0 if it is unknown. Debian's lego 4.9 prints "lego version dev". */
static long read_major_version(void)
{
    static const char prefix[] = "lego version ";
    struct buf output = {0};
    (void)network_tool_run((const char *const[]){"lego", "--version", NULL}, (struct bytes){0},
                           &output);
    const char *at = strstr(buf_cstr(&output), prefix);
    char *end = NULL;
    long major = 0;
    if (at != NULL) {
        at += strlen(prefix);
        major = strtol(at + (*at == 'v'), &end, 10);
        major = *end == '.' ? major : 0; /* not the hash of a commit */
    }
    buf_deinit(&output);
    return major;
}

bool lego_is_installed(struct acme_result *ret, struct arena *mem)
{
    const char *program = network_tool_find("lego", mem);
    if (program == NULL) {
        pem_fail(ret, ACME_OUTCOME_NO_LEGO, mem, "lego is not installed: run `apt install lego`");
        return false;
    }
    long major = read_major_version();
    if (major > SUPPORTED_MAJOR)
        pem_fail(ret, ACME_OUTCOME_NO_LEGO, mem, "Kith cannot use lego %ld: replace %s with lego 4",
                 major, program);
    return major <= SUPPORTED_MAJOR;
}

/* ---- process ---- */

static bool find_process(struct process *ret, const char *dir, struct arena *mem)
{
    char boot[PROCFS_BOOT_ID_LEN + 1], *rest = arena_str(mem, rundir_read(dir, PROCESS_FILE, mem));
    long pid = strtol(rest, &rest, 10);
    uint64_t start_time = strtoull(rest, &rest, 10);
    procfs_boot_id(boot);
    return pid > 1 && start_time != 0 && *rest == ' ' && strcmp(rest + 1, boot) == 0 &&
           process_open(ret, (pid_t)pid, start_time);
}

static void record_process(const struct process *p, const char *dir, struct arena *mem)
{
    char boot[PROCFS_BOOT_ID_LEN + 1];
    procfs_boot_id(boot);
    const char *text = arena_printf(mem, "%d %llu %s", (int)p->pid,
                                    (unsigned long long)procfs_start_time_any(p->pid), boot);
    (void)rundir_write(dir, PROCESS_FILE, bytes_str(text), /* sync= */ false);
}

bool lego_has_ended(struct lego *l)
{
    if (l->running && process_has_exited(&l->process)) {
        process_reap(&l->process);
        lego_deinit(l);
    }
    return !l->running;
}

void lego_deinit(struct lego *l)
{
    if (l->running)
        process_close(&l->process);
    l->running = false;
}

void lego_remove(const char *root, const char *name)
{
    struct arena mem = {0};
    struct buf output = {0};
    struct process process;
    const char *dir = arena_printf(&mem, "%s/%s", root, name);
    if (find_process(&process, dir, &mem)) {
        kill(-process.pid, SIGKILL);
        /* Fails immediately for the child of an earlier daemon. */
        (void)waitpid(process.pid, NULL, 0);
        process_close(&process);
    }
    if (access(dir, F_OK) == 0)
        (void)network_tool_run((const char *const[]){"/bin/rm", "-rf", "--", dir, NULL},
                               (struct bytes){0}, &output);
    buf_deinit(&output);
    arena_deinit(&mem);
}

/* ---- files ---- */

static bool put_file(int dir, const char *path, struct bytes text)
{
    uid_t uid = lego_user();
    struct beneath_owner owner = {uid, geteuid() == 0 ? uid : getegid(), 0700};
    const char *name;
    int parent = beneath_make_parent(dir, path, &owner, BENEATH_NO_LINKS, &name);
    if (parent < 0)
        return false;
    int fd = openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool written = fd >= 0 && fchown(fd, owner.uid, owner.gid) == 0 &&
                   write(fd, text.data, text.len) == (ssize_t)text.len;
    if (fd >= 0)
        close(fd);
    close(parent);
    return written;
}

/* lego registers the key at this path, and the CA returns the account that has that key. */
static const char *account_path(const struct https_settings *s, struct arena *mem)
{
    char *host = arena_str(mem, s->directory) + strlen("https://");
    host[strcspn(host, "/")] = '\0';
    for (char *colon; (colon = strchr(host, ':')) != NULL;)
        *colon = '_';
    return arena_printf(mem, WORK_DIR "/accounts/%s/" BYTES_FMT "/keys/" BYTES_FMT ".key", host,
                        BYTES_ARG(s->email), BYTES_ARG(s->email));
}

static bool make_files(const char *root, const char *dir, const struct effect_acme *task,
                       struct arena *mem)
{
    const struct https_settings *s = &task->settings;
    if ((mkdir(root, 0700) != 0 && errno != EEXIST) || mkdir(dir, 0700) != 0 ||
        rundir_write(dir, CA_URL_FILE, s->directory, /* sync= */ false) != 0)
        return false;
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool made = (is_test(task) || put_file(fd, account_path(s, mem), task->pem)) &&
                put_file(fd, WORK_DIR "/lexicon_hook.py", bytes_str(lexicon_hook_script)) &&
                put_file(fd, WORK_DIR "/ca.pem", s->ca_certificates) &&
                put_file(fd, WORK_DIR "/webroot/unused", (struct bytes){0});
    close(fd);
    return made;
}

/* Appends the last READ_MAX bytes of a file that lego could have replaced by a link. */
static void read_file_tail(struct buf *out, const char *dir, const char *path)
{
    int fd = beneath_open_in(dir, path, O_RDONLY, BENEATH_NO_LINKS);
    if (fd < 0)
        return;
    off_t size = lseek(fd, 0, SEEK_END);
    buf_reserve(out, READ_MAX);
    ssize_t n = pread(fd, out->data + out->len, READ_MAX, size > READ_MAX ? size - READ_MAX : 0);
    out->len += n > 0 ? (size_t)n : 0;
    close(fd);
}

/* ---- starting ---- */

/* Strips the trailing newline, as is done for a service's variables. */
static struct bytes trimmed_credential(const struct effect_acme *task, uint32_t i)
{
    struct bytes value = task->credentials[i];
    value.len -= value.len > 0 && value.data[value.len - 1] == '\n';
    value.len -= value.len > 0 && value.data[value.len - 1] == '\r';
    return value;
}

static void append_export(struct buf *script, struct bytes name, struct bytes value)
{
    buf_printf(script, "export " BYTES_FMT "='", BYTES_ARG(name));
    for (size_t i = 0; i < value.len; i++) {
        if (value.data[i] == '\'')
            buf_str(script, "'\\''");
        else
            buf_byte(script, value.data[i]);
    }
    buf_str(script, "'\n");
}

static int open_script(const struct effect_acme *task)
{
    const struct https_dns *dns = &task->settings.dns;
    struct buf script = {0};
    int fd = memfd_create("lego", MFD_CLOEXEC);
    if (fd < 0)
        return -1;
    if (task->settings.ca_certificates.len > 0)
        append_export(&script, bytes_str("LEGO_CA_CERTIFICATES"), bytes_str("ca.pem"));
    for (uint32_t i = 0; i < dns->variables_n; i++)
        append_export(&script, dns->variables[i].key, dns->variables[i].value);
    for (uint32_t i = 0; i < task->credentials_n; i++)
        append_export(&script, dns->secrets[i].key, trimmed_credential(task, i));
    append_export(&script, bytes_str("KITH_DNS_PROVIDER"), dns->provider);
    if (is_test(task))
        append_export(&script, bytes_str("KITH_TEST_NAME"), task->name);
    buf_str(&script, run_lego_script);
    if (pwrite(fd, script.data, script.len, 0) != (ssize_t)script.len) {
        close(fd);
        fd = -1;
    }
    keys_wipe(script.data, script.len);
    buf_deinit(&script);
    return fd;
}

struct command {
    char *argv[ARGS_MAX];
    size_t n;
    struct arena *mem;
};

/* `words` is split at its spaces. `value` follows as one word, unless it is empty. */
static void add_args(struct command *c, const char *words, struct bytes value)
{
    for (char *rest = arena_str(c->mem, bytes_str(words)), *word;
         (word = strsep(&rest, " ")) != NULL;)
        c->argv[c->n++] = word;
    if (value.len > 0)
        c->argv[c->n++] = arena_str(c->mem, value);
}

/* The command changes directory before it drops root, because lego's user cannot enter the parent directories. */
static void make_command(struct command *c, const char *dir, const struct effect_acme *task)
{
    const struct https_settings *s = &task->settings;
    const struct bytes none = {0};
    unsigned uid = lego_user();
    add_args(c, "/usr/bin/env --default-signal -C",
             bytes_str(arena_printf(c->mem, "%s/" WORK_DIR, dir)));
    if (geteuid() == 0)
        add_args(c,
                 arena_printf(c->mem, "setpriv --reuid=%u --regid=%u --clear-groups --no-new-privs",
                              uid, uid),
                 none);
    const char *program = network_tool_find("lego", c->mem);
    add_args(c, "/bin/sh -s -- /usr/bin/timeout --foreground", none);
    add_args(c, is_test(task) ? TEST_TIMEOUT : LEGO_TIMEOUT,
             bytes_str(program != NULL ? program : "lego"));
    add_args(c, "--path . --server", s->directory);
    add_args(c, "--email", s->email);
    if (is_test(task))
        add_args(c, "--domains test.invalid", none);
    else
        add_args(c, "--accept-tos --domains", task->name);
    if (s->dns.provider.len == 0) /* HAProxy answers the challenge */
        add_args(c, "--http --http.webroot webroot", none);
    else if (s->dns.skip_propagation)
        add_args(c, "--dns.disable-cp", none);
    for (uint32_t i = 0; i < s->dns.resolvers_n; i++)
        add_args(c, "--dns.resolvers", s->dns.resolvers[i]);
}

static bool spawn_lego(struct lego *l, const char *dir, const struct effect_acme *task,
                       struct arena *mem)
{
    struct command command = {.mem = mem};
    struct launched child;
    int input = open_script(task);
    int output = open(arena_printf(mem, "%s/" OUTPUT_FILE, dir),
                      O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    char **proxy = outbound_proxy_is_configured() ? outbound_proxy_get_env(mem) : NULL;
    make_command(&command, dir, task);
    l->running = input >= 0 && output >= 0 &&
                 launcher_start_with_stdio(&child, command.argv,
                                           root_env_make(proxy, /* service= */ NULL, 0, mem),
                                           (int[]){input, output, output}) == 0;
    int error = errno;
    if (l->running) {
        l->process = child.process;
        record_process(&l->process, dir, mem);
    }
    if (input >= 0)
        close(input);
    if (output >= 0)
        close(output);
    errno = error;
    return l->running;
}

bool lego_start(struct lego *l, const char *root, const struct effect_acme *task,
                struct acme_result *ret, struct arena *mem)
{
    const char *dir = run_dir_path(root, task, mem);
    if (rundir_read(dir, PROCESS_FILE, mem).len > 0 &&
        bytes_equal(rundir_read(dir, CA_URL_FILE, mem), task->settings.directory)) {
        l->running = find_process(&l->process, dir, mem);
        return true;
    }
    lego_remove(root, ulid_text(&task->id).s);
    if (!lego_is_installed(ret, mem))
        return false;
    if (make_files(root, dir, task, mem) && spawn_lego(l, dir, task, mem))
        return true;
    pem_fail(ret, ACME_OUTCOME_NOT_STARTED, mem, "cannot start lego in %s: %s", root,
             strerror(errno));
    return false;
}

/* ---- results ---- */

static void read_certificate(const char *dir, const struct effect_acme *task,
                             struct acme_result *ret, struct arena *mem)
{
    char *name = arena_str(mem, task->name);
    struct buf pem = {0};
    if (*name == '*')
        *name = '_';
    read_file_tail(&pem, dir, arena_printf(mem, WORK_DIR "/certificates/%s.crt", name));
    read_file_tail(&pem, dir, arena_printf(mem, WORK_DIR "/certificates/%s.key", name));
    pem_inspect(ret, buf_bytes(&pem), task, clock_wall_us() / KITH_SEC, mem);
    keys_wipe(pem.data, pem.len);
    buf_deinit(&pem);
}

static void read_error(const char *dir, const struct effect_acme *task, struct acme_result *ret,
                       struct arena *mem)
{
    struct bytes *secrets = arena_array(mem, task->credentials_n, sizeof *secrets);
    struct buf output = {0};
    for (uint32_t i = 0; i < task->credentials_n; i++)
        secrets[i] = trimmed_credential(task, i);
    read_file_tail(&output, dir, WORK_DIR "/error");
    if (output.len == 0)
        read_file_tail(&output, dir, OUTPUT_FILE);
    lego_output_read(ret, buf_bytes(&output), secrets, task->credentials_n, mem);
    buf_deinit(&output);
}

void lego_read_result(const char *root, const struct effect_acme *task, struct acme_result *ret,
                      struct arena *mem)
{
    const char *dir = run_dir_path(root, task, mem);
    struct buf text = {0};
    read_file_tail(&text, dir, WORK_DIR "/status");
    long status = text.len > 0 ? strtol(buf_cstr(&text), NULL, 10) : -1;
    buf_deinit(&text);
    if (!is_test(task))
        read_certificate(dir, task, ret, mem);
    if (is_test(task) ? status == 0 : ret->outcome == ACME_OUTCOME_DONE)
        return;
    if (status == TIMED_OUT && is_test(task)) {
        pem_fail(ret, ACME_OUTCOME_NOT_STARTED, mem, "lego did not finish within " TEST_TIMEOUT);
    } else if (status == PROVIDER_UNSUPPORTED || status == PROVIDER_UNREACHABLE) {
        read_error(dir, task, ret, mem);
        ret->outcome =
            status == PROVIDER_UNSUPPORTED ? ACME_OUTCOME_UNSUPPORTED : ACME_OUTCOME_NOT_STARTED;
    } else if (status == TIMED_OUT) {
        pem_fail(ret, ACME_OUTCOME_FAILED, mem, "lego did not finish within " LEGO_TIMEOUT);
    } else if (status > 0 && status < SIGNAL_STATUS_BASE) {
        read_error(dir, task, ret, mem);
    } else if (status == 0) {
        pem_fail(ret, ACME_OUTCOME_FAILED, mem,
                 "the CA has issued a certificate that cannot be used: " BYTES_FMT "%s",
                 BYTES_ARG(ret->error),
                 ret->not_after_ms != 0 ? ". Check the clocks of the hosts" : "");
    } else {
        read_error(dir, task, ret, mem);
        pem_fail(ret, ACME_OUTCOME_INTERRUPTED, mem, "lego was interrupted after: " BYTES_FMT,
                 BYTES_ARG(ret->error));
    }
}
