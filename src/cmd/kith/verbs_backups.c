/* `kith backups`, `kith restore` and `kith cluster operations`. */
#include "client/admin/backup_password.h"
#include "client/admin/recovery.h"
#include "client/connection/wait.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/rehearse.h"
#include "cmd/kith/object.h"
#include "cmd/kith/verbs.h"
#include "core/control/catalog/service_data.h"
#include "core/control/requests/backup_requests.h"
#include "core/wire/frame.h"
#include "formats/spec/units.h"
#include "formats/view/rfc3339.h"
#include "lib/base/backup_target.h"

#include <string.h>

#define READ_MS ((int)(BACKUP_READ_TIMEOUT / KITH_MS) + 5000)
#define AT_RULE                                                                                    \
    "--at takes a time such as '2026-12-24 18:00' or 2026-12-24T17:00:00Z, or an age such as 2h"

static struct bytes bytes_or_empty(const char *text)
{
    return bytes_str(text ? text : "");
}

static void warn_of_omitted_data(const struct service_spec *spec)
{
    struct arena mem = {0};

    SERVICE_DATA_FOREACH (item, spec, service_data_kinds(DATA_OPERATION_BACKUP, DATA_OMITTED))
        kith_progress("warning: " BYTES_FMT ": %s", BYTES_ARG(spec->name),
                      service_data_explain(&item, DATA_OPERATION_BACKUP, &mem));
    arena_deinit(&mem);
}

static const void *request_checked(struct kith *k, enum wire_kind kind, const void *request,
                                   enum wire_kind expected, int *ret_status)
{
    struct wire_error err;

    if (wire_check(frame_kind(kind)->type, request, &err) == 0)
        return cli_request_long(k, kind, request, expected, READ_MS, ret_status);
    *ret_status = kith_usage(k, "%s: %s", err.field, err.why);
    return NULL;
}

static int request_and_show(struct kith *k, enum wire_kind kind, const void *request,
                            enum wire_kind expected)
{
    int status = KITH_DONE;
    const void *response = request_checked(k, kind, request, expected, &status);

    if (!response)
        return status;
    (void)view_response(&k->out, expected, response, kith_style(k, VIEW_LIST));
    return kith_print(k);
}

static int cmd_backups(struct kith *k)
{
    return request_and_show(k, WIRE_GET_BACKUPS,
                            &(struct get_backups){bytes_or_empty(kith_word(k, 0))},
                            WIRE_BACKUP_LIST);
}

static int cmd_backups_ls(struct kith *k)
{
    struct get_snapshots request = {bytes_str(kith_word(k, 0)),
                                    bytes_or_empty(k->args.text[FLAG_FROM])};

    return request_and_show(k, WIRE_GET_SNAPSHOTS, &request, WIRE_SNAPSHOT_LIST);
}

static int cmd_backups_secrets(struct kith *k)
{
    struct restore_secrets request = {
        .repository = bytes_str(kith_word(k, 0)),
        .password = bytes_or_empty(k->args.text[FLAG_PASSWORD_SECRET]),
        .credentials = bytes_or_empty(k->args.text[FLAG_CREDENTIALS])};

    return request_and_show(k, WIRE_RESTORE_SECRETS, &request, WIRE_DONE);
}

/* ---- requests ---- */

static struct backup_client make_client(struct kith *k)
{
    return (struct backup_client){.conn = &k->conn,
                                  .detach = args_has(&k->args, FLAG_DETACH),
                                  .print = cli_print_result,
                                  .user = k};
}

/* The argument SERVICE or SERVICE/SLOT, or else the stack of -p. */
static struct backup_selection parse_target(const struct kith *k)
{
    const char *word = kith_word(k, 0), *slash = word ? strchr(word, '/') : NULL;

    if (!word)
        return (struct backup_selection){.stack = bytes_or_empty(k->args.text[FLAG_STACK])};
    return (struct backup_selection){.service = bytes_of(word, strcspn(word, "/")),
                                     .slot = bytes_or_empty(slash ? slash + 1 : NULL)};
}

static int check_target(struct kith *k)
{
    return parse_target(k).stack.len || parse_target(k).service.len
               ? KITH_DONE
               : kith_usage(k, "name a service, or a whole stack with -p STACK");
}

