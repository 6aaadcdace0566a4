/* The subcommands for snapshots of named volumes. */
#include "client/admin/retained_data.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/data/volumes.h"
#include "core/wire/gen/snapshot.h"
#include "lib/base/volume_names.h"

#include <string.h>

/* `snapshot` may be NULL. */
static int read_request(struct kith *k, struct change_volume_snapshot *request,
                        const char *snapshot)
{
    request->volume = bytes_str(kith_word(k, 0));
    if (!volume_ref_is_valid(request->volume))
        return kith_usage(k, "'%s': " VOLUME_NAME_RULE, kith_word(k, 0));
    if (snapshot && ulid_parse(&request->snapshot, bytes_str(snapshot)) != 0)
        return kith_usage(k,
                          "'%s' is not the id of a snapshot: `kith volume snapshots %s` lists them",
                          snapshot, kith_word(k, 0));
    return KITH_DONE;
}

static int submit_snapshot_change(struct kith *k, enum snapshot_action action, const char *snapshot)
{
    struct change_volume_snapshot request = {.action = action};
    const struct volume_snapshot_list *list = NULL;
    int status = read_request(k, &request, snapshot);

    if (status == KITH_DONE)
        status = volume_snapshot_change(&k->conn, request, &list);
    if (status != KITH_DONE)
        return status;
    if (!list) {
        kith_progress("%s is removed", snapshot);
        return KITH_DONE;
    }
    if (action == SNAPSHOT_ACTION_RESTORE)
        kith_progress("%s is restored; the previous data are kept as this snapshot:", snapshot);
    (void)view_response(&k->out, WIRE_VOLUME_SNAPSHOT_LIST, list, kith_style(k, VIEW_LIST));
    return kith_print(k);
}

int kith_volume_snapshot(struct kith *k)
{
    const char *remove = k->args.text[FLAG_REMOVE];

    return submit_snapshot_change(k, remove ? SNAPSHOT_ACTION_REMOVE : SNAPSHOT_ACTION_CREATE,
                                  remove);
}

int kith_volume_restore(struct kith *k)
{
    struct change_volume_snapshot named = {0};
    int status = read_request(k, &named, kith_word(k, 1));

    if (status != KITH_DONE)
        return status;
    if (!retained_data_exist(&k->conn, &named.snapshot)) {
        status = submit_snapshot_change(k, SNAPSHOT_ACTION_RESTORE, kith_word(k, 1));
        if (status != KITH_DONE && strchr(kith_word(k, 0), '/'))
            kith_progress(
                "if you meant retained data, see `kith volume retained`: a move to their host gives them a new id");
        return status;
    }
    status = retained_data_change(&k->conn, &(struct manage_data){.action = DATA_ACTION_RESTORE,
                                                                  .name = named.volume,
                                                                  .retained = named.snapshot});
    if (status == KITH_DONE)
        kith_progress("%s is restored; `kith volume retained` lists the previous data",
                      kith_word(k, 1));
    return status;
}

int kith_volume_snapshots(struct kith *k)
{
    struct change_volume_snapshot named = {0};
    int status = read_request(k, &named, /* snapshot= */ NULL);

    return status != KITH_DONE ? status
                               : cli_request_show(k, WIRE_GET_VOLUME_SNAPSHOTS,
                                                  &(struct get_volume_snapshots){named.volume},
                                                  WIRE_VOLUME_SNAPSHOT_LIST, VIEW_LIST);
}
