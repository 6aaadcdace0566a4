#include "plans.h"

#define SERVICES_MAX 16

static struct bytes optional_text(const char *text)
{
    return bytes_str(text ? text : "");
}

static struct declared_version *make_version(const struct test_service *s,
                                             struct gateway_version_id id)
{
    struct bytes export_to = optional_text(s->export_to);
    struct function_spec function = {.name = bytes_str(s->name),
                                     .version = optional_text(s->version)};
    struct handler_spec handler = {.kind = s->is_queue ? HANDLER_KIND_QUEUE : HANDLER_KIND_FUNCTION,
                                   .name = function.name,
                                   .version = function.version,
                                   .export_to = &export_to,
                                   .export_to_n = s->export_to != NULL};
    struct buf encoded = {0};

    gateway_version_encode(&encoded,
                           &(struct gateway_version){.id = id,
                                                     .service = bytes_str(s->service),
                                                     .stack = {.name = optional_text(s->stack),
                                                               .service = bytes_str(s->service)},
                                                     .handlers = &handler,
                                                     .handlers_n = s->stack != NULL,
                                                     .functions = &function,
                                                     .functions_n = s->stack == NULL});
    struct declared_version *ret = declared_version_new(buf_bytes(&encoded));

    buf_deinit(&encoded);
    return ret;
}

struct directory *make_directory(const struct test_service *services, size_t n,
                                 const struct gateway_instance *instances, uint32_t instances_n,
                                 const struct directory *previous)
{
    struct gateway_service entries[SERVICES_MAX];
    struct declared_version *added[SERVICES_MAX];
    struct buf encoded = {0};
    size_t added_n = 0;

    for (size_t i = 0; i < n; i++) {
        entries[i] = (struct gateway_service){.version.spec = {{(uint8_t)(i + 1)}},
                                              .should_run = !services[i].is_stopped,
                                              .outgoing = services[i].is_outgoing};
        if (!directory_find_version(previous, &entries[i].version))
            added[added_n++] = make_version(&services[i], entries[i].version);
    }
    gateway_plan_encode(&encoded, &(struct gateway_plan){.services = entries,
                                                         .services_n = (uint32_t)n,
                                                         .instances = instances,
                                                         .instances_n = instances_n});
    struct directory *ret = directory_new(buf_bytes(&encoded), previous, added, added_n);

    while (added_n)
        declared_version_unref(added[--added_n]);
    buf_deinit(&encoded);
    return ret;
}
