#include "workload/runner/container.h"

#include "core/wire/image_reference.h"
#include "lib/base/capabilities.h"
#include "lib/base/rehearsal_names.h"
#include "lib/os/logfmt.h"
#include "workload/runner/apparmor.h"
#include "workload/runner/attach.h"
#include "workload/runner/cdi.h"
#include "workload/runner/child.h"
#include "workload/runner/devices.h"
#include "workload/runner/fetch.h"
#include "workload/runner/isolation.h"
#include "workload/runner/mounts.h"
#include "workload/runner/network.h"
#include "workload/runner/postgres_upgrade.h"
#include "workload/runner/secrets.h"
#include "workload/runner/tool.h"
#include "workload/runtime/confine.h"
#include "workload/runtime/container.h"
#include "workload/runtime/host_paths.h"
#include "workload/runtime/init_call.h"
#include "workload/runtime/oom_score.h"
#include "workload/runtime/portmap.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <termios.h>
#include <unistd.h>

#define HOST_PATH_POLL_MS 1000

struct start { /* state shared by the steps of a start */
    struct container_run *run;
    const struct run_intent *intent;
    struct arena *mem;
    char *data, *id;
    char *writable; /* directory of the writable layer, relative to the bundle */
    struct fetch_options fetch;
    struct container_network network;
    int listener, input, output; /* the container's ends */
    int errors;                  /* -1: standard error goes to `output` */
    char *why;
    size_t why_size;
};

static int fail_start(const struct start *s, int rc, const char *what)
{
    snprintf(s->why, s->why_size, "%s: %s", what, strerror(errno));
    return rc;
}

/* Deletes runc's state and the bundle, which a killed kith-run may also have left behind. */
static void remove_bundle(const struct start *s)
{
    char *runc = arena_printf(s->mem, "%s/runc", s->run->dir);
    char *argv[] = {"runc", "--root", runc, "delete", "--force", s->id, NULL};
    if (access(s->run->dir, F_OK) != 0)
        return;
    if (access(arena_printf(s->mem, "%s/%s", runc, s->id), F_OK) == 0)
        tool_run_and_wait(argv, NULL, 0);
    tool_remove_tree(s->run->dir);
}

/* Removes the bundles of instances whose kith-run was killed and not restarted here, which shows in an unlocked run
 * directory. */
static void remove_orphan_bundles(struct container_run *c)
{
    char *bundles = arena_printf(&c->mem, "%.*s", (int)(strrchr(c->dir, '/') - c->dir), c->dir);
    DIR *d = opendir(bundles);
    for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;) {
        char *run = arena_printf(&c->mem, "%s/../%s/%s", bundles,
                                 c->is_tool ? CONTAINER_TOOL_LOCKS : "run", e->d_name);
        struct container_run other = {.control = -1};
        if (e->d_name[0] == '.' || strcmp(e->d_name, strrchr(c->dir, '/') + 1) == 0)
            continue;
        int lock = rundir_lock(run);
        if (lock < 0 && errno != ENOENT)
            continue; /* still running */
        snprintf(other.dir, sizeof other.dir, "%s/%s", bundles, e->d_name);
        remove_bundle(&(struct start){.run = &other, .mem = &c->mem, .id = e->d_name});
        if (c->is_tool)
            rundir_remove(run);
        if (lock >= 0)
            close(lock);
    }
    if (d != NULL)
        closedir(d);
}

/* ---- the bundle ---- */

/* The layer that an earlier run left is reused if the version and the image are the same. */
static int open_kept_layer(struct start *s)
{
    char *dir = arena_printf(s->mem, "%s/" CONTAINER_WRITABLE "/%s", s->data, s->id);
    struct bytes version = bytes_str(arena_printf(
        s->mem, "%s %s\n", ulid_text(&s->intent->version).s, strrchr(s->run->image.dir, '/') + 1));
    s->writable = arena_printf(s->mem, "../../" CONTAINER_WRITABLE "/%s", s->id);
    if (bytes_equal(rundir_read(dir, "version", s->mem), version))
        return 0;
    tool_remove_tree(dir);
    if (!rundir_make(arena_printf(s->mem, "%s/" CONTAINER_WRITABLE, s->data), 0700) ||
        mkdir(dir, 0700) != 0 || rundir_write(dir, "version", version, /* sync= */ false) != 0)
        return fail_start(s, CHILD_HOST_ERROR, dir);
    return 0;
}

