#include "workload/runner/postgres_upgrade.h"

#include "core/wire/image_reference.h"
#include "core/wire/mount_traits.h"
#include "lib/base/postgres_names.h"
#include "workload/runner/child.h"
#include "workload/runner/once.h"
#include "workload/runner/postgres_data.h"
#include "workload/runner/postgres_start.h"
#include "workload/runner/postgres_switch.h"
#include "workload/runtime/beneath.h"
#include "workload/runtime/rundir.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* Both containers have it, for their sockets and logs. postgres_upgrade.sh names it too. */
#define SHARED_MOUNT "/.kith/upgrade"
#define SCRIPT       "postgres_upgrade.sh"
#define ERRORS       "upgrade-errors" /* in the bundle */
#define PASSWD       "upgrade-passwd" /* in the bundle */
#define FILE_MODE    0644

extern const char postgres_upgrade_script[];

struct server {
    const struct postgres_upgrade *u;
    const struct bytes *options; /* of its command line */
    uint32_t options_n;
    struct postgres_mount mount;
    struct postgres_switch directories;
    struct postgres_decision decision;
};

static int fail_step(const struct postgres_upgrade *u, const char *what)
{
    buf_printf(u->why, "cannot %s: %s", what, strerror(errno));
    return CHILD_INVALID;
}

/* ---- the previous image ---- */

static struct container_spec make_previous_container(const struct run_intent *intent)
{
    const struct upgrade_options *options = &intent->upgrade;

    return (struct container_spec){.image = options->image,
                                   .digest = options->digest,
                                   .login = options->shares_login ? intent->container.login
                                                                  : (struct bytes){0}};
}

static int fetch_previous_image(const struct server *s)
{
    const struct postgres_upgrade *u = s->u;
    struct container_spec previous = make_previous_container(u->container.intent);
    struct fetch_options fetch = *u->fetch;
    char why[RUNDIR_REPORT_MAX];
    struct image image;

    fetch.reference = image_reference_of(&previous, u->mem);
    fetch.login = previous.login.len ? fetch.login : (struct bytes){0};
    int rc = fetch_image(&image, &fetch, u->mem, why, sizeof why);

    if (rc != 0) {
        buf_printf(u->why, "the upgrade needs the previous image: %s", why);
        return rc;
    }
    close(image.lock_fd);
    struct run_intent none = {0};
    struct bytes major = postgres_find_variable(
        &(struct postgres_container){.intent = &none, .image = &image.config},
        POSTGRES_MAJOR_VARIABLE, u->mem);

    if (!major.len || bytes_equal_str(major, s->decision.data_major))
        return 0;
    buf_printf(u->why,
               "the data are of PostgreSQL %s, but the previous image has version " BYTES_FMT
               ": deploy an image of their version first",
               s->decision.data_major, BYTES_ARG(major));
    return CHILD_INVALID;
}

/* ---- the two containers ---- */

static const char *shared_path(const struct server *s)
{
    return arena_printf(s->u->mem, "%s/upgrade", s->u->bundle);
}

static bool write_file(const struct server *s, const char *directory, const char *name,
                       struct bytes content, mode_t mode)
{
    const char *path = arena_printf(s->u->mem, "%s/%s", directory, name);

    return rundir_write(directory, name, content, /* sync= */ false) == 0 &&
           chown(path, s->decision.uid, s->decision.gid) == 0 && chmod(path, mode) == 0;
}

static const char *make_file_name(const struct server *s, uint32_t index)
{
    return arena_printf(s->u->mem, "upgrade-file-%" PRIu32, index);
}

/* Both containers run as the owner of the data. PostgreSQL needs a name for that user, which an image may lack. No
 * source of a mount is in the shared directory, where one container could make it a link before the other starts. */
static bool write_files(const struct server *s)
{
    const struct postgres_decision *d = &s->decision;
    const char *user = arena_printf(s->u->mem, "postgres:x:%u:%u::/:/bin/sh\n", d->uid, d->gid);

    for (uint32_t i = 0; i < s->u->files->files_n; i++) {
        const struct file_spec *file = &s->u->files->files[i];

        if (!write_file(s, s->u->bundle, make_file_name(s, i), file->text,
                        file->mode ? file->mode : FILE_MODE))
            return false;
    }
    return write_file(s, s->u->bundle, PASSWD, bytes_str(user), FILE_MODE) &&
           mkdir(shared_path(s), 0700) == 0 &&
           write_file(s, shared_path(s), SCRIPT, bytes_str(postgres_upgrade_script), FILE_MODE) &&
           chown(shared_path(s), d->uid, d->gid) == 0;
}

