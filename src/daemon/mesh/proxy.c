#include "daemon/mesh/proxy.h"

#include "core/mesh/haproxy_config.h"
#include "daemon/actor_message.h"
#include "daemon/mesh/proxy_socket.h"
#include "daemon/mesh/request_socket.h"
#include "daemon/network/network_tool.h"
#include "daemon/store/identity.h"
#include "daemon/supervise/procs.h"
#include "lib/base/mem.h"
#include "lib/os/clock.h"
#include "lib/os/file.h"
#include "lib/os/log.h"
#include "workload/runtime/outlog_reader.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MASTER     "master.sock"
#define CHECK_FILE "check.cfg"
#define SERVICE    "haproxy"
#define SLOT       "0"
#define GRACE_MS   10000u
#define LOOK_MS    200  /* a worker that is starting may have its socket, and not answer yet */
#define SAYS_BYTES 2000 /* of its output, in which to look for what is wrong */
/* A master does not respond while it reloads, and the current worker gets no commands while this thread waits. So the
 * wait must be much shorter than the time for which a stopping instance still serves (`stop.after`). */
#define MASTER_MS 100
/* HAProxy exits immediately on SIGTERM, but its master can lose the signal during a reload. */
#define KILL_AFTER_US (1 * KITH_SEC)

struct program_file {
    dev_t device;
    ino_t inode; /* 0: not known */
    time_t changed;
};

struct proxy {
    struct program_file program; /* that read the file last */
    const struct proxy_config *config;
    char *folder; /* DATA/mesh, */
    char *place;  /* and where in it HAProxy runs */
    char *log;    /* the path of its socket; NULL: there is none */
    zactor_t *procs;
    struct pollset_item reports;
    struct ulid instance; /* zero: none runs */
    bool ends;
    kith_time kill_us; /* while it is stopping: when to send the next SIGKILL */
    bool starting;     /* its first worker has not answered yet */
    enum proxy_state state;
    unsigned socket;     /* the number of that at which HAProxy takes commands, */
    unsigned next;       /* and of the worker's that reads the file */
    kith_time loaded_us; /* since when it is loading */
    kith_time look_us;
    kith_time master_us; /* the master is asked then whether it gave up */
    int reloads;         /* how often it had read the file before */
    kith_time again_us;  /* not before */
    kith_time started_us;
    kith_time wait_us; /* after its next end, unless it runs well until then */
    int requests_fd;   /* see request_socket.h; -1: there is none */
    struct request_senders workers;
    struct pollset_item requests;
    char *problem;
};

static void set_problem(struct proxy *p, const char *text)
{
    if (text != NULL && (p->problem == NULL || strcmp(text, p->problem) != 0))
        log_line(LOG_ERROR_, "mesh: %s", text);
    char *copy = text != NULL ? mem_str(text) : NULL;
    mem_free(p->problem);
    p->problem = copy;
}

const char *proxy_problem(const struct proxy *p)
{
    return p->problem;
}

/* ---- finding it ---- */

/* Debian has it where users' PATH does not lead. */
static bool find_program(char ret[RUNDIR_PATH_MAX])
{
    const char *path = getenv("PATH");
    char *all = NULL;
    if (asprintf(&all, "%s:/usr/local/sbin:/usr/sbin:/sbin", path != NULL ? path : "") < 0)
        return false;
    bool found = false;
    for (char *rest = all, *dir; !found && (dir = strsep(&rest, ":")) != NULL;)
        found = *dir == '/' &&
                snprintf(ret, RUNDIR_PATH_MAX, "%s/haproxy", dir) < RUNDIR_PATH_MAX &&
                access(ret, X_OK) == 0;
    free(all);
    return found;
}

static void adopt(struct proxy *p, struct procs *procs)
{
    struct arena mem = {0};
    struct procs_found found = procs_find(procs, &mem);
    for (uint32_t i = 0; i < found.count; i++)
        if (found.items[i].running)
            p->instance = found.items[i].instance;
    arena_deinit(&mem);
}

static void open_requests(struct proxy *p)
{
    char path[RUNDIR_PATH_MAX];
    p->requests_fd = -1;
    if (rundir_path(path, p->folder, REQUEST_SOCKET, NULL))
        p->requests_fd = request_socket_open(path);
    if (p->requests_fd < 0) {
        log_line(LOG_ERROR_, "mesh: weights are not updated: cannot listen on %s: %s", path,
                 strerror(errno));
        return;
    }
    p->log = mem_str(path);
    pollset_add_fd(p->config->set, &p->requests, p->requests_fd, /* tell= */ NULL,
                   /* arg= */ NULL);
}

