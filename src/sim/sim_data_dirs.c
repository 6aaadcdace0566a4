#include "sim/sim_data_dirs.h"

#include "lib/base/mem.h"

#include <string.h>

struct sim_dir {
    uint32_t host;
    char slot[160]; /* SERVICE/SLOT */
    bool retained;
    struct ulid lineage;
    uint64_t writes; /* the number of its lineage's writes that it contains */
};

struct lineage {
    struct ulid id;
    uint64_t writes;
};

struct sim_data_dirs {
    struct sim_dir *items;
    size_t count;
    struct lineage *lineages;
    size_t lineages_n;
};

struct sim_data_dirs *sim_data_dirs_new(void)
{
    return mem_alloc(sizeof(struct sim_data_dirs));
}

void sim_data_dirs_free(struct sim_data_dirs *dirs)
{
    mem_free(dirs->items);
    mem_free(dirs->lineages);
    mem_free(dirs);
}

static void format_slot_name(char ret[160], struct bytes service, struct bytes slot)
{
    size_t len = service.len < 80 ? service.len : 80, slot_len = slot.len < 70 ? slot.len : 70;

    memset(ret, 0, 160);
    memcpy(ret, service.data, len);
    ret[len] = '/';
    memcpy(ret + len + 1, slot.data, slot_len);
}

/* Returns the slot's current directory on a host, ignoring retained ones. */
static struct sim_dir *find_dir(const struct sim_data_dirs *dirs, uint32_t host, const char *slot)
{
    for (size_t i = 0; i < dirs->count; i++) {
        if (dirs->items[i].host == host && !dirs->items[i].retained &&
            !strcmp(dirs->items[i].slot, slot))
            return &dirs->items[i];
    }
    return NULL;
}

static struct sim_dir *add_dir(struct sim_data_dirs *dirs, uint32_t host, const char *slot,
                               const struct ulid *data)
{
    dirs->items = mem_grow(dirs->items, dirs->count + 1, sizeof(*dirs->items));
    struct sim_dir *ret = &dirs->items[dirs->count++];

    *ret = (struct sim_dir){.host = host, .lineage = *data};
    memcpy(ret->slot, slot, sizeof(ret->slot));
    return ret;
}

static struct lineage *find_or_add_lineage(struct sim_data_dirs *dirs, const struct ulid *data)
{
    for (size_t i = 0; i < dirs->lineages_n; i++) {
        if (ulid_equal(&dirs->lineages[i].id, data))
            return &dirs->lineages[i];
    }
    dirs->lineages = mem_grow(dirs->lineages, dirs->lineages_n + 1, sizeof(*dirs->lineages));
    dirs->lineages[dirs->lineages_n] = (struct lineage){.id = *data};
    return &dirs->lineages[dirs->lineages_n++];
}

/* In the effect, `lineage` is the expected lineage, `has_lineage` enables lineage tracking, `require_lineage` means
 * that the data must not be lost, and `start_empty` requests a start with empty data. */
const char *sim_data_dirs_on_start(struct sim_data_dirs *dirs, uint32_t host,
                                   const struct effect_start *e, struct event_started *ret)
{
    char slot[160];
    const char *violation = NULL;

    if (!e->has_lineage)
        return NULL;
    format_slot_name(slot, e->service, e->slot);
    struct sim_dir *dir = find_dir(dirs, host, slot);
    bool starts_empty =
        e->start_empty || (ulid_equal(&e->lineage, &e->instance) && !e->lineage_created);

    if (dir && !ulid_is_zero(&e->lineage) && !ulid_equal(&e->lineage, &dir->lineage)) {
        if (e->require_lineage && !starts_empty) {
            ret->why = bytes_str("its data are not here, but others");
            return "state is looked for where it is not";
        }
        dir->retained = true;
        ret->retained_lineage = dir->lineage;
        dir = NULL;
    }
    if (!dir) {
        if (e->require_lineage && !ulid_is_zero(&e->lineage) &&
            find_or_add_lineage(dirs, &e->lineage)->writes > 0)
            violation = "state is looked for where it is not";
        else if (e->require_lineage && starts_empty)
            violation = "a slot starts without the state that it had";
        dir = add_dir(dirs, host, slot, e->start_empty ? &e->lineage : &e->instance);
    }
    struct lineage *l = find_or_add_lineage(dirs, &dir->lineage);

    if (dir->writes < l->writes)
        violation = "an older copy of data takes the place of a newer one";
    dir->writes = ++l->writes;
    ret->lineage = dir->lineage;
    return violation;
}

bool sim_data_dirs_move(struct sim_data_dirs *dirs, uint32_t from, uint32_t to,
                        const struct effect_move_data *e, struct ulid *ret_retained)
{
    char slot[160];

    format_slot_name(slot, e->service, e->slot);
    struct sim_dir *source = find_dir(dirs, from, slot), *target = find_dir(dirs, to, slot);

    if (!source)
        return false;
    uint64_t writes = source->writes;

    if (target && ulid_equal(&target->lineage, &e->lineage)) {
        target->writes = writes;
        return true;
    }
    if (target) {
        target->retained = true;
        *ret_retained = target->lineage;
    }
    add_dir(dirs, to, slot, &e->lineage)->writes = writes;
    return true;
}

void sim_data_dirs_remove(struct sim_data_dirs *dirs, uint32_t host,
                          const struct effect_move_data *e)
{
    char slot[160];

    format_slot_name(slot, e->service, e->slot);
    for (size_t i = dirs->count; i-- > 0;) {
        if (dirs->items[i].host == host && ulid_equal(&dirs->items[i].lineage, &e->lineage) &&
            !strcmp(dirs->items[i].slot, slot))
            dirs->items[i] = dirs->items[--dirs->count];
    }
}

uint32_t sim_data_dirs_count(const struct sim_data_dirs *dirs, uint32_t host)
{
    uint32_t count = 0;

    for (size_t i = 0; i < dirs->count; i++)
        count += dirs->items[i].host == host;
    return count;
}
