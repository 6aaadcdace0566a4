/* The commands that run programs in instances or connect to them: jobs, run, exec and forward. */
#include "client/admin/log_feed.h"
#include "client/connection/exec_session.h"
#include "client/connection/port_forward.h"
#include "client/deploy/one_off.h"
#include "client/deploy/upload.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/files.h"
#include "formats/view/job_fields.h"
#include "formats/view/view_logs.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define START_TIMEOUT_MS   60000          /* how long a run may take to start */
#define REPORT_INTERVAL_US (2 * KITH_SEC) /* a run that starts sooner prints only its own output */
#define NOT_STARTED        127
#define SIGNALLED          128 /* plus the signal number, as in shells */

int kith_jobs(struct kith *k)
{
    const char *service = kith_word(k, 0);

    return cli_request_show(k, WIRE_GET_JOBS, &(struct get_jobs){bytes_str(service ? service : "")},
                            WIRE_JOB_LIST, VIEW_LIST);
}

/* ---- exec ---- */

static int read_terminal_flags(struct kith *k, enum exec_terminal *ret)
{
    bool always = args_has(&k->args, FLAG_TTY), never = args_has(&k->args, FLAG_NO_TTY);

    *ret = always ? EXEC_TERMINAL_ALWAYS : never ? EXEC_TERMINAL_NEVER : EXEC_TERMINAL_AUTO;
    if (always && never)
        return kith_usage(k, "-t and -T exclude each other");
    if (always && !isatty(STDIN_FILENO))
        return kith_failed("standard input is not a terminal: omit -t");
    return KITH_DONE;
}

static int read_variables(struct kith *k, struct exec_command *command, struct arena *mem)
{
    struct bytes *env = arena_array(mem, ARGS_LIST_MAX, sizeof(*env));

    command->env = env;
    for (uint32_t i = 0; i < k->args.list_n[FLAG_ENV]; i++) {
        const char *text = k->args.list[FLAG_ENV][i], *inherited = getenv(text);

        if (strcspn(text, "=") == 0)
            return kith_usage(k, "--env needs the name of a variable");
        if (strchr(text, '='))
            env[command->env_n++] = bytes_str(text);
        else if (inherited)
            env[command->env_n++] = bytes_str(arena_printf(mem, "%s=%s", text, inherited));
    }
    return KITH_DONE;
}

static int read_command(struct kith *k, struct exec_command *ret, struct arena *mem)
{
    const char *user = k->args.text[FLAG_USER], *workdir = k->args.text[FLAG_WORKDIR];
    struct bytes *argv = arena_array(mem, EXEC_ARGV_MAX_ITEMS, sizeof(*argv));

    *ret = (struct exec_command){.argv = argv,
                                 .user = bytes_str(user ? user : ""),
                                 .workdir = bytes_str(workdir ? workdir : "")};
    for (int i = 1; i < k->args.words_n; i++) {
        if (ret->argv_n == EXEC_ARGV_MAX_ITEMS || strlen(k->args.words[i]) > EXEC_ARGV_MAX)
            return kith_usage_error("the program's arguments are too many or too long");
        argv[ret->argv_n++] = bytes_str(k->args.words[i]);
    }
    if (ret->workdir.len && ret->workdir.data[0] != '/')
        return kith_usage(k, "--workdir needs an absolute path");
    return read_variables(k, ret, mem);
}

int kith_exec(struct kith *k)
{
    struct exec_command command;
    enum exec_terminal terminal;
    struct arena mem = {0};
    int status = read_terminal_flags(k, &terminal);

    if (status == KITH_DONE)
        status = read_command(k, &command, &mem);
    if (status == KITH_DONE)
        status = exec_interactive(&k->conn, exec_choose_replica(&k->conn, kith_word(k, 0), &mem),
                                  &command, terminal);
    arena_deinit(&mem);
    return status;
}

/* ---- run ---- */

struct run {
    struct connection *conn;
    struct bytes service;
    struct ulid_text id;
    struct log_feed output;
    bool incomplete;             /* a part of its output is missing */
    kith_time start_deadline_us; /* for the start of a one-off container */
    kith_time report_after_us;
    struct buf reported; /* the last reason for waiting that was printed */
};

static void print_on_stderr(struct run *r, const struct log_record *record)
{
    struct buf text = {0};

    if (record->gap) {
        view_log_describe_gap(&text, record);
        (void)kith_failed_with("output_lost", "%s", buf_cstr(&text));
        r->incomplete = true;
    } else {
        view_log_put(&text, STDERR_FILENO, record->text);
        (void)fwrite(text.data, 1, text.len, stderr);
    }
    buf_deinit(&text);
}

/* Prints the output since the last call. Returns false if no more is available now. */
static bool print_more(struct kith *k, struct run *r, int *ret_status)
{
    (void)log_feed_fetch(&k->conn, &r->output);
    for (uint32_t i = 0; i < r->output.count && *ret_status == KITH_DONE; i++) {
        const struct log_record *record = &r->output.records[i];

        if (record->stream == LOG_STREAM_STDOUT || record->stream == LOG_STREAM_COMBINED)
            view_log_put(&k->out, STDOUT_FILENO, record->text);
        else if ((*ret_status = kith_print(k)) == KITH_DONE)
            print_on_stderr(r, record);
    }
    if (*ret_status == KITH_DONE)
        *ret_status = kith_print(k);
    return r->output.more && *ret_status == KITH_DONE;
}

