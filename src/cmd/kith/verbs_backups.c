/* `kith backups` and `kith restore`. */
#include "client/admin/omitted_data.h"
#include "client/connection/operator_dir.h"
#include "client/connection/wait.h"
#include "cmd/kith/access/secrets.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/data/drill.h"
#include "cmd/kith/verbs.h"
#include "core/control/catalog/backup_rows.h"
#include "core/control/requests/backup_requests.h"
#include "core/wire/frame.h"
#include "core/wire/gen/secret.h"
#include "daemon/store/identity.h"
#include "formats/spec/units.h"
#include "formats/view/rfc3339.h"
#include "lib/base/ascii.h"
#include "lib/base/backup_target.h"
#include "lib/os/file.h"

#include <limits.h>
#include <string.h>

#define READ_MS ((int)(BACKUP_READ_TIMEOUT / KITH_MS) + 5000)
#define DOWN_US (2 * BACKUP_CLIENT_TIMEOUT) /* by then the unreachable host has aborted, too */

static struct bytes bytes_or_empty(const char *text)
{
    return bytes_str(text ? text : "");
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

/* ---- the password ---- */

static int create_password(struct kith *k, const char *path, struct buf *ret)
{
    uint8_t random[24];

    identity_random(random, sizeof(random));
    ascii_print_hex(ret, bytes_of(random, sizeof(random)));
    buf_byte(ret, '\n');
    int status = operator_dir_write(&k->conn, path, buf_bytes(ret), args_has(&k->args, FLAG_FORCE));

    if (status == KITH_DONE)
        kith_progress(
            "wrote a new password to %s. Keep a copy in a safe place: without it, no backup can be read",
            path);
    return status;
}

static int set_password(struct kith *k, const char *path, bool is_set)
{
    struct buf password = {0};
    int r = file_read(&password, path, BACKUP_ORDER_PASSWORD_MAX), status = KITH_DONE;

    if (r == FILE_ABSENT && is_set)
        status = kith_failed(
            "the cluster has a backup password already, and %s does not exist: get that "
            "file from the person who ran `kith backups init`",
            path);
    else if (r == FILE_ABSENT)
        status = create_password(k, path, &password);
    else if (r != 0 || !password.len)
        status = kith_failed("cannot read %s: %s", path,
                             r < 0 ? strerror(-r) : "it is empty or too large");
    if (status == KITH_DONE && is_set)
        kith_progress(
            "the secret " BACKUP_PASSWORD_SECRET
            " is set already, and was left unchanged. It cannot be compared with the file. If that is another password, `kith secret set " BACKUP_PASSWORD_SECRET
            " %s` sets it",
            path);
    else if (status == KITH_DONE)
        status = secrets_set(k, bytes_str(BACKUP_PASSWORD_SECRET), buf_bytes(&password));
    buf_deinit(&password);
    return status;
}

static int cmd_backups_init(struct kith *k)
{
    int status = KITH_DONE;
    const struct secret_list *all =
        cli_request(k, WIRE_GET_SECRETS, &(struct get_secrets){0}, WIRE_SECRET_LIST, &status);
    struct buf path = {0};
    bool is_set = false;

    if (!all)
        return status;
    for (uint32_t i = 0; i < all->secrets_n; i++)
        is_set = is_set || bytes_equal_str(all->secrets[i].name, BACKUP_PASSWORD_SECRET);
    status = operator_dir_path(&k->conn, &path, BACKUP_PASSWORD_SECRET)
                 ? set_password(k, buf_cstr(&path), is_set)
                 : kith_failed("there is no directory for the password: set $HOME, or give --dir");
    buf_deinit(&path);
    return status;
}

/* ---- requests ---- */

struct target { /* the argument SERVICE or SERVICE/SLOT */
    struct bytes service, slot;
};

static struct target parse_target(const struct kith *k)
{
    const char *word = kith_word(k, 0), *slash = strchr(word, '/');

