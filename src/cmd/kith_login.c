/* The verbs login and logout. */
#include "cmd/kith_login.h"

#include "cmd/kith_ask.h"
#include "cmd/kith_folder.h"
#include "store/file.h"
#include "wire/gen/access.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* As it was pasted, or printed into a file. */
static void trim(struct buf *text)
{
    size_t from = 0;

    while (text->len && text->data[text->len - 1] <= ' ')
        text->len--;
    while (from < text->len && text->data[from] <= ' ')
        from++;
    if (from)
        memmove(text->data, text->data + from, text->len -= from);
}

static bool read_kept(const struct kith *k, struct buf *ret)
{
    struct buf path = {0};
    bool found = folder_path(k, &path, LOGIN_FILE) &&
                 file_read(ret, buf_cstr(&path), KEYFILE_MAX_BYTES) == 0;

    buf_deinit(&path);
    return found;
}

bool login_read_token(const struct kith *k, struct buf *ret)
{
    const char *given = k->token ? k->token : getenv("KITH_TOKEN");

    if (!k->token && args_has(&k->args, FLAG_KEY))
        return false;
    if (given && *given)
        buf_str(ret, given);
    else if (!read_kept(k, ret))
        return false;
    trim(ret);
    return true;
}

/* ---- login ---- */

static int read_given(const char *path, struct buf *ret)
{
    if (bytes_starts(bytes_str(path), bytes_str("kith_")) && access(path, F_OK) != 0)
        return kith_failed("give the token on standard input or in a file: on the command line "
                           "others on this host can see it");
    if (strcmp(path, "-") == 0 && isatty(STDIN_FILENO)) {
        char *typed = getpass("Token: ");

        buf_str(ret, typed ? typed : "");
        keys_wipe(typed, typed ? strlen(typed) : 0);
    } else {
        int r = file_read(ret, strcmp(path, "-") == 0 ? "/dev/stdin" : path, KEYFILE_MAX_BYTES);

        if (r == FILE_ABSENT)
            return kith_failed("there is no file %s", path);
        if (r < 0)
            return kith_failed("cannot read %s: %s", path, strerror(-r));
    }
    trim(ret);
    if (!ret->len || memchr(ret->data, '\n', ret->len))
        return kith_failed("this is no token of `kith token create`, which is one line. A token to "
                           "join with is for `kith key new` or kithd --token");
    return KITH_DONE;
}

/* It is kept once a peer has taken it. */
static int keep(struct kith *k, struct buf *token)
{
    struct buf path = {0};
    int status;

    k->token = buf_cstr(token);
    const struct identity_told *who =
        ask(k, WIRE_GET_IDENTITY, &(struct get_identity){0}, WIRE_IDENTITY_TOLD, &status);

    k->token = NULL;
    if (!who)
        return status;
    if (!folder_path(k, &path, LOGIN_FILE))
        return kith_failed(
            "there is no home folder: name the operator's folder with --dir or KITH_DIR");
    k->args.given |= FLAG_BIT(FLAG_FORCE); /* it takes the place of the login before */
    buf_byte(token, '\n');
    status = folder_write(k, buf_cstr(&path), buf_bytes(token));
    buf_deinit(&path);
    if (status == KITH_DONE && getenv("KITH_TOKEN"))
        kith_tell("$KITH_TOKEN is set, and comes before this login");
    return status == KITH_DONE ? kith_show_identity(k, who) : status;
}

int kith_login(struct kith *k)
{
    const char *from = kith_word(k, 0) ? kith_word(k, 0) : "-";
    struct buf token = {0};
    int status = read_given(from, &token);

    if (status == KITH_DONE)
        status = keep(k, &token);
    keys_wipe(token.data, token.len);
    buf_deinit(&token);
    return status;
}

/* ---- logout ---- */

static void revoke_own(struct kith *k, struct buf *token)
{
    int status;

    trim(token);
    k->token = buf_cstr(token);
    if (ask(k, WIRE_REVOKE_TOKEN, &(struct revoke_token){0}, WIRE_DONE, &status))
        kith_tell("the token is revoked");
    else
        kith_tell("the token was not revoked now, and is only forgotten here");
    k->token = NULL;
}

int kith_logout(struct kith *k)
{
    struct buf token = {0}, path = {0};
    int status = KITH_DONE;

    if (!read_kept(k, &token) || !folder_path(k, &path, LOGIN_FILE)) {
        kith_tell("you are not logged in");
    } else {
        if (args_has(&k->args, FLAG_REVOKE))
            revoke_own(k, &token);
        if (unlink(buf_cstr(&path)) != 0)
            status = kith_failed("cannot remove %s: %s", buf_cstr(&path), strerror(errno));
        else
            kith_tell("you are logged out");
    }
    keys_wipe(token.data, token.len);
    buf_deinit(&token);
    buf_deinit(&path);
    return status;
}
