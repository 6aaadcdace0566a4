#include "core/control/placement/host_fit.h"

#include "core/control/catalog/tags.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/devices.h"
#include "core/control/placement/host_select.h"
#include "core/control/placement/slot_data.h"
#include "core/control/stacks/release_rows.h"

/* Returns UINT64_MAX if the capacity is unknown. */
static uint64_t free_amount(uint64_t capacity, uint64_t used)
{
    if (!capacity)
        return UINT64_MAX;
    return used < capacity ? capacity - used : 0;
}

static void print_cpus(struct buf *out, uint64_t millis)
{
    buf_printf(out, "%llu.%02llu CPUs", (unsigned long long)(millis / 1000),
               (unsigned long long)(millis % 1000 / 10));
}

/* Uses the largest unit, up to GiB, in which the value is at least 10. */
static void print_memory(struct buf *out, uint64_t bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB"};
    size_t i = 0;

    for (; i < 3 && bytes >= 10 * 1024; i++)
        bytes /= 1024;
    buf_printf(out, "%llu %s of memory", (unsigned long long)bytes, units[i]);
}

static void print_disk(struct buf *out, uint64_t bytes)
{
    buf_printf(out, "%llu MiB of disk", (unsigned long long)(bytes >> 20));
}

typedef void printer(struct buf *out, uint64_t amount);

static void print_shortage(struct buf *out, const struct catalog *c, printer *print, uint64_t needs,
                           uint64_t max_free, const struct ulid *host)
{
    buf_str(out, "no host has room: it needs "); /* kith-earn matches on this prefix */
    print(out, needs);
    buf_str(out, ", and the most that any host has free is ");
    print(out, max_free);
    buf_printf(out, " (" BYTES_FMT ")", BYTES_ARG(node_name(c, host)));
}

static void print_missing_devices(struct buf *out, const struct resources *needs)
{
    buf_str(out, "no host has ");
    devices_print_amount(out, needs->device, needs->devices);
    for (uint32_t k = 0; k < needs->models_n; k++)
        buf_printf(out, "%s" BYTES_FMT, k ? " or " : " of model ", BYTES_ARG(needs->models[k]));
    buf_str(out, " free: kithd --devices declares a host's devices");
}

static void print_wrong_arch(struct buf *out, const struct catalog *c,
                             const struct service_spec *spec, const struct ulid *node)
{
    const struct container_spec *container = &spec->container;

    buf_str(out, "its image is built for ");
    for (uint32_t k = 0; k < container->architectures_n; k++)
        buf_printf(out, "%s" BYTES_FMT, k ? ", " : "", BYTES_ARG(container->architectures[k]));
    buf_printf(out, ", and no host has that CPU architecture: build it for " BYTES_FMT,
               BYTES_ARG(members_get(c->members, node)->row->architecture));
}

/* The host to which a volume binds the service, if it lacks the capacity; otherwise NULL. */
static const struct ranked_host *find_full_home(const struct catalog *c, const struct service *s,
                                                const struct ranking *ranking)
{
    const struct service_spec *spec = startable_spec(c, s);
    const struct volume *v = slot_data_find_pinning_volume(c, s);
    const struct ranked_host *h = v ? ranking_find_host(ranking, &v->home) : NULL;

    return h && !h->fails_constraints && !h->conflict.other.len && !spec->resources.devices &&
                   !ranking_host_fits(h, spec) && !release_hands_data_to(c->state, spec)
               ? h
               : NULL;
}

static void print_full_home(struct buf *out, const struct catalog *c, const struct service *s,
                            const struct ranked_host *h)
{
    const struct resources *needs = &startable_spec(c, s)->resources;
    const struct {
        printer *print;
        uint64_t needs, limit, used;
    } all[] = {
        {print_cpus, needs->cpu_millis, h->allocatable.cpu_millis, h->used.cpu_millis},
        {print_memory, needs->memory_bytes, h->allocatable.memory_bytes, h->used.memory_bytes},
        {print_disk, needs->disk_bytes, h->allocatable.disk_bytes, h->used.disk_bytes}};
    size_t k = 0;

    while (k < 2 && (!all[k].limit || all[k].used + all[k].needs <= all[k].limit))
        k++;
    buf_str(out, "it needs ");
    all[k].print(out, all[k].needs);
    buf_printf(out, ", but " BYTES_FMT ", which has its volume " BYTES_FMT ", offers ",
               BYTES_ARG(node_name(c, &h->node)),
               BYTES_ARG(slot_data_find_pinning_volume(c, s)->name));
    all[k].print(out, all[k].limit);
    buf_str(out, " and has reserved ");
    all[k].print(out, all[k].used);
    buf_str(out, ": lower a request there, or use `kith volume move`");
}