static int manage_target(struct kith *k, enum backup_action action)
{
    struct backup_client b = make_client(k);
    struct backup_list slots;
    int status = check_target(k);

    if (status == KITH_DONE)
        status = backup_client_list(&b, parse_target(k), &slots);
    if (status == KITH_DONE)
        status = backup_client_manage(
            &b, &slots,
            (struct manage_backups){.action = action, .force = args_has(&k->args, FLAG_FORCE)});
    arena_deinit(&b.mem);
    return status;
}

static int cmd_backups_adopt(struct kith *k)
{
    return manage_target(k, BACKUP_ACTION_ADOPT);
}

static int cmd_backups_accept(struct kith *k)
{
    return manage_target(k, BACKUP_ACTION_ACCEPT);
}

static int cmd_backups_verify(struct kith *k)
{
    return manage_target(k, BACKUP_ACTION_VERIFY);
}

static int cmd_backups_release(struct kith *k)
{
    struct backup_client b = make_client(k);
    int status = check_target(k);

    if (status == KITH_DONE)
        status = recovery_release(&b, parse_target(k));
    arena_deinit(&b.mem);
    return status ? status : cli_print_result(k, bytes_str("released"));
}

static int cmd_backups_run(struct kith *k)
{
    if (!kith_word(k, 0))
        return manage_target(k, BACKUP_ACTION_SAVE);
    struct start_backup request = {.service = parse_target(k).service,
                                   .slot = parse_target(k).slot,
                                   .force = args_has(&k->args, FLAG_FORCE)};
    struct backup_client b = make_client(k);
    int status = backup_client_save(&b, request);

    arena_deinit(&b.mem);
    if (status != KITH_DONE)
        return status;
    const struct services *found = connection_query(
        &k->conn, WIRE_GET_SERVICES, &(struct get_services){.service = request.service},
        WIRE_SERVICES, CONN_TIMEOUT_MS);

    if (found && found->services_n && found->services->spec)
        warn_of_omitted_data(found->services->spec);
    return KITH_DONE;
}

static bool read_time(const char *text, int64_t *ret_ms)
{
    int64_t ago_us;

    if (units_parse_duration_us(bytes_str(text), &ago_us) == 0)
        *ret_ms = clock_wall_us() / KITH_MS - ago_us / KITH_MS;
    else if (!rfc3339_read(text, ret_ms))
        return false;
    return *ret_ms > 0;
}

/* `kith backups files` and `kith backups restore-file`. */
static int cmd_backups_file(struct kith *k)
{
    const struct args *a = &k->args;
    struct restore_backup_file r = {.service = parse_target(k).service,
                                    .slot = parse_target(k).slot,
                                    .snapshot = bytes_or_empty(a->text[FLAG_SNAPSHOT]),
                                    .path = bytes_or_empty(kith_word(k, 1)),
                                    .to = bytes_or_empty(a->text[FLAG_AS])};

    if ((a->text[FLAG_SNAPSHOT] && !r.snapshot.len) || (a->text[FLAG_AS] && !r.to.len))
        return kith_usage(k, "--snapshot and --as need a value");
    if (a->text[FLAG_AT] && !read_time(a->text[FLAG_AT], &r.at_ms))
        return kith_usage(k, AT_RULE);
    if (k->verb->flags & F(AS))
        return cli_request_show_long(k, WIRE_RESTORE_BACKUP_FILE, &r,
                                     (int)(BACKUP_FILE_TIMEOUT / KITH_MS));
    return request_and_show(
        k, WIRE_GET_BACKUP_FILES,
        &(struct get_backup_files){r.service, r.slot, r.snapshot, r.at_ms, r.path},
        WIRE_BACKUP_FILE_LIST);
}

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    (void)number;
    interrupted = 1;
}

/* The copy has been removed by the end, so only the operation has its output. */
static int run_stack_drill(struct kith *k, struct operation_client *c, struct ulid id)
{
    struct start_stack_drill request = {id, parse_target(k).stack, operation_client_timeout_ms(c)};
    int status = operation_client_start(c, WIRE_START_STACK_DRILL, &request, &request.id);

    if (status == KITH_DONE || diagnostics_is_json())
        return status;
    const struct operation_list *report =
        connection_query(&k->conn, WIRE_GET_OPERATIONS, &(struct get_operations){.id = id},
                         WIRE_OPERATION_LIST, CONN_TIMEOUT_MS);

    if (report && report->operations_n)
        rehearse_print_output(report->operations, k->conn.mem);
    return status;
}