static char *writable_path(const struct start *s, const char *name)
{
    return arena_printf(s->mem, "%s/%s/%s", s->run->dir, s->writable, name);
}

static char *top_layer(const struct start *s)
{
    const struct image *image = &s->run->image;
    if (image->layers_n == 0)
        return arena_printf(s->mem, "%s/root", image->dir);
    return arena_printf(s->mem, "%s/" IMAGES_LINKS "/%" PRIu32, image->dir, image->layers_n - 1);
}

static char *bundles_path(const struct start *s)
{
    return arena_printf(s->mem, "%s/%s", s->data,
                        s->run->is_tool ? CONTAINER_TOOL_BUNDLES : "boxes");
}

static int make_bundle(struct start *s)
{
    struct stat root;
    remove_bundle(s);
    if (!rundir_make(bundles_path(s), 0700) || mkdir(s->run->dir, 0700) != 0 ||
        mkdir(arena_printf(s->mem, "%s/root", s->run->dir), 0755) != 0 ||
        mkdir(arena_printf(s->mem, "%s/" CONTAINER_ETC, s->run->dir), 0700) != 0 ||
        mkdir(arena_printf(s->mem, "%s/runc", s->run->dir), 0755) != 0)
        return fail_start(s, CHILD_HOST_ERROR, s->run->dir);
    s->writable = ".";
    int rc = ulid_is_zero(&s->intent->version) ? 0 : open_kept_layer(s);
    if (rc != 0)
        return rc;
    char *upper = writable_path(s, "upper");
    char *work = writable_path(s, "work");
    if (!rundir_make(work, 0755))
        return fail_start(s, CHILD_HOST_ERROR, work);
    if (access(upper, F_OK) == 0)
        return 0;
    /* The container's / gets the owner and mode of overlayfs's upper directory. */
    if (mkdir(upper, 0755) != 0 || stat(top_layer(s), &root) != 0 ||
        chmod(upper, root.st_mode & 07777) != 0 || chown(upper, root.st_uid, root.st_gid) != 0)
        return fail_start(s, CHILD_HOST_ERROR, upper);
    return 0;
}

/* Mounts in a private mount namespace, so that no cleanup is needed after a crash. The paths are relative, because
 * absolute ones could contain characters that are special in mount options. */
static int mount_root(const struct start *s)
{
    uint32_t layers_n = s->run->image.layers_n;
    const char *image = arena_printf(s->mem, "../../images%s", strrchr(s->run->image.dir, '/'));
    const char *lower =
        layers_n > 0 ? images_lower_dirs(layers_n, s->mem) : arena_printf(s->mem, "%s/root", image);
    char *options = arena_printf(s->mem, "lowerdir=%s,upperdir=%s/upper,workdir=%s/work", lower,
                                 s->writable, s->writable);
    if (layers_n > 0 && symlink(arena_printf(s->mem, "%s/" IMAGES_LINKS, image),
                                arena_printf(s->mem, "%s/" IMAGES_LINKS, s->run->dir)) != 0)
        return fail_start(s, CHILD_HOST_ERROR, s->run->dir);
    int rc = 0, previous_cwd = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (!isolation_unshare() || chdir(s->run->dir) != 0 ||
        mount("kith", "root", "overlay", 0, options) != 0)
        rc = fail_start(s, CHILD_HOST_ERROR, "cannot mount the container's files");
    if (previous_cwd < 0 || fchdir(previous_cwd) != 0)
        rc = rc != 0 ? rc
                     : fail_start(s, CHILD_HOST_ERROR, "cannot return to the working directory");
    close(previous_cwd);
    return rc;
}

