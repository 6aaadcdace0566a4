#include "addons/bus/jobs/job_input.h"

#include "addons/bus/rpc/function_payload.h"

enum gateway_error job_input_check(const struct directory *d, struct bytes queue, struct bytes type,
                                   struct bytes payload, struct buf *why)
{
    enum gateway_error ret = GATEWAY_NOT_FOUND;

    for (size_t i = 0; ret && i < d->entries_n; i++) {
        const struct declared_handler *h = d->entries[i].handler;
        struct function_input input = {0};
        struct buf objection = {0};

        if (h->spec->kind != HANDLER_KIND_QUEUE || !bytes_equal(h->function->spec.name, queue))
            continue;
        unsigned code = function_input_read(&input, h->function, type, payload, &objection);

        if (!code)
            ret = GATEWAY_OK;
        else if (ret == GATEWAY_NOT_FOUND)
            ret = gateway_fail(why, gateway_error_read((struct bytes){0}, code), BYTES_FMT ": %s",
                               BYTES_ARG(queue), buf_cstr(&objection));
        function_input_deinit(&input);
        buf_deinit(&objection);
    }
    return ret;
}
