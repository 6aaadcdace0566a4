#include "client/deploy/selftest_stack.h"

#include "client/deploy/selftest_image.h"
#include "core/wire/gen/stack.h"
#include "lib/os/file.h"
#include "lib/os/spawn.h"
#include "workload/runtime/architecture.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define STACK            "kith-doctor"
#define ORIGIN           "kith doctor --deep, run "
#define VOLUME           "/data"
#define PEERS_MAX        8
#define PARALLEL_MAX     8 /* sshd drops some logins if more than ten begin at once */
#define WORDS_MAX        32
#define START_TIMEOUT_MS 120000
#define CHECK_TIMEOUT_MS 30000
#define BLOCKED_US       (10 * KITH_SEC) /* as long as `kith deploy` waits for a host */
#define POLL_MS          20

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

static const int stop_signals[] = {SIGINT, SIGTERM, SIGHUP};

struct command {
    pid_t pid; /* 0: it has not started */
    int output;
};

struct tested_host {
    const char *name, *service;
    const char *problem; /* why its container does not run; NULL: it does */
    kith_time first_blocked_us;
    bool has_failed;
    struct command check;
};

struct selftest {
    struct connection *conn;
    const char *const *flags;
    struct findings *f;
    struct arena *mem;
    const char *origin; /* identifies this run */
    struct bytes architecture;
    struct tested_host *hosts;
    uint32_t hosts_n;
};

/* ---- commands ---- */