const char *proxy_log(const struct proxy *p)
{
    return p->log;
}

struct proxy *proxy_new(const struct proxy_config *c)
{
    struct proxy *p = mem_alloc(sizeof *p);
    char folder[RUNDIR_PATH_MAX];
    p->config = c;
    p->folder = mem_str(rundir_path(folder, c->data, "mesh", NULL) ? folder : c->data);
    if (!rundir_make(p->folder, 0711))
        log_line(LOG_ERROR_, "mesh: cannot create %s: %s", p->folder, strerror(errno));
    chmod(p->folder, 0711);
    open_requests(p);
    struct procs_config config = {
        .data = p->folder, .kith_run = c->kith_run, .open_files = c->open_files};
    struct procs *procs = procs_new(&config);
    adopt(p, procs);
    p->procs = procs_start(procs);
    p->place = mem_str(rundir_path(folder, p->folder, "data/" SERVICE, SLOT) ? folder : p->folder);
    p->socket = p->next = proxy_socket_find(p->place);
    pollset_add(c->set, &p->reports, zsock_resolve(p->procs), /* tell= */ NULL, /* arg= */ NULL);
    return p;
}

bool proxy_runs(const struct proxy *p)
{
    return !ulid_is_zero(&p->instance);
}

void proxy_free(struct proxy *p)
{
    if (p == NULL)
        return;
    pollset_remove(&p->requests);
    if (p->requests_fd >= 0)
        close(p->requests_fd);
    pollset_remove(&p->reports);
    mail_stop(&p->procs);
    mem_free(p->problem);
    mem_free(p->log);
    mem_free(p->folder);
    mem_free(p->place);
    mem_free(p);
}

/* ---- asking it ---- */

static int ask_at(const struct proxy *p, unsigned number, struct bytes commands, int timeout_ms,
                  struct buf *ret)
{
    char name[HAPROXY_SOCKET_MAX];
    proxy_socket_name(name, number);
    while (commands.len > 0) {
        int fd = proxy_socket_open(p->place, name);
        if (fd < 0 || proxy_socket_ask(fd, &commands, timeout_ms, ret) != 0) {
            if (fd >= 0)
                close(fd);
            return 1;
        }
        close(fd);
    }
    return 0;
}

int proxy_ask(struct proxy *p, struct bytes commands, struct buf *ret)
{
    if (ask_at(p, p->socket, commands, PROXY_ANSWER_MS, ret) == 0)
        return 0;
    /* A reload that a previous daemon began may have replaced the worker. */
    unsigned newest = p->state == PROXY_LOADING ? 0 : proxy_socket_find(p->place);
    if (newest <= p->socket)
        return 1;
    p->socket = newest;
    return ask_at(p, p->socket, commands, PROXY_ANSWER_MS, ret);
}

unsigned proxy_next_socket(const struct proxy *p)
{
    return (p->next > p->socket ? p->next : p->socket) + 1;
}

/* The process that answers there; 0: none does. */
static long worker_at(const struct proxy *p, unsigned number)
{
    struct buf text = {0};
    long pid = 0;
    if (ask_at(p, number, bytes_str("show info\n"), LOOK_MS, &text) == 0) {
        const char *at = strstr(buf_cstr(&text), "\nPid: ");
        pid = at != NULL ? strtol(at + strlen("\nPid: "), NULL, 10) : 0;
    }
    buf_deinit(&text);
    return pid;
}

/* ---- which program it is ---- */

static struct program_file look_at_program(void)
{
    char program[RUNDIR_PATH_MAX];
    struct stat st;
    if (!find_program(program) || stat(program, &st) != 0)
        return (struct program_file){0};
    return (struct program_file){st.st_dev, st.st_ino, st.st_mtim.tv_sec};
}

bool proxy_is_outdated(struct proxy *p)
{
    struct program_file now = look_at_program(), was = p->program;
    return now.inode != 0 && was.inode != 0 &&
           (now.inode != was.inode || now.device != was.device || now.changed != was.changed);
}

/* What this worker tells of requests counts. */
static void hear(struct proxy *p, long worker)
{
    struct request_senders *all = &p->workers;
    for (unsigned i = 0; i < REQUEST_SOCKET_SENDERS; i++)
        if (worker == 0 || all->pids[i] == worker)
            return;
    all->pids[all->next++ % REQUEST_SOCKET_SENDERS] = worker;
}