/* Programs look for this file to tell that they run in a container. runc makes the root read-only only later. O_EXCL
 * does not follow a link that the image has there. */
static int create_dockerenv(const struct start *s)
{
    int fd = open(arena_printf(s->mem, "%s/root/.dockerenv", s->run->dir),
                  O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0755);
    if (fd < 0)
        return errno == EEXIST ? 0 : fail_start(s, CHILD_HOST_ERROR, "cannot create /.dockerenv");
    (void)fchmod(fd, 0755); /* regardless of the umask */
    close(fd);
    return 0;
}

static uint64_t grantable_capabilities(void)
{
    uint64_t set = 0;
    for (unsigned number = 0; number < CAPABILITIES_COUNT; number++)
        set |= (uint64_t)(prctl(PR_CAPBSET_READ, number) == 1) << number;
    return set;
}

static int find_user(const struct start *s, const char *root, struct container_user *ret)
{
    const struct container_spec *spec = &s->intent->container;
    struct bytes user = s->intent->user.len > 0 ? s->intent->user : s->run->image.config.user;
    struct buf why = {0};
    int rc = container_find_user(ret, root, arena_str(s->mem, user), &why);
    for (uint32_t i = 0; rc == 0 && i < spec->groups_n; i++)
        rc = container_add_group(ret, root, arena_str(s->mem, spec->groups[i]), &why);
    if (rc != 0)
        snprintf(s->why, s->why_size, "%s", buf_cstr(&why));
    buf_deinit(&why);
    return rc != 0 ? CHILD_INVALID : 0;
}

static int prepare_postgres(const struct start *s, struct container_plan *plan)
{
    struct buf why = {0};
    struct postgres_upgrade upgrade = {.container = {s->intent, s->run->secrets, plan->image},
                                       .image = &s->run->image,
                                       .plan = plan,
                                       .files = &s->run->files->all,
                                       .fetch = &s->fetch,
                                       .data = s->data,
                                       .bundle = s->run->dir,
                                       .mem = s->mem,
                                       .why = &why};
    int rc = postgres_upgrade_prepare(&upgrade);
    if (rc == 0)
        rc =
            postgres_start_prepare(&s->run->postgres, plan, s->run->secrets, s->data, s->mem, &why);
    if (rc != 0)
        snprintf(s->why, s->why_size, "%s", buf_cstr(&why));
    buf_deinit(&why);
    return rc;
}

/* Makes everything on this host that the configuration refers to. */
static int prepare_host_side(const struct start *s, struct container_plan *plan)
{
    const struct container_spec *spec = &s->intent->container;
    const struct container_user *who = plan->user;
    struct mounts_options mounts = {.intent = s->intent,
                                    .secrets = s->run->secrets,
                                    .user = who,
                                    .data = s->data,
                                    .bundle = s->run->dir,
                                    .root = plan->root,
                                    .content = writable_path(s, "content"),
                                    .mem = s->mem,
                                    .why = s->why,
                                    .why_size = s->why_size};
    int rc = files_install_in_container(s->run->files, plan->root, who->uid, who->gid, s->why,
                                        s->why_size);
    plan->skip_resolv_conf = files_has_path(s->run->files, "/etc/resolv.conf");
    if (rc == 0)
        rc = mounts_prepare(&mounts, &plan->mounts, &plan->mounts_n);
    if (rc == 0)
        rc = devices_find(spec, &plan->devices, &plan->devices_n, s->mem, s->why, s->why_size);
    if (rc == 0)
        rc = secrets_put_files(s->run->secrets, who->uid, who->gid, s->why, s->why_size);
    if (rc == 0 && !spec->privileged && !spec->unconfined)
        rc = fetch_seccomp(&plan->seccomp, &s->fetch,
                           container_capabilities(spec, plan->netns != NULL), spec->hardened,
                           s->mem, s->why, s->why_size);
    if (rc == 0 && !spec->privileged && spec->hardened && !spec->no_apparmor)
        rc = apparmor_ensure_profile(&plan->apparmor, s->why, s->why_size);
    return rc != 0 ? rc : prepare_postgres(s, plan);
}

