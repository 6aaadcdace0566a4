#include "core/control/commands/resize.h"

#include "core/control/commands/revise.h"
#include "core/control/control_internal.h"

#include <inttypes.h>

#define MIB       (UINT64_C(1) << 20)
#define CPU_MOST  UINT64_C(1000000)
#define BYTE_MOST (UINT64_C(1) << 50)

static uint64_t within(uint64_t value, uint64_t least, uint64_t most)
{
    return value < least ? least : value > most ? most : value;
}

struct service_spec resize_kept(const struct service_spec *is, const struct service_spec *spec)
{
    const struct scale_spec *by = &spec->scale;
    struct service_spec ret = *spec;

    if (by->cpu_max && is->resources.cpu_millis)
        ret.resources.cpu_millis = within(is->resources.cpu_millis, by->cpu_min, by->cpu_max);
    if (by->memory_max && is->resources.memory_bytes)
        ret.resources.memory_bytes =
            within(is->resources.memory_bytes, by->memory_min, by->memory_max);
    return ret;
}

static void put_size(struct buf *out, const struct resources *size)
{
    buf_printf(out, "%" PRIu64 ".%02" PRIu64 " CPUs and %" PRIu64 " MiB", size->cpu_millis / 1000,
               size->cpu_millis % 1000 / 10, (size->memory_bytes + MIB - 1) / MIB);
}

bool resize(struct draft *r, const struct service *s, const struct change *request)
{
    const struct service_spec *is = service_spec(&r->control->context.catalog, s);
    struct ulid spec_id = draft_derive(&r->id, DERIVED_SPEC, 0), applied = service_applied(s);

    if (!is || !ulid_equal(&applied, &s->row.spec)) {
        buf_str(&r->text, "its last version did not become healthy: apply another one first");
        return false;
    }
    if (request->cpu_millis > CPU_MOST || request->memory_bytes > BYTE_MOST) {
        buf_str(&r->text, "no host is that large: cpu_millis is in thousandths of a CPU");
        return false;
    }
    struct service_spec spec = *is;

    spec.resources.cpu_millis =
        request->cpu_millis ? request->cpu_millis : is->resources.cpu_millis;
    spec.resources.memory_bytes =
        request->memory_bytes ? request->memory_bytes : is->resources.memory_bytes;
    buf_printf(&r->text, BYTES_FMT ": each instance reserves ", BYTES_ARG(s->row.name));
    put_size(&r->text, &spec.resources);
    if (revise_same(is, &spec)) {
        buf_str(&r->text, ", as before");
        return true;
    }
    buf_str(&r->text, " instead of ");
    put_size(&r->text, &is->resources);
    if (request->why.len)
        buf_printf(&r->text, ", " BYTES_FMT, BYTES_ARG(request->why));
    revise(r, s, &spec, &spec_id);
    return true;
}
