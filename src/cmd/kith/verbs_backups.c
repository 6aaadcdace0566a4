/* `kith backups` and `kith restore`. */
#include "client/admin/omitted_data.h"
#include "client/admin/recovery.h"
#include "client/connection/operator_dir.h"
#include "client/connection/wait.h"
#include "cmd/kith/access/secrets.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/data/drill.h"
#include "cmd/kith/verbs.h"
#include "core/control/requests/backup_requests.h"
#include "core/wire/frame.h"
#include "core/wire/gen/secret.h"
#include "daemon/store/identity.h"
#include "formats/spec/units.h"
#include "formats/view/rfc3339.h"
#include "lib/base/ascii.h"
#include "lib/base/backup_target.h"
#include "lib/os/file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define READ_MS ((int)(BACKUP_READ_TIMEOUT / KITH_MS) + 5000)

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

static int find_secret(struct kith *k, const char *name, bool *ret_is_set)
{
    int status = KITH_DONE;
    const struct secret_list *all =
        cli_request(k, WIRE_GET_SECRETS, &(struct get_secrets){0}, WIRE_SECRET_LIST, &status);

    *ret_is_set = false;
    for (uint32_t i = 0; all && i < all->secrets_n; i++)
        *ret_is_set |= bytes_equal_str(all->secrets[i].name, name);
    return status;
}

static int cmd_backups_init(struct kith *k)
{
    struct buf path = {0};
    bool is_set;
    int status = find_secret(k, BACKUP_PASSWORD_SECRET, &is_set);

    if (status != KITH_DONE)
        return status;
    status = operator_dir_path(&k->conn, &path, BACKUP_PASSWORD_SECRET)
                 ? set_password(k, buf_cstr(&path), is_set)
                 : kith_failed("there is no directory for the password: set $HOME, or give --dir");
    buf_deinit(&path);
    return status;
}

/* ---- requests ---- */

static int print_result(void *user, struct bytes result)
{
    struct kith *k = user;

    (void)view_response(&k->out, WIRE_DONE, &(struct done){.text = result},
                        kith_style(k, VIEW_LIST));
    return kith_print(k);
}

