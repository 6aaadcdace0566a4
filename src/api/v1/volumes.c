/* API routes for named volumes and their snapshots. */
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "core/wire/gen/inventory.h"
#include "core/wire/gen/snapshot.h"
#include "core/wire/gen/volume.h"

static void send_volume_change(struct exchange *x, enum volume_action action)
{
    struct change_volume request = {0};

    if (!native_read_fields(x, &change_volume_struct, &request))
        return;
    request.action = action;
    request.name = x->match.args[0];
    native_request(x, WIRE_CHANGE_VOLUME, &request, native_one);
}

void native_create_volume(struct exchange *x)
{
    send_volume_change(x, VOLUME_ACTION_CREATE);
}

void native_move_volume(struct exchange *x)
{
    send_volume_change(x, VOLUME_ACTION_MOVE);
}

void native_replace_volume(struct exchange *x)
{
    send_volume_change(x, VOLUME_ACTION_REPLACE);
}

void native_promote_volume(struct exchange *x)
{
    send_volume_change(x, VOLUME_ACTION_PROMOTE);
}

void native_verify_volume(struct exchange *x)
{
    send_volume_change(x, VOLUME_ACTION_VERIFY);
}

void native_remove_volume(struct exchange *x)
{
    send_volume_change(x, VOLUME_ACTION_REMOVE);
}

static void change_snapshot(struct exchange *x, enum snapshot_action action)
{
    struct change_volume_snapshot request = {0};

    if (!native_read_fields(x, &change_volume_snapshot_struct, &request))
        return;
    request.action = action;
    request.volume = x->match.args[0];
    if (action != SNAPSHOT_ACTION_CREATE && ulid_parse(&request.snapshot, x->match.args[1]) != 0) {
        response_error(x, 404, "not_found", "that is not the id of a snapshot");
        return;
    }
    if (!x->timeout_us) /* the services have to stop first */
        x->timeout_us = NATIVE_TIMEOUT_MAX_US;
    native_request(x, WIRE_CHANGE_VOLUME_SNAPSHOT, &request, native_one);
}

void native_create_snapshot(struct exchange *x)
{
    change_snapshot(x, SNAPSHOT_ACTION_CREATE);
}

void native_restore_snapshot(struct exchange *x)
{
    change_snapshot(x, SNAPSHOT_ACTION_RESTORE);
}

void native_remove_snapshot(struct exchange *x)
{
    change_snapshot(x, SNAPSHOT_ACTION_REMOVE);
}

static void respond_with_part(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct archive_part part;
    struct arena mem = {0};
    struct wire_error err;

    if (kind == WIRE_ARCHIVE_PART && archive_part_decode(&part, payload, &mem, &err) == 0) {
        response_text(x, "application/octet-stream", "");
        buf_append(&x->response.body, part.data.data, part.data.len);
    } else {
        native_one(x, kind, payload);
    }
    arena_deinit(&mem);
}

static void send_data_action(struct exchange *x, enum data_action action)
{
    struct manage_data request = {0};

    if (!native_read_fields(x, &manage_data_struct, &request))
        return;
    request.action = action;
    if (action == DATA_ACTION_ADOPT || action == DATA_ACTION_ACKNOWLEDGE ||
        action == DATA_ACTION_THAW) {
        request.name = x->match.args[0];
    } else if (ulid_parse(&request.retained, x->match.args[0]) != 0) {
        response_error(x, 404, "not_found", "that is not the id of retained data");
        return;
    }
    if (!x->timeout_us)
        x->timeout_us = NATIVE_TIMEOUT_MAX_US;
    native_request(x, WIRE_MANAGE_DATA, &request,
                   action == DATA_ACTION_EXPORT ? respond_with_part : native_one);
}

void native_adopt_data(struct exchange *x)
{
    send_data_action(x, DATA_ACTION_ADOPT);
}

void native_acknowledge_losses(struct exchange *x)
{
    send_data_action(x, DATA_ACTION_ACKNOWLEDGE);
}

void native_thaw_volume(struct exchange *x)
{
    send_data_action(x, DATA_ACTION_THAW);
}

void native_restore_retained(struct exchange *x)
{
    send_data_action(x, DATA_ACTION_RESTORE);
}

void native_export_retained(struct exchange *x)
{
    send_data_action(x, DATA_ACTION_EXPORT);
}

void native_export_volume(struct exchange *x)
{
    struct manage_data request = {0};

    if (!native_read_fields(x, &manage_data_struct, &request))
        return;
    request.action = DATA_ACTION_EXPORT;
    request.name = x->match.args[0];
    request.retained = (struct ulid){0};
    if (!x->timeout_us)
        x->timeout_us = NATIVE_TIMEOUT_MAX_US;
    native_request(x, WIRE_MANAGE_DATA, &request, respond_with_part);
}

void native_discard_retained(struct exchange *x)
{
    send_data_action(x, DATA_ACTION_DISCARD);
}