static int run_drill(struct kith *k, struct restore_backup source)
{
    struct operation_client c = cli_make_operation_client(k);

    c.interrupted = &interrupted;
    signal(SIGINT, on_signal);
    signal(SIGTERM, on_signal);
    signal(SIGHUP, on_signal);
    signal(SIGPIPE, SIG_IGN);
    if (!source.service.len)
        return run_stack_drill(k, &c, source.id);
    return recovery_drill(&c, &(struct start_drill){.id = source.id,
                                                    .service = source.service,
                                                    .from = source.from,
                                                    .snapshot = source.snapshot,
                                                    .at_ms = source.at_ms,
                                                    .timeout_ms = operation_client_timeout_ms(&c)});
}

/* A caller's short timeout must not make the cluster leave a stack half restored, so only --lost passes it on. */
static int restore_in_operation(struct kith *k, struct restore_backup source)
{
    struct operation_client c = cli_make_operation_client(k);
    bool lost = args_has(&k->args, FLAG_LOST);
    struct start_restore request = {.id = source.id,
                                    .stack = parse_target(k).stack,
                                    .service = source.service,
                                    .slot = source.slot,
                                    .from = source.from,
                                    .snapshot = source.snapshot,
                                    .at_ms = source.at_ms,
                                    .lost = lost,
                                    .timeout_ms = lost ? operation_client_timeout_ms(&c) : 0};

    return recovery_restore(&c, &request);
}

static int restore_target(struct kith *k, struct restore_backup request)
{
    struct backup_client b = make_client(k);
    int status = request.service.len && !args_has(&k->args, FLAG_LOST)
                     ? backup_client_restore(&b, request)
                     : restore_in_operation(k, request);

    if (status == KITH_DONE && !b.detach)
        kith_progress("what was running starts again: `kith %s " BYTES_FMT
                      "` shows when it is healthy",
                      request.service.len ? "service" : "ps",
                      BYTES_ARG(request.service.len ? request.service : parse_target(k).stack));
    arena_deinit(&b.mem);
    return status;
}

static int cmd_restore(struct kith *k)
{
    const struct args *a = &k->args;
    struct restore_backup request = {.id = connection_new_id(),
                                     .service = parse_target(k).service,
                                     .slot = parse_target(k).slot,
                                     .from = bytes_or_empty(a->text[FLAG_FROM]),
                                     .snapshot = bytes_or_empty(a->text[FLAG_SNAPSHOT])};

    if (check_target(k))
        return KITH_USAGE;
    if (!request.service.len && (args_given(a) & (F(SNAPSHOT) | F(FROM))))
        return kith_usage(k, "--snapshot and --from need a service");
    if (!request.service.len && args_has(a, FLAG_DRILL) && args_has(a, FLAG_AT))
        return kith_usage(k, "the drill of a stack takes the newest backups: --at needs a service");
    if (args_has(a, FLAG_ALL) != (!request.service.len && !(args_given(a) & (F(LOST) | F(DRILL)))))
        return kith_usage(
            k, "give either a service, or -p STACK with one of --all, --lost and --drill");
    if (args_has(a, FLAG_LOST) && args_has(a, FLAG_DRILL))
        return kith_usage(k, "--lost excludes --drill");
    /* An unset shell variable must not mean the newest backup. */
    if ((a->text[FLAG_SNAPSHOT] && !request.snapshot.len) ||
        (a->text[FLAG_FROM] && !request.from.len))
        return kith_usage(k, "--snapshot and --from need a value");
    if (a->text[FLAG_AT] && !read_time(a->text[FLAG_AT], &request.at_ms))
        return kith_usage(k, AT_RULE);
    if (args_has(a, FLAG_DRILL) && (a->number[FLAG_DRILL] || request.slot.len))
        return kith_usage(
            k, "--drill takes no time or slot; --snapshot chooses another replica's backup");
    if (args_has(a, FLAG_DRILL))
        return run_drill(k, request);
    return restore_target(k, request);
}

/* ---- operations ---- */

static int parse_operation_id(struct kith *k, struct ulid *ret)
{
    return ulid_parse(ret, bytes_str(kith_word(k, 0))) || ulid_is_zero(ret)
               ? kith_usage(k, "'%s' is not the ID of an operation", kith_word(k, 0))
               : KITH_DONE;
}