/* The run has finished, so output that cannot be fetched now is reported as lost. */
static void print_rest(struct kith *k, struct run *r, int *ret_status)
{
    r->output.quiet = r->output.failed = false;
    while (print_more(k, r, ret_status))
        ;
    if (r->output.failed)
        (void)kith_failed_with(
            "output_lost", "the rest of the output cannot be read: try `kith logs %s`", r->id.s);
    r->incomplete |= r->output.failed;
}

/* Returns the run's current status, or NULL if the request fails or the daemon does not list the run yet. */
static const struct job_info *fetch_run(const struct run *r)
{
    struct conn_result res = connection_try(r->conn, WIRE_GET_JOBS, &(struct get_jobs){r->service},
                                            connection_timeout_ms(r->conn, CONN_TIMEOUT_MS));
    const struct job_list *all = res.response;

    for (uint32_t i = 0;
         res.result == KITH_CLIENT_OK && res.kind == WIRE_JOB_LIST && i < all->jobs_n; i++) {
        if (strcmp(ulid_text(&all->jobs[i].id).s, r->id.s) == 0)
            return &all->jobs[i];
    }
    return NULL;
}

static int report_exit_status(const struct job_info *j)
{
    if (j->lost || j->exit_status == INT64_MIN)
        return kith_failed("the result of the run is unknown: " BYTES_FMT,
                           BYTES_ARG(j->lost ? bytes_str("its host was lost") : j->reason));
    if (!j->ended_ms)
        (void)kith_failed("it was stopped: " BYTES_FMT, BYTES_ARG(j->reason));
    else if (j->exit_status < 0 || j->exit_status == NOT_STARTED)
        /* The program could not report this itself. */
        (void)kith_failed("it " BYTES_FMT, BYTES_ARG(j->reason));
    if (!j->ended_ms && j->exit_status == 0)
        return KITH_FAILED;
    return (int)(j->exit_status < 0 ? SIGNALLED - j->exit_status : j->exit_status);
}

static kith_time start_deadline(const struct kith *k)
{
    return clock_now_us() + cli_timeout_ms(k, START_TIMEOUT_MS) * KITH_MS;
}

static bool is_finished(const struct job_info *j)
{
    return j->ended_ms || j->lost || strcmp(job_result(j), "stopped") == 0;
}

static int report_not_started(const struct run *r)
{
    return kith_failed("the run has not started yet: see `kith jobs " BYTES_FMT
                       "` and `kith why " BYTES_FMT "`",
                       BYTES_ARG(r->service), BYTES_ARG(r->service));
}

static void report_waiting(struct run *r, const struct job_info *j)
{
    struct bytes reason = j ? j->reason : bytes_str("no host has accepted it");

    if (!reason.len || clock_now_us() < r->report_after_us ||
        bytes_equal(reason, buf_bytes(&r->reported)))
        return;
    r->report_after_us = clock_now_us() + REPORT_INTERVAL_US;
    buf_reset(&r->reported);
    buf_append(&r->reported, reason.data, reason.len);
    kith_progress("not started yet: " BYTES_FMT, BYTES_ARG(reason));
}

/* Callback of exec_attach(): returns KITH_DONE to keep waiting for a one-off container. Prints the reason for a
 * failure now, because the job is about to be removed. */
static int await_container(void *arg)
{
    struct run *r = arg;
    const struct job_info *j = fetch_run(r);

    if (j && is_finished(j))
        return j->exit_status ? report_exit_status(j)
                              : kith_failed("the run exited without reading its input");
    report_waiting(r, j);
    if (clock_now_us() < r->start_deadline_us)
        return KITH_DONE;
    return kith_failed("the container has not started within --timeout: " BYTES_FMT,
                       BYTES_ARG(j ? j->reason : bytes_str("no host has accepted it")));
}

static int follow_run(struct kith *k, struct run *r)
{
    kith_time until_us = start_deadline(k);
    int status = KITH_DONE;

    while (status == KITH_DONE) {
        arena_reset(&k->mem);
        const struct job_info *j = fetch_run(r);
        bool finished = j && is_finished(j), begun = j && j->started_ms;
        struct job_info last = finished ? *j : (struct job_info){0};
        struct buf reason = {0};

        if (finished)
            buf_append(&reason, last.reason.data, last.reason.len);
        else if (j && !begun)
            report_waiting(r, j);
        while (print_more(k, r, &status))
            ;
        if (finished && status == KITH_DONE && r->output.failed && last.exit_status == 0)
            print_rest(k, r, &status);
        last.reason = buf_bytes(&reason);
        if (finished && status == KITH_DONE)
            status = report_exit_status(&last);
        else if (!begun && clock_now_us() >= until_us)
            status = report_not_started(r);
        buf_deinit(&reason);
        if (finished)
            return status == KITH_DONE && r->incomplete ? KITH_FAILED : status;
        connection_pause();
    }
    return status;
}

