#include "workload/runner/container.h"

#include "core/wire/image_reference.h"
#include "lib/base/capabilities.h"
#include "lib/os/logfmt.h"
#include "workload/runner/attach.h"
#include "workload/runner/cdi.h"
#include "workload/runner/child.h"
#include "workload/runner/devices.h"
#include "workload/runner/fetch.h"
#include "workload/runner/isolation.h"
#include "workload/runner/mounts.h"
#include "workload/runner/network.h"
#include "workload/runner/secrets.h"
#include "workload/runner/tool.h"
#include "workload/runtime/confine.h"
#include "workload/runtime/container.h"
#include "workload/runtime/init_call.h"
#include "workload/runtime/portmap.h"
#include "workload/runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <termios.h>
#include <unistd.h>

struct start { /* what the steps of a start have in common */
    struct container_run *box;
    const struct run_intent *intent;
    struct arena *mem;
    char *data, *id;
    char *writable; /* the directory of its writable layer, relative to the container's */
    struct fetch_order order;
    struct container_network network;
    int listener, input, output; /* for the container */
    int errors;                  /* -1: they go to `output` */
    char *why;
    size_t why_size;
};

static int fail(const struct start *s, int rc, const char *what)
{
    snprintf(s->why, s->why_size, "%s: %s", what, strerror(errno));
    return rc;
}

/* What a kith-run that was killed has left: its processes ended with it. */
static void clean(const struct start *s)
{
    char *runc = arena_printf(s->mem, "%s/runc", s->box->dir);
    char *argv[] = {"runc", "--root", runc, "delete", "--force", s->id, NULL};
    if (access(s->box->dir, F_OK) != 0)
        return;
    if (access(arena_printf(s->mem, "%s/%s", runc, s->id), F_OK) == 0)
        tool_wait(argv, NULL, 0);
    tool_remove(s->box->dir);
}

/* Those whose kith-run was killed, and that did not start here again: nobody has the lock of their run directories. */
static void clean_others(struct container_run *b)
{
    char *boxes = arena_printf(&b->mem, "%.*s", (int)(strrchr(b->dir, '/') - b->dir), b->dir);
    DIR *d = opendir(boxes);
    for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;) {
        char *run = arena_printf(&b->mem, "%s/../run/%s", boxes, e->d_name);
        struct container_run other = {.control = -1};
        if (e->d_name[0] == '.' || strcmp(e->d_name, strrchr(b->dir, '/') + 1) == 0)
            continue;
        int lock = rundir_lock(run);
        if (lock < 0 && errno != ENOENT)
            continue; /* it runs */
        snprintf(other.dir, sizeof other.dir, "%s/%s", boxes, e->d_name);
        clean(&(struct start){.box = &other, .mem = &b->mem, .id = e->d_name});
        if (lock >= 0)
            close(lock);
    }
    if (d != NULL)
        closedir(d);
}

/* ---- its folder ---- */

/* The layer that an earlier run left is reused if the version and the image are the same. */
static int open_kept_layer(struct start *s)
{
    char *dir = arena_printf(s->mem, "%s/" CONTAINER_WRITABLE "/%s", s->data, s->id);
    struct bytes version = bytes_str(arena_printf(
        s->mem, "%s %s\n", ulid_text(&s->intent->version).s, strrchr(s->box->image.dir, '/') + 1));
    s->writable = arena_printf(s->mem, "../../" CONTAINER_WRITABLE "/%s", s->id);
    if (bytes_equal(rundir_read(dir, "version", s->mem), version))
        return 0;
    tool_remove(dir);
    if (!rundir_make(arena_printf(s->mem, "%s/" CONTAINER_WRITABLE, s->data), 0700) ||
        mkdir(dir, 0700) != 0 || rundir_write(dir, "version", version, /* sync= */ false) != 0)
        return fail(s, CHILD_HOST, dir);
    return 0;
}

static char *writable_path(const struct start *s, const char *name)
{
    return arena_printf(s->mem, "%s/%s/%s", s->box->dir, s->writable, name);
}