    return (struct target){bytes_of(word, strcspn(word, "/")),
                           bytes_or_empty(slash ? slash + 1 : NULL)};
}

static bool matches_target(const struct backup_info *info, struct target target)
{
    return !target.slot.len || bytes_equal(info->slot, target.slot);
}

/* Returns why this slot will never report an outcome for the request, or NULL if it has or still may. `timed_out`:
 * the time for its host to accept the request has passed. */
static const char *lost_reason(const struct backup_info *info, const struct ulid *id,
                               bool timed_out)
{
    if (ulid_equal(&info->request, id) && info->outcome != BACKUP_OUTCOME_PENDING)
        return NULL;
    if (info->state == BACKUP_STATE_UNAVAILABLE)
        return "its host is down. A restore is cancelled, unless it was already replacing the data; `kith backups -o wide` shows which when the host is back";
    return timed_out && !ulid_equal(&info->request, id)
               ? "its host has not accepted the request, or a later one has replaced it"
               : NULL;
}

static bool has_finished(const struct backup_list *all, struct target target, const struct ulid *id,
                         bool timed_out)
{
    for (uint32_t i = 0; i < all->backups_n; i++) {
        const struct backup_info *info = &all->backups[i];

        if (matches_target(info, target) && !lost_reason(info, id, timed_out) &&
            (!ulid_equal(&info->request, id) || info->outcome == BACKUP_OUTCOME_PENDING))
            return false;
    }
    return true;
}

static bool has_lost_host(const struct backup_list *all, struct target target,
                          const struct ulid *id)
{
    for (uint32_t i = 0; i < all->backups_n; i++) {
        if (matches_target(&all->backups[i], target) &&
            lost_reason(&all->backups[i], id, /* timed_out= */ false))
            return true;
    }
    return false;
}

static int report_outcomes(struct kith *k, const struct backup_list *all, struct target target,
                           const struct ulid *id)
{
    int status = KITH_DONE;
    bool any = false;

    for (uint32_t i = 0; i < all->backups_n; i++) {
        const struct backup_info *info = &all->backups[i];
        const char *lost = lost_reason(info, id, /* timed_out= */ true);

        if (!matches_target(info, target))
            continue;
        const char *text =
            arena_printf(&k->mem, BYTES_FMT "/" BYTES_FMT ": " BYTES_FMT, BYTES_ARG(info->service),
                         BYTES_ARG(info->slot), BYTES_ARG(lost ? bytes_str(lost) : info->result));

        any = true;
        if (lost || info->outcome == BACKUP_OUTCOME_FAILED)
            status = kith_failed("%s", text);
        else
            (void)view_response(&k->out, WIRE_DONE, &(struct done){.text = bytes_str(text)},
                                kith_style(k, VIEW_LIST));
    }
    int printed = kith_print(k);

    if (!any)
        return kith_failed("the data of " BYTES_FMT " have gone meanwhile",
                           BYTES_ARG(target.service));
    return status ? status : printed;
}

static int request_and_wait(struct kith *k, enum wire_kind kind, const void *request,
                            const struct ulid *id)
{
    struct target target = parse_target(k);
    kith_time began_us = clock_now_us(), last_up_us = began_us;
    int status = KITH_DONE, timeout_ms = cli_timeout_ms(k, INT_MAX);

    if (args_has(&k->args, FLAG_DETACH))
        return request_and_show(k, kind, request, WIRE_DONE);
    if (!request_checked(k, kind, request, WIRE_DONE, &status))
        return status;
    k->conn.change_accepted = true;
    while (clock_now_us() < began_us + timeout_ms * KITH_MS) {
        arena_reset(&k->mem);
        const struct backup_list *all = cli_request(
            k, WIRE_GET_BACKUPS, &(struct get_backups){target.service}, WIRE_BACKUP_LIST, &status);

        if (!all)
            break;
        bool is_down = has_lost_host(all, target, id);

        last_up_us = is_down ? last_up_us : clock_now_us();
        if ((!is_down || clock_now_us() > last_up_us + DOWN_US) &&
            has_finished(all, target, id,
                         clock_now_us() > began_us + BACKUP_REQUEST_TTL_MS * KITH_MS))
            return report_outcomes(k, all, target, id);
        connection_pause();
    }
    return kith_failed("the request may still be running: `kith backups " BYTES_FMT
                       " -o wide` shows its result",
                       BYTES_ARG(target.service));
}

static int cmd_backups_run(struct kith *k)
{
    struct start_backup request = {.id = connection_new_id(),
                                   .service = parse_target(k).service,
                                   .slot = parse_target(k).slot,
                                   .force = args_has(&k->args, FLAG_FORCE)};
    int status = request_and_wait(k, WIRE_START_BACKUP, &request, &request.id);

    if (status != KITH_DONE)
        return status;
    const struct services *found = connection_query(
        &k->conn, WIRE_GET_SERVICES, &(struct get_services){.service = request.service},
        WIRE_SERVICES, CONN_TIMEOUT_MS);

    if (found && found->services_n && found->services->spec)
        omitted_data_warn_of_backup(found->services->spec);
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

static int cmd_restore(struct kith *k)
{
    const struct args *a = &k->args;
    struct restore_backup request = {.id = connection_new_id(),
                                     .service = parse_target(k).service,
                                     .slot = parse_target(k).slot,
                                     .from = bytes_or_empty(a->text[FLAG_FROM]),
                                     .snapshot = bytes_or_empty(a->text[FLAG_SNAPSHOT])};

    /* An unset shell variable must not mean the newest backup. */
    if ((a->text[FLAG_SNAPSHOT] && !request.snapshot.len) ||
        (a->text[FLAG_FROM] && !request.from.len))
        return kith_usage(k, "--snapshot and --from need a value");
    if (a->text[FLAG_AT] && !read_time(a->text[FLAG_AT], &request.at_ms))
        return kith_usage(
            k, "--at takes a time such as '2026-12-24 18:00' or 2026-12-24T17:00:00Z, or an "
               "age such as 2h");
    if (args_has(a, FLAG_DRILL) &&
        (a->number[FLAG_DRILL] || request.slot.len || args_has(a, FLAG_DETACH)))
        return kith_usage(
            k,
            "--drill takes no time, slot or --detach; --snapshot chooses another replica's backup");
    if (args_has(a, FLAG_DRILL))
        return drill_run(k, request);
    int status = request_and_wait(k, WIRE_RESTORE_BACKUP, &request, &request.id);

    if (status == KITH_DONE && !args_has(a, FLAG_DETACH))
        kith_progress("what was running starts again: `kith service " BYTES_FMT
                      "` shows when it is healthy",
                      BYTES_ARG(request.service));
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
    {"backups run", "SERVICE[/SLOT]", 1, 1, F(STACK) | F(FORCE) | F(DETACH),
     "back up a service now",
     "With --force it also does so if the repository has gone, or if the last backup is of other data. The\n"
     "retention then removes the backups of those data as they age.\n",
     "kith backups run -p shop db", cmd_backups_run},
    {"backups secrets", "REPOSITORY", 1, 1, F(PASSWORD_SECRET) | F(CREDENTIALS),
     "restore the secrets of a backed-up service",
     "REPOSITORY is the service's `backup.to`, a slash and its full name, such as /mnt/backups/shop-db.\n"
     "The host that you are connected to reads it. A secret that is set stays as it is.\n",
     "kith backups secrets /mnt/backups/shop-db", cmd_backups_secrets},
    {"backups", "[SERVICE]", 0, 1, F(STACK), "list the backups of services, and their age",
     "A service gets backups by `backup: {to: URL}` in its file, or under x-kith in a Compose file.\n",
     "kith backups", cmd_backups},
    {"restore", "SERVICE[/SLOT]", 1, 1,
     F(STACK) | F(AT) | F(SNAPSHOT) | F(FROM) | F(DETACH) | F(DRILL),
     "replace a service's data with a backup",
     "By default it takes the newest backup. The service runs while that is downloaded and verified. Then\n"
     "everything that uses the data stops, the data are replaced, and it starts again. The previous data\n"
     "stay on the host.\n"
     "With --drill the service is left alone. The backup is restored into an isolated scratch container,\n"
     "which is removed afterwards. The exit status is 0 only if that passes the service's health check,\n"
     "within 5m or --timeout.\n",
     "kith restore -p staging db --from production-db --at '2026-12-24 18:00'", cmd_restore},
};

const struct verb_table verbs_of_backups = {verbs, sizeof(verbs) / sizeof(*verbs)};