/* Applies the file's service as a job. Unless it has a recurring schedule, it becomes a manual job. */
static int apply_job_file(struct kith *k, struct arena *mem, struct bytes *ret_service)
{
    struct service_file file;
    int status = files_read(k, &file, mem, ": nothing was applied");

    if (status == KITH_DONE)
        status = upload_finish(&k->uploads, &k->conn);
    if (status)
        return status;
    if (file.count != 1)
        return kith_failed("%s has %u services: only one can be run at a time", kith_word(k, 0),
                           file.count);
    struct service_spec spec = file.specs[0];

    if (spec.job.kind == JOB_KIND_NONE || spec.job.kind == JOB_KIND_ONCE)
        spec.job.kind = JOB_KIND_MANUAL;
    if (spec.on_exit == ON_EXIT_RESTART)
        spec.on_exit = ON_EXIT_NEVER;
    spec.count = 0;
    spec.every_host = false;
    *ret_service = spec.name;
    struct apply request = {.id = connection_new_id(), .specs = &spec, .specs_n = 1};

    return cli_request(k, WIRE_APPLY, &request, WIRE_CHANGED, &status) ? KITH_DONE : status;
}

static bool is_service_name(const char *word)
{
    return strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789-") == strlen(word) &&
           strcmp(word, "-") != 0;
}

int kith_run(struct kith *k)
{
    struct run r = {.conn = &k->conn, .service = bytes_str(kith_word(k, 0))};
    struct arena mem = {0};
    bool one_off = kith_word(k, 1) != NULL;
    enum exec_terminal terminal;

    if (!one_off && args_given(&k->args) & ~(FLAGS_GLOBAL | FLAG_BIT(FLAG_STACK)))
        return kith_usage(k, "-i, -t, -T and --no-deps need a COMMAND");
    int status = read_terminal_flags(k, &terminal);

    if (status)
        return status;
    status = one_off ? one_off_create(&k->conn, kith_word(k, 0), k->args.words + 1,
                                      (size_t)k->args.words_n - 1, args_has(&k->args, FLAG_NO_DEPS),
                                      &mem, &r.service)
             : is_service_name(kith_word(k, 0)) ? KITH_DONE
                                                : apply_job_file(k, &mem, &r.service);
    bool created = one_off && status == KITH_DONE;
    const struct job_started *begun =
        status
            ? NULL
            : cli_request(k, WIRE_RUN_JOB, &(struct run_job){r.service}, WIRE_JOB_STARTED, &status);

    if (begun) {
        r.id = ulid_text(&begun->id);
        r.output =
            (struct log_feed){.instance = begun->id, .query.exact_offset = true, .quiet = true};
        r.start_deadline_us = start_deadline(k);
        r.report_after_us = clock_now_us() + REPORT_INTERVAL_US;
        status = one_off ? exec_attach(&k->conn, r.id.s, terminal, await_container, &r) : KITH_DONE;
        if (one_off) /* it has started, even if this host has not learnt that yet */
            r.report_after_us = KITH_NEVER;
        if (status == KITH_DONE)
            status = follow_run(k, &r);
    }
    if (created)
        one_off_remove(&k->conn, r.service);
    buf_deinit(&r.reported);
    log_feed_deinit(&r.output);
    arena_deinit(&mem);
    return status;
}

/* ---- forward ---- */

/* `target` is SERVICE or SERVICE/SLOT, and `all` has the instances of that service. */
static bool has_running_instance(const struct instances *all, const char *target)
{
    const char *slash = strchr(target, '/');

    for (uint32_t i = 0; i < all->instances_n; i++) {
        if (all->instances[i].pid && (!slash || bytes_equal_str(all->instances[i].slot, slash + 1)))
            return true;
    }
    return false;
}

int kith_forward(struct kith *k)
{
    const char *target = kith_word(k, 0);
    struct get_instances request = {.service = bytes_of(target, strcspn(target, "/"))};
    uint16_t local, remote;
    int status = KITH_DONE;

    if (!port_forward_parse(kith_word(k, 1), &local, &remote))
        return kith_usage(k, "expected PORT or LOCAL:PORT, such as 5432 or 15432:5432");
    if (strlen(target) > EXEC_INSTANCE_MAX)
        return kith_usage(k, "the name of the service is too long");
    const struct instances *all =
        cli_request(k, WIRE_GET_INSTANCES, &request, WIRE_INSTANCES, &status);

    if (!all)
        return status;
    if (!has_running_instance(all, target)) /* a script may start the service afterwards */
        kith_progress("warning: %s is not running: connections fail until it is", target);
    int listener = port_forward_listen(&local);

    if (listener < 0)
        return kith_failed("cannot listen on 127.0.0.1:%u: %s; choose another port, such as 0:%u",
                           local, strerror(errno), remote);
    /* Scripts read the address as the first word. */
    buf_printf(&k->out, "127.0.0.1:%u forwards to port %u of %s\n", local, remote, target);
    status = kith_print(k);
    if (status == KITH_DONE)
        status = port_forward_serve(&k->conn, listener, target, remote);
    close(listener);
    return status;
}