/* The log and the output of services are printed as lines, and would not fit into a field. */
static struct operation_info omit_texts(struct operation_info info, struct arena *mem)
{
    struct rehearsed_service *services = arena_array(mem, info.services_n, sizeof(*services));

    for (uint32_t i = 0; i < info.services_n; i++) {
        services[i] = info.services[i];
        services[i].output = (struct bytes){0};
    }
    info.services = services;
    info.log_n = 0;
    return info;
}

static int cmd_operations(struct kith *k)
{
    struct get_operations request = {0};

    if (!kith_word(k, 0))
        return cli_request_show(k, WIRE_GET_OPERATIONS, &request, WIRE_OPERATION_LIST, VIEW_LIST);
    int status = parse_operation_id(k, &request.id);
    const struct operation_list *found =
        status ? NULL : cli_request(k, WIRE_GET_OPERATIONS, &request, WIRE_OPERATION_LIST, &status);

    if (!found)
        return status;
    if (!found->operations_n)
        return kith_failed_with("not_found", "there is no operation %s", kith_word(k, 0));
    for (uint32_t i = 0; !diagnostics_is_json() && i < found->operations->log_n; i++)
        kith_progress(BYTES_FMT, BYTES_ARG(found->operations->log[i].text));
    if (!diagnostics_is_json())
        rehearse_print_output(found->operations, k->conn.mem);
    struct operation_info info =
        object_is_requested(k) ? *found->operations : omit_texts(*found->operations, &k->mem);

    (void)view_response(&k->out, WIRE_OPERATION_LIST, &(struct operation_list){&info, 1},
                        kith_style(k, VIEW_ONE));
    return kith_print(k);
}

static int cmd_operations_cancel(struct kith *k)
{
    struct cancel_operation request;
    int status = parse_operation_id(k, &request.id);

    return status ? status : request_and_show(k, WIRE_CANCEL_OPERATION, &request, WIRE_DONE);
}

/* ---- the password ---- */

static int cmd_backups_init(struct kith *k)
{
    struct backup_client b = make_client(k);
    int status = backup_password_init(&b);

    arena_deinit(&b.mem);
    return status;
}

static int cmd_backups_rotate(struct kith *k)
{
    const char *secret = k->args.text[FLAG_PASSWORD_SECRET];
    struct backup_client b = make_client(k);
    int status = backup_password_rotate(&b, secret ? secret : BACKUP_PASSWORD_SECRET);

    arena_deinit(&b.mem);
    return status;
}

