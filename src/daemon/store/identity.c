#include "daemon/store/identity.h"

#include "core/pki/keyfile.h"
#include "core/pki/keys.h"
#include "lib/os/file.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/random.h>

void identity_random(void *out, size_t len)
{
    uint8_t *at = out;

    while (len) {
        ssize_t n = getrandom(at, len, 0);

        assert(n > 0 || errno == EINTR); /* getrandom() has no other way to fail here */
        if (n > 0) {
            at += n;
            len -= (size_t)n;
        }
    }
}

struct ulid identity_new_id(int64_t wall_ms)
{
    struct ulid id;

    identity_random(&id, sizeof(id));
    for (int i = 0; i < 6; i++)
        id.b[i] = (uint8_t)(wall_ms >> (8 * (5 - i)));
    return id;
}

int identity_create(struct identity *ret, const char *dir, struct ulid id, int64_t wall_ms,
                    struct buf *why)
{
    struct buf path = {0}, text = {0};

    buf_printf(&path, "%s/" IDENTITY_FILE, dir);
    *ret = (struct identity){.id = id, .created_ms = wall_ms};
    identity_random(&ret->seed, sizeof(ret->seed));
    buf_str(
        &text,
        "This is a Kith node's identity and the secret that proves it. Keep it; do not copy it.\n");
    keyfile_write_identity(&text, ret);
    int r = file_make_directory(dir, 0700);

    if (!r)
        r = file_create(buf_cstr(&path), buf_bytes(&text), 0600);
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    if (r)
        buf_printf(
            why,
            "cannot write %s: %s; choose another data directory with --data, or make this one writable",
            buf_cstr(&path), r < 0 ? strerror(-r) : "another kithd has just created it");
    buf_deinit(&path);
    return r ? IDENTITY_UNWRITABLE : 0;
}

static int parse_identity(struct identity *ret, struct bytes text, const char *path,
                          struct buf *why)
{
    struct arena mem = {0};
    int problem = keyfile_read_identity(ret, text, &mem) ? IDENTITY_FOREIGN : 0;

    if (problem)
        buf_printf(why,
                   "%s is not a Kith identity: it is damaged or belongs to another program; "
                   "restore it, or move it away to start as a new host",
                   path);
    else
        *ret = (struct identity){.id = ret->id, .seed = ret->seed, .created_ms = ret->created_ms};
    arena_deinit(&mem);
    return problem;
}

int identity_open(struct identity *ret, const char *dir, int64_t wall_ms, struct buf *why)
{
    struct buf path = {0}, text = {0};
    int problem;

    buf_printf(&path, "%s/" IDENTITY_FILE, dir);
    int r = file_read(&text, buf_cstr(&path), KEYFILE_MAX_BYTES);

    if (r == FILE_ABSENT) {
        problem = identity_create(ret, dir, identity_new_id(wall_ms), wall_ms, why);
    } else if (r < 0) {
        buf_printf(why, "cannot read %s: %s", buf_cstr(&path), strerror(-r));
        problem = IDENTITY_UNREADABLE;
    } else {
        struct bytes found = buf_bytes(&text);
        if (r != 0)
            found.len = 0; /* too large to be an identity file */
        problem = parse_identity(ret, found, buf_cstr(&path), why);
    }
    buf_deinit(&path);
    keys_wipe(text.data, text.len);
    buf_deinit(&text);
    return problem;
}
