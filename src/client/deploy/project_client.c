#include "client/deploy/project_client.h"

#include "client/libkith/address.h"
#include "client/remote/ssh.h"
#include "formats/spec/units.h"
#include "formats/view/diagnostics.h"
#include "lib/os/spawn.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RESPONSE_MAX_BYTES (128u << 20)

extern const char kith_ssh_script[];

static void send_request(const char *verb, const char *argument)
{
    if (strchr(argument, '\n'))
        _exit(kith_failed("a name with a line break cannot be sent to a host: %s", argument));
    printf("kith-request %s %s\n", verb, argument);
}

static void read_exactly(const struct archive_input *in, char *ret, size_t size)
{
    for (size_t len = 0; len < size;) {
        ssize_t n = archive_input_read(in, ret + len, size - len);

        if (n == 0) /* the client has ended, and has said why */
            _exit(kith_failed("nothing was deployed"));
        if (n < 0)
            _exit(kith_failed("the client has stopped responding, and nothing was deployed"));
        len += (size_t)n;
    }
}

/* Returns false if there is no such thing. */
static bool request_length(const struct archive_input *in, const char *verb, const char *argument,
                           uint64_t *ret)
{
    char line[16];
    size_t len = 0;

    send_request(verb, argument);
    fflush(stdout);
    for (; len < sizeof(line); len++) {
        read_exactly(in, &line[len], 1);
        if (line[len] == '\n')
            break;
    }
    if (bytes_equal_str(bytes_of(line, len), "-"))
        return false;
    if (len == sizeof(line) || units_parse_uint(bytes_of(line, len), ret))
        _exit(kith_failed("the client's response is not valid: use the kith-ssh of this version"));
    return true;
}

struct bytes project_client_ask(struct archive_input *in, const char *verb, const char *argument,
                                struct arena *mem)
{
    uint64_t length;

    if (!request_length(in, verb, argument, &length))
        return (struct bytes){0};
    if (length > RESPONSE_MAX_BYTES)
        _exit(kith_failed("cannot %s %s: the result exceeds %u MiB", verb, argument,
                          RESPONSE_MAX_BYTES >> 20));
    char *data = arena_alloc(mem, length + 1);

    read_exactly(in, data, length);
    return bytes_of(data, length);
}

static void fetch_archive(struct archive_input *in, const char *verb, const char *path,
                          const char *into, struct arena *mem)
{
    uint64_t length;

    if (!request_length(in, verb, path, &length) || archive_input_unpack(in, length, into, mem))
        _exit(kith_failed("cannot receive %s, and nothing was deployed", path));
}

void project_client_fetch_file(struct archive_input *in, const char *path, const char *into,
                               struct arena *mem)
{
    fetch_archive(in, "pack-file", path, into, mem);
}

void project_client_fetch_directory(struct archive_input *in, const char *path,
                                    const struct dockerignore *ignored, const char *into,
                                    struct arena *mem)
{
    struct arena names = {0};
    char *rest = arena_str(&names, project_client_ask(in, "list", path, &names));

    for (const char *name; (name = strsep(&rest, "\n")) != NULL;) {
        if (*name && (strncmp(name, "./", 2) != 0 || !dockerignore_excludes(ignored, name + 2)))
            send_request("member", name);
    }
    arena_deinit(&names);
    fetch_archive(in, "pack", path, into, mem);
}

static int exec_script(const char *address, const char *const *arguments, struct arena *mem)
{
    const char *const shell[] = {"sh", "-c", kith_ssh_script, "kith"};
    size_t size = sizeof(*arguments);

    for (const char *const *word = arguments; *word; word++)
        size += sizeof(*word);
    char **argv = arena_alloc(mem, sizeof(shell) + size);

    memcpy(mempcpy(argv, shell, sizeof(shell)), arguments, size);
    setenv("KITH_ADDR", address, /* overwrite= */ 1);
    signal(SIGPIPE, SIG_DFL);
    execv("/bin/sh", argv);
    return kith_failed("cannot run /bin/sh: %s", strerror(errno));
}

/* Returns NULL if the connection leads to another machine. */
static const char *find_socket(const struct connection *conn)
{
    const char *addresses[CONTEXTS_HOSTS_MAX];

    connection_addresses(conn, addresses);
    return *addresses[0] == '/' ? addresses[0] : address_ipc_path(addresses[0]);
}

bool project_client_can_build_here(const struct connection *conn)
{
    char program[PATH_MAX];

    return geteuid() == 0 && find_socket(conn) &&
           spawn_find_program(program, sizeof(program), "buildah");
}

int project_client_exec(struct connection *conn, const char *const *arguments, struct arena *mem)
{
    const char *socket = find_socket(conn);
    char program[PATH_MAX];
    int status;

    if (!connection_request(conn, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO, &status))
        return status;
    if (!conn->ssh_host && (!socket || geteuid() != 0))
        return kith_usage_error(
            "--builder host needs root on a host: use sudo there, or add -a ssh://USER@HOST");
    if (!conn->ssh_host && !realpath("/proc/self/exe", program))
        return kith_failed("cannot find this program: %s", strerror(errno));
    const char *address =
        arena_str(mem, bytes_str(conn->ssh_host ? conn->ssh_host->address : socket));

    setenv("_klocal", conn->ssh_host ? "" : program, /* overwrite= */ 1);
    connection_close(conn);
    return exec_script(address, arguments, mem);
}