static int write_config(const struct start *s)
{
    struct container_user who;
    struct rlimit files = {0};
    struct buf text = {0};
    const struct bytes *argv;
    char cgroup[PATH_MAX];
    getrlimit(RLIMIT_NOFILE, &files);
    struct container_plan plan = {
        .intent = s->intent,
        .image = &s->run->image.config,
        .user = &who,
        .root = arena_printf(s->mem, "%s/root", s->run->dir),
        .init = fetch_sibling_path(s->mem, "kith-init"),
        .cgroup = cgroup,
        .netns = s->network.netns,
        .resolv_conf = s->network.resolv_conf,
        .owns_resolv_conf = s->network.owns_resolv_conf,
        .secrets = runsecrets_have_files(s->run->secrets)
                       ? runsecrets_directory(&s->intent->instance, s->mem)
                       : NULL,
        .grantable = grantable_capabilities(),
        .open_files_max = files.rlim_max,
        .oom_score = oom_score_clamp(s->intent->oom_score),
    };
    if (container_argv(s->intent, plan.image, &argv, s->mem) == 0) {
        snprintf(s->why, s->why_size, "the image has no command: set run.exec");
        return CHILD_INVALID;
    }
    int rc = find_user(s, plan.root, &who);
    if (rc == 0)
        rc = prepare_host_side(s, &plan);
    if (rc == 0)
        rc = cdi_apply(&s->intent->container, &plan, &who, s->mem, s->why, s->why_size);
    if (rc != 0)
        return rc;
    if (confine_runc_path(cgroup, "", s->id) != 0)
        return fail_start(s, CHILD_HOST_ERROR, "this host has no cgroups for the container");
    container_write_config(&text, &plan);
    rc = rundir_write(s->run->dir, "config.json", buf_bytes(&text), /* sync= */ false);
    buf_deinit(&text);
    return rc != 0 ? fail_start(s, CHILD_HOST_ERROR, "cannot write its configuration") : 0;
}

/* ---- its standard streams ---- */

static int open_terminal(struct start *s)
{
    struct termios mode;
    int terminal = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK);
    s->run->output.out = terminal;
    if (terminal < 0 || unlockpt(terminal) != 0)
        return 1;
    s->output = ioctl(terminal, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (s->output < 0 || tcgetattr(s->output, &mode) != 0)
        return 1;
    mode.c_oflag &= ~(tcflag_t)ONLCR; /* no CRLF in the log */
    s->input = fcntl(s->output, F_DUPFD_CLOEXEC, 0);
    return s->input < 0 || tcsetattr(s->output, TCSANOW, &mode) != 0;
}

static int open_pipes(struct start *s)
{
    int input[2];
    if (!child_open_pipes(&s->run->output, &s->output, &s->errors))
        return 1;
    if (!s->intent->container.stdin_open) {
        s->input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    } else if (pipe2(input, O_CLOEXEC) == 0) {
        s->input = input[0];
        s->run->input = input[1];
    }
    return s->input < 0;
}

static int open_streams(struct start *s)
{
    if ((s->intent->container.tty ? open_terminal(s) : open_pipes(s)) != 0)
        return fail_start(s, CHILD_HOST_ERROR, "cannot open its standard streams");
    return 0;
}

static int inherit_streams(struct start *s)
{
    s->input = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
    s->output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
    s->errors = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0);
    if (s->input < 0 || s->output < 0 || s->errors < 0)
        return fail_start(s, CHILD_HOST_ERROR, "cannot pass on the standard streams");
    return 0;
}

