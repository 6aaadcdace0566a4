#include "workload/runner/probe.h"

#include "core/wire/image_reference.h"
#include "workload/runner/cdi.h"
#include "workload/runner/child.h"
#include "workload/runner/devices.h"
#include "workload/runner/fetch.h"
#include "workload/runner/network.h"
#include "workload/runner/postgres_upgrade.h"
#include "workload/runtime/confine.h"
#include "workload/runtime/host_paths.h"
#include "workload/runtime/procenv.h"
#include "workload/runtime/program_fd.h"
#include "workload/runtime/rundir.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static_assert(PROGRAM_PROBE_REFUSED > CHILD_HOST_ERROR, "it is no status of child_start()");

struct probe_run {
    const char *data;
    struct run_intent intent;
    struct fetch_options fetch;
    struct arena mem;
    char why[RUNDIR_REPORT_MAX];
};

static int report_missing(struct probe_run *p, const char *what)
{
    snprintf(p->why, sizeof p->why, "this host has no %s", what);
    return CHILD_HOST_ERROR;
}

static bool is_program(struct probe_run *p, const char *name)
{
    if (strchr(name, '/') != NULL)
        return access(name, X_OK) == 0;
    char *dirs = arena_printf(&p->mem, "%s", getenv("PATH") != NULL ? getenv("PATH") : "");
    for (const char *dir; (dir = strsep(&dirs, ":")) != NULL;)
        if (access(arena_printf(&p->mem, "%s/%s", dir, name), X_OK) == 0)
            return true;
    return false;
}

static int fetch_reference(struct probe_run *p, struct bytes reference, struct image *ret)
{
    p->fetch.reference = reference;
    p->fetch.login = p->intent.login;
    return fetch_image(ret, &p->fetch, &p->mem, p->why, sizeof p->why);
}

static int require_path(struct probe_run *p, struct bytes path)
{
    const char *text = arena_str(&p->mem, path);
    return path.len == 0 || access(text, F_OK) == 0 ? 0 : report_missing(p, text);
}

static int require_host_data(struct probe_run *p)
{
    struct buf cause = {0};
    bool ok = host_paths_check(p->data, &p->intent, &cause);
    if (!ok)
        snprintf(p->why, sizeof p->why, "the host path %s", buf_cstr(&cause));
    buf_deinit(&cause);
    return ok ? 0 : CHILD_HOST_ERROR;
}

static int probe_image(struct probe_run *p)
{
    struct image image;
    struct buf why = {0};
    struct run_secrets sealed = {.secrets = p->intent.sealed, .secrets_n = p->intent.sealed_n};
    int rc = fetch_reference(p, image_reference_of(&p->intent.container, &p->mem), &image);
    if (rc != 0)
        return rc;
    const char *slot = procenv_data_dir(&p->mem, p->data, p->intent.service, p->intent.slot);
    if (p->intent.data_dir.len == 0)
        p->intent.data_dir = bytes_str(slot != NULL ? slot : "");
    rc = postgres_upgrade_check(
        &(struct postgres_upgrade){.container = {&p->intent, &sealed, &image.config},
                                   .image = &image,
                                   .fetch = &p->fetch,
                                   .data = p->data,
                                   .mem = &p->mem,
                                   .why = &why});
    snprintf(p->why, sizeof p->why, "%s", buf_cstr(&why));
    buf_deinit(&why);
    return rc == CHILD_INVALID ? PROGRAM_PROBE_REFUSED : rc;
}

static int probe_container(struct probe_run *p)
{
    const struct container_spec *spec = &p->intent.container;
    struct container_plan plan = {0};
    struct container_user who = {0};
    int rc = geteuid() != 0          ? report_missing(p, "kithd that runs as root")
             : is_program(p, "runc") ? 0
                                     : report_missing(p, "runc");
    for (uint32_t i = 0; rc == 0 && i < spec->volumes_n; i++)
        rc = require_path(p, spec->volumes[i].host);
    for (uint32_t i = 0; rc == 0 && i < spec->mounts_n; i++)
        if (spec->mounts[i].kind == MOUNT_KIND_HOST && spec->mounts[i].must_exist)
            rc = require_path(p, spec->mounts[i].host);
    if (rc == 0)
        rc = require_host_data(p);
    if (rc == 0)
        rc = devices_find(spec, &plan.devices, &plan.devices_n, &p->mem, p->why, sizeof p->why);
    if (rc == 0)
        rc = cdi_apply(spec, &plan, &who, &p->mem, p->why, sizeof p->why);
    return rc != 0 ? rc : probe_image(p);
}

static int probe_program(struct probe_run *p)
{
    struct child_user who;
    struct image image;
    const char *program = p->intent.argv_n > 0 ? arena_str(&p->mem, p->intent.argv[0]) : "";
    struct bytes artifact = procenv_artifact_ref(&p->mem, &p->intent.artifact);
    if (child_find_intent_user(&p->intent, &who, p->why, sizeof p->why) != 0)
        return CHILD_HOST_ERROR;
    /* The location of any other program depends on the instance's environment and data. */
    if (program[0] == '/' && strstr(program, "${") == NULL && !is_program(p, program))
        return report_missing(p, program);
    fetch_confine(&p->intent);
    return artifact.len > 0 ? fetch_reference(p, artifact, &image) : 0;
}

/* Tests socket marking on an empty cgroup. */
static int probe_mark(struct probe_run *p)
{
    struct confined group = {0};
    pid_t own = getpid();
    if (!p->intent.network.mark_required)
        return 0;
    /* A unique cgroup name, since probes run concurrently. */
    memcpy(&p->intent.instance, &own, sizeof own);
    int rc = network_confine(&p->intent, &group, /* container= */ 0, p->why, sizeof p->why);
    confine_remove(&group);
    return rc;
}

static void ignore_progress(const char *text)
{
    (void)text;
}

bool probe_read_intent(struct run_intent *ret, struct arena *mem)
{
    struct stat st;
    struct wire_error err;
    if (fstat(PROGRAM_FD, &st) != 0)
        return false;
    void *encoded = arena_alloc(mem, (size_t)st.st_size + 1);
    return pread(PROGRAM_FD, encoded, (size_t)st.st_size, 0) == st.st_size &&
           run_intent_decode(ret, bytes_of(encoded, (size_t)st.st_size), mem, &err) == 0;
}

int probe_run(const char *data, const char *image_bytes)
{
    struct probe_run p = {.data = data, .why = "kith-run probe was given no instance description"};
    p.fetch = (struct fetch_options){.store = arena_printf(&p.mem, "%s/images", data),
                                     .max_bytes = strtoull(image_bytes, NULL, 10),
                                     .signals = -1,
                                     .on_progress = ignore_progress};
    int rc = probe_read_intent(&p.intent, &p.mem) ? probe_mark(&p) : CHILD_HOST_ERROR;
    if (rc == 0 && confine_check("", &p.intent.limits, p.why, sizeof p.why) != 0)
        rc = CHILD_HOST_ERROR;
    if (rc == 0)
        rc = p.intent.container.image.len > 0 ? probe_container(&p) : probe_program(&p);
    if (rc != 0)
        fprintf(stderr, "%s\n", p.why);
    arena_deinit(&p.mem);
    return rc;
}
