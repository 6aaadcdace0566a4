#include "core/control/host/file_templates.h"

#include "core/control/host/launch.h"
#include "core/control/host/rebind.h"
#include "core/control/network/attachment.h"
#include "core/control/network/network.h"
#include "core/control/services/functions_json.h"
#include "core/network/network_names.h"
#include "core/state/hash.h"

#define HOSTS_FILE   "/etc/hosts"
#define HOST_GATEWAY "host-gateway" /* as with Docker: the address of the container's host */

/* A container gets a generated /etc/hosts, unless its specification provides that file. */
static bool needs_hosts_file(const struct service_spec *spec)
{
    bool needed = spec->container.image.len > 0;

    for (uint32_t k = 0; k < spec->files_n; k++)
        needed = needed && !bytes_equal_str(spec->files[k].path, HOSTS_FILE);
    return needed;
}

/* Programs look up their own host name, to bind its address or to announce it. */
static void print_own_name(struct buf *out, const struct context *c, const struct local_instance *i,
                           struct arena *mem)
{
    const struct container_spec *container = &i->launch.container;
    struct bytes name = attachment_normalize_name(
        container->hostname.len ? container->hostname : bytes_str(c->host.name), mem);
    struct bytes domain = attachment_normalize_name(container->domainname, mem);

    if (!name.len)
        return;
    buf_printf(out, BYTES_FMT " ",
               BYTES_ARG(i->network.address || i->spec->network.mode == NETWORK_MODE_NONE
                             ? rebind_bound_addr(c, i)
                             : hostaddr_local(&c->host)));
    if (domain.len)
        buf_printf(out, BYTES_FMT "." BYTES_FMT " ", BYTES_ARG(name), BYTES_ARG(domain));
    buf_printf(out, BYTES_FMT "\n", BYTES_ARG(name));
}

/* Covers what changes files without an event: the names on the private networks, and the secret of cached results. */
static uint64_t names_hash(const struct context *c, const struct local_instance *i)
{
    return (i->network.address ? c->network->names_hash : 0) ^
           (functions_json_uses_cache(i->spec) ? hash64(ulid_bytes(&i->spec_id)) : 0);
}

/* Includes the names on the private networks, so that most lookups need no DNS server. */
static struct file_spec render_hosts_file(const struct context *c, const struct local_instance *i,
                                          const struct spec_vars *v, struct arena *mem)
{
    const struct container_spec *container = &i->spec->container;
    const struct plan_container *planned =
        network_names_find_container(&c->network->plan, i->network.address);
    struct buf text = {0};

    buf_str(&text, "127.0.0.1 localhost\n::1 localhost ip6-localhost\n");
    print_own_name(&text, c, i, mem);
    for (uint32_t k = 0; k < container->extra_hosts_n; k++)
        hosts_text_add(&text, FILE_SPEC_TEXT_MAX, container->extra_hosts[k].key,
                       bytes_equal_str(container->extra_hosts[k].value, HOST_GATEWAY)
                           ? hostaddr_local(&c->host)
                           : spec_vars_expand(v, container->extra_hosts[k].value, mem));
    if (planned)
        network_names_write_hosts(&text, &c->network->plan, planned, FILE_SPEC_TEXT_MAX);
    struct file_spec file = {.path = bytes_str(HOSTS_FILE),
                             .text = arena_bytes(mem, buf_bytes(&text))};

    buf_deinit(&text);
    return file;
}

/* Returns all files with the current values of their variables. */
static const struct file_spec *render_files(const struct context *c, const struct local_instance *i,
                                            uint32_t *ret_n, struct arena *mem)
{
    const struct service_spec *spec = i->spec;
    struct file_spec *files = arena_array(mem, spec->files_n + 1, sizeof(*files));
    struct spec_vars v = launch_get_values(c, i);

    for (uint32_t k = 0; k < spec->files_n; k++) {
        files[k] = spec->files[k];
        files[k].text = spec_vars_expand(&v, spec->files[k].text, mem);
        files[k].command = launch_resolve_hook(&v, &spec->files[k].command, mem);
    }
    *ret_n = spec->files_n;
    if (needs_hosts_file(spec))
        files[(*ret_n)++] = render_hosts_file(c, i, &v, mem);
    return files;
}

void file_templates_render(const struct context *c, struct local_instance *i, struct arena *mem)
{
    i->launch.files = render_files(c, i, &i->launch.files_n, mem);
    i->files_hash = spec_vars_files_hash(&c->catalog, i->spec);
    i->names_hash = names_hash(c, i);
    i->files_rendered = true;
}

void file_templates_reconcile(struct context *c, struct turn *t, struct local_instance *i,
                              kith_time *at_us)
{
    struct arena mem = {0};
    struct effect files = {.kind = EFFECT_FILES, .files = {.instance = i->id}};

    if (!i->spec->files_n && !needs_hosts_file(i->spec))
        return;
    uint64_t hash = spec_vars_files_hash(&c->catalog, i->spec);

    if ((i->files_rendered && i->files_hash == hash && i->names_hash == names_hash(c, i)) ||
        !spec_vars_files_are_stable(&c->catalog, i->spec, t->now_us, at_us))
        return;
    files.files.files = render_files(c, i, &files.files.files_n, &mem);
    effects_add(t->out, &files);
    if (i->files_rendered && i->files_hash != hash) {
        local_instance_set_reason(i, "has new files: an endpoint that they name has changed");
        local_instance_publish(c, t, i);
    }
    i->files_hash = hash;
    i->names_hash = names_hash(c, i);
    i->files_rendered = true;
    arena_deinit(&mem);
}