static char *top_layer(const struct start *s)
{
    const struct image *image = &s->box->image;
    if (image->layers_n == 0)
        return arena_printf(s->mem, "%s/root", image->dir);
    return arena_printf(s->mem, "%s/" IMAGES_LINKS "/%" PRIu32, image->dir, image->layers_n - 1);
}

static int make_folder(struct start *s)
{
    struct stat root;
    clean(s);
    if (!rundir_make(arena_printf(s->mem, "%s/boxes", s->data), 0700) ||
        mkdir(s->box->dir, 0700) != 0 ||
        mkdir(arena_printf(s->mem, "%s/root", s->box->dir), 0755) != 0 ||
        mkdir(arena_printf(s->mem, "%s/" CONTAINER_ETC, s->box->dir), 0700) != 0 ||
        mkdir(arena_printf(s->mem, "%s/runc", s->box->dir), 0755) != 0)
        return fail(s, CHILD_HOST, s->box->dir);
    s->writable = ".";
    int rc = ulid_is_zero(&s->intent->version) ? 0 : open_kept_layer(s);
    if (rc != 0)
        return rc;
    char *upper = writable_path(s, "upper");
    char *work = writable_path(s, "work");
    if (!rundir_make(work, 0755))
        return fail(s, CHILD_HOST, work);
    if (access(upper, F_OK) == 0)
        return 0;
    /* The container's / has the owner and mode of the upper one. */
    if (mkdir(upper, 0755) != 0 || stat(top_layer(s), &root) != 0 ||
        chmod(upper, root.st_mode & 07777) != 0 || chown(upper, root.st_uid, root.st_gid) != 0)
        return fail(s, CHILD_HOST, upper);
    return 0;
}

/* In a mount namespace of this process's own, so that nobody has to take it away. By relative paths: others could have
 * signs that mean something in the options. */
static int mount_root(const struct start *s)
{
    uint32_t layers_n = s->box->image.layers_n;
    const char *image = arena_printf(s->mem, "../../images%s", strrchr(s->box->image.dir, '/'));
    const char *lower =
        layers_n > 0 ? images_lower_dirs(layers_n, s->mem) : arena_printf(s->mem, "%s/root", image);
    char *options = arena_printf(s->mem, "lowerdir=%s,upperdir=%s/upper,workdir=%s/work", lower,
                                 s->writable, s->writable);
    if (layers_n > 0 && symlink(arena_printf(s->mem, "%s/" IMAGES_LINKS, image),
                                arena_printf(s->mem, "%s/" IMAGES_LINKS, s->box->dir)) != 0)
        return fail(s, CHILD_HOST, s->box->dir);
    int rc = 0, before = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (!isolation_unshare() || chdir(s->box->dir) != 0 ||
        mount("kith", "root", "overlay", 0, options) != 0)
        rc = fail(s, CHILD_HOST, "cannot mount the container's files");
    if (before < 0 || fchdir(before) != 0)
        rc = rc != 0 ? rc : fail(s, CHILD_HOST, "cannot return to the working directory");
    close(before);
    return rc;
}

static bool is_spared(void)
{
    char text[16] = "";
    int fd = open("/proc/self/oom_score_adj", O_RDONLY | O_CLOEXEC);
    ssize_t got = fd >= 0 ? read(fd, text, sizeof text - 1) : 0;
    if (fd >= 0)
        close(fd);
    return got > 0 && text[0] == '-';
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
    struct bytes user = s->intent->user.len > 0 ? s->intent->user : s->box->image.config.user;
    struct buf why = {0};
    int rc = container_find_user(ret, root, arena_str(s->mem, user), &why);
    for (uint32_t i = 0; rc == 0 && i < spec->groups_n; i++)
        rc = container_add_group(ret, root, arena_str(s->mem, spec->groups[i]), &why);
    if (rc != 0)
        snprintf(s->why, s->why_size, "%s", buf_cstr(&why));
    buf_deinit(&why);
    return rc != 0 ? CHILD_WRONG : 0;
}

