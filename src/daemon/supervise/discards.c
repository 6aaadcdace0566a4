#include "daemon/supervise/discards.h"

#include "lib/base/arena.h"
#include "lib/os/log.h"
#include "workload/runtime/container.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#define TRASH CONTAINER_WRITABLE "/trash"

static void empty_trash(struct discards *d);

static void on_removed(void *arg, int status, const char *why)
{
    struct discards *d = arg;

    if (status != 0)
        log_line(LOG_WARN_, "cannot empty %s/" TRASH ": %s", d->data_dir, why);
    if (d->pending)
        empty_trash(d);
}

static void empty_trash(struct discards *d)
{
    struct arena mem = {0};
    struct buf why = {0};
    struct program_plan plan = {.argv = {"find", arena_printf(&mem, "%s/" TRASH, d->data_dir),
                                         "-xdev", "-mindepth", "1", "-delete", NULL},
                                .on_exit = on_removed,
                                .arg = d};

    d->pending = false;
    if (program_start(&d->remover, d->set, &plan, &why) != 0)
        on_removed(d, 1, buf_cstr(&why));
    buf_deinit(&why);
    arena_deinit(&mem);
}

void discards_add(struct discards *d, struct pollset *set, const char *data,
                  const struct ulid *instance)
{
    struct arena mem = {0};
    struct ulid_text id = ulid_text(instance);

    d->set = set;
    d->data_dir = data;
    const char *trash = arena_printf(&mem, "%s/" TRASH, data);
    /* On a full disk, the layer itself becomes the trash directory. */
    bool has_trash = mkdir(trash, 0700) == 0 || errno == EEXIST;

    if (rename(arena_printf(&mem, "%s/" CONTAINER_WRITABLE "/%s", data, id.s),
               has_trash ? arena_printf(&mem, "%s/%s", trash, id.s) : trash) == 0)
        d->pending = true;
    if (d->pending && !d->remover.running)
        empty_trash(d);
    arena_deinit(&mem);
}

void discards_deinit(struct discards *d)
{
    program_stop(&d->remover);
}
