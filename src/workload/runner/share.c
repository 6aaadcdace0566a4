#include "workload/runner/share.h"

#include "lib/os/spawn.h"

#include <arpa/inet.h>
#include <string.h>

#define LOOKUP_TIMEOUT (20 * KITH_SEC)

static bool is_address(const char *text)
{
    struct in_addr ignored;
    return strchr(text, ':') != NULL || inet_pton(AF_INET, text, &ignored) == 1;
}

/* kith-run is linked statically, and NSS needs dynamic libraries. Returns NULL on failure. */
static const char *look_up_host(const char *database, const char *name, struct arena *mem)
{
    struct spawn_plan plan = {.argv = (const char *const[]){"getent", "--", database, name, NULL},
                              .fds = {SPAWN_NULL, SPAWN_PIPE, SPAWN_NULL},
                              .fds_n = 3};
    struct buf output = {0};
    int status = spawn_capture(&output, &plan, SIZE_MAX, LOOKUP_TIMEOUT).status;
    char *address = arena_str(mem, buf_bytes(&output));
    buf_deinit(&output);
    address[strcspn(address, " \n")] = '\0';
    return status == 0 && is_address(address) ? address : NULL;
}

/* Returns the value of an option such as "addr=", or NULL. */
static const char *find_option(const char *options, const char *key)
{
    for (const char *at = options; (at = strstr(at, key)) != NULL; at++)
        if (at == options || at[-1] == ',')
            return at + strlen(key);
    return NULL;
}

const char *share_resolve_server(struct container_mount *m, struct arena *mem)
{
    bool is_cifs = strcmp(m->type, "cifs") == 0 || strcmp(m->type, "smb3") == 0;
    const char *value = find_option(m->options, "addr="), *name = "";
    if (value != NULL && (is_cifs || strncmp(m->type, "nfs", 3) == 0))
        name = arena_str(mem, bytes_of(value, strcspn(value, ",")));
    else if (is_cifs && strncmp(m->source, "//", 2) == 0 && find_option(m->options, "ip=") == NULL)
        name = arena_str(mem, bytes_of(m->source + 2, strcspn(m->source + 2, "/")));
    if (name[0] == '\0' || is_address(name))
        return NULL;
    /* IPv4 comes first, because NFS's proto=tcp implies it. */
    const char *address = look_up_host("ahostsv4", name, mem);
    if (address == NULL)
        address = look_up_host("hosts", name, mem);
    if (address == NULL)
        return name;
    m->options = value == NULL ? arena_printf(mem, "addr=%s,%s", address, m->options)
                               : arena_printf(mem, "%.*s%s%s", (int)(value - m->options),
                                              m->options, address, value + strlen(name));
    return NULL;
}