static int attach_streams(struct start *s)
{
    int fds[3];
    s->run->attached = attach_await(s->run->dir, &s->fetch, fds, s->why, s->why_size);
    if (s->run->attached < 0)
        return CHILD_INVALID;
    s->input = fds[0];
    s->output = fds[1];
    s->errors = fds[2];
    return 0;
}

static void close_if_open(int fd)
{
    if (fd >= 0)
        close(fd);
}

/* ---- kith-init ---- */

/* Creates the control socket in the bundle, through /proc/self/fd to fit in sun_path. This process makes the first
 * connection. */
static int open_control_socket(struct start *s)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int dir = open(s->run->dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    s->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    s->run->control = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/control", dir);
    int rc = bind(s->listener, (struct sockaddr *)&at, sizeof at) != 0 ||
             listen(s->listener, 64) != 0 ||
             connect(s->run->control, (struct sockaddr *)&at, sizeof at) != 0;
    if (rc != 0)
        fail_start(s, CHILD_HOST_ERROR, "cannot create its socket");
    close(dir);
    return rc != 0 ? CHILD_HOST_ERROR : 0;
}

/* runc quotes the source and options of a failed mount, and those of a network file system may contain a password. */
static const char *redact_mount_error(const struct start *s, const char *message)
{
    const struct container_spec *spec = &s->intent->container;
    const char *reason = strrchr(message, ':'), *what = NULL;

    for (uint32_t i = 0; i < spec->mounts_n; i++) {
        const struct mount_spec *m = &spec->mounts[i];

        if (m->kind != MOUNT_KIND_DEVICE)
            continue;
        if (strstr(message, arena_printf(s->mem, "\"" BYTES_FMT "\"", BYTES_ARG(m->target))))
            what = arena_printf(s->mem, "the " BYTES_FMT " volume at " BYTES_FMT,
                                BYTES_ARG(m->type), BYTES_ARG(m->target));
        else if (!what && strstr(message, arena_str(s->mem, m->host)))
            what = "a volume";
    }
    return what ? arena_printf(s->mem, "cannot mount %s%s", what, reason ? reason : "") : message;
}

/* Uses the last line of runc's log as the error. */
static int report_runc_error(const struct start *s)
{
    struct bytes log = rundir_read(s->run->dir, "log", s->mem);
    char *text = arena_str(s->mem, log), *line = text;
    for (char *at = text; (at = strchr(at, '\n')) != NULL && at[1] != '\0'; at++)
        line = at + 1;
    line[strcspn(line, "\n")] = '\0';
    snprintf(s->why, s->why_size, "runc: %s",
             line[0] != '\0' ? redact_mount_error(s, logfmt_message(line))
                             : "exited without a message");
    return CHILD_HOST_ERROR;
}

static int run_runc(const struct start *s, pid_t *ret_pid)
{
    const char *dir = s->run->dir;
    char *argv[] = {"runc",
                    "--root",
                    arena_printf(s->mem, "%s/runc", dir),
                    "--log",
                    arena_printf(s->mem, "%s/log", dir),
                    "run",
                    "--detach",
                    "--preserve-fds",
                    "1",
                    "--pid-file",
                    arena_printf(s->mem, "%s/pid", dir),
                    "--bundle",
                    (char *)dir,
                    s->id,
                    NULL};
    int status = tool_run_and_wait(
        argv, (int[]){s->input, s->output, s->errors >= 0 ? s->errors : s->output, s->listener}, 4);
    if (status == TOOL_ABSENT) {
        snprintf(s->why, s->why_size, "this host cannot run containers: it has no runc");
        return CHILD_HOST_ERROR;
    }
    *ret_pid = atoi(arena_str(s->mem, rundir_read(dir, "pid", s->mem)));
    return status == 0 && *ret_pid > 0 ? 0 : report_runc_error(s);
}

/* ---- lifecycle ---- */