/* Makes everything on this host that the configuration refers to. */
static int prepare(const struct start *s, struct container_plan *plan)
{
    const struct container_spec *spec = &s->intent->container;
    const struct container_user *who = plan->user;
    struct mounts_order mounts = {.intent = s->intent,
                                  .secrets = s->box->secrets,
                                  .user = who,
                                  .data = s->data,
                                  .box = s->box->dir,
                                  .root = plan->root,
                                  .content = writable_path(s, "content"),
                                  .mem = s->mem,
                                  .why = s->why,
                                  .why_size = s->why_size};
    int rc = files_begin_in_container(s->box->files, plan->root, who->uid, who->gid, s->why,
                                      s->why_size);
    if (rc == 0)
        rc = mounts_prepare(&mounts, &plan->mounts, &plan->mounts_n);
    if (rc == 0)
        rc = devices_find(spec, &plan->devices, &plan->devices_n, s->mem, s->why, s->why_size);
    if (rc == 0)
        rc = secrets_put_files(s->box->secrets, who->uid, who->gid, s->why, s->why_size);
    if (rc == 0 && !spec->privileged && !spec->unconfined)
        rc = fetch_seccomp(&plan->seccomp, &s->order,
                           container_capabilities(spec, plan->netns != NULL), s->mem, s->why,
                           s->why_size);
    return rc;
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
        .image = &s->box->image.config,
        .user = &who,
        .root = arena_printf(s->mem, "%s/root", s->box->dir),
        .init = fetch_beside(s->mem, "kith-init"),
        .cgroup = cgroup,
        .netns = s->network.netns,
        .resolv_conf = s->network.resolv_conf,
        .owns_resolv_conf = s->network.owns_resolv_conf,
        .secrets = runsecrets_have_files(s->box->secrets)
                       ? runsecrets_directory(&s->intent->instance, s->mem)
                       : NULL,
        .grantable = grantable_capabilities(),
        .open_files_most = files.rlim_max,
        .spared = is_spared(),
    };
    if (container_argv(s->intent, plan.image, &argv, s->mem) == 0) {
        snprintf(s->why, s->why_size, "the image has no command: set run.exec");
        return CHILD_WRONG;
    }
    int rc = find_user(s, plan.root, &who);
    if (rc == 0)
        rc = prepare(s, &plan);
    if (rc == 0)
        rc = cdi_apply(&s->intent->container, &plan, &who, s->mem, s->why, s->why_size);
    if (rc != 0)
        return rc;
    if (confine_place(cgroup, "", s->id) != 0)
        return fail(s, CHILD_HOST, "this host has no cgroups for the container");
    container_config(&text, &plan);
    rc = rundir_write(s->box->dir, "config.json", buf_bytes(&text), /* sync= */ false);
    buf_deinit(&text);
    return rc != 0 ? fail(s, CHILD_HOST, "cannot write its configuration") : 0;
}

/* ---- its standard streams ---- */

static int open_terminal(struct start *s)
{
    struct termios mode;
    int terminal = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK);
    s->box->output.out = terminal;
    if (terminal < 0 || unlockpt(terminal) != 0)
        return 1;
    s->output = ioctl(terminal, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (s->output < 0 || tcgetattr(s->output, &mode) != 0)
        return 1;
    mode.c_oflag &= ~(tcflag_t)ONLCR; /* the log has plain line ends */
    s->input = fcntl(s->output, F_DUPFD_CLOEXEC, 0);
    return s->input < 0 || tcsetattr(s->output, TCSANOW, &mode) != 0;
}

static int open_pipes(struct start *s)
{
    int input[2];
    if (!child_open_pipes(&s->box->output, &s->output, &s->errors))
        return 1;
    if (!s->intent->container.stdin_open) {
        s->input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    } else if (pipe2(input, O_CLOEXEC) == 0) {
        s->input = input[0];
        s->box->input = input[1];
    }
    return s->input < 0;
}

static int open_streams(struct start *s)
{
    if ((s->intent->container.tty ? open_terminal(s) : open_pipes(s)) != 0)
        return fail(s, CHILD_HOST, "cannot open its standard streams");
    return 0;
}

