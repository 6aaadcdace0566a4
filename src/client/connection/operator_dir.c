#include "client/connection/operator_dir.h"

#include "formats/spec/encoding.h"
#include "lib/os/file.h"

#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NO_HOME "there is no home directory: name the operator's directory with --dir or KITH_DIR"

const char *operator_dir_base(const struct connection *conn, struct arena *mem)
{
    const char *dir = conn->options.directory ? conn->options.directory : getenv("KITH_DIR");
    const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");

    if (dir && *dir)
        return dir;
    if (config && *config)
        return arena_printf(mem, "%s/kith", config);
    return home && *home ? arena_printf(mem, "%s/.config/kith", home) : NULL;
}

bool operator_dir_path(const struct connection *conn, struct buf *out, const char *file)
{
    struct arena mem = {0};
    const char *dir =
        conn->context->name ? conn->context->directory : operator_dir_base(conn, &mem);
    bool found = dir != NULL;

    if (found)
        buf_printf(out, "%s/%s", dir, file);
    arena_deinit(&mem);
    return found;
}

int operator_dir_load_context(struct connection *conn, const char *name, struct kith_context *ret,
                              bool may_be_new)
{
    const char *base = operator_dir_base(conn, conn->mem);

    if (!base)
        return kith_failed(NO_HOME);
    if (!contexts_name_ok(name))
        return kith_failed(
            "'%s' cannot name a context: use lower-case letters, digits and hyphens, and not '" CONTEXTS_LOCAL
            "'",
            name);
    int r = contexts_load(ret, base, name);

    if (r < 0)
        return kith_failed("cannot read %s/hosts: %s", ret->directory, strerror(-r));
    if (r == FILE_TOO_LONG)
        return kith_failed("%s/hosts is too long: list at most %d hosts", ret->directory,
                           CONTEXTS_HOSTS_MAX);
    if (!ret->hosts_n && !may_be_new)
        return kith_failed(
            "there is no context %s: see `kith context ls`, and choose one with `kith context use`",
            name);
    return KITH_DONE;
}

int operator_dir_use_context(struct connection *conn, const char *name)
{
    const char *base = operator_dir_base(conn, conn->mem);

    if (!base)
        return kith_failed(NO_HOME);
    int r = contexts_use(base, name, conn->mem);

    return r ? kith_failed("cannot write to %s: %s", base, strerror(-r)) : KITH_DONE;
}

bool operator_dir_read_key(const struct connection *conn, struct buf *ret)
{
    struct buf path = {0};
    bool found = true;

    if (conn->options.key_file)
        buf_str(&path, conn->options.key_file);
    else
        found = operator_dir_path(conn, &path, OPERATOR_DIR_OPERATOR_FILE);
    found = found && file_read(ret, buf_cstr(&path), KEYFILE_MAX_BYTES) == 0;
    buf_deinit(&path);
    return found;
}

void operator_dir_trim_token(struct buf *text)
{
    size_t from = 0;

    encoding_to_utf8(text);
    while (text->len && text->data[text->len - 1] <= ' ')
        text->len--;
    while (from < text->len && text->data[from] <= ' ')
        from++;
    if (from)
        memmove(text->data, text->data + from, text->len -= from);
}

bool operator_dir_read_login(const struct connection *conn, struct buf *ret)
{
    struct buf path = {0};
    bool found = operator_dir_path(conn, &path, OPERATOR_DIR_LOGIN_FILE) &&
                 file_read(ret, buf_cstr(&path), KEYFILE_MAX_BYTES) == 0;

    buf_deinit(&path);
    return found;
}

bool operator_dir_read_token(const struct connection *conn, struct buf *ret)
{
    const char *given = conn->options.token ? conn->options.token : getenv("KITH_TOKEN");

    if (!conn->options.token && conn->options.key_file)
        return false;
    if (given && *given)
        buf_str(ret, given);
    else if (!operator_dir_read_login(conn, ret))
        return false;
    operator_dir_trim_token(ret);
    return true;
}

bool operator_dir_has_cluster(struct connection *conn, const char *directory)
{
    return access(arena_printf(conn->mem, "%s/" OPERATOR_DIR_CLUSTER_FILE, directory), F_OK) == 0;
}

static int read_cluster(struct connection *conn, struct cluster_keys *ret, const char *path)
{
    struct buf text = {0};
    int r = file_read(&text, path, KEYFILE_MAX_BYTES);
    int status = KITH_DONE;

    if (r == FILE_ABSENT)
        status = kith_failed(
            "there is no %s, which is on the machine where the cluster was created: run this "
            "there, or name a copy of its directory with --dir. `kith cluster init` creates a "
            "new cluster",
            path);
    else if (r < 0)
        status = kith_failed("cannot read %s: %s", path, strerror(-r));
    else if (r || keyfile_read_cluster(ret, buf_bytes(&text), conn->mem))
        status = kith_failed(
            "%s is damaged, or is not a cluster key file: restore it from your backup", path);
    if (text.len)
        keys_wipe(text.data, text.len);
    buf_deinit(&text);
    return status;
}

int operator_dir_read_cluster(struct connection *conn, struct cluster_keys *ret)
{
    struct buf path = {0};

    if (!operator_dir_path(conn, &path, OPERATOR_DIR_CLUSTER_FILE))
        return kith_failed(NO_HOME);
    int status = read_cluster(conn, ret, buf_cstr(&path));

    buf_deinit(&path);
    return status;
}

int operator_dir_write(struct connection *conn, const char *path, struct bytes content,
                       bool replace)
{
    char *copy = arena_str(conn->mem, bytes_str(path)); /* dirname() writes into it */
    int r = file_make_directory(dirname(copy), 0700);

    if (r == 0)
        r = replace ? file_write(path, content, 0600) : file_create(path, content, 0600);
    if (r == FILE_EXISTS)
        return kith_failed(
            "%s already exists: use another directory or file, or replace it with --force", path);
    return r ? kith_failed("cannot write %s: %s", path, strerror(-r)) : KITH_DONE;
}