/* Returns false if a signal asks kith-run to stop. */
static bool pause_unless_stopped(int signals)
{
    struct signalfd_siginfo info;
    return poll(&(struct pollfd){.fd = signals, .events = POLLIN}, 1, HOST_PATH_POLL_MS) <= 0 ||
           read(signals, &info, sizeof info) != (ssize_t)sizeof info || info.ssi_signo == SIGCHLD;
}

/* The user of an attached container gets the error at once. */
static int wait_for_host_paths(const struct start *s)
{
    struct buf cause = {0}, reported = {0};
    int rc = 0;
    while (rc == 0 && !host_paths_check(s->data, s->intent, &cause)) {
        if (!bytes_equal(buf_bytes(&cause), buf_bytes(&reported))) {
            buf_reset(&reported);
            buf_str(&reported, buf_cstr(&cause));
            s->fetch.on_progress(
                arena_printf(s->mem, "waits for its host path %s", buf_cstr(&cause)));
        }
        if (s->intent->container.attached || !pause_unless_stopped(s->fetch.signals)) {
            snprintf(s->why, s->why_size, "the host path %s", buf_cstr(&cause));
            rc = CHILD_INVALID;
        }
        buf_reset(&cause);
    }
    buf_deinit(&cause);
    buf_deinit(&reported);
    return rc;
}

static int check_isolation(const struct start *s)
{
    struct buf cause = {0};
    bool found = host_paths_find_special_file(&s->intent->container, &cause);
    if (found)
        snprintf(s->why, s->why_size, "it could reach production: %s", buf_cstr(&cause));
    buf_deinit(&cause);
    return found ? CHILD_INVALID : 0;
}

static int set_up_container(struct start *s)
{
    const struct container_spec *spec = &s->intent->container;
    bool is_rehearsal = rehearsal_name_matches(s->intent->service);
    bool is_tool = s->run->is_tool;
    int rc = is_tool ? 0 : wait_for_host_paths(s);
    if (rc == 0 && is_rehearsal)
        rc = check_isolation(s);
    if (rc == 0 && !spec->attached)
        rc = is_tool ? inherit_streams(s) : open_streams(s);
    if (rc == 0)
        rc = make_bundle(s);
    if (rc == 0)
        rc =
            network_open(&s->network, s->intent, s->data, s->run->dir, s->mem, s->why, s->why_size);
    if (rc == 0)
        rc = mount_root(s);
    if (rc == 0 && spec->in_stack)
        rc = create_dockerenv(s);
    if (rc == 0)
        rc = write_config(s);
    if (rc == 0 && !is_rehearsal && !is_tool && !host_paths_record(s->data, s->intent))
        rc = fail_start(s, CHILD_HOST_ERROR, "cannot record its host paths");
    if (rc == 0)
        rc = open_control_socket(s);
    if (rc == 0 && spec->attached)
        rc = attach_streams(s);
    if (rc == 0)
        rc = run_runc(s, &s->run->pid);
    if (rc == 0)
        postgres_start_record(&s->run->postgres, s->run->pid);
    network_close(&s->network);
    if (rc == 0)
        rc = secrets_send_to_container(s->run->secrets, s->run->control, s->why, s->why_size);
    if (rc == 0 && s->intent->network.mode == NETWORK_MODE_HOST &&
        container_capabilities(spec, /* own_network= */ false) & CAPABILITY_NET_BIND_SERVICE)
        portmap_allow_low_ports(s->run->pid);
    if (rc == 0)
        rc = network_confine(s->intent, /* process= */ NULL, s->run->pid, s->why, s->why_size);
    if (rc == 0 && spec->port_maps_n > 0 &&
        portmap_attach(s->run->pid, spec->port_maps, spec->port_maps_n, s->why, s->why_size) != 0)
        rc = CHILD_HOST_ERROR;
    return rc;
}

