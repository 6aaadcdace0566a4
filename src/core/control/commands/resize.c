#include "core/control/commands/resize.h"

#include "core/control/commands/new_version.h"
#include "core/control/control_internal.h"

#include <inttypes.h>

#define MIB              (UINT64_C(1) << 20)
#define CPU_MILLIS_MAX   UINT64_C(1000000)
#define MEMORY_BYTES_MAX (UINT64_C(1) << 50)

static uint64_t clamp_value(uint64_t value, uint64_t min, uint64_t max)
{
    return value < min ? min : value > max ? max : value;
}

struct service_spec resize_inherit(const struct service_spec *current,
                                   const struct service_spec *spec)
{
    const struct scale_spec *bounds = &spec->scale;
    struct service_spec ret = *spec;

    if (bounds->cpu_max && current->resources.cpu_millis)
        ret.resources.cpu_millis =
            clamp_value(current->resources.cpu_millis, bounds->cpu_min, bounds->cpu_max);
    if (bounds->memory_max && current->resources.memory_bytes)
        ret.resources.memory_bytes =
            clamp_value(current->resources.memory_bytes, bounds->memory_min, bounds->memory_max);
    return ret;
}

static void print_size(struct buf *out, const struct resources *size)
{
    buf_printf(out, "%" PRIu64 ".%02" PRIu64 " CPUs and %" PRIu64 " MiB", size->cpu_millis / 1000,
               size->cpu_millis % 1000 / 10, (size->memory_bytes + MIB - 1) / MIB);
}

bool resize_service(struct cmd_txn *cmd, const struct service *s, const struct change *request)
{
    const struct service_spec *current = target_spec(&cmd->control->context.catalog, s);
    struct ulid spec_id = cmd_txn_derive_id(&cmd->id, DERIVED_SPEC, 0),
                applied = service_applied_version(s);

    if (!current || !ulid_equal(&applied, &s->row.spec)) {
        buf_str(&cmd->text, "its last version did not become healthy: apply another one first");
        return false;
    }
    if (request->cpu_millis > CPU_MILLIS_MAX || request->memory_bytes > MEMORY_BYTES_MAX) {
        buf_str(&cmd->text, "no host is that large: cpu_millis is in thousandths of a CPU");
        return false;
    }
    struct service_spec spec = *current;

    spec.resources.cpu_millis =
        request->cpu_millis ? request->cpu_millis : current->resources.cpu_millis;
    spec.resources.memory_bytes =
        request->memory_bytes ? request->memory_bytes : current->resources.memory_bytes;
    buf_printf(&cmd->text, BYTES_FMT ": each instance reserves ", BYTES_ARG(s->row.name));
    print_size(&cmd->text, &spec.resources);
    if (new_version_specs_equal(current, &spec)) {
        buf_str(&cmd->text, ", as before");
        return true;
    }
    buf_str(&cmd->text, " instead of ");
    print_size(&cmd->text, &current->resources);
    if (request->why.len)
        buf_printf(&cmd->text, ", " BYTES_FMT, BYTES_ARG(request->why));
    new_version_derive(cmd, s, &s->row.spec, &spec, &spec_id);
    return true;
}
