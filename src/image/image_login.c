#include "image/image_login.h"

#include "base/base64.h"
#include "wire/registry_login.h"

#include <jansson.h>
#include <stdlib.h>
#include <sys/mman.h>

static void add(json_t *auths, struct bytes login, struct arena *mem)
{
    struct bytes registry, credentials;

    if (!registry_login_split(login, &registry, &credentials))
        return;
    json_object_set_new(auths, arena_str(mem, registry),
                        json_pack("{s:s}", "auth", base64_text(mem, credentials)));
}

/* The file is written here, and not stored as the secret: it can also name programs for skopeo to run. */
bool image_login_use(const struct bytes *logins, uint32_t n)
{
    struct arena mem = {0};

    if (n == 0)
        return true;
    json_t *auths = json_object(), *file = json_pack("{s:o}", "auths", auths);
    int fd = memfd_create("logins", /* flags: children inherit it */ 0);

    for (uint32_t i = 0; i < n; i++)
        add(auths, logins[i], &mem);
    bool ok = fd >= 0 && json_dumpfd(file, fd, JSON_COMPACT) == 0 &&
              setenv("REGISTRY_AUTH_FILE", arena_printf(&mem, "/proc/self/fd/%d", fd), 1) == 0;

    json_decref(file);
    arena_deinit(&mem);
    return ok;
}
