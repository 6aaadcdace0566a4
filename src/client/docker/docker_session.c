#include "client/docker/docker_session.h"

#include "client/admin/host_config.h"
#include "client/admin/volume_changes.h"
#include "client/connection/wait.h"
#include "client/diagnose/host_checks.h"
#include "client/libkith/address.h"
#include "client/remote/ssh.h"
#include "lib/base/name_syntax.h"
#include "lib/os/file.h"
#include "lib/os/spawn.h"
#include "workload/runtime/lineage.h"
#include "workload/runtime/storage_layout.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#define JOURNAL_MAX_BYTES   (16u << 20)
#define ARGUMENTS_MAX_BYTES (1u << 20)
#define LOCK_WAIT_US        (15 * KITH_SEC) /* the programs of a killed command exit soon */
#define REMOVAL_TIMEOUT_MS  300000
#define POLL_US             50000

/* ---- from another machine ---- */

const char *docker_session_find_socket(const struct connection *conn)
{
    const char *addresses[CONTEXTS_HOSTS_MAX];

    connection_addresses(conn, addresses);
    return *addresses[0] == '/' ? addresses[0] : address_ipc_path(addresses[0]);
}

bool docker_session_forward(struct connection *conn, const char *const *arguments, int *ret_status)
{
    struct buf input = {0};

    if (docker_session_find_socket(conn))
        return false;
    if (!connection_request(conn, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO, ret_status))
        return true;
    if (!conn->ssh_host) {
        *ret_status = kith_usage_error(
            "this command runs on the host that has Docker: run it there, or add -a ssh://USER@HOST");
        return true;
    }
    for (; *arguments; arguments++)
        buf_append(&input, *arguments, strlen(*arguments) + 1);
    connection_close(conn);
    kith_progress("running on %s", conn->ssh_host->address);
    *ret_status = ssh_run_attached(conn->ssh_host, "kith remote docker", buf_bytes(&input));
    buf_deinit(&input);
    if (*ret_status == SSH_FAILED)
        *ret_status =
            kith_failed("the connection has failed. The host either completes the command or "
                        "undoes it: repeat it to find out");
    return true;
}

int docker_session_serve(const struct connection *conn, struct arena *mem)
{
    const char *socket = docker_session_find_socket(conn);
    struct buf input = {0};
    int r = file_read_all(STDIN_FILENO, &input, ARGUMENTS_MAX_BYTES);
    struct bytes all = arena_bytes(mem, buf_bytes(&input));
    const char **argv = arena_array(mem, all.len + 6, sizeof(*argv)), **next = argv;

    buf_deinit(&input);
    if (r != 0 || !socket || !all.len || all.data[all.len - 1] != 0)
        return kith_failed("the request is not valid: `kith import docker` runs this command");
    if (geteuid() != 0) {
        *next++ = "sudo";
        *next++ = "-n";
    }
    *next++ = "kith";
    *next++ = arena_printf(mem, "--addr=%s", socket);
    for (size_t at = 0; at < all.len; at += strlen(*next++) + 1)
        *next = (const char *)all.data + at;
    execvp(argv[0], (char *const *)(uintptr_t)argv);
    return kith_failed("cannot run %s: %s", argv[0], strerror(errno));
}

/* ---- the journal ---- */

static int read_journal(struct docker_session *s)
{
    struct buf text = {0};
    int r = file_read(&text, s->journal_path, JOURNAL_MAX_BYTES);

    json_decref(s->journal);
    s->journal = r == FILE_ABSENT ? json_object()
                 : r == 0         ? json_loads(buf_cstr(&text), 0, NULL)
                                  : NULL;
    buf_deinit(&text);
    return json_is_object(s->journal) ? KITH_DONE
                                      : kith_failed("cannot read %s: %s", s->journal_path,
                                                    r < 0 ? strerror(-r) : "it is damaged");
}

int docker_session_write_journal(struct docker_session *s)
{
    char *text = json_dumps(s->journal, JSON_INDENT(2));
    int r = text ? file_write(s->journal_path, bytes_str(text), 0600) : -EINVAL;

    free(text);
    return r == 0 ? KITH_DONE : kith_failed("cannot write %s: %s", s->journal_path, strerror(-r));
}

int docker_session_delete_journal(struct docker_session *s)
{
    json_object_clear(s->journal);
    return unlink(s->journal_path) == 0 || errno == ENOENT
               ? KITH_DONE
               : kith_failed("cannot delete %s: %s", s->journal_path, strerror(errno));
}

