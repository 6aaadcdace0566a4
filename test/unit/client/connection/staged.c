#include "staged.h"

#include "core/pki/keys.h"
#include "lib/base/mem.h"
#include "lib/os/file.h"
#include "test.h"

#include <ftw.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>

int staged_setup(void **state)
{
    struct staged *s = *state = mem_alloc(sizeof(*s));

    keys_init();
    unsetenv("KITH_TOKEN");
    stage_init(&s->stage);
    s->conn =
        (struct connection){.options = {.address = s->stage.socket, .directory = s->stage.dir},
                            .context = &s->context,
                            .mem = &s->responses};
    return 0;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st;
    (void)type;
    (void)at;
    return remove(path);
}

int staged_teardown(void **state)
{
    struct staged *s = *state;

    connection_deinit(&s->conn);
    stage_stop(&s->stage);
    nftw(s->stage.dir, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
    stage_deinit(&s->stage);
    contexts_deinit(&s->context);
    arena_deinit(&s->responses);
    arena_deinit(&s->mem);
    mem_free(s);
    return 0;
}

void staged_refuse(struct staged *s, enum wire_kind to, enum fail_code code)
{
    stage_say(&s->stage, to, WIRE_FAILED, &(struct failed){.code = code, .text = bytes_str("no")});
}

unsigned staged_count(struct staged *s, enum wire_kind kind)
{
    unsigned count = 0;

    stage_stop(&s->stage);
    for (unsigned i = 0; i < s->stage.asked_n; i++)
        count += s->stage.asked[i].kind == kind;
    return count;
}

const char *staged_write(struct staged *s, const char *name, const char *text)
{
    const char *path = arena_printf(&s->mem, "%s/%s", s->stage.dir, name);

    assert_int_equal(file_make_directory(dirname(arena_str(&s->mem, bytes_str(path))), 0700), 0);
    assert_int_equal(file_write(path, bytes_str(text), 0600), 0);
    return path;
}
