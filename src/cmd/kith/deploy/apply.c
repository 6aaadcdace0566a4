/* `kith service validate` and `kith apply`. */
#include "client/connection/wait.h"
#include "client/deploy/digests.h"
#include "client/deploy/preview.h"
#include "client/deploy/upload.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/batch.h"
#include "cmd/kith/deploy/files.h"
#include "cmd/kith/object.h"
#include "formats/spec/function_changes.h"
#include "formats/view/view_yaml.h"

#include <stdlib.h>
#include <string.h>

int files_read(struct kith *k, struct service_file *ret, struct arena *mem, const char *suffix)
{
    int status = service_files_read(ret, k->args.words, (size_t)k->args.words_n, mem, suffix);

    return status == KITH_DONE ? upload_service_file(&k->uploads, ret, mem) : status;
}

int kith_validate(struct kith *k)
{
    struct service_file file;
    int status = files_read(k, &file, &k->mem, "");

    if (status)
        return status;
    if (object_is_requested(k)) {
        json_t *services = json_array();

        for (uint32_t i = 0; i < file.count; i++)
            json_array_append_new(services, view_json_text(file.specs[i].name));
        object_show(k, json_pack("{s:o, s:o}", "file", view_json_text(bytes_str(kith_word(k, 0))),
                                 "services", services));
        return kith_print(k);
    }
    for (int i = 0; kith_word(k, i); i++)
        buf_printf(&k->out, "%s%s", i ? ", " : "", kith_word(k, i));
    buf_printf(&k->out, ": %u service%s, no errors:", file.count, file.count == 1 ? "" : "s");
    for (uint32_t i = 0; i < file.count; i++)
        buf_printf(&k->out, "%s" BYTES_FMT, i ? ", " : " ", BYTES_ARG(file.specs[i].name));
    buf_byte(&k->out, '\n');
    return kith_print(k);
}

/* Waits until every service of the file has reached its desired state. */
static int wait_for_file(struct kith *k, const struct service_file *file, kith_time deadline_us)
{
    struct arena mem = {0};
    struct bytes *names = arena_array(&mem, file->count, sizeof(*names));
    struct wait wait = {.names = names, .names_n = file->count, .fail_on_rollback = true};

    for (uint32_t i = 0; i < file->count; i++)
        names[i] = file->specs[i].name;
    int status = wait_for_services(&k->conn, &wait, deadline_us);

    arena_deinit(&mem);
    return status;
}

/* ---- functions ---- */

#define SERVICE_MS 1000 /* timeout for fetching a service's running version */

static int check_functions(struct kith *k, const struct service_file *file)
{
    int status = KITH_DONE;

    for (uint32_t i = 0; status == KITH_DONE && i < file->count; i++) {
        const struct service_spec *next = &file->specs[i];

        if (!next->functions_n && !next->handlers_n)
            continue;
        struct conn_result reply = cli_request_once(
            k, WIRE_GET_SERVICES, &(struct get_services){.service = next->name}, SERVICE_MS);
        const struct services *all =
            reply.result == KITH_CLIENT_OK && reply.kind == WIRE_SERVICES ? reply.response : NULL;
        const struct service_spec *old = all && all->services_n ? all->services[0].spec : NULL;
        struct buf why = {0};

        if (old && !function_changes_check(old, next, &why))
            status = kith_failed("%s", buf_cstr(&why));
        buf_deinit(&why);
    }
    return status;
}

/* ---- apply ---- */

static int apply_file(struct kith *k, const struct service_file *file, kith_time deadline_us)
{
    struct apply request = {
        .id = connection_new_id(), .specs = file->specs, .specs_n = file->count};
    struct arena mem = {0};
    struct bytes *unschedulable = NULL;
    struct pair *positions = arena_array(&mem, file->count, sizeof(*positions));
    int status = cli_parse_ack(k, &request.ack);

    for (uint32_t i = 0; i < file->count; i++)
        positions[i] = file->explicit_keys[i].ingress;
    k->conn.positions = positions;
    k->conn.positions_n = file->count;
    if (status == KITH_DONE)
        status = cli_parse_upgrades(k, &request);
    if (status == KITH_DONE && request.upgrade_data_n && batch_has_conditions(k))
        status = kith_usage(k, "--upgrade-data cannot be combined with conditions");
    if (status == KITH_DONE)
        status = check_functions(k, file);
    if (status == KITH_DONE)
        status = upload_finish(&k->uploads, &k->conn);

    /* With --wait, unschedulable services are reported while waiting. */
    if (status == KITH_DONE && !args_has(&k->args, FLAG_WAIT))
        unschedulable = preview_unschedulable(&k->conn, file, &mem);
    if (status == KITH_DONE && batch_has_conditions(k))
        status = batch_submit_one(
            k, (struct batch_step){.specs = file->specs, .specs_n = file->count}, &request.id);
    else if (status == KITH_DONE)
        status = cli_request_show(k, WIRE_APPLY, &request, WIRE_CHANGED, VIEW_ONE);
    for (uint32_t i = 0; status == KITH_DONE && unschedulable && i < file->count; i++) {
        if (unschedulable[i].len)
            kith_progress(BYTES_FMT " is not ready yet: " BYTES_FMT, BYTES_ARG(file->specs[i].name),
                          BYTES_ARG(unschedulable[i]));
    }
    k->conn.positions_n = 0;
    arena_deinit(&mem);
    if (status || !args_has(&k->args, FLAG_WAIT) || request.ack.kind == ACK_KIND_CONVERGED)
        return status;
    status = wait_for_file(k, file, deadline_us);
    if (status == KITH_DONE)
        kith_progress("all services are healthy");
    return status;
}

int kith_apply(struct kith *k)
{
    kith_time deadline_us = clock_now_us() + cli_timeout_ms(k, WAIT_TIMEOUT_MS) * KITH_MS;
    struct service_file file;
    struct arena mem = {0}; /* the file must outlive resets of k->mem */
    int status = files_read(k, &file, &mem, ": nothing was applied");

    if (status == KITH_DONE) {
        digests_pin(&k->conn, &file, args_has(&k->args, FLAG_PULL), &mem);
        status = apply_file(k, &file, deadline_us);
    }
    arena_deinit(&mem);
    return status;
}