static struct backup_client make_client(struct kith *k)
{
    return (struct backup_client){.conn = &k->conn,
                                  .detach = args_has(&k->args, FLAG_DETACH),
                                  .print = print_result,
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
    return status ? status : print_result(k, bytes_str("released"));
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

static int restore_target(struct kith *k, struct restore_backup request)
{
    struct backup_client b = make_client(k);
    int status;

    if (args_has(&k->args, FLAG_LOST))
        status = recovery_restore_lost(&b, parse_target(k), request);
    else if (request.service.len)
        status = backup_client_restore(&b, request);
    else
        status = recovery_restore_stack(&b, parse_target(k).stack, request);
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
    if (!request.service.len && (args_given(a) & (F(SNAPSHOT) | F(FROM) | F(DRILL) | F(DETACH))))
        return kith_usage(k, "--snapshot, --from, --drill and --detach need a service");
    if (args_has(a, FLAG_ALL) != (!request.service.len && !args_has(a, FLAG_LOST)))
        return kith_usage(k, "give either a service, or -p STACK with --all or --lost");
    if (args_has(a, FLAG_LOST) && (args_given(a) & (F(DRILL) | F(DETACH))))
        return kith_usage(k, "--lost excludes --drill and --detach");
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
    return restore_target(k, request);
}

/* ---- rotating the password ---- */

/* The file is written first, so that no repository ever has a password that only the cluster knows. */
static int stage_password(struct kith *k, const char *path, struct buf *ret)
{
    bool is_staged;
    int r = file_read(ret, path, BACKUP_ORDER_PASSWORD_MAX);

    if (find_secret(k, BACKUP_NEXT_PASSWORD_SECRET, &is_staged))
        return KITH_FAILED;
    if (r == FILE_ABSENT && is_staged)
        return kith_failed(
            "a rotation is under way, and %s does not exist: complete it where it was started",
            path);
    if (r != FILE_ABSENT && (r != 0 || !ret->len))
        return kith_failed("cannot read %s: %s", path,
                           r < 0 ? strerror(-r) : "it is empty or too large");
    if (r == FILE_ABSENT && create_password(k, path, ret))
        return KITH_FAILED;
    return secrets_set(k, bytes_str(BACKUP_NEXT_PASSWORD_SECRET), buf_bytes(ret));
}

static int rekey_repositories(struct backup_client *b)
{
    struct backup_list all;
    int status = backup_client_list(b, (struct backup_selection){0}, &all);

    for (uint32_t i = 0; i < all.backups_n; i++) {
        const struct backup_info *info = &all.backups[i];

        if (!bytes_equal_str(info->password, BACKUP_PASSWORD_SECRET))
            kith_progress("skipped " BYTES_FMT ", which has %s", BYTES_ARG(info->service),
                          info->slot.len
                              ? "a password of its own"
                              : "no data yet; an existing repository keeps the old password");
        else if (backup_client_manage(b, &(struct backup_list){info, 1},
                                      (struct manage_backups){.action = BACKUP_ACTION_REKEY}))
            status = KITH_FAILED;
    }
    if (status != KITH_DONE)
        kith_progress(
            "the rotation is incomplete. Backups continue with both passwords: keep both files, and run this again");
    return status;
}

static int commit_password(struct kith *k, const char *path, const char *next_path,
                           struct bytes password)
{
    struct drop_secret drop = {.name = bytes_str(BACKUP_NEXT_PASSWORD_SECRET)};
    struct ulid id = connection_new_id();
    int status = secrets_set(k, bytes_str(BACKUP_PASSWORD_SECRET), password);

    if (status != KITH_DONE || !cli_request(k, WIRE_DROP_SECRET, &drop, WIRE_DONE, &status))
        return status;
    const char *old_path = arena_printf(&k->mem, "%s.old-%s", path, ulid_text(&id).s);

    if (rename(path, old_path) == 0)
        kith_progress("the old password is in %s. Repositories of removed services still need it",
                      old_path);
    else if (errno != ENOENT)
        return kith_failed("cannot rename %s: %s", path, strerror(errno));
    int r = file_replace(next_path, path);

    if (r != 0)
        return kith_failed("cannot rename %s: %s", next_path, strerror(-r));
    kith_progress("the new password is now in %s. Keep a copy in a safe place", path);
    return KITH_DONE;
}

static int cmd_backups_rotate(struct kith *k)
{
    struct backup_client b = make_client(k);
    struct buf path = {0}, next_path = {0}, password = {0};
    int status;

    if (!connection_request(&k->conn, WIRE_MANAGE_BACKUPS,
                            &(struct manage_backups){.action = BACKUP_ACTION_REKEY}, WIRE_DONE,
                            &status))
        return status;
    status = operator_dir_path(&k->conn, &path, BACKUP_PASSWORD_SECRET) &&
                     operator_dir_path(&k->conn, &next_path, BACKUP_NEXT_PASSWORD_SECRET)
                 ? stage_password(k, buf_cstr(&next_path), &password)
                 : kith_failed("there is no directory for the password: set $HOME, or give --dir");

    if (status == KITH_DONE)
        status = rekey_repositories(&b);
    if (status == KITH_DONE)
        status = commit_password(k, buf_cstr(&path), buf_cstr(&next_path), buf_bytes(&password));
    buf_deinit(&path);
    buf_deinit(&next_path);
    buf_deinit(&password);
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
     "kith backups release -p shop", cmd_backups_release},
    {"backups rotate", "", 0, 0, 0, "replace the backup password in all repositories",
     "It also replaces the secret and the file backup-password. After an interruption, backups continue,\n"
     "and the same command completes the rotation.\n",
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
     "With --lost it restores only the data whose host is down or has lost them, and those that an\n"
     "interrupted restore has left waiting. Nothing starts on them before that.\n"
     "With --drill the service is left alone. The backup is restored into an isolated scratch container,\n"
     "which is removed afterwards. The exit status is 0 only if that passes the service's health check,\n"
     "within 5m or --timeout.\n",
     "kith restore -p staging db --from production-db --at '2026-12-24 18:00'", cmd_restore},
};

const struct verb_table verbs_of_backups = {verbs, sizeof(verbs) / sizeof(*verbs)};