/* ---- its life ---- */

static void give(struct proxy *p, const struct effect *e)
{
    mail_send(zactor_sock(p->procs), job_new(e));
    pollset_touch(&p->reports);
}

static void start(struct proxy *p, const char *file, kith_time now_us)
{
    char program[RUNDIR_PATH_MAX];
    p->started_us = now_us;
    p->reloads = 0;
    if (!find_program(program)) {
        p->again_us = now_us + PROXY_AGAIN_US;
        set_problem(p, "HAProxy is not installed on this host: install the package haproxy");
        return;
    }
    const struct bytes argv[] = {bytes_str(program), bytes_str("-W"),
                                 bytes_str("-S"),    bytes_str("unix@" MASTER ",mode,600"),
                                 bytes_str("-f"),    bytes_str(file)};
    identity_random(&p->instance, sizeof p->instance);
    p->instance.b[0] &= 0x7f; /* the first character of its text is at most 7 */
    struct effect e = {
        .kind = EFFECT_START,
        .start = {.instance = p->instance,
                  .service = bytes_str(SERVICE),
                  .slot = bytes_str(SLOT),
                  .argv = argv,
                  .argv_n = sizeof argv / sizeof *argv,
                  .stop = {.signal = SIGTERM, .grace_ms = GRACE_MS}},
    };
    give(p, &e);
}

/* False: its socket is gone. */
static bool ask_master(struct proxy *p, const char *question, struct buf *ret)
{
    struct bytes command = bytes_str(question);
    int fd = proxy_socket_open(p->place, MASTER);
    if (fd < 0)
        return false;
    (void)proxy_socket_ask(fd, &command, MASTER_MS, ret);
    close(fd);
    return true;
}

int proxy_ask_master(struct proxy *p, struct bytes commands, struct buf *ret)
{
    int fd = proxy_socket_open(p->place, MASTER);
    if (fd < 0)
        return 1;
    int r = proxy_socket_ask_all(fd, commands, PROXY_ANSWER_MS, ret);
    close(fd);
    return r;
}

/* See management.txt, "show proc": each line of a section begins with a pid. */
unsigned proxy_previous_workers(struct proxy *p, long *ret, unsigned most)
{
    struct buf text = {0};
    unsigned n = 0;
    (void)proxy_ask_master(p, bytes_str("show proc\n"), &text);
    const char *line = strstr(buf_cstr(&text), "# old workers");
    while (n < most && line != NULL && (line = strchr(line, '\n')) != NULL &&
           (ret[n] = strtol(++line, NULL, 10)) > 0)
        n++;
    buf_deinit(&text);
    return n;
}

static void send_signal(struct proxy *p, int signal)
{
    struct effect e = {.kind = EFFECT_SIGNAL,
                       .signal = {.instance = p->instance, .signal = signal}};
    give(p, &e);
}

/* How often the master has read the file again; *ret_failed: the last time it could not be used. See management.txt,
 * "show proc". -1: it does not say. */
static int count_reloads(struct proxy *p, bool *ret_failed)
{
    struct buf text = {0};
    int reloads = -1, failed = 0;
    (void)ask_master(p, "show proc\nquit\n", &text); /* it would wait for more */
    const char *at = strstr(buf_cstr(&text), " master ");
    if (at != NULL && sscanf(at, " master %d [failed: %d]", &reloads, &failed) < 1)
        reloads = -1;
    *ret_failed = failed > 0;
    buf_deinit(&text);
    return reloads;
}

static void reload(struct proxy *p)
{
    struct buf said = {0};
    bool failed;
    int reloads = count_reloads(p, &failed);
    if (reloads >= 0)
        p->reloads = reloads;
    if (!ask_master(p, "reload\n", &said))
        send_signal(p, SIGUSR2); /* which says the same, and brings its socket back */
    buf_deinit(&said);
}