static struct mount_spec make_bind_mount(struct bytes target, const char *source, bool read_only)
{
    return (struct mount_spec){.kind = MOUNT_KIND_HOST,
                               .target = target,
                               .host = bytes_str(source),
                               .read_only = read_only,
                               .must_exist = true};
}

static bool is_covered(const struct container_spec *spec, struct bytes path)
{
    for (uint32_t i = 0; i < spec->mounts_n; i++) {
        if (mount_path_is_within(spec->mounts[i].target, path))
            return true;
    }
    return false;
}

static void add_bundle_file(const struct server *s, struct container_spec *spec,
                            struct mount_spec *all, struct bytes target, const char *name)
{
    if (!is_covered(spec, target))
        all[spec->mounts_n++] = make_bind_mount(
            target, arena_printf(s->u->mem, "%s/%s", s->u->bundle, name), /* read_only= */ true);
}

/* The service's runc would create it in a writable mount, which the tools get read-only. Since version 18 the image
 * has a volume above the earlier mount point. runc reports a failure. */
static void create_data_mount_point(const struct server *s, const struct container_mount *outer)
{
    struct bytes target = s->mount.target;

    if (outer->at.len >= target.len || !mount_path_is_within(outer->at, target) ||
        strstr(outer->options, ",ro"))
        return;
    const char *child =
                   arena_printf(s->u->mem, "%s/-", arena_str(s->u->mem, target) + outer->at.len),
               *name;
    int dir = open(outer->source, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (dir < 0)
        return;
    int point = beneath_make_parent(dir, child + strspn(child, "/"),
                                    &(struct beneath_owner){0, 0, 0755}, BENEATH_INSIDE, &name);

    if (point >= 0)
        close(point);
    close(dir);
}

/* The configuration may refer to any of the service's files, but only the mount with the data is writable. */
static void add_mounts(const struct server *s, struct container_spec *spec)
{
    const struct container_plan *plan = s->u->plan;
    struct mount_spec *all =
        arena_array(s->u->mem, plan->mounts_n + s->u->files->files_n + 2, sizeof(*all));

    spec->mounts = all;
    for (const struct container_mount *m = plan->mounts; m < plan->mounts + plan->mounts_n; m++) {
        bool has_data =
            bytes_starts(m->at, s->mount.target) && m->at.len <= s->mount.target.len + 1;

        if (strcmp(m->type, "bind") != 0)
            continue;
        create_data_mount_point(s, m);
        all[spec->mounts_n++] = make_bind_mount(m->at, m->source, !has_data);
    }
    all[spec->mounts_n++] =
        make_bind_mount(bytes_str(SHARED_MOUNT), shared_path(s), /* read_only= */ false);
    add_bundle_file(s, spec, all, bytes_str("/etc/passwd"), PASSWD);
    for (uint32_t i = 0; i < s->u->files->files_n; i++)
        add_bundle_file(s, spec, all, s->u->files->files[i].path, make_file_name(s, i));
}

static void set_command(const struct server *s, struct run_intent *intent, const char *role)
{
    struct arena *mem = s->u->mem;
    const char *target = arena_str(mem, s->mount.target);
    const char *words[] = {
        "sh", SHARED_MOUNT "/" SCRIPT, role, arena_printf(mem, "%s/%s", target, s->decision.path),
        arena_printf(mem, "%s/" POSTGRES_SWITCH_DIRECTORY "/" POSTGRES_SWITCH_NEW, target)};
    uint32_t words_n = sizeof(words) / sizeof(*words);
    struct bytes *argv = arena_array(mem, words_n + s->options_n, sizeof(*argv));

    intent->argv = argv;
    intent->argv_n = words_n + s->options_n;
    for (uint32_t i = 0; i < intent->argv_n; i++)
        argv[i] = i < words_n ? bytes_str(words[i]) : s->options[i - words_n];
}

static struct run_intent make_intent(const struct server *s, bool is_previous)
{
    static const struct bytes every_capability = {(const uint8_t *)"ALL", 3};
    const struct run_intent *service = s->u->container.intent;
    const struct container_spec *own = &service->container;
    struct run_intent intent = {
        .service = service->service,
        .user = bytes_str(arena_printf(s->u->mem, "%u:%u", s->decision.uid, s->decision.gid)),
        .limits = service->limits,
        .image_bytes = service->image_bytes,
        .oom_score = service->oom_score,
        .network.mode = NETWORK_MODE_NONE,
        .container = is_previous ? make_previous_container(service)
                                 : (struct container_spec){.image = own->image,
                                                           .digest = own->digest,
                                                           .login = own->login}};

    intent.login = intent.container.login.len ? s->u->fetch->login : (struct bytes){0};
    intent.container.workdir = bytes_str("/");
    intent.container.cap_drop = &every_capability;
    intent.container.cap_drop_n = 1;
    intent.container.no_new_privileges = true;
    intent.container.hardened = own->hardened;
    intent.container.no_apparmor = own->no_apparmor;
    intent.container.unconfined = own->unconfined;
    intent.container.shm_bytes = own->shm_bytes;
    add_mounts(s, &intent.container);
    set_command(s, &intent, is_previous ? "serve" : "load");
    return intent;
}

struct tools {
    pid_t serving, loading; /* 0: it does not run */
    bool has_failed, is_cancelled;
};

static pid_t start_tool(const struct server *s, bool is_previous, int in, int out, int errors)
{
    struct run_intent intent = make_intent(s, is_previous);

    return once_spawn(s->u->data, &intent, (int[]){in, out, errors}, s->directories.work);
}

/* Each reads the output of the other. The previous server announces itself there, and stops when the loader is gone. */
static struct tools start_tools(const struct server *s, int errors)
{
    int announcement[2] = {-1, -1}, lifeline[2] = {-1, -1};
    struct tools t = {0};

    if (pipe2(announcement, O_CLOEXEC) == 0 && pipe2(lifeline, O_CLOEXEC) == 0)
        t.loading = start_tool(s, /* is_previous= */ false, announcement[0], lifeline[1], errors);
    if (t.loading)
        t.serving = start_tool(s, /* is_previous= */ true, lifeline[0], announcement[1], errors);
    if (!t.serving)
        dprintf(errors, "its containers cannot start: %s\n", strerror(errno));
    for (int i = 0; i < 2; i++) {
        close(announcement[i]);
        close(lifeline[i]);
    }
    t.has_failed = !t.serving;
    return t;
}

static void reap_tool(struct tools *t, pid_t *pid)
{
    int status = -1;

    if (*pid && waitpid(*pid, &status, WNOHANG) != 0) {
        t->has_failed |= status != 0;
        *pid = 0;
    }
}

/* A cancellation ends only the loader, so that the previous server shuts down cleanly and keeps its unlogged tables. */
static void await_tools(struct tools *t, int signals)
{
    while (t->serving || t->loading) {
        struct signalfd_siginfo info;

        (void)poll(&(struct pollfd){.fd = signals, .events = POLLIN}, 1, -1);
        if (read(signals, &info, sizeof info) == sizeof info && info.ssi_signo != SIGCHLD) {
            t->is_cancelled = true;
            if (t->loading)
                kill(t->loading, SIGTERM);
        }
        reap_tool(t, &t->serving);
        reap_tool(t, &t->loading);
    }
}

static int dump_and_load(const struct server *s)
{
    const struct postgres_upgrade *u = s->u;
    int errors = open(arena_printf(u->mem, "%s/" ERRORS, u->bundle),
                      O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

    if (errors < 0)
        return fail_step(u, "prepare the upgrade");
    struct tools t = start_tools(s, errors);

    close(errors);
    await_tools(&t, u->fetch->signals);
    if (!t.has_failed && !t.is_cancelled)
        return 0;
    const char *cause = t.is_cancelled ? "it was cancelled"
                                       : arena_str(u->mem, rundir_read(u->bundle, ERRORS, u->mem));

    if (!*cause)
        cause = "one of its containers was killed";
    buf_printf(u->why,
               "the upgrade from PostgreSQL %s to %s has failed, and the data are unchanged: %.*s",
               s->decision.data_major, s->decision.image_major, (int)strcspn(cause, "\n"), cause);
    return CHILD_INVALID;
}

/* ---- the start ---- */

static int convert_data(struct server *s)
{
    const struct postgres_upgrade *u = s->u;
    const struct postgres_decision *d = &s->decision;
    int rc = fetch_previous_image(s);

    if (rc != 0)
        return rc;
    if (!postgres_switch_create(&s->directories, d->uid, d->gid) || !write_files(s))
        return fail_step(u, "prepare the upgrade");
    u->fetch->on_progress(arena_printf(u->mem, "upgrades its data from PostgreSQL %s to %s",
                                       d->data_major, d->image_major));
    return dump_and_load(s);
}

static int replace_data(struct server *s)
{
    const struct postgres_upgrade *u = s->u;
    const struct postgres_decision *d = &s->decision;
    bool converts = d->action == POSTGRES_ACTION_CONVERT;

    if (!postgres_start_move_back(&u->container.intent->container, u->data, u->mem, u->why))
        return CHILD_INVALID;
    int rc = converts ? convert_data(s) : 0;

    if (rc == 0 &&
        !postgres_switch_run(&s->directories, d->path, d->data_major,
                             converts ? POSTGRES_SWITCH_NEW : d->retained, s->mount.pgdata))
        return fail_step(u, "replace the data directory");
    return rc;
}

static int decide_action(struct server *s)
{
    s->decision = postgres_data_decide(&s->u->container, &s->mount, s->u->data, s->u->mem);
    if (s->decision.action == POSTGRES_ACTION_REFUSE)
        buf_str(s->u->why, s->decision.why);
    else if (s->decision.action == POSTGRES_ACTION_CONVERT && s->decision.uid == 0)
        buf_str(s->u->why, "cannot upgrade data that belong to root, since PostgreSQL does not run "
                           "as root. Start the previous version on them first");
    return s->u->why->len ? CHILD_INVALID : 0;
}

static bool open_server(struct server *s, const struct postgres_upgrade *u)
{
    *s = (struct server){.u = u, .mount.dir = -1, .directories.work = -1};
    if (!postgres_data_find_server(&u->container, &s->options, &s->options_n, u->mem))
        return false;
    s->mount = postgres_data_open_mount(&u->container, u->data, u->mem);
    s->directories.root = s->mount.dir;
    s->directories.mem = u->mem;
    return true;
}

static void close_server(struct server *s)
{
    postgres_switch_close(&s->directories);
    if (s->mount.dir >= 0)
        close(s->mount.dir);
}

int postgres_upgrade_prepare(const struct postgres_upgrade *u)
{
    struct server s;
    int rc = 0;

    if (open_server(&s, u))
        rc = s.mount.dir < 0 || postgres_switch_open(&s.directories)
                 ? decide_action(&s)
                 : fail_step(u, "complete the replacement of the data directory");
    if (rc == 0 && !postgres_start_check(&u->container, u->image, u->mem, u->why))
        rc = CHILD_INVALID;
    if (rc == 0 && s.decision.action != POSTGRES_ACTION_START)
        rc = replace_data(&s);
    close_server(&s);
    return rc;
}

/* The user has asked for something that would silently not happen. */
static int check_request(const struct server *s, bool is_server)
{
    enum data_upgrade action = s->u->container.intent->upgrade.action;

    if (action == DATA_UPGRADE_CONVERT && !is_server)
        buf_str(s->u->why,
                "--upgrade-data is only for a server of an image like Docker's `postgres`, "
                "which sets " POSTGRES_MAJOR_VARIABLE);
    else if (action == DATA_UPGRADE_RESTORE && s->decision.action != POSTGRES_ACTION_RESTORE)
        buf_str(s->u->why,
                "no upgrade has retained data for that version: roll back without --with-data");
    return s->u->why->len ? CHILD_INVALID : 0;
}

int postgres_upgrade_check(const struct postgres_upgrade *u)
{
    struct server s;
    bool is_server = open_server(&s, u);
    int rc = is_server ? decide_action(&s) : 0;

    if (rc == 0 && !postgres_start_check(&u->container, u->image, u->mem, u->why))
        rc = CHILD_INVALID;
    if (rc == 0)
        rc = check_request(&s, is_server);
    if (rc == 0 && s.decision.action == POSTGRES_ACTION_CONVERT)
        rc = fetch_previous_image(&s);
    close_server(&s);
    return rc;
}
