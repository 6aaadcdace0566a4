#include "client/admin/backup_password.h"

#include "client/admin/secret_client.h"
#include "client/connection/operator_dir.h"
#include "core/control/catalog/spec_fields.h"
#include "daemon/store/identity.h"
#include "lib/base/ascii.h"
#include "lib/base/backup_target.h"
#include "lib/base/name_syntax.h"
#include "lib/os/file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

struct password {
    const char *secret, *path;
};

static bool is_default(const char *secret)
{
    return strcmp(secret, BACKUP_PASSWORD_SECRET) == 0;
}

static int locate_password(struct backup_client *b, const char *secret, struct password *ret)
{
    const char *file =
        is_default(secret) ? secret : arena_printf(&b->mem, "%s." BACKUP_PASSWORD_SECRET, secret);
    struct buf path = {0};
    bool found = operator_dir_path(b->conn, &path, file);

    *ret = (struct password){secret, arena_str(&b->mem, buf_bytes(&path))};
    buf_deinit(&path);
    return found ? KITH_DONE
                 : kith_failed("there is no directory for the password: set $HOME, or give --dir");
}

static int create_file(struct connection *conn, const char *path, struct buf *ret)
{
    uint8_t random[24];

    identity_random(random, sizeof(random));
    ascii_print_hex(ret, bytes_of(random, sizeof(random)));
    buf_byte(ret, '\n');
    int status = operator_dir_write(conn, path, buf_bytes(ret), /* replace= */ false);

    if (status == KITH_DONE)
        kith_progress(
            "wrote a new password to %s. Keep a copy in a safe place: without it, no backup can be read",
            path);
    return status;
}

/* `if_absent` is the error for a missing file; NULL creates it. */
static int load_file(struct connection *conn, const char *path, const char *if_absent,
                     struct buf *ret)
{
    int r = file_read(ret, path, BACKUP_ORDER_PASSWORD_MAX);

    if (r == FILE_ABSENT)
        return if_absent ? kith_failed("%s", if_absent) : create_file(conn, path, ret);
    if (r != 0 || !ret->len)
        return kith_failed("cannot read %s: %s", path,
                           r < 0 ? strerror(-r) : "it is empty or too large");
    return KITH_DONE;
}

/* The host's response is not shown: it advises a restart, which backups do not need. */
static int set_secret(struct backup_client *b, const char *secret, const struct buf *value)
{
    int status;

    if (!secret_client_set(b->conn, bytes_str(secret), buf_bytes(value), &status))
        return status;
    return b->print(b->user, bytes_str(arena_printf(&b->mem, "the secret %s is set", secret)));
}

int backup_password_init(struct backup_client *b)
{
    struct buf value = {0};
    struct password p;
    int status;
    bool is_set = secret_client_find(b->conn, bytes_str(BACKUP_PASSWORD_SECRET), &status) != NULL;

    if (status || (status = locate_password(b, BACKUP_PASSWORD_SECRET, &p)))
        return status;
    const char *if_absent =
        arena_printf(&b->mem,
                     "the cluster has a backup password already, and %s does not exist: get that "
                     "file from the person who ran `kith backups init`",
                     p.path);

    status = load_file(b->conn, p.path, is_set ? if_absent : NULL, &value);
    if (status == KITH_DONE && is_set)
        kith_progress(
            "the secret %s is set already, and was left unchanged. It cannot be compared with the file. "
            "If that is another password, `kith secret set %s %s` sets it",
            p.secret, p.secret, p.path);
    else if (status == KITH_DONE)
        status = set_secret(b, p.secret, &value);
    buf_deinit(&value);
    return status;
}

/* ---- rotation ---- */

static bool allows_rotation(void *secret, const struct spec_value *value)
{
    return !bytes_equal(*value->text, *(const struct bytes *)secret) ||
           spec_value_is(value, "backup_spec.password");
}

/* A new value would lock a service out of whatever else the secret opens, such as its database. */
static int check_users(struct connection *conn, struct bytes secret)
{
    int status;
    const struct secret_info *info = secret_client_find(conn, secret, &status);

    if (!info || !info->services_n)
        return status
                   ? status
                   : kith_failed("no service has the password " BYTES_FMT ": see `kith secret ls`",
                                 BYTES_ARG(secret));
    for (uint32_t i = 0; !status && i < info->services_n; i++) {
        const struct services *found = connection_request(
            conn, WIRE_GET_SERVICES, &(struct get_services){.service = info->services[i]},
            WIRE_SERVICES, &status);

        if (found && found->services_n && found->services->spec &&
            !spec_walk_names(found->services->spec, SPEC_NAMES(SECRET), allows_rotation, &secret))
            return kith_failed(BYTES_FMT
                               " uses the secret " BYTES_FMT
                               " for another purpose: first give that a secret of its own",
                               BYTES_ARG(info->services[i]), BYTES_ARG(secret));
    }
    return status;
}

