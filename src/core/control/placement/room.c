#include "core/control/placement/room.h"

#include "core/control/catalog/tags.h"
#include "core/control/placement/choice.h"
#include "core/control/placement/colocation.h"
#include "core/control/placement/devices.h"
#include "core/control/placement/hold.h"

/* Returns UINT64_MAX if the capacity is unknown. */
static uint64_t left(uint64_t capacity, uint64_t used)
{
    if (!capacity)
        return UINT64_MAX;
    return used < capacity ? capacity - used : 0;
}

static void print_processors(struct buf *out, uint64_t millis)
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

static void too_much(struct buf *out, const struct catalog *c, printer *print, uint64_t needs,
                     uint64_t most, const struct ulid *host)
{
    buf_str(out, "no host has room: it needs "); /* kith-earn matches on this prefix */
    print(out, needs);
    buf_str(out, ", and the most that any host has free is ");
    print(out, most);
    buf_printf(out, " (" BYTES_FMT ")", BYTES_ARG(node_name(c, host)));
}

static void devices_missing(struct buf *out, const struct resources *needs)
{
    buf_str(out, "no host has ");
    devices_print_amount(out, needs->device, needs->devices);
    for (uint32_t k = 0; k < needs->models_n; k++)
        buf_printf(out, "%s" BYTES_FMT, k ? " or " : " of model ", BYTES_ARG(needs->models[k]));
    buf_str(out, " free: kithd --devices declares a host's devices");
}

static void wrong_architecture(struct buf *out, const struct catalog *c,
                               const struct service_spec *spec, const struct ulid *node)
{
    const struct container_spec *box = &spec->container;

    buf_str(out, "its image is built for ");
    for (uint32_t k = 0; k < box->architectures_n; k++)
        buf_printf(out, "%s" BYTES_FMT, k ? ", " : "", BYTES_ARG(box->architectures[k]));
    buf_printf(out, ", and no host has that CPU architecture: build it for " BYTES_FMT,
               BYTES_ARG(members_get(c->members, node)->row->architecture));
}

void room_explain(struct buf *out, const struct catalog *c, const struct service *s,
                  struct tally *tally)
{
    const struct service_spec *spec = service_spec(c, s);
    const struct resources *needs = &spec->resources;
    const struct tally_host *most_cpu = NULL, *most_memory = NULL, *most_disk = NULL;
    uint64_t cpu = 0, memory = 0, disk = 0;
    bool fits = false, lacks = true;
    bool alone = choice_is_alone(spec), taken = true;
    bool barred = true, others = false, objected = false, runs_image = false;

    tally_service(tally, c, s);
    for (size_t k = 0; k < tally->count; k++) {
        const struct tally_host *h = &tally->hosts[k];
        uint64_t host_cpu = left(h->most.cpu_millis, h->used.cpu_millis);
        uint64_t host_memory = left(h->most.memory_bytes, h->used.memory_bytes);

        uint64_t host_disk = left(h->most.disk_bytes, h->used.disk_bytes);

        fits = fits || tally_fits(h, spec);
        taken = taken && (h->of_service || !tally_fits(h, spec));
        barred = barred && h->barred;
        runs_image = runs_image || tags_allow_image(members_get(c->members, &h->node), spec);
        objected = objected || h->objection.other.len;
        if (h->barred || h->objection.other.len) { /* excluded, so its capacity is irrelevant */
            others = true;
            continue;
        }
        lacks = lacks && (h->no_devices || !h->capacity.devices);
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
    if (!tally->count)
        buf_str(out, "no host is alive");
    else if (fits && alone && taken)
        buf_printf(out,
                   "every eligible host already has an instance, and %s: %s, or lower the count",
                   spec->apart ? "`place: {apart: true}` allows only one per host"
                               : "its fixed port allows only one per host",
                   objected ? "fix the hosts that are ruled out" : "add a host");
    else if (fits && objected && (spec->every_host || hold_ties(spec)))
        buf_str(out, "a slot has no host yet, and is bound to one host");
    else if (fits)
        buf_str(
            out,
            "a slot has no host yet: it is being placed, or the hosts with capacity have refused it");
    else if (barred && !runs_image)
        wrong_architecture(out, c, spec, &tally->hosts[0].node);
    else if (barred)
        buf_str(out, "no host has the tags that place.require names (`kithd --tag`)");
    else if (!most_cpu)
        buf_str(out, "no host is eligible");
    else if (needs->devices && lacks)
        devices_missing(out, needs);
    else if (needs->cpu_millis > cpu)
        too_much(out, c, print_processors, needs->cpu_millis, cpu, &most_cpu->node);
    else if (needs->memory_bytes > memory)
        too_much(out, c, print_memory, needs->memory_bytes, memory, &most_memory->node);
    else if (needs->disk_bytes > disk)
        too_much(out, c, print_disk, needs->disk_bytes, disk, &most_disk->node);
    else
        buf_str(out, "no host has room: those with enough CPU have too little free memory or disk");
    if (others && !barred) {
        buf_str(out, most_cpu ? ". Ruled out: " : ": ");
        colocation_print_hosts(out, c, tally);
    }
}

bool room_anywhere(const struct catalog *c, const struct service *s, struct tally *tally)
{
    size_t k = 0;

    tally_service(tally, c, s);
    while (k < tally->count && !tally_fits(&tally->hosts[k], service_spec(c, s)))
        k++;
    return k < tally->count;
}
