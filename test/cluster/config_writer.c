/*
 * For test_generated_configs.py: validates service files as `kith apply` and the peer do, and writes what a host would
 * generate for containers, without starting any.
 *
 *     config-writer RULESET FILE...
 *
 * Prints a line of JSON for each file. The nftables table for the published ports of all of them goes into RULESET.
 */
#include "core/control/catalog/spec_fields.h"
#include "core/control/commands/validate_network.h"
#include "core/network/network_names.h"
#include "core/network/network_range.h"
#include "core/network/ruleset.h"
#include "formats/spec/service_file.h"
#include "lib/os/file.h"
#include "workload/runtime/container.h"
#include "workload/runtime/resolv_conf.h"

#include <jansson.h>
#include <stdio.h>

static void put(json_t *object, const char *name, struct buf *text)
{
    json_object_set_new(object, name, json_string(buf_cstr(text)));
    buf_deinit(text);
}

static bool note_field(void *fields, const struct spec_value *value)
{
    json_array_append_new(fields, json_sprintf("%s.%s", value->top->name, value->field->name));
    return true;
}

/* The runner replaces the source of other mounts than host paths and devices by a path of its own. */
static struct container_mount *list_mounts(const struct container_spec *c, struct arena *mem)
{
    struct container_mount *all = arena_array(mem, c->mounts_n + c->volumes_n, sizeof(*all));

    for (uint32_t i = 0; i < c->mounts_n; i++) {
        const struct mount_spec *m = &c->mounts[i];

        all[i] = (struct container_mount){m->target, m->type.len ? arena_str(mem, m->type) : "bind",
                                          arena_str(mem, m->host), arena_str(mem, m->options)};
    }
    for (uint32_t i = 0; i < c->volumes_n; i++)
        all[c->mounts_n + i] = (struct container_mount){
            c->volumes[i].target, "bind", arena_str(mem, c->volumes[i].host), "rbind"};
    return all;
}

static struct container_device *list_devices(const struct container_spec *c, struct arena *mem)
{
    struct container_device *all = arena_array(mem, c->devices_n, sizeof(*all));

    for (uint32_t i = 0; i < c->devices_n; i++) {
        const struct device_spec *d = &c->devices[i];

        all[i] =
            (struct container_device){.at = arena_str(mem, d->target.len ? d->target : d->host),
                                      .access = arena_str(mem, d->access)};
    }
    return all;
}

static void write_container(json_t *result, const struct service_spec *spec, struct arena *mem)
{
    const struct container_spec *c = &spec->container;
    const struct network_spec *n = &spec->network;
    struct run_intent intent = {.argv = spec->argv,
                                .argv_n = spec->argv_n,
                                .env = spec->env,
                                .env_n = spec->env_n,
                                .container = *c};
    struct network_start network = {.dns = n->dns,
                                    .dns_n = n->dns_n,
                                    .dns_search = n->dns_search,
                                    .dns_search_n = n->dns_search_n,
                                    .dns_options = n->dns_options,
                                    .dns_options_n = n->dns_options_n};
    struct bytes program = bytes_str("/program");
    struct buf config = {0}, resolver = {0}, hosts = {0};

    container_write_config(
        &config, &(struct container_plan){
                     .intent = &intent,
                     .image = &(struct image_config){.entrypoint = &program, .entrypoint_n = 1},
                     .user = &(struct container_user){0},
                     .root = "/root",
                     .init = "/init",
                     .cgroup = "/group",
                     .netns = "",
                     .mounts = list_mounts(c, mem),
                     .mounts_n = c->mounts_n + c->volumes_n,
                     .devices = list_devices(c, mem),
                     .devices_n = c->devices_n,
                     .grantable = UINT64_MAX,
                     .open_files_max = UINT64_MAX});
    resolv_conf_write(&resolver, &network, (struct bytes){0});
    for (uint32_t i = 0; i < c->extra_hosts_n; i++)
        hosts_text_add(&hosts, FILE_SPEC_TEXT_MAX, c->extra_hosts[i].key, c->extra_hosts[i].value);
    put(result, "config", &config);
    put(result, "resolver", &resolver);
    put(result, "hosts", &hosts);
}

/* The first and the last port of each range. */
static void add_ports(struct buf *ports, const struct network_spec *n)
{
    static const uint32_t backend = 0x0a480002;

    for (uint32_t i = 0; i < 2 * n->publish_n; i++) {
        const struct published_port *p = &n->publish[i / 2];
        unsigned offset = i % 2 ? p->extra_ports : 0;
        struct plan_port one = {
            .host_port = {.protocol = p->protocol, .port = (uint16_t)(p->port + offset)},
            .container_port = (uint16_t)(p->container_port + offset),
            .backends = &backend,
            .backends_n = 1};

        (void)ipv4_parse(&one.host_port.address, p->address);
        if (p->port)
            buf_append(ports, &one, sizeof(one));
    }
}

static void take_file(const char *path, struct buf *ports)
{
    static const struct catalog empty;
    struct arena mem = {0};
    struct buf text = {0}, why = {0};
    struct spec_errors errors;
    struct service_file file;
    json_t *result = json_object();

    (void)file_read(&text, path, (size_t)1 << 20);
    spec_errors_init(&errors, path, buf_bytes(&text), &mem);
    if (service_file_read(&file, buf_bytes(&text), &mem, &errors) != 0) {
        json_object_set_new(result, "refused", json_sprintf("%u errors", (unsigned)errors.count));
    } else if (!validate_network(&empty, &(struct apply){0}, file.specs, &why)) {
        put(result, "refused", &why);
    } else {
        json_object_set_new(result, "fields", json_array());
        (void)spec_walk(file.specs, note_field, json_object_get(result, "fields"));
        add_ports(ports, &file.specs->network);
        if (file.specs->container.image.len)
            write_container(result, file.specs, &mem);
    }
    json_dumpf(result, stdout, JSON_ENSURE_ASCII);
    putchar('\n');
    json_decref(result);
    buf_deinit(&text);
    arena_deinit(&mem);
}

int main(int argc, char **argv)
{
    struct buf ports = {0}, text = {0};
    struct ruleset rules = {0};

    if (argc < 2)
        return 2;
    for (int i = 2; i < argc; i++)
        take_file(argv[i], &ports);
    ruleset_make(&rules, &(struct network_plan){
                             .range = RANGE_DEFAULT,
                             .block = RANGE_DEFAULT.base,
                             .ports = (void *)ports.data,
                             .ports_n = (uint32_t)(ports.len / sizeof(struct plan_port))});
    ruleset_write(&text, &rules, /* no_forward= */ NULL, /* no_forward_n= */ 0,
                  /* recreate= */ false);
    int failed = file_write(argv[1], buf_bytes(&text), 0600);

    ruleset_deinit(&rules);
    buf_deinit(&ports);
    buf_deinit(&text);
    return failed != 0;
}