enum proxy_state proxy_load(struct proxy *p, struct bytes config, const struct haproxy_file *files,
                            uint32_t files_n, kith_time now_us)
{
    char file[RUNDIR_PATH_MAX];
    int r = rundir_path(file, p->folder, HAPROXY_FILE, NULL) ? file_write(file, config, 0600)
                                                             : -ENAMETOOLONG;
    if (r == 0 && proxy_files_write(p->folder, files, files_n) != 0)
        r = -errno;
    if (r != 0) {
        char why[RUNDIR_PATH_MAX + 64];
        snprintf(why, sizeof why, "cannot write %s: %s", file, strerror(-r));
        set_problem(p, why);
        p->again_us = now_us + PROXY_AGAIN_US;
        return p->state;
    }
    p->next = proxy_next_socket(p);
    if (!ulid_is_zero(&p->instance))
        hear(p, worker_at(p, p->socket));
    p->starting = ulid_is_zero(&p->instance);
    if (p->starting)
        start(p, file, now_us);
    else
        reload(p);
    p->state = ulid_is_zero(&p->instance) ? PROXY_OFF : PROXY_LOADING;
    p->program = look_at_program();
    p->loaded_us = now_us;
    p->look_us = now_us + PROXY_LOOK_US;
    p->master_us = now_us + PROXY_MASTER_US;
    p->ends = false;
    return p->state;
}

void proxy_end(struct proxy *p)
{
    if (ulid_is_zero(&p->instance) || p->ends)
        return;
    p->ends = true;
    p->state = PROXY_OFF;
    p->kill_us = clock_now_us() + KILL_AFTER_US;
    send_signal(p, SIGTERM);
}

/* The text of the first alert in HAProxy's output; empty: there is none. */
static struct bytes first_alert(const char *output)
{
    const char *alert = strstr(output, "[ALERT]");
    const char *text = alert != NULL ? strstr(alert, " : ") : NULL;
    return text != NULL ? bytes_of(text + 3, strcspn(text + 3, "\n")) : (struct bytes){0};
}

enum exclusion_verdict proxy_check(const struct proxy *p, struct bytes config,
                                   const struct haproxy_file *files, uint32_t files_n,
                                   struct buf *message)
{
    char program[RUNDIR_PATH_MAX], file[RUNDIR_PATH_MAX];
    struct buf output = {0};
    if (!find_program(program) || !rundir_path(file, p->folder, CHECK_FILE, NULL) ||
        rundir_write(p->folder, CHECK_FILE, config, /* sync= */ false) != 0 ||
        proxy_files_write(p->folder, files, files_n) != 0)
        return EXCLUSION_UNKNOWN;
    int status = network_tool_run((const char *const[]){program, "-c", "-f", file, NULL},
                                  (struct bytes){0}, &output);
    unlink(file);
    struct bytes alert = first_alert(buf_cstr(&output));
    if (alert.len == 0)
        alert = network_tool_line(&output);
    buf_append(message, alert.data, alert.len);
    buf_deinit(&output);
    if (status == 1)
        return EXCLUSION_REFUSED;
    /* 2: it is valid, but has no listener. */
    return status == 0 || status == 2 ? EXCLUSION_ACCEPTED : EXCLUSION_UNKNOWN;
}

/* The first line in which it says what is wrong with the file, or with the host. */
static void read_problem(struct proxy *p)
{
    char run[RUNDIR_PATH_MAX], dir[RUNDIR_PATH_MAX], why[512] = "HAProxy did not start";
    struct outlog_reader reader;
    struct buf text = {0};
    if (rundir_path(run, p->folder, "run", NULL) &&
        rundir_path(dir, run, ulid_text(&p->instance).s, NULL) &&
        outlog_reader_open(&reader, dir)) {
        (void)outlog_reader_bytes(&reader, outlog_reader_tail(&reader, SAYS_BYTES), &text);
        outlog_reader_close(&reader);
        const char *last = buf_cstr(&text), *later;
        while ((later = strstr(last + 1, "Reloading HAProxy")) != NULL)
            last = later;
        struct bytes alert = first_alert(last);
        if (alert.len > 0)
            snprintf(why, sizeof why, "HAProxy reports: " BYTES_FMT, BYTES_ARG(alert));
    }
    set_problem(p, why);
    buf_deinit(&text);
}

/* It has ended. Nobody is reached until it is back, so the first new start comes at once. */
static void wait_to_start(struct proxy *p, kith_time now_us)
{
    if (now_us - p->started_us >= PROXY_STABLE_US)
        p->wait_us = 0;
    p->again_us = now_us + p->wait_us;
    p->wait_us = p->wait_us == 0 ? PROXY_WAIT_US : kith_time_min(2 * p->wait_us, PROXY_AGAIN_US);
}