static int attach_streams(struct start *s)
{
    int fds[3];
    s->box->attached = attach_await(s->box->dir, &s->order, fds, s->why, s->why_size);
    if (s->box->attached < 0)
        return CHILD_WRONG;
    s->input = fds[0];
    s->output = fds[1];
    s->errors = fds[2];
    return 0;
}

static void close_open(int fd)
{
    if (fd >= 0)
        close(fd);
}

/* ---- kith-init ---- */

/* A socket in the container's folder, by a path that is short enough. The first connection is this process's. */
static int listen_for(struct start *s)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int dir = open(s->box->dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    s->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    s->box->control = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/control", dir);
    int rc = bind(s->listener, (struct sockaddr *)&at, sizeof at) != 0 ||
             listen(s->listener, 64) != 0 ||
             connect(s->box->control, (struct sockaddr *)&at, sizeof at) != 0;
    if (rc != 0)
        fail(s, CHILD_HOST, "cannot create its socket");
    close(dir);
    return rc != 0 ? CHILD_HOST : 0;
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
        if (strstr(message, arena_printf(s->mem, "\"" BYTES_FMT "\"", BYTES_ARG(m->at))))
            what = arena_printf(s->mem, "the " BYTES_FMT " volume at " BYTES_FMT,
                                BYTES_ARG(m->type), BYTES_ARG(m->at));
        else if (!what && strstr(message, arena_str(s->mem, m->host)))
            what = "a volume";
    }
    return what ? arena_printf(s->mem, "cannot mount %s%s", what, reason ? reason : "") : message;
}

/* The last line that runc wrote about what went wrong. */
static int say_runc(const struct start *s)
{
    struct bytes log = rundir_read(s->box->dir, "log", s->mem);
    char *text = arena_str(s->mem, log), *line = text;
    for (char *at = text; (at = strchr(at, '\n')) != NULL && at[1] != '\0'; at++)
        line = at + 1;
    line[strcspn(line, "\n")] = '\0';
    snprintf(s->why, s->why_size, "runc: %s",
             line[0] != '\0' ? redact_mount_error(s, logfmt_message(line))
                             : "exited without a message");
    return CHILD_HOST;
}

static int run_runc(const struct start *s, pid_t *ret_pid)
{
    const char *dir = s->box->dir;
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
    int status = tool_wait(
        argv, (int[]){s->input, s->output, s->errors >= 0 ? s->errors : s->output, s->listener}, 4);
    if (status == TOOL_ABSENT) {
        snprintf(s->why, s->why_size, "this host cannot run containers: it has no runc");
        return CHILD_HOST;
    }
    *ret_pid = atoi(arena_str(s->mem, rundir_read(dir, "pid", s->mem)));
    return status == 0 && *ret_pid > 0 ? 0 : say_runc(s);
}

/* ---- start and end ---- */

static int make(struct start *s)
{
    const struct container_spec *spec = &s->intent->container;
    int rc = spec->attached ? 0 : open_streams(s);
    if (rc == 0)
        rc = make_folder(s);
    if (rc == 0)
        rc =
            network_open(&s->network, s->intent, s->data, s->box->dir, s->mem, s->why, s->why_size);
    if (rc == 0)
        rc = mount_root(s);
    if (rc == 0)
        rc = write_config(s);
    if (rc == 0)
        rc = listen_for(s);
    if (rc == 0 && spec->attached)
        rc = attach_streams(s);
    if (rc == 0)
        rc = run_runc(s, &s->box->pid);
    network_close(&s->network);
    if (rc == 0)
        rc = secrets_send_to_container(s->box->secrets, s->box->control, s->why, s->why_size);
    if (rc == 0 && s->intent->network.mode == NETWORK_MODE_HOST &&
        container_capabilities(spec, /* own_network= */ false) & CAPABILITY_NET_BIND_SERVICE)
        portmap_allow_low_ports(s->box->pid);
    if (rc == 0)
        rc = network_confine(s->intent, /* process= */ NULL, s->box->pid, s->why, s->why_size);
    if (rc == 0 && spec->listens_n > 0 &&
        portmap_attach(s->box->pid, spec->listens, spec->listens_n, s->why, s->why_size) != 0)
        rc = CHILD_HOST;
    return rc;
}

