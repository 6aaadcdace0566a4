/* `kith change batch`, conditional single commands, and `kith service blame`, `kith debug refs` and `kith cluster
 * state`. */
#include "cmd/kith/deploy/batch.h"

#include "client/connection/wait.h"
#include "client/deploy/digests.h"
#include "client/deploy/upload.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/files.h"
#include "formats/spec/batch_file.h"
#include "formats/spec/relative_paths.h"

#include <string.h>

#define BATCH_TIMEOUT_MS 3660000 /* slightly above a batch's default deadline */

/* ---- one command ---- */

bool batch_has_conditions(const struct kith *k)
{
    return args_has(&k->args, FLAG_EXPECT) || args_has(&k->args, FLAG_DEPENDS) ||
           args_has(&k->args, FLAG_DEADLINE);
}

static int read_conditions(struct kith *k, struct batch_step *step, struct ulid *depends)
{
    const char *expect = k->args.text[FLAG_EXPECT];
    const struct bytes *ids;

    if (expect && !batch_file_parse_expect(step, bytes_str(expect)))
        return kith_usage(
            k, "--expect %s: expected the version that `kith service NAME` prints, or none",
            expect);
    if (!args_split_list(&k->args, FLAG_DEPENDS, SIZE_MAX, BATCH_STEP_DEPENDS_MAX_ITEMS, &ids,
                         &step->depends_n, &k->mem))
        return kith_usage(k, "--depends: at most %d commands", BATCH_STEP_DEPENDS_MAX_ITEMS);
    for (uint32_t i = 0; i < k->args.list_n[FLAG_DEPENDS]; i++) {
        if (!*k->args.list[FLAG_DEPENDS][i]) /* probably an unset shell variable */
            return kith_usage(k, "--depends: expected a command id");
    }
    for (uint32_t i = 0; i < step->depends_n; i++) {
        if (ulid_parse(&depends[i], ids[i]))
            return kith_usage(k,
                              "--depends " BYTES_FMT
                              ": a command's id has 26 characters, as `kith change ls` prints them",
                              BYTES_ARG(ids[i]));
    }
    step->depends = depends;
    step->deadline_ms = (uint64_t)k->args.number[FLAG_DEADLINE];
    if (args_has(&k->args, FLAG_DEADLINE) && !step->deadline_ms)
        return kith_usage(k, "--deadline: expected a duration such as 30s");
    return KITH_DONE;
}

int batch_submit_one(struct kith *k, struct batch_step step, const struct ulid *id)
{
    kith_time deadline_us = clock_now_us() + cli_timeout_ms(k, WAIT_TIMEOUT_MS) * KITH_MS;
    struct submit_batch batch = {
        .id = *id, .steps = &step, .steps_n = 1, .on_failure = ON_FAILURE_STOP};
    struct ulid depends[BATCH_STEP_DEPENDS_MAX_ITEMS];
    int status = read_conditions(k, &step, depends);

    if (status == KITH_DONE)
        status = cli_parse_ack(k, &batch.ack);
    if (status)
        return status;
    if (step.depends_n && !args_has(&k->args, FLAG_WAIT))
        return cli_request_show(k, WIRE_SUBMIT_BATCH, &batch, WIRE_CHANGED, VIEW_ONE);
    struct changed result;

    if (!cli_request(k, WIRE_SUBMIT_BATCH, &batch, WIRE_CHANGED, &status))
        return status;
    if (wait_for_first_step(&k->conn, id, deadline_us, &result))
        return KITH_FAILED;
    view_response(&k->out, WIRE_CHANGED, &result, kith_style(k, VIEW_ONE));
    return kith_print(k);
}

/* ---- batch files ---- */

static int read_services(struct kith *k, struct service_file *file, struct bytes name,
                         const char *batch_path, struct arena *mem)
{
    const char *slash = strrchr(batch_path, '/');
    int dir_len = name.len && name.data[0] != '/' && slash ? (int)(slash + 1 - batch_path) : 0;
    int status = KITH_DONE;

    if (name.len)
        status = service_files_read_one(
            file, arena_printf(mem, "%.*s" BYTES_FMT, dir_len, batch_path, BYTES_ARG(name)), mem,
            ": nothing was done");
    else
        relative_paths_resolve(file, batch_path, mem);
    if (status == KITH_DONE)
        status = upload_service_file(&k->uploads, file, mem);
    return status;
}

int kith_batch(struct kith *k)
{
    kith_time deadline_us = clock_now_us() + cli_timeout_ms(k, BATCH_TIMEOUT_MS) * KITH_MS;
    const char *path = kith_word(k, 0);
    struct arena mem = {0}; /* the file must outlive resets of k->mem */
    struct batch_file file = {0};
    int status = files_read_other(path, batch_file_read, &file, &mem, "nothing was done");

    for (uint32_t i = 0; status == KITH_DONE && i < file.batch.steps_n; i++) {
        if (!file.steps[i].change)
            status = read_services(k, &file.services[i], file.paths[i], path, &mem);
    }
    file.batch.id = connection_new_id();
    if (status == KITH_DONE)
        status = cli_parse_ack(k, &file.batch.ack);
    if (status == KITH_DONE)
        status = upload_finish(&k->uploads, &k->conn);
    if (status == KITH_DONE)
        digests_pin_batch(&k->conn, &file, &mem);
    if (status == KITH_DONE)
        status = cli_request_show(k, WIRE_SUBMIT_BATCH, &file.batch, WIRE_CHANGED, VIEW_ONE);
    if (status == KITH_DONE && args_has(&k->args, FLAG_WAIT) &&
        file.batch.ack.kind != ACK_KIND_CONVERGED)
        status = wait_for_batch(&k->conn, &file.batch.id, deadline_us);
    arena_deinit(&mem);
    return status;
}

int kith_batch_cancel(struct kith *k)
{
    struct cancel_batch request;

    if (ulid_parse(&request.batch, bytes_str(kith_word(k, 0))))
        return kith_usage(k, "a batch's id has 26 characters, as `kith change ls` prints them");
    return cli_request_show(k, WIRE_CANCEL_BATCH, &request, WIRE_DONE, VIEW_LIST);
}

/* ---- queries ---- */

int kith_blame(struct kith *k)
{
    struct get_blame request = {.service = bytes_str(kith_word(k, 0)),
                                .limit = (uint32_t)k->args.number[FLAG_LIMIT]};

    return cli_request_show(k, WIRE_GET_BLAME, &request, WIRE_BLAME, VIEW_LIST);
}

int kith_refs(struct kith *k)
{
    const char *name = kith_word(k, 0);

    return cli_request_show(k, WIRE_GET_REFS, &(struct get_refs){bytes_str(name ? name : "")},
                            WIRE_REFS, VIEW_LIST);
}

int kith_registry(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_REGISTRY, &(struct get_registry){0}, WIRE_REGISTRY,
                            VIEW_LIST);
}

int kith_registry_stale(struct kith *k)
{
    return cli_request_show(k, WIRE_GET_REGISTRY, &(struct get_registry){.stale = true},
                            WIRE_STALE_LIST, VIEW_LIST);
}
