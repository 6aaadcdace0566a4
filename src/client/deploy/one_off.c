#include "client/deploy/one_off.h"

#include "formats/compose/translate.h"
#include "formats/spec/keys/service_keys.h"
#include "lib/base/name_syntax.h"

static void set_command(const char *const *command, size_t command_n,
                        const struct service_spec *original, struct service_spec *spec,
                        struct arena *mem)
{
    struct bytes *argv = arena_array(mem, command_n + 1, sizeof(*argv));

    spec->argv = argv;
    if (original->argv_n && bytes_equal_str(original->argv[0], SEALED_ENTRYPOINT))
        argv[spec->argv_n++] = original->argv[0];
    for (size_t i = 0; i < command_n; i++)
        argv[spec->argv_n++] = compose_escape(mem, bytes_str(command[i]));
    spec->container.use_entrypoint = original->container.use_entrypoint || !original->argv_n;
}

static struct service_spec make_job_spec(const struct service_spec *original, struct arena *mem)
{
    struct network_use *networks =
        arena_array(mem, original->network.networks_n, sizeof(*networks));
    struct service_spec spec = service_defaults;
    struct ulid id = connection_new_id();

    spec.count = 0;
    spec.job.kind = JOB_KIND_MANUAL;
    spec.on_exit = ON_EXIT_NEVER;
    spec.stack = original->stack;
    spec.stack.service = bytes_str(arena_printf(mem, "%.100s-run-%02x%02x%02x",
                                                arena_str(mem, original->stack.service), id.b[13],
                                                id.b[14], id.b[15]));
    spec.name = stack_full_name(mem, spec.stack.name, spec.stack.service);
    spec.container = original->container;
    spec.container.attached = true;
    spec.sealed = original->sealed;
    spec.user = original->user;
    spec.dedicated_uid = original->dedicated_uid;
    spec.stop = original->stop;
    spec.limits = original->limits;
#define SAME_LIST(field) (spec.field = original->field, spec.field##_n = original->field##_n)
    SAME_LIST(env);
    SAME_LIST(secrets);
    SAME_LIST(files);
    SAME_LIST(needs);
    SAME_LIST(wants);
    SAME_LIST(depends_on);
    SAME_LIST(require);
    SAME_LIST(affinity);
#undef SAME_LIST
    spec.network = original->network;
    spec.network.publish_n = 0;
    spec.network.networks = networks;
    for (uint32_t i = 0; i < original->network.networks_n; i++) {
        networks[i] = original->network.networks[i];
        networks[i].aliases_n = 0;
    }
    return spec;
}

/* `needs` become `wants`, which do not delay the start, so that variables can still refer to those services. */
static void drop_dependencies(struct service_spec *spec, struct arena *mem)
{
    struct bytes *wants = arena_array(mem, spec->wants_n + spec->needs_n + 1, sizeof(*wants));

    for (uint32_t i = 0; i < spec->wants_n; i++)
        wants[i] = spec->wants[i];
    for (uint32_t i = 0; i < spec->needs_n; i++)
        wants[spec->wants_n++] = spec->needs[i];
    spec->wants = wants;
    spec->needs_n = spec->depends_on_n = 0;
}

int one_off_create(struct connection *conn, const char *service, const char *const *command,
                   size_t command_n, bool no_deps, struct arena *mem, struct bytes *ret_name)
{
    int status;
    const struct services *found = connection_request(
        conn, WIRE_GET_SERVICES, &(struct get_services){.service = bytes_str(service)},
        WIRE_SERVICES, &status);
    const struct service_spec *original =
        found && found->services_n ? found->services[0].spec : NULL;

    if (!found)
        return status;
    if (!original || !original->stack.name.len || !original->container.image.len)
        return kith_failed("%s is not a container of a stack that you may read: use `kith exec`",
                           service);
    struct service_spec spec = make_job_spec(original, mem);
    struct apply request = {.id = connection_new_id(), .specs = &spec, .specs_n = 1};

    set_command(command, command_n, original, &spec, mem);
    if (no_deps)
        drop_dependencies(&spec, mem);
    if (connection_request(conn, WIRE_APPLY, &request, WIRE_CHANGED, &status))
        *ret_name = spec.name;
    return status;
}

void one_off_remove(struct connection *conn, struct bytes name)
{
    struct change request = {.id = connection_new_id(),
                             .kind = COMMAND_KIND_RM,
                             .service = name,
                             .force = true,
                             .purge = true};
    int status;

    (void)connection_request(conn, WIRE_CHANGE, &request, WIRE_CHANGED, &status);
}
