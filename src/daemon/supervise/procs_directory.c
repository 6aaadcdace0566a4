/* What instances find in their directories, and how much they write there. */
#include "daemon/supervise/procs_internal.h"
#include "os/log.h"
#include "runtime/container.h"
#include "runtime/rundir.h"
#include "runtime/storage_layout.h"

#include <errno.h>
#include <signal.h>
#include <string.h>

void procs_renew_files(struct procs *p, const struct effect_files *e)
{
    struct instance *i = procs_instance(p, &e->instance);
    struct arena mem = {0};
    struct run_intent intent;
    bool changed = false;
    const char *why = NULL;
    if (i != NULL && rundir_intent(i->dir, &intent, &mem)) {
        struct procenv_directories directories = procenv_directories(&mem, p->data, &intent);
        why = runfiles_put(i->dir, e->files, e->files_n, &directories, &changed, &mem);
    }
    if (why != NULL)
        log_line(LOG_WARN_, "instance %s keeps its previous files: %s", ulid_text(&e->instance).s,
                 why);
    else if (changed)
        process_signal(&i->runner, SIGRTMIN, RUNFILES_NEWS);
    arena_deinit(&mem);
}

bool procs_put_source(const char *dir, const struct run_source *source)
{
    struct arena mem = {0};
    struct buf out = {0};
    run_source_encode(&out, source);
    bool changed =
        source->service.len > 0 && !bytes_equal(rundir_read(dir, "source", &mem), buf_bytes(&out));
    if (changed && rundir_write(dir, "source", buf_bytes(&out), /* sync= */ false) != 0)
        log_line(LOG_WARN_, "cannot write %s/source: %s", dir, strerror(errno));
    buf_deinit(&out);
    arena_deinit(&mem);
    return changed;
}

void procs_renew_source(struct procs *p, const struct effect_log_source *e)
{
    struct instance *i = procs_instance(p, &e->instance);
    struct arena mem = {0};
    struct run_intent intent;
    if (i != NULL && procs_put_source(i->dir, &e->source) && rundir_intent(i->dir, &intent, &mem) &&
        intent.log_files == 0)
        process_signal(&i->runner, SIGRTMIN, RUNFILES_NEWS);
    arena_deinit(&mem);
}

void procs_measure(struct procs *p, const struct effect_size *e)
{
    const struct ulid *id = &e->id;
    /* The id of a data directory may be that of the first instance that had it. */
    struct instance *i = e->directory.len ? NULL : procs_instance(p, id);
    struct arena mem = {0};
    struct run_intent intent;
    if (p->sizes == NULL)
        p->sizes = sizes_new(&p->set, p->pipe, p->kith_run);
    if (i != NULL && rundir_intent(i->dir, &intent, &mem)) {
        const char *box = arena_printf(&mem, "%s/%s/%s/upper", p->data,
                                       ulid_is_zero(&intent.version) ? "boxes" : CONTAINER_WRITABLE,
                                       ulid_text(id).s);
        const char *directory = pool_layout_follow(arena_str(&mem, intent.data_dir), &mem);

        sizes_ask(p->sizes, id, (const char *[]){directory, box, NULL});
    } else {
        const char *volume = storage_volume_path(&mem, p->data, id, e->directory);
        if (volume && access(volume, F_OK) == 0)
            sizes_ask(p->sizes, id, (const char *[]){pool_layout_follow(volume, &mem), NULL});
    }
    arena_deinit(&mem);
}