static void explain_all_hosts(struct buf *out, const struct catalog *c, const struct service *s,
                              struct ranking *ranking)
{
    const struct service_spec *spec = startable_spec(c, s);
    const struct resources *needs = &spec->resources;
    const struct ranked_host *most_cpu = NULL, *most_memory = NULL, *most_disk = NULL;
    uint64_t cpu = 0, memory = 0, disk = 0;
    bool fits = false, all_lack_devices = true;
    bool one_per_host = spec_is_one_per_host(spec), all_occupied = true;
    bool all_barred = true, any_excluded = false, any_conflict = false, runs_image = false;

    for (size_t k = 0; k < ranking->count; k++) {
        const struct ranked_host *h = &ranking->hosts[k];
        uint64_t host_cpu = free_amount(h->allocatable.cpu_millis, h->used.cpu_millis);
        uint64_t host_memory = free_amount(h->allocatable.memory_bytes, h->used.memory_bytes);

        uint64_t host_disk = free_amount(h->allocatable.disk_bytes, h->used.disk_bytes);

        fits = fits || ranking_host_fits(h, spec);
        all_occupied = all_occupied && (h->service_count || !ranking_host_fits(h, spec));
        all_barred = all_barred && h->fails_constraints;
        runs_image = runs_image || tags_allow_image(members_get(c->members, &h->node), spec);
        any_conflict = any_conflict || h->conflict.other.len;
        if (h->fails_constraints ||
            h->conflict.other.len) { /* excluded, so its capacity is irrelevant */
            any_excluded = true;
            continue;
        }
        all_lack_devices = all_lack_devices && (h->lacks_devices || !h->capacity.devices);
        if (!most_cpu || host_cpu > cpu) {
            most_cpu = h;
            cpu = host_cpu;
        }
        if (!most_memory || host_memory > memory) {
            most_memory = h;
            memory = host_memory;
        }
        if (!most_disk || host_disk > disk) {
            most_disk = h;
            disk = host_disk;
        }
    }
    if (!ranking->count)
        buf_str(out, "no host is alive");
    else if (fits && one_per_host && all_occupied)
        buf_printf(out,
                   "every eligible host already has an instance, and %s: %s, or lower the count",
                   spec->distinct_hosts ? "`place: {apart: true}` allows only one per host"
                                        : "its fixed port allows only one per host",
                   any_conflict ? "fix the hosts that are ruled out" : "add a host");
    else if (fits && any_conflict && (spec->every_host || spec_is_stateful(spec)))
        buf_str(out, "a slot has no host yet, and is bound to one host");
    else if (fits)
        buf_str(out, "waits for a host to accept an instance");
    else if (all_barred && !runs_image)
        print_wrong_arch(out, c, spec, &ranking->hosts[0].node);
    else if (all_barred)
        buf_str(out, "no host has the tags that place.require names (`kithd --tag`)");
    else if (!most_cpu)
        buf_str(out, "no host is eligible");
    else if (needs->devices && all_lack_devices)
        print_missing_devices(out, needs);
    else if (needs->cpu_millis > cpu)
        print_shortage(out, c, print_cpus, needs->cpu_millis, cpu, &most_cpu->node);
    else if (needs->memory_bytes > memory)
        print_shortage(out, c, print_memory, needs->memory_bytes, memory, &most_memory->node);
    else if (needs->disk_bytes > disk)
        print_shortage(out, c, print_disk, needs->disk_bytes, disk, &most_disk->node);
    else
        buf_str(out, "no host has room: those with enough CPU have too little free memory or disk");
    if (any_excluded && !all_barred) {
        buf_str(out, most_cpu ? ". Ruled out: " : ": ");
        colocation_print_hosts(out, c, ranking);
    }
}

void host_fit_explain(struct buf *out, const struct catalog *c, const struct service *s,
                      struct ranking *ranking)
{
    ranking_select_service(ranking, c, s);
    const struct ranked_host *home = find_full_home(c, s, ranking);

    if (home)
        print_full_home(out, c, s, home);
    else
        explain_all_hosts(out, c, s, ranking);
}

bool host_fit_exists(const struct catalog *c, const struct service *s, struct ranking *ranking)
{
    size_t k = 0;

    ranking_select_service(ranking, c, s);
    if (find_full_home(c, s, ranking))
        return false;
    while (k < ranking->count && !ranking_host_fits(&ranking->hosts[k], startable_spec(c, s)))
        k++;
    return k < ranking->count;
}
