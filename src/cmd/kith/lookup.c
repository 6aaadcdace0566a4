/* `kith service lookup` and `kith service watch`. They read the local lookup file, and send no request to a daemon. */
#include "cmd/kith/kith.h"
#include "formats/view/view.h"
#include "kith/kith.h"
#include "lib/base/mem.h"
#include "lib/base/time.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#define MAX_ATTEMPTS 8 /* the list may grow between counting and copying */

struct lookup_result {
    struct kith_endpoint *list;
    int count;
    int64_t age_us;
};

/* Reads all endpoints, and grows the list as needed. Returns 0 or a kith_error. */
static int read_endpoints(struct kith_reader *reader, const char *service,
                          struct lookup_result *ret)
{
    int max = 0;

    for (int tries = 0; tries < MAX_ATTEMPTS; tries++) {
        int count = kith_lookup(reader, service, NULL, ret->list, (size_t)max, &ret->age_us);

        ret->count = count < max ? count : max;
        if (count <= max)
            return count < 0 ? count : 0;
        max = count;
        ret->list = mem_grow(ret->list, (size_t)max, sizeof(*ret->list));
    }
    return 0;
}

/* Prints like `kith service endpoints`. The age goes to stderr, so that scripts get the same format on stdout. */
static int print_endpoints(struct kith *k, const struct lookup_result *result)
{
    struct endpoint_info *items = arena_array(&k->mem, (size_t)result->count, sizeof(*items));
    struct endpoints response = {.endpoints = items, .endpoints_n = (uint32_t)result->count};

    for (int i = 0; i < result->count; i++) {
        const struct kith_endpoint *e = &result->list[i];

        memcpy(items[i].instance.b, e->instance, sizeof(e->instance));
        memcpy(items[i].node.b, e->node, sizeof(e->node));
        items[i].addr = bytes_str(e->addr);
        items[i].port_name = bytes_str(e->port_name);
        items[i].port = e->port;
    }
    view_response(&k->out, WIRE_ENDPOINTS, &response, kith_style(k, VIEW_LIST));
    int status = kith_print(k);

    arena_reset(&k->mem);
    kith_progress("kith: as of %lld ms ago", (long long)(result->age_us / KITH_MS));
    return status;
}

static int look_up_and_print(struct kith *k, struct kith_reader *reader, const char *service)
{
    struct lookup_result result = {.count = 0};
    int error = read_endpoints(reader, service, &result);
    int status = error ? kith_failed("%s: %s", service, kith_error_text(error))
                       : print_endpoints(k, &result);

    mem_free(result.list);
    return status;
}

static struct kith_reader *open_reader(const struct kith *k)
{
    return kith_open(k->args.text[FLAG_LOOKUP]);
}

int kith_show_lookup(struct kith *k)
{
    struct kith_reader *reader = open_reader(k);
    int status =
        reader ? look_up_and_print(k, reader, kith_word(k, 0)) : kith_failed("out of memory");

    kith_close(reader);
    return status;
}

/* Keeps watching a removed service, because it may be created again. */
int kith_watch_service(struct kith *k)
{
    struct kith_reader *reader = open_reader(k);
    const char *service = kith_word(k, 0);
    int64_t timeout_ms = args_has(&k->args, FLAG_TIMEOUT) ? k->args.number[FLAG_TIMEOUT] : -1;
    uint64_t index = 0;
    int error = reader ? kith_watch(reader, NULL, service, &index, 0) : KITH_SYSTEM;
    int status = KITH_DONE;

    if (error == 0 || error == KITH_TIMED_OUT)
        (void)look_up_and_print(k, reader, service);
    while (status == KITH_DONE && (error == 0 || error == KITH_TIMED_OUT)) {
        error = kith_watch(reader, NULL, service, &index,
                           timeout_ms > INT_MAX ? INT_MAX : (int)timeout_ms);
        if (error == 0 && index)
            status = look_up_and_print(k, reader, service);
        else if (error == 0)
            kith_progress("kith: %s is gone", service);
        else
            status = kith_failed("%s: %s", service, kith_error_text(error));
    }
    if (status == KITH_DONE && error)
        status = kith_failed("%s: %s", service, kith_error_text(error));
    kith_close(reader);
    return status;
}
