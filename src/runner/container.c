#include "runner/container.h"

#include "os/logfmt.h"
#include "runner/child.h"
#include "runner/fetch.h"
#include "runner/secrets.h"
#include "runner/volume.h"
#include "runtime/boxcall.h"
#include "runtime/confine.h"
#include "runtime/container.h"
#include "runtime/portmap.h"
#include "runtime/rundir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define NO_PROGRAM 127

struct start { /* what the steps of a start have in common */
    struct box *box;
    const struct run_intent *intent;
    struct arena *mem;
    char *data, *store, *id;
    int listener, output; /* for the container */
    char *why;
    size_t why_size;
};

static int fail(const struct start *s, int rc, const char *what)
{
    snprintf(s->why, s->why_size, "%s: %s", what, strerror(errno));
    return rc;
}

/* ---- programs of this host ---- */

/* With fds[i] as descriptor i. Its exit status; NO_PROGRAM: there is none. */
static int run_tool(char *const argv[], const int *fds, int fds_n)
{
    int status = -1;
    pid_t parent = getpid(), pid = fork();
    if (pid == 0) {
        sigset_t none;
        sigemptyset(&none);
        sigprocmask(SIG_SETMASK, &none, NULL);
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        for (int i = 0; i < fds_n; i++)
            dup2(fds[i], i);
        if (getppid() == parent)
            execvp(argv[0], argv);
        _exit(NO_PROGRAM);
    }
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

static void remove_all(const char *path)
{
    char *argv[] = {"rm", "-rf", "--one-file-system", "--", (char *)path, NULL};
    run_tool(argv, NULL, 0);
}

/* What a kith-run that was killed has left: its processes ended with it. */
static void clean(const struct start *s)
{
    char *runc = arena_printf(s->mem, "%s/runc", s->box->dir);
    char *argv[] = {"runc", "--root", runc, "delete", "--force", s->id, NULL};
    if (access(s->box->dir, F_OK) != 0)
        return;
    if (access(arena_printf(s->mem, "%s/%s", runc, s->id), F_OK) == 0)
        run_tool(argv, NULL, 0);
    remove_all(s->box->dir);
}

/* Those whose kith-run was killed, and that did not start here again: nobody has the lock of their run directories. */
static void clean_others(struct box *b)
{
    char *boxes = arena_printf(&b->mem, "%.*s", (int)(strrchr(b->dir, '/') - b->dir), b->dir);
    DIR *d = opendir(boxes);
    for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;) {
        char *run = arena_printf(&b->mem, "%s/../run/%s", boxes, e->d_name);
        struct box other = {.control = -1};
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

static int make_folder(const struct start *s)
{
    static const char *const names[] = {"upper", "work", "root", "runc"};
    struct stat root;
    clean(s);
    mkdir(arena_printf(s->mem, "%s/boxes", s->data), 0711);
    if (mkdir(s->box->dir, 0711) != 0)
        return fail(s, CHILD_HOST, s->box->dir);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (mkdir(arena_printf(s->mem, "%s/%s", s->box->dir, names[i]), 0755) != 0)
            return fail(s, CHILD_HOST, s->box->dir);
    /* The container's / has the owner and mode of the upper one. */
    char *upper = arena_printf(s->mem, "%s/upper", s->box->dir);
    if (stat(arena_printf(s->mem, "%s/root", s->box->image.dir), &root) != 0 ||
        chmod(upper, root.st_mode & 07777) != 0 || chown(upper, root.st_uid, root.st_gid) != 0)
        return fail(s, CHILD_HOST, upper);
    return 0;
}

/* In a mount namespace of this process's own, so that nobody has to take it away. By relative paths: others could have
 * signs that mean something in the options. */
static int mount_root(const struct start *s)
{
    const char *digest = strrchr(s->box->image.dir, '/') + 1;
    char *options =
        arena_printf(s->mem, "lowerdir=../../images/%s/root,upperdir=upper,workdir=work", digest);
    int rc = 0, before = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (unshare(CLONE_NEWNS) != 0 || mount("none", "/", NULL, MS_REC | MS_SLAVE, NULL) != 0 ||
        chdir(s->box->dir) != 0 || mount("kith", "root", "overlay", 0, options) != 0)
        rc = fail(s, CHILD_HOST, "cannot mount the container's files");
    if (before < 0 || fchdir(before) != 0)
        rc = rc != 0 ? rc : fail(s, CHILD_HOST, "cannot go back");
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

static int write_config(const struct start *s)
{
    const struct image_config *image = &s->box->image.config;
    struct bytes user = s->intent->user.len > 0 ? s->intent->user : image->user;
    struct container_user who;
    struct rlimit files = {0};
    struct buf text = {0}, why = {0};
    const struct bytes *argv;
    const char *const *volumes;
    char cgroup[PATH_MAX];
    if (container_argv(s->intent, image, &argv, s->mem) == 0) {
        snprintf(s->why, s->why_size, "the image names no program: write run.exec");
        return CHILD_WRONG;
    }
    char *root = arena_printf(s->mem, "%s/root", s->box->dir);
    if (container_find_user(&who, root, arena_str(s->mem, user), &why) != 0) {
        snprintf(s->why, s->why_size, "%s", buf_cstr(&why));
        buf_deinit(&why);
        return CHILD_WRONG;
    }
    int rc = files_begin_boxed(s->box->files, root, who.uid, who.gid, s->why, s->why_size);
    if (rc == 0)
        rc = volume_folders(&volumes, s->intent, root, &who, s->mem, s->why, s->why_size);
    if (rc == 0)
        rc = secrets_put_files(s->box->secrets, who.uid, who.gid, s->why, s->why_size);
    if (rc != 0)
        return rc;
    if (confine_place(cgroup, "", s->id) != 0)
        return fail(s, CHILD_HOST, "this host has no control groups for it");
    getrlimit(RLIMIT_NOFILE, &files);
    container_config(&text, &(struct container_plan){
                                .intent = s->intent,
                                .image = image,
                                .user = &who,
                                .root = root,
                                .init = fetch_beside(s->mem, "kith-init"),
                                .cgroup = cgroup,
                                .volumes = volumes,
                                .secrets = runsecrets_have_files(s->box->secrets)
                                               ? runsecrets_folder(&s->intent->instance, s->mem)
                                               : NULL,
                                .seccomp = rundir_read(s->store, IMAGES_SECCOMP, s->mem),
                                .open_files_most = files.rlim_max,
                                .spared = is_spared(),
                            });
    rc = rundir_write(s->box->dir, "config.json", buf_bytes(&text), /* sync= */ false);
    buf_deinit(&text);
    return rc != 0 ? fail(s, CHILD_HOST, "cannot write its configuration") : 0;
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
        fail(s, CHILD_HOST, "cannot make its socket");
    close(dir);
    return rc != 0 ? CHILD_HOST : 0;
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
             line[0] != '\0' ? logfmt_message(line) : "ended without a word");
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
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    int status = run_tool(argv, (int[]){null, s->output, s->output, s->listener}, 4);
    close(null);
    if (status == NO_PROGRAM) {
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
    int rc = make_folder(s);
    if (rc == 0)
        rc = mount_root(s);
    if (rc == 0)
        rc = write_config(s);
    if (rc == 0)
        rc = listen_for(s);
    if (rc == 0)
        rc = run_runc(s, &s->box->pid);
    if (rc == 0)
        rc = secrets_tell_box(s->box->secrets, s->box->control, s->why, s->why_size);
    if (rc == 0 && spec->listens_n > 0 &&
        portmap_attach(s->box->pid, spec->listens, spec->listens_n, s->why, s->why_size) != 0)
        rc = CHILD_HOST;
    return rc;
}

int box_make(struct box *b, const char *dir, const struct run_intent *intent, int signals,
             fetch_tell *tell, char *why, size_t why_size)
{
    int output[2], rc;
    struct start s = {.box = b,
                      .intent = intent,
                      .mem = &b->mem,
                      .data = arena_printf(&b->mem, "%s", dir),
                      .listener = -1,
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
    s.store = arena_printf(&b->mem, "%s/images", s.data);
    b->control = b->output = -1;
    struct fetch_order order = {.store = s.store,
                                .reference = intent->container.image,
                                .most_bytes = intent->image_bytes,
                                .signals = signals,
                                .tell = tell};
    rc = fetch_image(&b->image, &order, &b->mem, why, why_size);
    if (rc != 0)
        return rc;
    snprintf(b->dir, sizeof b->dir, "%s/boxes/%s", s.data, s.id);
    if (pipe2(output, O_CLOEXEC) < 0)
        return fail(&s, CHILD_HOST, "no pipe");
    fcntl(output[0], F_SETFL, O_NONBLOCK);
    s.output = output[1];
    b->output = output[0];
    rc = make(&s);
    close(output[1]);
    if (s.listener >= 0)
        close(s.listener);
    if (rc != 0)
        box_end(b, NULL);
    return rc;
}

/* Should the program not be there, kith-init has ended, too. */
int box_start(struct box *b, pid_t *ret_pid, int *ret_output, char *why, size_t why_size)
{
    char answer[512];
    ssize_t got = send(b->control, (char[]){BOXCALL_GO}, 1, MSG_NOSIGNAL);
    got = got == 1 ? recv(b->control, answer, sizeof answer - 1, 0) : 0;
    if (got > 0 && answer[0] == BOXCALL_UP) {
        *ret_pid = b->pid;
        *ret_output = b->output;
        b->output = -1;
        return 0;
    }
    answer[got > 0 ? got : 0] = '\0';
    snprintf(why, why_size, "%s", got > 1 ? answer + 1 : "the container ended at once");
    box_end(b, NULL);
    return CHILD_WRONG;
}

void box_end(struct box *b, int64_t *status)
{
    struct boxcall_end end;
    if (b->dir[0] != '\0') {
        ssize_t got = b->control >= 0 ? recv(b->control, &end, sizeof end, MSG_DONTWAIT) : 0;
        if (got == (ssize_t)sizeof end && end.kind == BOXCALL_ENDED && status != NULL)
            *status = end.signal != 0 ? -(int64_t)end.signal : end.status;
        struct start s = {.box = b, .mem = &b->mem, .id = strrchr(b->dir, '/') + 1};
        umount2(arena_printf(&b->mem, "%s/root", b->dir), MNT_DETACH);
        clean(&s);
        clean_others(b);
        close(b->control);
        if (b->output >= 0)
            close(b->output);
        close(b->image.lock_fd);
    }
    b->dir[0] = '\0';
    arena_deinit(&b->mem);
}
