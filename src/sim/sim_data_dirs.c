#include "sim/sim_data_dirs.h"

#include "lib/base/mem.h"

#include <string.h>

struct operator_dir {
    uint32_t host;
    char slot[160]; /* SERVICE/SLOT */
    bool aside;
    struct ulid data;
    uint64_t writes; /* the number of its lineage's writes that it contains */
};

struct lineage {
    struct ulid data;
    uint64_t writes;
};

struct sim_folders {
    struct operator_dir *items;
    size_t count;
    struct lineage *lineages;
    size_t lineages_n;
};

struct sim_folders *sim_data_dirs_new(void)
{
    return mem_alloc(sizeof(struct sim_folders));
}

void sim_data_dirs_free(struct sim_folders *f)
{
    mem_free(f->items);
    mem_free(f->lineages);
    mem_free(f);
}

static void name_slot(char ret[160], struct bytes service, struct bytes slot)
{
    size_t len = service.len < 80 ? service.len : 80, more = slot.len < 70 ? slot.len : 70;

    memset(ret, 0, 160);
    memcpy(ret, service.data, len);
    ret[len] = '/';
    memcpy(ret + len + 1, slot.data, more);
}

/* Returns the slot's current directory on a host, ignoring retained ones. */
static struct operator_dir *find(const struct sim_folders *f, uint32_t host, const char *slot)
{
    for (size_t i = 0; i < f->count; i++) {
        if (f->items[i].host == host && !f->items[i].aside && !strcmp(f->items[i].slot, slot))
            return &f->items[i];
    }
    return NULL;
}

static struct operator_dir *add(struct sim_folders *f, uint32_t host, const char *slot,
                                const struct ulid *data)
{
    f->items = mem_grow(f->items, f->count + 1, sizeof(*f->items));
    struct operator_dir *ret = &f->items[f->count++];

    *ret = (struct operator_dir){.host = host, .data = *data};
    memcpy(ret->slot, slot, sizeof(ret->slot));
    return ret;
}

static struct lineage *lineage_of(struct sim_folders *f, const struct ulid *data)
{
    for (size_t i = 0; i < f->lineages_n; i++) {
        if (ulid_equal(&f->lineages[i].data, data))
            return &f->lineages[i];
    }
    f->lineages = mem_grow(f->lineages, f->lineages_n + 1, sizeof(*f->lineages));
    f->lineages[f->lineages_n] = (struct lineage){.data = *data};
    return &f->lineages[f->lineages_n++];
}

const char *sim_data_dirs_start(struct sim_folders *f, uint32_t host, const struct effect_start *e,
                                struct event_started *ret)
{
    char slot[160];
    const char *wrong = NULL;

    if (!e->data_counts)
        return NULL;
    name_slot(slot, e->service, e->slot);
    struct operator_dir *is = find(f, host, slot);
    bool anew = e->anew || (ulid_equal(&e->data, &e->instance) && !e->began);

    if (is && !ulid_is_zero(&e->data) && !ulid_equal(&e->data, &is->data)) {
        if (e->state && !anew) {
            ret->why = bytes_str("its data are not here, but others");
            return "state is looked for where it is not";
        }
        is->aside = true;
        ret->aside = is->data;
        is = NULL;
    }
    if (!is) {
        if (e->state && !ulid_is_zero(&e->data) && lineage_of(f, &e->data)->writes > 0)
            wrong = "state is looked for where it is not";
        else if (e->state && anew)
            wrong = "a slot starts without the state that it had";
        is = add(f, host, slot, e->anew ? &e->data : &e->instance);
    }
    struct lineage *l = lineage_of(f, &is->data);

    if (is->writes < l->writes)
        wrong = "an older copy of data takes the place of a newer one";
    is->writes = ++l->writes;
    ret->data = is->data;
    return wrong;
}

bool sim_data_dirs_move(struct sim_folders *f, uint32_t from, uint32_t to,
                        const struct effect_move_data *e, struct ulid *ret_aside)
{
    char slot[160];

    name_slot(slot, e->service, e->slot);
    struct operator_dir *there = find(f, from, slot), *here = find(f, to, slot);

    if (!there)
        return false;
    uint64_t writes = there->writes;

    if (here && ulid_equal(&here->data, &e->data)) {
        here->writes = writes;
        return true;
    }
    if (here) {
        here->aside = true;
        *ret_aside = here->data;
    }
    add(f, to, slot, &e->data)->writes = writes;
    return true;
}

void sim_data_dirs_remove(struct sim_folders *f, uint32_t host, const struct effect_move_data *e)
{
    char slot[160];

    name_slot(slot, e->service, e->slot);
    for (size_t i = f->count; i-- > 0;) {
        if (f->items[i].host == host && ulid_equal(&f->items[i].data, &e->data) &&
            !strcmp(f->items[i].slot, slot))
            f->items[i] = f->items[--f->count];
    }
}

uint32_t sim_data_dirs_count(const struct sim_folders *f, uint32_t host)
{
    uint32_t count = 0;

    for (size_t i = 0; i < f->count; i++)
        count += f->items[i].host == host;
    return count;
}