static void take_report(struct proxy *p, const struct event *e, kith_time now_us)
{
    struct effect clean = {.kind = EFFECT_CLEAN, .clean = p->instance};
    char file[RUNDIR_PATH_MAX];
    bool failed = e->kind == EVENT_STARTED && e->started.pid == 0 && !e->started.fetches;
    if (e->kind != EVENT_EXITED && !failed)
        return;
    if (!p->ends && !failed)
        read_problem(p);
    if (failed) {
        char why[600];
        snprintf(why, sizeof why, "HAProxy did not start: " BYTES_FMT, BYTES_ARG(e->started.why));
        set_problem(p, why);
    }
    give(p, &clean);
    if (p->ends && rundir_path(file, p->folder, HAPROXY_FILE, NULL))
        unlink(file); /* nobody looks for it at the next start */
    if (p->ends)      /* removes the private keys */
        (void)proxy_files_write(p->folder, /* files= */ NULL, 0);
    p->ends = false;
    p->instance = (struct ulid){0};
    p->state = PROXY_OFF;
    wait_to_start(p, now_us);
}

/* ---- whether the worker is there that has read the file ---- */

static bool has_given_up(struct proxy *p, kith_time now_us)
{
    bool failed = false;
    if (now_us - p->loaded_us > PROXY_LOAD_US)
        return true;
    if (now_us < p->master_us)
        return false;
    p->master_us = now_us + PROXY_MASTER_US;
    int reloads = count_reloads(p, &failed);
    if (reloads <= p->reloads || !failed)
        return false;
    p->reloads = reloads; /* the next reload must not take this failure for its own */
    return true;
}

/* A start that fails ends the process. Another attempt would kill one that has no signal handlers yet. */
static bool is_slow_to_start(const struct proxy *p, kith_time now_us)
{
    kith_time took_us = now_us - p->loaded_us;
    return p->starting && took_us > PROXY_LOAD_US && took_us < PROXY_START_US;
}

static void look(struct proxy *p, kith_time now_us)
{
    long worker = worker_at(p, p->next);
    p->look_us = now_us + PROXY_LOOK_US;
    if (worker != 0) {
        p->state = PROXY_UP;
        p->socket = p->next;
        proxy_socket_clean(p->place, p->socket);
        set_problem(p, NULL);
        hear(p, worker);
    } else if (is_slow_to_start(p, now_us)) {
        set_problem(p, "HAProxy is slow to start; the host may be overloaded");
        p->look_us = now_us + PROXY_MASTER_US;
    } else if (has_given_up(p, now_us)) {
        read_problem(p);
        bool former = worker_at(p, p->socket) != 0;
        p->state = former ? PROXY_UP : PROXY_OFF;
        p->again_us = now_us + (former ? PROXY_REFUSED_US : PROXY_AGAIN_US);
    }
}

enum proxy_state proxy_turn(struct proxy *p, kith_time now_us)
{
    bool end = false;
    if (pollset_ready(&p->reports) != 0)
        for (struct report *r; (r = mail_receive(zactor_sock(p->procs), &end)) != NULL;) {
            take_report(p, &r->event, now_us);
            report_free(r);
        }
    if (p->ends && now_us >= p->kill_us) {
        send_signal(p, SIGKILL);
        p->kill_us = now_us + KILL_AFTER_US;
    }
    if (p->state == PROXY_LOADING && now_us >= p->look_us)
        look(p, now_us);
    return p->state;
}

kith_time proxy_deadline(const struct proxy *p)
{
    if (p->ends)
        return p->kill_us;
    return p->state == PROXY_LOADING ? p->look_us : KITH_NEVER;
}

void proxy_await_exit(struct proxy *p)
{
    kith_time deadline_us = clock_now_us() + GRACE_MS * KITH_MS;

    pollset_remove(&p->requests);
    while (p->ends && clock_now_us() < deadline_us) {
        pollset_wait(p->config->set, proxy_deadline(p));
        (void)proxy_turn(p, clock_now_us());
    }
    if (p->ends)
        log_line(LOG_ERROR_, "mesh: HAProxy has not exited, and may still hold its ports");
}

bool proxy_may_load(const struct proxy *p, kith_time now_us)
{
    return p->state != PROXY_LOADING && !p->ends && now_us >= p->again_us;
}

void proxy_hurry(struct proxy *p)
{
    p->again_us = 0;
}

/* ---- what it tells ---- */

void proxy_listen(struct proxy *p)
{
    pollset_want(&p->requests, ZMQ_POLLIN);
}

unsigned proxy_requests(struct proxy *p, struct buf *ret)
{
    if (p->requests_fd < 0)
        return 0;
    pollset_want(&p->requests, 0);
    return request_socket_read(p->requests_fd, &p->workers, ret);
}
