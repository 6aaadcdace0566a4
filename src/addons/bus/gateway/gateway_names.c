#include "addons/bus/gateway/gateway_names.h"

#include "addons/bus/rpc/call_route.h"
#include "core/wire/handlers.h"
#include "lib/base/subject.h"

#include <string.h>

/* A range becomes a header of a message. */
static bool is_printable(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < ' ' || text.data[i] == 0x7f)
            return false;
    }
    return true;
}

static bool is_named(const struct declared_handler *h, enum handler_kind kind,
                     struct bytes bus_name)
{
    return h->spec->kind == kind && bytes_equal(h->function->spec.name, bus_name);
}

static const struct declared_handler *find_handler(const struct directory *d,
                                                   enum handler_kind kind, struct bytes bus_name)
{
    for (size_t i = 0; i < d->entries_n; i++) {
        if (is_named(d->entries[i].handler, kind, bus_name))
            return d->entries[i].handler;
    }
    return NULL;
}

static bool has_copy(const struct directory *d, struct bytes stack,
                     const struct declared_handler *h)
{
    for (size_t i = 0; i < d->entries_n; i++) {
        const struct declared_handler *other = d->entries[i].handler;
        const struct stack_member *member = &other->version->declared.stack;

        if (bytes_equal(member->name, stack) &&
            bytes_equal(member->service, h->version->declared.stack.service) &&
            other->spec->kind == h->spec->kind && bytes_equal(other->spec->name, h->spec->name))
            return true;
    }
    return false;
}

static bool admits_caller(const struct directory *d, const struct declared_handler *h,
                          const struct gateway_instance *caller)
{
    struct bytes stack = h->version->declared.stack.name;
    bool by_name = bytes_equal(stack, caller->stack);

    for (uint32_t i = 0; i < h->spec->export_to_n; i++)
        by_name |= bytes_equal(h->spec->export_to[i], caller->stack);
    return by_name || (handler_admits(stack, h->spec, caller->stack) && !caller->isolated &&
                       !has_copy(d, caller->stack, h));
}

/* Checks `first`, and the other declarations of its name that are not being replaced. */
static bool is_exported(const struct directory *d, const struct declared_handler *first,
                        const struct gateway_instance *caller)
{
    for (const struct directory_entry *e = d->entries; e < d->entries + d->entries_n; e++) {
        if ((e->handler == first || !e->service->outgoing) &&
            is_named(e->handler, first->spec->kind, first->function->spec.name) &&
            !admits_caller(d, e->handler, caller))
            return false;
    }
    return true;
}

static bool may_publish(const struct gateway_instance *caller, struct bytes subject)
{
    if (caller->isolated || !subject_is_valid(subject) || memchr(subject.data, '*', subject.len) ||
        memchr(subject.data, '>', subject.len))
        return false;
    for (uint32_t i = 0; i < caller->publish_n; i++) {
        if (subject_matches(caller->publish[i], subject))
            return true;
    }
    return false;
}

static enum gateway_error check_cluster_wide(const struct directory *d,
                                             const struct gateway_instance *caller,
                                             enum handler_kind kind, struct bytes text,
                                             struct buf *why)
{
    bool is_call = kind == HANDLER_KIND_FUNCTION;
    struct bytes name = is_call ? call_target_parse(&d->functions, text).name : text;

    if (may_publish(caller, name))
        return GATEWAY_OK;
    if (is_call && function_book_find(&d->functions, name))
        return gateway_fail(
            why, GATEWAY_FORBIDDEN,
            BYTES_FMT " is a cluster-wide function: list it under messages.publish of " BYTES_FMT,
            BYTES_ARG(name), BYTES_ARG(caller->service));
    return gateway_fail(why, GATEWAY_NOT_FOUND,
                        "the caller's stack has no %s " BYTES_FMT
                        ", and messages.publish of " BYTES_FMT " does not list that name",
                        handler_kind_name(kind), BYTES_ARG(name), BYTES_ARG(caller->service));
}

enum gateway_error gateway_names_resolve(struct resolved_name *ret, const struct directory *d,
                                         const struct gateway_instance *caller,
                                         enum handler_kind kind, struct bytes text,
                                         struct arena *mem, struct buf *why)
{
    if (!text.len || text.len > GATEWAY_NAME_MAX || !is_printable(text))
        return gateway_fail(why, GATEWAY_BAD_REQUEST, "a name has 1 to %d printable characters",
                            GATEWAY_NAME_MAX);
    const uint8_t *at = kind == HANDLER_KIND_FUNCTION ? memchr(text.data, '@', text.len) : NULL;
    size_t range_len = at ? (size_t)(text.data + text.len - at) : 0;
    bool has_stack = memchr(text.data, HANDLER_SEPARATOR, text.len - range_len) != NULL;
    struct bytes target =
        has_stack ? arena_bytes(mem, text) : handler_bus_name(caller->stack, text, mem);
    struct bytes name = bytes_of(target.data, target.len - range_len);

    *ret = (struct resolved_name){target, find_handler(d, kind, name)};
    if (ret->handler && !is_exported(d, ret->handler, caller))
        return gateway_fail(
            why, GATEWAY_FORBIDDEN,
            BYTES_FMT " belongs to another stack, which does not export it to " BYTES_FMT
                      ": add that name to its `export`",
            BYTES_ARG(name), BYTES_ARG(caller->stack.len ? caller->stack : bytes_str("*")));
    if (ret->handler)
        return GATEWAY_OK;
    if (has_stack)
        return gateway_fail(why, GATEWAY_NOT_FOUND, "there is no %s " BYTES_FMT,
                            handler_kind_name(kind), BYTES_ARG(name));
    ret->target = arena_bytes(mem, text);
    return check_cluster_wide(d, caller, kind, text, why);
}