/* The file is written first, so that no repository ever has a password that only the cluster knows. */
static int stage_password(struct backup_client *b, struct password next, struct buf *ret)
{
    int status;
    bool is_staged = secret_client_find(b->conn, bytes_str(next.secret), &status) != NULL;
    const char *if_absent = arena_printf(
        &b->mem,
        "the secret %s is set, but %s does not exist. If a rotation is under way, complete it where it was started",
        next.secret, next.path);

    if (status == KITH_DONE)
        status = load_file(b->conn, next.path, is_staged ? if_absent : NULL, ret);
    return status ? status : set_secret(b, next.secret, ret);
}

static int rekey_repositories(struct backup_client *b, const char *secret)
{
    struct backup_list all;
    int status = backup_client_list(b, (struct backup_selection){0}, &all);

    for (uint32_t i = 0; i < all.backups_n; i++) {
        const struct backup_info *info = &all.backups[i];

        if (!bytes_equal_str(info->password, secret)) {
            if (is_default(secret))
                kith_progress("skipped " BYTES_FMT ", which needs --password-secret " BYTES_FMT,
                              BYTES_ARG(info->service), BYTES_ARG(info->password));
        } else if (!info->host.len) {
            kith_progress("skipped " BYTES_FMT
                          ", which has no data yet; an existing repository keeps the old password",
                          BYTES_ARG(info->service));
        } else if (backup_client_manage(b, &(struct backup_list){info, 1},
                                        (struct manage_backups){.action = BACKUP_ACTION_REKEY})) {
            status = KITH_FAILED;
        }
    }
    if (status != KITH_DONE)
        kith_progress(
            "the rotation is incomplete. Backups continue with both passwords: keep both, and run this again");
    return status;
}

static int commit_password(struct backup_client *b, struct password current, struct password next,
                           const struct buf *value)
{
    struct drop_secret drop = {.name = bytes_str(next.secret)};
    struct ulid id = connection_new_id();
    int status = set_secret(b, current.secret, value);

    if (status != KITH_DONE ||
        !connection_request(b->conn, WIRE_DROP_SECRET, &drop, WIRE_DONE, &status))
        return status;
    const char *old_path = arena_printf(&b->mem, "%s.old-%s", current.path, ulid_text(&id).s);

    if (rename(current.path, old_path) == 0)
        kith_progress("the old password is in %s. Repositories of removed services still need it",
                      old_path);
    else if (errno == ENOENT)
        kith_progress(
            "keep your copy of the old password. Repositories of removed services still need it");
    else
        return kith_failed("cannot rename %s: %s", current.path, strerror(errno));
    int r = file_replace(next.path, current.path);

    if (r != 0)
        return kith_failed("cannot rename %s: %s", next.path, strerror(-r));
    kith_progress("the new password is now in %s. Keep a copy in a safe place", current.path);
    return KITH_DONE;
}

int backup_password_rotate(struct backup_client *b, const char *secret)
{
    struct password current,
        next = {.secret = arena_printf(&b->mem, "%s" BACKUP_NEXT_SUFFIX, secret)};
    struct buf value = {0};
    int status;

    if (!label_is_valid(bytes_str(next.secret)))
        return kith_usage_error("a rotation needs the name of a secret, of at most 58 characters");
    if (!connection_request(b->conn, WIRE_MANAGE_BACKUPS,
                            &(struct manage_backups){.action = BACKUP_ACTION_REKEY}, WIRE_DONE,
                            &status))
        return status;
    if (locate_password(b, secret, &current) ||
        (!is_default(secret) && check_users(b->conn, bytes_str(secret))))
        return KITH_FAILED;
    next.path = arena_printf(&b->mem, "%s" BACKUP_NEXT_SUFFIX, current.path);
    status = stage_password(b, next, &value);
    if (status == KITH_DONE)
        status = rekey_repositories(b, secret);
    if (status == KITH_DONE)
        status = commit_password(b, current, next, &value);
    buf_deinit(&value);
    return status;
}
