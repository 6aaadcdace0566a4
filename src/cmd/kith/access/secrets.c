/* `kith secret`. */
#include "cmd/kith/access/secrets.h"

#include "client/admin/secret_client.h"
#include "client/connection/older_daemon.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/object.h"
#include "core/pki/sealed.h"
#include "core/wire/gen/secret.h"
#include "lib/base/name_syntax.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Has one spare byte, to detect a value that is too long. */
struct value {
    uint8_t data[SEALED_VALUE_MAX + 1];
    size_t len;
};

static int check_name(const struct kith *k)
{
    if (label_is_valid(bytes_str(kith_word(k, 0))))
        return KITH_DONE;
    return kith_usage(k, "a secret's name has 1 to 63 lower case letters, digits and inner "
                         "hyphens, such as db-password");
}

static int read_all(struct value *ret, int fd)
{
    ssize_t got = 1;

    while (got != 0 && ret->len < sizeof(ret->data)) {
        got = read(fd, ret->data + ret->len, sizeof(ret->data) - ret->len);
        if (got < 0 && errno != EINTR)
            return kith_failed("cannot read the value: %s", strerror(errno));
        ret->len += got > 0 ? (size_t)got : 0;
    }
    return KITH_DONE;
}

static int prompt_for_value(struct value *ret, const char *name)
{
    char prompt[128];

    snprintf(prompt, sizeof(prompt), "Value of %s (one line, not shown): ", name);
    char *typed = getpass(prompt);

    if (!typed)
        return kith_failed("cannot read the value: %s", strerror(errno));
    ret->len = strnlen(typed, sizeof(ret->data));
    memcpy(ret->data, typed, ret->len);
    keys_wipe(typed, ret->len);
    return KITH_DONE;
}

/* Errors never quote the path argument, because the user may have typed the secret there by mistake. */
static int read_value(struct value *ret, const struct kith *k)
{
    const char *path = kith_word(k, 1);

    if (!path || strcmp(path, "-") == 0)
        return isatty(STDIN_FILENO) ? prompt_for_value(ret, kith_word(k, 0))
                                    : read_all(ret, STDIN_FILENO);
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return kith_failed("cannot open the file with the value: %s. The value is not accepted "
                           "on the command line, where others can see it: omit the argument to "
                           "be prompted for it",
                           strerror(errno));
    int status = read_all(ret, fd);

    close(fd);
    return status;
}

int secrets_read_text(struct kith *k, struct bytes *ret)
{
    struct value value = {0};
    int status = read_value(&value, k);
    size_t len = value.len;

    if (len && len < sizeof(value.data) && value.data[len - 1] == '\n')
        len -= len > 1 && value.data[len - 2] == '\r' ? 2 : 1;
    *ret = arena_bytes(&k->mem, bytes_of(value.data, len));
    keys_wipe(&value, sizeof(value));
    if (status == KITH_DONE && !len)
        return kith_failed("the value is empty: write NAME= if that is meant");
    return status;
}

static int set_secret(struct kith *k, struct bytes name, struct bytes value)
{
    int status;
    const struct done *done = secret_client_set(&k->conn, name, value, &status);

    if (!done)
        return status;
    (void)view_response(&k->out, WIRE_DONE, done, kith_style(k, VIEW_LIST));
    return kith_print(k);
}

int kith_secret_set(struct kith *k)
{
    struct value value = {0};
    int status = check_name(k);

    if (status == KITH_DONE)
        status = read_value(&value, k);
    if (status == KITH_DONE && (value.len == 0 || (value.len == 1 && value.data[0] == '\n')))
        status = kith_failed("the value is empty, so nothing was set");
    if (status == KITH_DONE && value.len > SEALED_VALUE_MAX)
        status = kith_failed("the value is too long: the limit is %u KiB", SEALED_VALUE_MAX / 1024);
    if (status == KITH_DONE &&
        bytes_starts(bytes_of(value.data, value.len), bytes_str("\xef\xbb\xbf")))
        kith_progress(
            "warning: the value begins with a byte-order mark, which is kept as a part of it");
    if (status == KITH_DONE)
        status = set_secret(k, bytes_str(kith_word(k, 0)), bytes_of(value.data, value.len));
    keys_wipe(&value, sizeof(value));
    if (status == KITH_DONE && args_has(&k->args, FLAG_RESTART))
        status = secret_client_restart_users(&k->conn, bytes_str(kith_word(k, 0)));
    else if (status == KITH_DONE)
        secret_client_advise_restart(&k->conn, bytes_str(kith_word(k, 0)));
    return status;
}

int secrets_set_password(struct kith *k, struct bytes name, const char *head)
{
    struct value password = {0};
    struct buf value = {0};
    int status = isatty(STDIN_FILENO) ? prompt_for_value(&password, "the password")
                                      : read_all(&password, STDIN_FILENO);

    while (password.len &&
           (password.data[password.len - 1] == '\n' || password.data[password.len - 1] == '\r'))
        password.len--;
    buf_str(&value, head);
    buf_append(&value, password.data, password.len);
    if (status == KITH_DONE && (!password.len || value.len > SEALED_VALUE_MAX))
        status = kith_failed("the password must have 1 byte to %u KiB; give it on standard input",
                             SEALED_VALUE_MAX / 1024 - 1);
    if (status == KITH_DONE)
        status = set_secret(k, name, buf_bytes(&value));
    keys_wipe(&password, sizeof(password));
    keys_wipe(value.data, value.len);
    buf_deinit(&value);
    return status;
}

int kith_secret_list(struct kith *k)
{
    int status = cli_request_show(k, WIRE_GET_SECRETS, &(struct get_secrets){0}, WIRE_SECRET_LIST,
                                  VIEW_LIST);

    if (status == KITH_DONE && !object_is_requested(k) &&
        older_daemon_is_before_0_4(&k->conn, CONN_TIMEOUT_MS))
        kith_progress(
            "note: this host runs an earlier release, which cannot tell who has a previous value");
    return status;
}

int kith_secret_rm(struct kith *k)
{
    struct drop_secret request = {.name = bytes_str(kith_word(k, 0))};
    int status = check_name(k);

    return status ? status : cli_request_show(k, WIRE_DROP_SECRET, &request, WIRE_DONE, VIEW_LIST);
}