const char **docker_session_list(const struct docker_session *s, const char *key)
{
    const json_t *list = json_object_get(s->journal, key), *item;
    const char **all = arena_array(s->engine.mem, json_array_size(list) + 1, sizeof(*all)),
               **next = all;
    size_t i;

    json_array_foreach(list, i, item)
    {
        if (json_is_string(item))
            *next++ = arena_str(s->engine.mem, bytes_str(json_string_value(item)));
    }
    return all;
}

/* ---- opening ---- */

const char *docker_session_find_data(const char *socket, struct arena *mem)
{
    struct config config = host_config_load(mem);
    const char *configured = host_checks_data_directory(&config, mem),
               *slash = strrchr(socket, '/');
    char real[PATH_MAX];
    const char *data =
        strcmp(host_checks_socket(configured, mem), socket) == 0
            ? configured
            : arena_printf(mem, "%.*s", slash ? (int)(slash - socket) : 1, slash ? socket : ".");

    return realpath(data, real) ? arena_str(mem, bytes_str(real)) : data;
}

/* The descriptor is inherited on purpose: rsync must not outlive the lock. */
static int lock_stack(const struct docker_session *s, const char *directory)
{
    int r = file_make_directory(directory, 0700);
    const char *path = arena_printf(s->engine.mem, "%s/%s.lock", directory, s->stack);
    int fd =
        r == 0 && file_sync_directory_of(directory) == 0 ? open(path, O_RDWR | O_CREAT, 0600) : -1;
    kith_time until_us = clock_now_us() + LOCK_WAIT_US;

    if (fd < 0)
        return kith_failed("cannot create %s: %s", path, strerror(r < 0 ? -r : errno));
    while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        if (clock_now_us() >= until_us) {
            close(fd);
            return kith_failed(
                "another command is importing or exporting %s: wait until it has ended", s->stack);
        }
        usleep(POLL_US);
    }
    return KITH_DONE;
}

int docker_session_open(struct docker_session *ret, struct connection *conn, const char *stack,
                        const char *kind, bool lock, struct arena *mem)
{
    int status;

    *ret = (struct docker_session){.conn = conn, .engine.mem = mem, .stack = stack};
    if (!stack_name_is_valid(bytes_str(stack)))
        return kith_usage_error("'%s': " STACK_NAME_RULE, stack);
    if (geteuid() != 0)
        return kith_failed("this command reads the files of Docker and of Kith: use sudo");
    const struct info *host =
        connection_request(conn, WIRE_GET_INFO, &(struct get_info){0}, WIRE_INFO, &status);

    if (!host)
        return status;
    ret->node = host->id;
    ret->host = arena_str(mem, host->name);
    ret->data = docker_session_find_data(docker_session_find_socket(conn), mem);
    const char *directory = arena_printf(mem, "%s/transfers", ret->data);

    ret->journal_path = arena_printf(mem, "%s/%s.%s", directory, stack, kind);
    return lock && lock_stack(ret, directory) != KITH_DONE ? KITH_FAILED : read_journal(ret);
}

void docker_session_close(struct docker_session *s)
{
    json_decref(s->journal);
    s->journal = NULL;
}

int docker_session_fail_no_engine(const struct docker_session *s, const char *why)
{
    char path[PATH_MAX];

    if (spawn_find_program(path, sizeof(path), "docker"))
        return kith_failed("Docker does not respond on %s: %s", s->host, why);
    return kith_failed("%s has no Docker: name the host that has it with -a ssh://USER@HOST",
                       s->host);
}

/* ---- the child ---- */

static volatile sig_atomic_t child_pid;

static void stop_child(int number)
{
    (void)number;
    kill(child_pid, SIGTERM);
}

static void handle_signals(void (*handler)(int))
{
    signal(SIGINT, handler);
    signal(SIGTERM, handler);
    signal(SIGHUP, handler);
}

bool docker_session_fork(struct docker_session *s, int *ret_status)
{
    connection_close(s->conn); /* its threads would not exist in the child */
    pid_t pid = spawn_fork(SIGKILL);

    *ret_status = pid < 0 ? kith_failed("cannot start a process: %s", strerror(errno)) : KITH_DONE;
    if (pid <= 0)
        return pid == 0;
    child_pid = pid;
    handle_signals(stop_child);
    int status = spawn_wait(pid);

    handle_signals(SIG_IGN);
    *ret_status = WIFEXITED(status) ? WEXITSTATUS(status) : kith_failed("interrupted");
    if (read_journal(s) != KITH_DONE)
        *ret_status = KITH_FAILED;
    return false;
}