int container_create(struct container_run *c, const char *dir, const struct run_intent *intent,
                     int signals, fetch_progress_fn *on_progress, char *why, size_t why_size)
{
    struct start s = {.run = c,
                      .intent = intent,
                      .mem = &c->mem,
                      .data = arena_printf(&c->mem, "%s", dir),
                      .listener = -1,
                      .input = -1,
                      .output = -1,
                      .errors = -1,
                      .why = why,
                      .why_size = why_size};
    umask(022);
    if (geteuid() != 0) {
        snprintf(why, why_size, "this host cannot run containers: kithd does not run as root");
        return CHILD_HOST_ERROR;
    }
    /* DATA/run/INSTANCE */
    char *name = strrchr(s.data, '/');
    *name = '\0';
    s.id = name + 1;
    *strrchr(s.data, '/') = '\0';
    c->control = c->input = c->output.out = c->output.err = c->attached = -1;
    c->direct = container_is_direct(&intent->container);
    s.fetch = (struct fetch_options){.store = arena_printf(&c->mem, "%s/images", s.data),
                                     .reference = image_reference_of(&intent->container, &c->mem),
                                     .login = runsecrets_value(c->secrets, intent->container.login),
                                     .max_bytes = intent->image_bytes,
                                     .signals = signals,
                                     .on_progress = on_progress};
    int rc = fetch_image(&c->image, &s.fetch, &c->mem, why, why_size);
    if (rc != 0)
        return rc;
    snprintf(c->dir, sizeof c->dir, "%s/%s", bundles_path(&s), s.id);
    rc = set_up_container(&s);
    close_if_open(s.input);
    close_if_open(s.output);
    close_if_open(s.errors);
    close_if_open(s.listener);
    if (rc != 0 && c->attached >= 0)
        /* No retry on another host, because the session's input cannot be replayed. */
        rc = CHILD_INVALID;
    if (rc != 0)
        container_destroy(c, NULL);
    return rc;
}

/* If the program cannot be executed, kith-init exits too. */
int container_start(struct container_run *c, pid_t *ret_pid, struct output_pipes *ret_output,
                    char *why, size_t why_size)
{
    char reply[512];
    ssize_t got = send(c->control, (char[]){INIT_CALL_GO}, 1, MSG_NOSIGNAL);
    got = got == 1 ? recv(c->control, reply, sizeof reply - 1, 0) : 0;
    bool up = got > 0 && reply[0] == INIT_CALL_UP;
    if (up && c->direct) {
        got = recv(c->control, reply, sizeof reply - 1, 0);
        up = got <= 0;
    }
    if (up) {
        *ret_pid = c->pid;
        *ret_output = c->output;
        c->output = (struct output_pipes){-1, -1};
        return 0;
    }
    reply[got > 0 ? got : 0] = '\0';
    snprintf(why, why_size, "%s", got > 1 ? reply + 1 : "the container exited immediately");
    container_destroy(c, NULL);
    return CHILD_INVALID;
}

void container_destroy(struct container_run *c, int64_t *status)
{
    struct init_call_end end;
    if (c->dir[0] != '\0') {
        ssize_t got = c->control >= 0 ? recv(c->control, &end, sizeof end, MSG_DONTWAIT) : 0;
        if (got == (ssize_t)sizeof end && end.kind == INIT_CALL_ENDED && status != NULL)
            *status = end.signal != 0 ? -(int64_t)end.signal : end.status;
        struct start s = {.run = c, .mem = &c->mem, .id = strrchr(c->dir, '/') + 1};
        umount2(arena_printf(&c->mem, "%s/root", c->dir), MNT_DETACH);
        mounts_release(c->dir, &c->mem);
        remove_bundle(&s);
        postgres_start_finish(&c->postgres);
        remove_orphan_bundles(c);
        close_if_open(c->control);
        close_if_open(c->input);
        close_if_open(c->output.out);
        close_if_open(c->output.err);
        if (c->attached >= 0)
            attach_end(c->attached);
        close(c->image.lock_fd);
    }
    c->dir[0] = '\0';
    arena_deinit(&c->mem);
}