int container_create(struct container_run *b, const char *dir, const struct run_intent *intent,
                     int signals, fetch_tell *tell, char *why, size_t why_size)
{
    struct start s = {.box = b,
                      .intent = intent,
                      .mem = &b->mem,
                      .data = arena_printf(&b->mem, "%s", dir),
                      .listener = -1,
                      .input = -1,
                      .output = -1,
                      .errors = -1,
                      .why = why,
                      .why_size = why_size};
    umask(022);
    if (geteuid() != 0) {
        snprintf(why, why_size, "this host cannot run containers: kithd does not run as root");
        return CHILD_HOST;
    }
    /* DATA/run/INSTANCE */
    char *name = strrchr(s.data, '/');
    *name = '\0';
    s.id = name + 1;
    *strrchr(s.data, '/') = '\0';
    b->control = b->input = b->output.out = b->output.err = b->attached = -1;
    b->direct = container_is_direct(&intent->container);
    s.order = (struct fetch_order){.store = arena_printf(&b->mem, "%s/images", s.data),
                                   .reference = image_reference_of(&intent->container, &b->mem),
                                   .login = runsecrets_value(b->secrets, intent->container.login),
                                   .most_bytes = intent->image_bytes,
                                   .signals = signals,
                                   .tell = tell};
    int rc = fetch_image(&b->image, &s.order, &b->mem, why, why_size);
    if (rc != 0)
        return rc;
    snprintf(b->dir, sizeof b->dir, "%s/boxes/%s", s.data, s.id);
    rc = make(&s);
    close_open(s.input);
    close_open(s.output);
    close_open(s.errors);
    close_open(s.listener);
    if (rc != 0 && b->attached >= 0)
        rc = CHILD_WRONG; /* its input cannot be sent to another host again */
    if (rc != 0)
        container_end(b, NULL);
    return rc;
}

/* Should the program not be there, kith-init has ended, too. */
int container_start(struct container_run *b, pid_t *ret_pid, struct output_pipes *ret_output,
                    char *why, size_t why_size)
{
    char answer[512];
    ssize_t got = send(b->control, (char[]){INIT_CALL_GO}, 1, MSG_NOSIGNAL);
    got = got == 1 ? recv(b->control, answer, sizeof answer - 1, 0) : 0;
    bool up = got > 0 && answer[0] == INIT_CALL_UP;
    if (up && b->direct) {
        got = recv(b->control, answer, sizeof answer - 1, 0);
        up = got <= 0;
    }
    if (up) {
        *ret_pid = b->pid;
        *ret_output = b->output;
        b->output = (struct output_pipes){-1, -1};
        return 0;
    }
    answer[got > 0 ? got : 0] = '\0';
    snprintf(why, why_size, "%s", got > 1 ? answer + 1 : "the container exited immediately");
    container_end(b, NULL);
    return CHILD_WRONG;
}

void container_end(struct container_run *b, int64_t *status)
{
    struct init_call_end end;
    if (b->dir[0] != '\0') {
        ssize_t got = b->control >= 0 ? recv(b->control, &end, sizeof end, MSG_DONTWAIT) : 0;
        if (got == (ssize_t)sizeof end && end.kind == INIT_CALL_ENDED && status != NULL)
            *status = end.signal != 0 ? -(int64_t)end.signal : end.status;
        struct start s = {.box = b, .mem = &b->mem, .id = strrchr(b->dir, '/') + 1};
        umount2(arena_printf(&b->mem, "%s/root", b->dir), MNT_DETACH);
        mounts_release(b->dir, &b->mem);
        clean(&s);
        clean_others(b);
        close_open(b->control);
        close_open(b->input);
        close_open(b->output.out);
        close_open(b->output.err);
        if (b->attached >= 0)
            attach_end(b->attached);
        close(b->image.lock_fd);
    }
    b->dir[0] = '\0';
    arena_deinit(&b->mem);
}