/* ---- the stack ---- */

int docker_session_get_hold(struct docker_session *s, enum stack_hold *ret)
{
    int status;
    const struct stack_held *held = connection_request(
        s->conn, WIRE_HOLD_STACK, &(struct hold_stack){.stack = bytes_str(s->stack)},
        WIRE_STACK_HELD, &status);

    if (held && held->other_host.len)
        return kith_failed(
            "the move of %s has begun on " BYTES_FMT
            ": run this command there, or with `-a ssh://root@ADDRESS`. If that host is lost, `kith host rm` it",
            s->stack, BYTES_ARG(held->other_host));
    *ret = held ? held->hold : STACK_HOLD_NONE;
    return status;
}

int docker_session_set_hold(struct docker_session *s, enum stack_hold hold)
{
    struct hold_stack request = {.stack = bytes_str(s->stack), .replace = true, .hold = hold};
    int status;

    (void)connection_request(s->conn, WIRE_HOLD_STACK, &request, WIRE_STACK_HELD, &status);
    return status;
}

int docker_session_get_stack(struct docker_session *s, struct stack_info *ret)
{
    int status;
    const struct stack_list *found =
        connection_request(s->conn, WIRE_GET_STACKS, &(struct get_stacks){bytes_str(s->stack)},
                           WIRE_STACK_LIST, &status);

    *ret = (struct stack_info){0};
    if (found && found->stacks_n)
        wire_copy(s->engine.mem, &stack_info_struct, ret, found->stacks);
    return status;
}

static int request_removal(struct docker_session *s, bool purge)
{
    struct remove_stack request = {connection_new_id(), bytes_str(s->stack), purge};
    int status;

    (void)connection_request(s->conn, WIRE_REMOVE_STACK, &request, WIRE_CHANGED, &status);
    return status;
}

int docker_session_remove_services(struct docker_session *s, bool purge)
{
    struct stack_info stack;

    if (docker_session_get_stack(s, &stack) != KITH_DONE)
        return KITH_FAILED;
    struct bytes *names = arena_array(s->engine.mem, stack.services_n + 1, sizeof(*names));
    struct wait wait = {.names = names, .names_n = stack.services_n, .until_removed = true};

    for (uint32_t i = 0; i < stack.services_n; i++)
        names[i] = stack.services[i].service;
    if (stack.services_n &&
        (request_removal(s, /* purge= */ false) != KITH_DONE ||
         wait_for_services(s->conn, &wait, clock_now_us() + REMOVAL_TIMEOUT_MS * KITH_MS) !=
             KITH_DONE))
        return KITH_FAILED;
    return stack.name.len ? request_removal(s, purge) : KITH_DONE;
}

int docker_session_locate_volume(struct docker_session *s, struct bytes name, const char **ret)
{
    kith_time until_us =
        clock_now_us() + connection_timeout_ms(s->conn, WAIT_MOVE_TIMEOUT_MS) * KITH_MS;
    struct arena *mem = s->engine.mem;
    const struct volume_info *v;
    char real[PATH_MAX];
    int status;

    while ((v = volume_find(s->conn, name, &status)) &&
           (v->state != VOLUME_STATE_READY || v->syncing)) {
        if (clock_now_us() >= until_us)
            return kith_failed("the volume " BYTES_FMT " is still %s: see `kith volumes`",
                               BYTES_ARG(name), volume_state_name(v->state));
        usleep(POLL_US);
    }
    if (!v)
        return status ? status : kith_failed("there is no volume " BYTES_FMT, BYTES_ARG(name));
    if (!ulid_equal(&v->home, &s->node))
        return kith_failed("the volume " BYTES_FMT " is on " BYTES_FMT
                           ": bring it here with `kith volume move " BYTES_FMT " %s`",
                           BYTES_ARG(name), BYTES_ARG(v->host), BYTES_ARG(name), s->host);
    const char *path = storage_volume_path(mem, s->data, &v->id, (struct bytes){0});

    if (lineage_check(path, &v->id) != DATA_FAULT_NONE ||
        !realpath(arena_printf(mem, "%s/" STORAGE_VOLUME_FILES, path), real))
        return kith_failed("the volume " BYTES_FMT " is not in %s: see `kith status`",
                           BYTES_ARG(name), path);
    *ret = arena_str(mem, bytes_str(real));
    return KITH_DONE;
}
