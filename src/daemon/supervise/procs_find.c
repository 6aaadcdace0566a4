/* What a former daemon of this host left running, or ended. */
#include "daemon/supervise/procs_internal.h"

#include "daemon/supervise/shell_adopt.h"
#include "os/clock.h"
#include "runtime/confine.h"
#include "runtime/rundir.h"

#include <dirent.h>
#include <stdlib.h>
#include <string.h>

struct finding {
    struct procs *procs;
    struct arena *mem;
    kith_time until_us;
    struct procs_found found;
    uint32_t cap;
};

static struct found_instance *add_found(struct finding *f)
{
    struct procs_found *all = &f->found;
    if (all->count == f->cap) {
        f->cap = 2 * f->cap + 16;
        struct found_instance *more = arena_array(f->mem, f->cap, sizeof *more);
        if (all->count > 0)
            memcpy(more, all->items, all->count * sizeof *more);
        all->items = more;
    }
    return &all->items[all->count++];
}

static void look_at(struct finding *f, const char *name)
{
    struct adopted a;
    struct run_exit e;
    char told[RUNDIR_PATH_MAX];
    if (!shell_adopt(&a, f->procs->data, name, f->mem, f->until_us))
        return;
    struct found_instance *i = add_found(f);
    *i = (struct found_instance){.instance = a.intent.instance, .running = a.running};
    i->started_ms = a.state.started_ms;
    i->ports = a.intent.ports;
    i->ports_n = a.intent.ports_n;
    i->exit_status = EXIT_UNKNOWN;
    i->told = rundir_path(told, a.dir, "told", NULL) && access(told, F_OK) == 0;
    if (i->running) {
        i->pid = a.state.pid;
        procs_watch(f->procs, &i->instance, a.dir, &a.runner, /* report_fd= */ -1);
    } else if (rundir_exit(a.dir, &e)) {
        i->exit_status = e.status;
        i->ran_out = e.ran_out;
        i->lapsed = e.lapsed;
    } else {
        confine_sweep("", name);
    }
}

struct procs_found procs_find(struct procs *p, struct arena *mem)
{
    struct finding f = {.procs = p, .mem = mem};
    f.until_us = clock_now_us() + PROCS_ADOPT_MS * KITH_MS;
    struct dirent **names;
    int count = scandir(p->run, &names, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        look_at(&f, names[i]->d_name);
        free(names[i]);
    }
    if (count >= 0)
        free(names);
    return f.found;
}
