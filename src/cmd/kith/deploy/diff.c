/* `kith service diff`, and `kith service`, which can print a service as a service file. */
#include "client/deploy/digests.h"
#include "client/deploy/preview.h"
#include "client/deploy/upload.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/files.h"
#include "cmd/kith/object.h"
#include "formats/spec/service_write.h"
#include "formats/view/view.h"
#include "formats/view/view_yaml.h"

#include <string.h>

int kith_service(struct kith *k)
{
    struct get_services request = {.service = bytes_str(kith_word(k, 0))};
    int status;

    if (!args_has(&k->args, FLAG_FILE))
        return cli_request_show(k, WIRE_GET_SERVICES, &request, WIRE_SERVICES, VIEW_ONE);
    const struct services *all =
        cli_request(k, WIRE_GET_SERVICES, &request, WIRE_SERVICES, &status);

    if (all)
        status = preview_write_file(&k->out, all);
    if (status == KITH_DONE && !k->out.len)
        return kith_failed("%s is only registered: it has no service file", kith_word(k, 0));
    return status ? status : kith_print(k);
}

static const char *classify_change(const struct buf *current, const struct buf *proposed)
{
    if (!current->len)
        return "new";
    return bytes_equal(buf_bytes(current), buf_bytes(proposed)) ? "none" : "changed";
}

int kith_diff(struct kith *k)
{
    struct service_file file;
    struct arena mem = {0};
    json_t *list = json_array();
    int status = files_read(k, &file, &mem, "");

    if (status == KITH_DONE)
        status = upload_keep_seeds(&k->uploads, &k->conn);
    if (status == KITH_DONE)
        digests_pin(&k->conn, &file, args_has(&k->args, FLAG_PULL), &mem);

    for (uint32_t i = 0; status == KITH_DONE && i < file.count; i++) {
        struct bytes name = file.specs[i].name;
        struct buf current = {0}, proposed = {0};

        status = preview_current_file(&k->conn, name, &current);
        service_write(&proposed, &file.specs[i]);
        const char *change = classify_change(&current, &proposed);

        if (object_is_requested(k)) {
            json_array_append_new(list, json_pack("{s:o, s:s, s:o, s:o}", "service",
                                                  view_json_text(name), "change", change, "is",
                                                  view_json_text(bytes_str(buf_cstr(&current))),
                                                  "becomes", view_json_text(buf_bytes(&proposed))));
        } else {
            buf_printf(&k->out, BYTES_FMT ": %s\n", BYTES_ARG(name),
                       strcmp(change, "none") == 0 ? "nothing changes" : change);
            if (strcmp(change, "none") != 0)
                preview_diff(&k->out, buf_bytes(&current), buf_bytes(&proposed));
        }
        buf_deinit(&current);
        buf_deinit(&proposed);
        arena_reset(&k->mem);
    }
    if (object_is_requested(k) && status == KITH_DONE)
        object_show(k, list);
    else
        json_decref(list);
    arena_deinit(&mem);
    return status == KITH_DONE ? kith_print(k) : status;
}