/* Children inherit the mask, so a change of the cluster is never left half done. */
static void block_stop_signals(void)
{
    struct sigaction action;
    sigset_t set;

    sigemptyset(&set);
    for (size_t i = 0; i < sizeof(stop_signals) / sizeof(*stop_signals); i++) {
        if (sigaction(stop_signals[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            sigaddset(&set, stop_signals[i]);
    }
    sigprocmask(SIG_BLOCK, &set, NULL);
}

static bool is_interrupted(void)
{
    sigset_t pending;
    bool found = false;

    sigpending(&pending);
    for (size_t i = 0; i < sizeof(stop_signals) / sizeof(*stop_signals); i++)
        found |= sigismember(&pending, stop_signals[i]) == 1;
    return found;
}

static struct command start_kith(const struct selftest *t, const char *const *words)
{
    const char *argv[WORDS_MAX] = {"kith"}, **next = argv + 1;
    struct command c = {.output = spawn_create_memfd(bytes_str(""))};

    for (const char *const *flag = t->flags; *flag; flag++)
        *next++ = *flag;
    while (*words)
        *next++ = *words++;
    if (c.output < 0 ||
        spawn_start(&c.pid, &(struct spawn_plan){.program = "/proc/self/exe",
                                                 .argv = argv,
                                                 .fds = {SPAWN_NULL, c.output, c.output},
                                                 .fds_n = 3,
                                                 .death_signal = SIGKILL}))
        c.pid = 0;
    return c;
}

/* Returns whether the command has succeeded. Each line of *ret_output begins with a line break. */
static bool finish_kith(const struct selftest *t, struct command c, bool may_interrupt,
                        const char **ret_output)
{
    struct buf text = {0};
    int status = -1;

    while (c.pid && waitpid(c.pid, &status, WNOHANG) == 0) {
        if (may_interrupt && is_interrupted())
            kill(c.pid, SIGKILL);
        poll(NULL, 0, POLL_MS);
    }
    buf_str(&text, c.pid ? "\n" : "\ncannot start kith");
    if (c.output >= 0) {
        lseek(c.output, 0, SEEK_SET);
        (void)file_read_all(c.output, &text, UINT16_MAX);
        close(c.output);
    }
    text.len -= text.data[text.len - 1] == '\n';
    *ret_output = arena_str(t->mem, buf_bytes(&text));
    buf_deinit(&text);
    return status == 0;
}

static int run_kith(const struct selftest *t, const char *const *words)
{
    const char *output;

    if (finish_kith(t, start_kith(t, words), /* may_interrupt= */ false, &output))
        return KITH_DONE;
    return kith_failed("`kith %s` has failed for the stack " STACK ":%s", *words, output);
}

/* ---- the stack ---- */

/* Returns NULL if there is none, or after an error. */
static const struct stack_info *fetch_stack(const struct selftest *t, int *ret_status)
{
    arena_reset(t->conn->mem);
    const struct stack_list *found =
        connection_request(t->conn, WIRE_GET_STACKS, &(struct get_stacks){bytes_str(STACK)},
                           WIRE_STACK_LIST, ret_status);

    return found && found->stacks_n ? found->stacks : NULL;
}

/* Removes the stack if its origin begins with `origin`. */
static int remove_stack(const struct selftest *t, const char *origin)
{
    const char *output;
    int status;
    const struct stack_info *stack = fetch_stack(t, &status);

    if (stack && stack->origin.len && !bytes_starts(stack->origin, bytes_str(origin)))
        return kith_failed("the stack " STACK " belongs to " BYTES_FMT
                           ": try again when it is gone",
                           BYTES_ARG(stack->origin));
    if (stack && !stack->origin.len)
        return kith_failed("there is another stack called " STACK ": try again when it is gone");
    if (stack)
        status = run_kith(t, WORDS("down", "--volumes", STACK));
    /* This fails if there is no such tag. */
    if (status == KITH_DONE)
        (void)finish_kith(t, start_kith(t, WORDS("push", "--untag", "-p", STACK, SELFTEST_PROGRAM)),
                          /* may_interrupt= */ false, &output);
    return status;
}

static void add_host(struct selftest *t, const struct member_info *m)
{
    const char *name = arena_str(t->mem, m->name);

    if (m->state == MEMBER_STATE_DEAD) {
        findings_add(t->f, FINDING_FAILED, "container", "Run `kith doctor` on it.", "%s is down",
                     name);
    } else if (m->drained) {
        findings_add(t->f, FINDING_SKIPPED, "container", NULL, "%s is drained", name);
    } else if (m->architecture.len && !bytes_equal(m->architecture, t->architecture)) {
        findings_add(t->f, FINDING_WARNING, "container", "Run `kith doctor --deep` on it.",
                     "%s is not tested, because it has another CPU architecture than this machine",
                     name);
    } else {
        t->hosts[t->hosts_n] =
            (struct tested_host){.name = name,
                                 .service = arena_printf(t->mem, "host%u", t->hosts_n + 1),
                                 .problem = "it was not deployed"};
        t->hosts_n++;
        return;
    }
    findings_set_subject(t->f, bytes_str(name), /* rule= */ NULL);
}

static int choose_hosts(struct selftest *t)
{
    uint32_t count;
    const struct bytes *own = architecture_list(&count, t->mem);
    int status;
    const struct member_list *all = connection_request(
        t->conn, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);

    if (!all)
        return status;
    t->architecture = count ? *own : bytes_str("");
    t->hosts = arena_array(t->mem, all->members_n + 1, sizeof(*t->hosts));
    for (uint32_t i = 0; i < all->members_n; i++) {
        if (all->members[i].state != MEMBER_STATE_LEFT)
            add_host(t, &all->members[i]);
    }
    if (!t->hosts_n)
        findings_add(t->f, FINDING_FAILED, "container", NULL, "no host can be tested");
    return KITH_DONE;
}

static int write_compose_file(const struct selftest *t, const char *path)
{
    json_t *services = json_object(), *project = json_pack("{s:o}", "services", services);

    for (const struct tested_host *h = t->hosts; h < t->hosts + t->hosts_n; h++)
        json_object_set_new(services, h->service,
                            json_pack("{s:s, s:s, s:[s], s:{s:{s:[s+]}}}", "image",
                                      SELFTEST_PROGRAM, "pull_policy", "never", "volumes", VOLUME,
                                      "deploy", "placement", "constraints",
                                      "node.hostname == ", h->name));
    int error = json_dump_file(project, path, JSON_INDENT(1));

    json_decref(project);
    return error ? kith_failed("cannot write %s; set TMPDIR", path) : KITH_DONE;
}

static int deploy_stack(const struct selftest *t)
{
    struct image_work w = {0};
    const char *image = selftest_image_write(&w, t->architecture), *file = image_work_new_path(&w);
    int status = image ? write_compose_file(t, file) : kith_failed("%s", buf_cstr(&w.why));

    unsetenv("KITH_BUILDER");
    unsetenv("COMPOSE_ENV_FILES");
    if (status == KITH_DONE)
        status = run_kith(t, WORDS("push", image, "--as", SELFTEST_PROGRAM, "-p", STACK));
    if (status == KITH_DONE && !is_interrupted())
        status = run_kith(t, WORDS("deploy", "-f", file, "-p", STACK, "--origin", t->origin,
                                   "--empty", "--detach"));
    image_work_deinit(&w);
    return status;
}

/* ---- the containers ---- */

static void update_host(const struct selftest *t, struct tested_host *h,
                        const struct stack_info *stack)
{
    for (uint32_t i = 0; stack && i < stack->services_n; i++) {
        const struct stack_service *s = &stack->services[i];
        struct bytes why = s->failure.len       ? s->failure
                           : s->blocked.len     ? s->blocked
                           : s->waiting_for.len ? s->waiting_for
                                                : s->state;

        if (!bytes_equal_str(s->name, h->service))
            continue;
        if (s->blocked.len && !h->first_blocked_us)
            h->first_blocked_us = clock_now_us();
        bool stays_blocked = s->blocked.len && clock_now_us() - h->first_blocked_us > BLOCKED_US;

        h->problem = s->ready ? NULL : arena_str(t->mem, why);
        h->has_failed = !s->ready && (s->failure.len || s->exits || stays_blocked);
    }
}

/* Ends at the first failure, because the cluster then reverts the whole release. */
static int await_containers(struct selftest *t)
{
    kith_time until_us =
        clock_now_us() + connection_timeout_ms(t->conn, START_TIMEOUT_MS) * KITH_MS;

    for (;; connection_pause()) {
        bool all_run = true, has_failure = false, is_late = clock_now_us() > until_us;
        int status;
        const struct stack_info *stack = fetch_stack(t, &status);

        for (struct tested_host *h = t->hosts; h < t->hosts + t->hosts_n; h++) {
            update_host(t, h, stack);
            h->has_failed |= is_late && h->problem;
            all_run &= !h->problem;
            has_failure |= h->has_failed;
        }
        if (status != KITH_DONE || all_run || has_failure || is_interrupted())
            return status;
    }
}

/* Returns whether all of them run. */
static bool report_containers(const struct selftest *t)
{
    bool all_run = true;

    for (const struct tested_host *h = t->hosts; h < t->hosts + t->hosts_n; h++) {
        if (h->has_failed)
            findings_add(t->f, FINDING_FAILED, "container", "Run `kith doctor` on that host.",
                         "%s does not start a container: %s", h->name, h->problem);
        else
            findings_add(t->f, h->problem ? FINDING_SKIPPED : FINDING_OK, "container", NULL,
                         "%s %s", h->name,
                         h->problem ? "was still starting its container" : "runs a container");
        findings_set_subject(t->f, bytes_str(h->name), /* rule= */ NULL);
        all_run &= !h->problem;
    }
    if (!all_run)
        findings_add(t->f, FINDING_SKIPPED, "network", NULL,
                     "it is tested once all containers run");
    return all_run;
}

/* ---- the checks ---- */

/* The peers of a host are those that follow it in a ring. A single host is its own peer. NULL after the last. */
static const struct tested_host *get_peer(const struct selftest *t, const struct tested_host *h,
                                          uint32_t i)
{
    if (i && (i == PEERS_MAX || i + 1 >= t->hosts_n))
        return NULL;
    return &t->hosts[((uint32_t)(h - t->hosts) + i + 1) % t->hosts_n];
}

static void start_check(const struct selftest *t, struct tested_host *h)
{
    static const char program[] = "/" SELFTEST_PROGRAM;
    const char *seconds =
        arena_printf(t->mem, "%d", connection_timeout_ms(t->conn, CHECK_TIMEOUT_MS) / 1000);
    const char *words[WORDS_MAX] = {"exec",  "-p",    STACK,   h->service, "--",
                                    program, "check", seconds, VOLUME},
               **next = words;
    const struct tested_host *peer;

    while (*next)
        next++;
    for (uint32_t i = 0; (peer = get_peer(t, h, i)) != NULL; i++)
        *next++ = peer->service;
    h->check = start_kith(t, words);
}

/* Returns NULL if the target has passed. workload/runner/selftest/selftest.h describes the output. */
static const char *find_failure(const char *output, const char *target, struct arena *mem)
{
    const char *prefix = arena_printf(mem, "\n%s ", target), *line = strstr(output, prefix);
    const char *result = line ? line + strlen(prefix) : "there is no result";

    result = arena_str(mem, bytes_of(result, strcspn(result, "\n")));
    return strcmp(result, "ok") == 0 ? NULL : result;
}

static const char *choose_advice(const char *failure)
{
    if (strstr(failure, "large"))
        return "Small packets pass, so the path's MTU is probably too low: see `kith status`, and lower network-mtu.";
    if (strstr(failure, "small"))
        return "Firewalls must allow the tunnel's UDP port, and forwarding: run `kith doctor` on both hosts.";
    return "Run `kith doctor` on the first host.";
}

static void report_network(const struct selftest *t, const struct tested_host *h,
                           const char *output)
{
    const struct tested_host *peer;
    struct buf reached = {0};

    for (uint32_t i = 0; (peer = get_peer(t, h, i)) != NULL; i++) {
        const char *failure = find_failure(output, peer->service, t->mem);

        if (failure) {
            findings_add(t->f, FINDING_FAILED, "network", choose_advice(failure),
                         "from %s to %s: %s", h->name, peer->name, failure);
            findings_set_subject(t->f, bytes_str(h->name), /* rule= */ NULL);
        } else {
            buf_printf(&reached, "%s%s", reached.len ? ", " : "", peer->name);
        }
    }
    if (reached.len)
        findings_add(t->f, FINDING_OK, "network", NULL,
                     "from %s to %s: names resolve, and small and large transfers work", h->name,
                     buf_cstr(&reached));
    buf_deinit(&reached);
}

static void finish_check(const struct selftest *t, const struct tested_host *h)
{
    const char *output;
    bool has_run = finish_kith(t, h->check, /* may_interrupt= */ true, &output);
    const char *failure = find_failure(output, VOLUME, t->mem);

    if (!has_run)
        findings_add(t->f, FINDING_FAILED, "exec", "See `kith status`.",
                     "%s does not run a command in its container: %s", h->name,
                     output + (*output == '\n'));
    else if (failure)
        findings_add(t->f, FINDING_FAILED, "volume", "Run `kith doctor` on that host.", "%s: %s",
                     h->name, failure);
    else
        findings_add(t->f, FINDING_OK, "volume", NULL, "%s writes to a volume", h->name);
    findings_set_subject(t->f, bytes_str(h->name), /* rule= */ NULL);
    if (has_run)
        report_network(t, h, output);
}

static void run_checks(const struct selftest *t)
{
    uint32_t started = 0;

    kith_progress("testing volumes, names and transfers");
    for (uint32_t finished = 0; finished < t->hosts_n; finished++) {
        while (started < t->hosts_n && started < finished + PARALLEL_MAX)
            start_check(t, &t->hosts[started++]);
        finish_check(t, &t->hosts[finished]);
    }
}

int selftest_stack_run(struct connection *conn, const char *const *flags, struct findings *f)
{
    struct ulid id = connection_new_id();
    struct selftest t = {.conn = conn,
                         .flags = flags,
                         .f = f,
                         .mem = &f->mem,
                         .origin = arena_printf(&f->mem, ORIGIN "%s", ulid_text(&id).s)};

    if (choose_hosts(&t) || remove_stack(&t, ORIGIN))
        return KITH_FAILED;
    if (!t.hosts_n)
        return KITH_DONE;
    block_stop_signals();
    kith_progress("deploying the stack " STACK);
    int status = deploy_stack(&t);

    if (status == KITH_DONE)
        status = await_containers(&t);
    if (status == KITH_DONE && !is_interrupted() && report_containers(&t))
        run_checks(&t);
    kith_progress("removing the stack " STACK);
    if (remove_stack(&t, t.origin))
        findings_add(f, FINDING_FAILED, "cleanup", "Run the command again.",
                     "the stack " STACK " was not removed");
    return is_interrupted() ? kith_failed("interrupted") : status;
}
