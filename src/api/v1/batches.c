/* Kith's own API: batches, the undo of commands, references and the registry (docs/guides/operate/undo-changes.md). */
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "api/v1/pinning.h"
#include "formats/spec/batch_file.h"
#include "formats/spec/service_file.h"

/* Returns an error message if the batch refers to files on the client, otherwise NULL. */
static const char *check_local_files(const struct batch_file *file)
{
    const char *why = NULL;

    for (uint32_t i = 0; i < file->batch.steps_n && !why; i++) {
        const struct batch_step *step = &file->steps[i];

        why = file->paths[i].len
                  ? "the API cannot read service files: put the service itself after apply:"
                  : native_check_paths(
                        &(struct service_file){.specs = step->specs, .count = step->specs_n});
    }
    return why;
}

void native_batch(struct exchange *x)
{
    struct batch_file file = {0};

    if (!native_parse_file(x, batch_file_read, &file, sizeof(file)))
        return;
    const char *why = check_local_files(&file);
    json_t *query = native_parse_query(x);

    if (why)
        response_error(x, 400, "bad_request", "%s", why);
    else if (native_read_object(x, &submit_batch_struct, &file.batch, query))
        pinning_submit_batch(x, &file);
    json_decref(query);
}

void native_cancel_batch(struct exchange *x)
{
    struct cancel_batch request;

    if (ulid_parse(&request.batch, x->match.args[0]))
        response_error(x, 404, "not_found", "there is no batch with this id");
    else
        native_request(x, WIRE_CANCEL_BATCH, &request, native_accepted);
}

void native_undo_command(struct exchange *x)
{
    struct change request = {0};

    if (!native_read_fields(x, &change_struct, &request))
        return;
    request.kind = COMMAND_KIND_UNDO;
    if (ulid_parse(&request.command, x->match.args[0]))
        response_error(x, 404, "not_found", "there is no command with this id");
    else
        native_request(x, WIRE_CHANGE, &request, native_accepted);
}

/* Responds with the whole list in the peer's order. These lists have no ids to paginate by. */
static void show_unpaged_list(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    json_t *items = native_decode_items(x, kind, payload);

    if (items)
        native_respond(x, 200, items);
}

void native_blame(struct exchange *x)
{
    native_request(
        x, WIRE_GET_BLAME,
        &(struct get_blame){.service = x->match.args[0], .limit = BLAME_ENTRIES_MAX_ITEMS},
        show_unpaged_list);
}

void native_refs(struct exchange *x)
{
    struct get_refs request = {x->match.args_n ? x->match.args[0] : (struct bytes){0}};

    native_request(x, WIRE_GET_REFS, &request, show_unpaged_list);
}

void native_registry(struct exchange *x)
{
    native_request(x, WIRE_GET_REGISTRY, &(struct get_registry){0}, show_unpaged_list);
}

void native_stale(struct exchange *x)
{
    native_request(x, WIRE_GET_REGISTRY, &(struct get_registry){.stale = true}, show_unpaged_list);
}