static const struct verb verbs[] = {
    {"backups init", "", 0, 0, 0, "create the backup password, and give it to the cluster",
     "The password is the file backup-password in the operator's directory, and becomes the secret of that\n"
     "name. If the file exists, it is used: that is how a new cluster gets at the backups of a lost one.\n",
     "kith backups init", cmd_backups_init},
    {"backups ls", "SERVICE", 1, 1, F(STACK) | F(FROM),
     "list the snapshots in a service's repository", NULL, "kith backups ls -p shop db",
     cmd_backups_ls},
    {"backups files", "SERVICE[/SLOT] PATH", 2, 2, F(STACK) | F(SNAPSHOT) | F(AT),
     "list a directory of a backup",
     "PATH is as the container sees it, or below the data directory of a process. The default is the\n"
     "newest backup.\n",
     "kith backups files -p wiki web /var/www/images", cmd_backups_file},
    {"backups restore-file", "SERVICE[/SLOT] PATH", 2, 2, F(STACK) | F(SNAPSHOT) | F(AT) | F(AS),
     "restore one file or directory from a backup",
     "The service keeps running. Its host keeps what is replaced. With --as, the file gets that other path\n"
     "in the service's data. For the files of a database, use `kith restore`.\n",
     "kith backups restore-file -p wiki web /var/www/images/logo.png --at 2d", cmd_backups_file},
    {"backups run", "[SERVICE[/SLOT]]", 0, 1, F(STACK) | F(FORCE) | F(DETACH),
     "back up a service or a stack now",
     "With --force it also does so if the repository has gone, or if the last backup is of other data. The\n"
     "retention then removes the backups of those data as they age.\n",
     "kith backups run -p shop db", cmd_backups_run},
    {"backups verify", "[SERVICE]", 0, 1, F(STACK) | F(DETACH),
     "check all backups of a service or a stack",
     "It downloads the whole repository. Kith checks a thirtieth of it each day.\n",
     "kith backups verify -p shop", cmd_backups_verify},
    {"backups accept", "[SERVICE[/SLOT]]", 0, 1, F(STACK),
     "accept data that have emptied or gone back in time",
     "It makes a backup, and older backups expire again. It also ends the alert volume-emptied, even for a\n"
     "service without backups.\n",
     "kith backups accept -p shop db", cmd_backups_accept},
    {"backups adopt", "[SERVICE]", 0, 1, F(STACK) | F(FORCE),
     "take over the repositories of another cluster",
     "It makes a backup, after which the other cluster can only read. Do not use it in a rehearsal. Data\n"
     "that were not restored from the repository need --force.\n",
     "kith backups adopt -p shop", cmd_backups_adopt},
    {"backups release", "[SERVICE[/SLOT]]", 0, 1, F(STACK),
     "start services that wait for a restore",
     "After `kith deploy --restore` or `kith restore --lost` has failed, they start on the data that they\n"
     "have, which may be empty.\n",
     "kith instance skip-restore -p shop", cmd_backups_release},
    {"backups rotate", "", 0, 0, F(PASSWORD_SECRET),
     "replace a backup password in all its repositories",
     "It also replaces the secret and the file backup-password, or NAME.backup-password for another secret.\n"
     "After an interruption, backups continue, and the same command completes the rotation.\n",
     "kith backups rotate", cmd_backups_rotate},
    {"backups secrets", "REPOSITORY", 1, 1, F(PASSWORD_SECRET) | F(CREDENTIALS),
     "restore the secrets of a backed-up service",
     "REPOSITORY is the service's `backup.to`, a slash and its full name, such as /mnt/backups/shop-db.\n"
     "The host that you are connected to reads it. A secret that is set stays as it is.\n",
     "kith backups secrets /mnt/backups/shop-db", cmd_backups_secrets},
    {"backups", "[SERVICE]", 0, 1, F(STACK), "list the backups of services, and their age",
     "A service gets backups by `backup: {to: URL}` in its file, or under x-kith in a Compose file.\n",
     "kith backups", cmd_backups},
    {"restore", "[SERVICE[/SLOT]]", 0, 1,
     F(STACK) | F(AT) | F(SNAPSHOT) | F(FROM) | F(DETACH) | F(DRILL) | F(LOST) | F(ALL),
     "replace a service's data with a backup",
     "By default it takes the newest backup. The service runs while that is downloaded and verified. Then\n"
     "everything that uses the data stops, the data are replaced, and it starts again. The previous data\n"
     "stay on the host. With -p and --all, it restores every service of the stack that has backups.\n"
     "--at takes the newest backup up to that time. A PostgreSQL with `data.sync` returns to exactly that\n"
     "time, which must be in a window that `kith backups` shows.\n"
     "With --lost it restores only the data whose host is down or has lost them, and those that a\n"
     "failed restore has left waiting. Nothing starts on them before that.\n"
     "With --drill the service is left alone. The backup is restored into an isolated scratch container,\n"
     "which is removed afterwards. The exit status is 0 only if that passes the service's health check,\n"
     "within 5m or --timeout. With only -p, the drill restores a copy of the whole stack. Ctrl-C cancels a\n"
     "drill. A restore continues without this command, and `kith cluster operations` shows one with --all,\n"
     "--lost or --drill.\n",
     "kith restore -p staging db --from production-db --at '2026-12-24 18:00'", cmd_restore},
    {"operations cancel", "ID", 1, 1, 0,
     "cancel a restore, a drill, a clone, a rehearsal or reboots",
     "Its temporary services, volumes and snapshots are removed. A slot whose restore has begun completes\n"
     "it, and restored data stay. If the operation has ended, `kith status` stops reporting it.\n",
     "kith cluster operations cancel 01JGF3V9Q8ZK4T7M2XW5B6N0RC", cmd_operations_cancel},
    {"operations", "[ID]", 0, 1, 0, "list restores, drills, clones, rehearsals and reboots",
     "The cluster finishes these without the command that has started them. With an ID, it also prints\n"
     "the log of that operation.\n",
     "kith cluster operations", cmd_operations},
};

const struct verb_table verbs_of_backups = {verbs, sizeof(verbs) / sizeof(*verbs)};
