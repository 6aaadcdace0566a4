#include "workload/runtime/runsecrets.h"

#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define MEMFD_BYTES_MAX (16 << 20) /* above the largest possible struct run_secrets */

const char *runsecrets_validate(const struct run_secrets *all, struct arena *mem)
{
    for (uint32_t i = 0; i < all->secrets_n; i++) {
        const struct run_secret *s = &all->secrets[i];
        if (s->use.variable.len && !s->use.file && s->value.len > 0 &&
            memchr(s->value.data, 0, s->value.len) != NULL)
            return arena_printf(
                mem,
                "the secret " BYTES_FMT
                " contains a NUL byte, which a variable cannot hold: write " BYTES_FMT
                ": {file: " BYTES_FMT "}",
                BYTES_ARG(s->use.name), BYTES_ARG(s->use.variable), BYTES_ARG(s->use.name));
    }
    return NULL;
}

int runsecrets_to_memfd(const struct run_secrets *all)
{
    struct buf out = {0};
    int fd = memfd_create("kith-secrets", MFD_CLOEXEC);
    if (fd < 0)
        return -1;
    run_secrets_encode(&out, all);
    bool complete = write(fd, out.data, out.len) == (ssize_t)out.len;
    explicit_bzero(out.data, out.len);
    buf_deinit(&out);
    if (complete)
        return fd;
    close(fd);
    errno = ENOMEM;
    return -1;
}

static struct bytes read_memfd(int fd, struct arena *mem)
{
    struct stat st;
    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size <= 0 ||
        st.st_size > MEMFD_BYTES_MAX)
        return (struct bytes){0};
    uint8_t *data = arena_alloc(mem, (size_t)st.st_size);
    ssize_t got = pread(fd, data, (size_t)st.st_size, 0);
    return bytes_of(data, got > 0 ? (size_t)got : 0);
}

bool runsecrets_get(struct run_secrets *ret, pid_t runner, const struct ulid *instance,
                    struct arena *mem)
{
    struct wire_error err;
    int fd = runner == 0 ? RUNSECRETS_FD
                         : open(arena_printf(mem, "/proc/%d/fd/%d", (int)runner, RUNSECRETS_FD),
                                O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    if (fd < 0)
        return false;
    struct bytes encoded = read_memfd(fd, mem);
    if (runner != 0)
        close(fd);
    return encoded.len > 0 && run_secrets_decode(ret, encoded, mem, &err) == 0 &&
           ulid_equal(&ret->instance, instance);
}

struct bytes runsecrets_value(const struct run_secrets *all, struct bytes name)
{
    for (uint32_t i = 0; name.len > 0 && i < all->secrets_n; i++)
        if (bytes_equal(all->secrets[i].use.name, name))
            return all->secrets[i].value;
    return (struct bytes){0};
}

bool runsecrets_have_files(const struct run_secrets *all)
{
    bool have = false;
    for (uint32_t i = 0; i < all->secrets_n; i++)
        have = have || all->secrets[i].use.file;
    return have;
}

char *runsecrets_directory(const struct ulid *instance, struct arena *mem)
{
    return arena_printf(mem, "/dev/shm/kith-%s", ulid_text(instance).s);
}

struct pair runsecrets_variable(const struct run_secrets *all, uint32_t number, bool in_container,
                                struct arena *mem)
{
    const struct run_secret *s = &all->secrets[number];
    struct bytes value = s->value;
    if (s->use.file) {
        const char *dir =
            in_container ? RUNSECRETS_IN_CONTAINER : runsecrets_directory(&all->instance, mem);
        value = bytes_str(arena_printf(mem, "%s/" BYTES_FMT, dir, BYTES_ARG(s->use.name)));
    } else if (s->use.name.len && value.len > 0 && value.data[value.len - 1] == '\n') {
        value.len -= value.len > 1 && value.data[value.len - 2] == '\r' ? 2 : 1;
    }
    return (struct pair){.key = s->use.variable, .value = value};
}

void runsecrets_add_to_env(struct run_intent *intent, const struct run_secrets *all,
                           struct arena *mem)
{
    struct pair *env = arena_array(mem, intent->env_n + all->secrets_n, sizeof *env);
    for (uint32_t i = 0; i < intent->env_n; i++)
        env[i] = intent->env[i];
    for (uint32_t k = 0; k < all->secrets_n; k++) {
        struct pair variable = runsecrets_variable(all, k, /* in_container= */ false, mem);
        uint32_t i = 0;
        if (variable.key.len == 0)
            continue;
        while (i < intent->env_n && !bytes_equal(env[i].key, variable.key))
            i++;
        env[i] = variable;
        intent->env_n += i == intent->env_n;
    }
    intent->env = env;
}

/* Any user can create a symbolic link with this name, so check type and owner. There is no race, because /dev/shm is
 * sticky. */
void runsecrets_remove(const struct ulid *instance)
{
    struct arena mem = {0};
    struct stat st;
    const char *dir = runsecrets_directory(instance, &mem);
    if (lstat(dir, &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == geteuid())
        rundir_remove(dir);
    arena_deinit(&mem);
}
