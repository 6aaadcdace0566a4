#include "core/control/requests/backup_requests.h"

#include "core/control/catalog/inventory_rows.h"
#include "core/control/catalog/replicas.h"
#include "core/control/catalog/restore_drill.h"
#include "core/control/catalog/restore_holds.h"
#include "core/control/catalog/service_data.h"
#include "core/control/catalog/service_status.h"
#include "core/control/catalog/tied_volumes.h"
#include "core/control/common/reply.h"
#include "core/control/placement/backup_paths.h"
#include "core/control/secrets/sealing.h"
#include "core/control/storage/backup_list.h"
#include "core/control/storage/backup_orders.h"
#include "core/control/storage/timed_restore.h"
#include "core/wire/frame.h"
#include "core/wire/task_flags.h"
#include "core/wire/text.h"
#include "lib/base/name_syntax.h"

#define READERS_MAX 4u /* restic needs about 100 MiB to derive its key */

struct request_ctx {
    struct host_queries *queries;
    struct context *c;
    struct turn *t;
    const struct incoming *in;
    struct host_query query;
    struct arena mem;
};

/* Fails the request, and evaluates to false. */
#define REFUSE(a, code, ...)                                                                       \
    (host_query_fail((a)->t, &(a)->query, FAIL_CODE_##code, __VA_ARGS__), false)

static bool find_service(struct request_ctx *req, struct bytes name, const struct service **ret)
{
    *ret = catalog_find(&req->c->catalog, name);
    return (*ret && service_exists(&req->c->catalog, *ret)) ||
           REFUSE(req, NOT_FOUND, "there is no service " BYTES_FMT, BYTES_ARG(name));
}

static bool fail_no_backups(struct request_ctx *req, const struct service *s)
{
    return REFUSE(req, REJECTED, BYTES_FMT " has no backups: add `backup: {to: URL}` to it",
                  BYTES_ARG(s->row.name));
}

/* Locates the repository of `from`, by default that of `s`. For a removed service it uses the backup settings of `s`
 * or, if `s` is a restore drill, of the drill's original service. */
static bool find_source(struct request_ctx *req, const struct service *s, struct bytes from,
                        struct backup_source *ret)
{
    const struct service *owner = from.len ? catalog_find_current(&req->c->catalog, from) : NULL;
    struct bytes origin = restore_drill_origin(serving_spec(&req->c->catalog, s));
    const struct service *drilled =
        origin.len && from.len ? catalog_find_current(&req->c->catalog, origin) : NULL;
    const struct service *configured = owner && owner->has_backup ? owner : drilled ? drilled : s;

    if (from.len && !label_is_valid(from))
        return REFUSE(req, REJECTED, "\"" BYTES_FMT "\" is not the name of a service",
                      BYTES_ARG(from));
    if (!configured->has_backup)
        return fail_no_backups(req, owner ? owner : s);
    *ret = backup_source_of(serving_spec(&req->c->catalog, configured)->backup,
                            from.len ? from : s->row.name, &req->mem);
    return true;
}

/* ---- backups and restores ---- */

static bool check_slot_ready(struct request_ctx *req, const struct service *s,
                             const struct backup_scope *scope, const struct ulid *id)
{
    struct backup_status_row status =
        backup_status_of(req->t->state, &s->id, &scope->slot, &req->mem);
    struct backup_request_row other;

    if (ulid_equal(&status.request, id))
        return true;
    if (!node_is_alive(&req->c->catalog, &scope->node))
        return REFUSE(req, REJECTED,
                      "the data of " BYTES_FMT "/" BYTES_FMT " is on " BYTES_FMT
                      ", which is down. If that host is lost, `kith restore " BYTES_FMT
                      " --lost` restores it on another one",
                      BYTES_ARG(s->row.name), BYTES_ARG(scope->slot_name),
                      BYTES_ARG(node_display_name(&req->c->catalog, &scope->node)),
                      BYTES_ARG(s->row.name));
    if (scope->moving)
        return REFUSE(req, REJECTED, "the data of " BYTES_FMT " is moving: wait until that is done",
                      BYTES_ARG(s->row.name));
    if (status.activity >= BACKUP_ACTIVITY_FETCHING ||
        (backup_find_request(&other, req->t, &s->id, &scope->slot, &status, &req->mem) &&
         !ulid_equal(&other.id, id)))
        return REFUSE(req, REJECTED,
                      "another request for " BYTES_FMT " is under way: `kith backups " BYTES_FMT
                      "` shows it",
                      BYTES_ARG(s->row.name), BYTES_ARG(s->row.name));
    return true;
}

static bool put_request(struct request_ctx *req, const struct service *s, const struct slot *slot,
                        const struct backup_request_row *request)
{
    struct backup_key key = backup_key(BACKUP_KEY_REQUEST, &s->id, slot);
    struct buf value = {0};

    backup_request_row_encode(&value, request);
    int r = state_put(req->t->state, TABLE_ID_BACKUP, bytes_of(key.b, key.len), buf_bytes(&value),
                      /* major= */ 0, request->until_ms);

    buf_deinit(&value);
    return r == 0 || REFUSE(req, NOT_READY, "this host cannot write now: check its clock");
}

/* Clients retry after NOT_READY, which covers the moment in which a service starts on a new host. */
static bool fail_no_data(struct request_ctx *req, const struct service *s, struct bytes slot,
                         uint32_t slots_n)
{
    const struct service_spec *spec = serving_spec(&req->c->catalog, s);
    struct bytes names[BACKUP_PARTS_MAX];

    if (slots_n)
        return REFUSE(req, REJECTED,
                      BYTES_FMT " has no slot " BYTES_FMT " with data: `kith backups " BYTES_FMT
                                "` lists them",
                      BYTES_ARG(s->row.name), BYTES_ARG(slot), BYTES_ARG(s->row.name));
    if (!service_data_has_directory(spec) && !backup_list_volumes(spec, names))
        return REFUSE(req, REJECTED, BYTES_FMT " has no data directory and no writable volume",
                      BYTES_ARG(s->row.name));
    if (replicas_awaits_data(&req->c->catalog, s))
        return REFUSE(req, REJECTED,
                      BYTES_FMT
                      " belongs to a realm that is not active in this cluster: see `kith realm ls`",
                      BYTES_ARG(s->row.name));
    return REFUSE(req, NOT_READY,
                  BYTES_FMT " has not started on any host yet, so its data has no location",
                  BYTES_ARG(s->row.name));
}

static void confirm_request(struct request_ctx *req, const struct service *s,
                            const struct backup_request_row *request)
{
    const char *text = arena_printf(&req->mem, "the %s of " BYTES_FMT " is request %s",
                                    request->restore ? "restore" : "backup", BYTES_ARG(s->row.name),
                                    ulid_text(&request->id).s);
    const char *warning =
        request->restore ? tied_volumes_describe_backup(&req->c->catalog, s, &req->mem) : "";
    struct waiter client = waiter_of(req->in);
    struct buf out = {0};

    if (*warning && (request->at_ms || request->snapshot.len))
        warning = arena_printf(&req->mem, "%s. Choose matching backups with --at", warning);
    done_encode(&out,
                &(struct done){.text = bytes_str(text),
                               .warning = wire_text_clip(bytes_str(warning), DONE_WARNING_MAX)});
    waiter_respond_stored(&client, req->t, WIRE_DONE, buf_bytes(&out));
    buf_deinit(&out);
}

/* Only the host of a clone's source can save the WAL since its last backup. */
static bool request_awaited_backup(struct request_ctx *req,
                                   const struct backup_request_row *restore)
{
    const struct service *source = catalog_get(&req->c->catalog, &restore->awaited);
    const struct slot first = slot_ordinal(0);
    struct backup_request_row other;

    if (!source)
        return true;
    struct backup_status_row status =
        backup_status_of(req->t->state, &source->id, &first, &req->mem);

    if (backup_find_request(&other, req->t, &source->id, &first, &status, &req->mem) &&
        !ulid_equal(&other.id, &restore->id))
        return REFUSE(req, NOT_READY, "another request for " BYTES_FMT " is under way",
                      BYTES_ARG(source->row.name));
    return put_request(req, source, &first,
                       &(struct backup_request_row){.id = restore->id,
                                                    .until_ms = restore->until_ms,
                                                    .node = restore->node});
}

/* Checks all selected slots before it writes a request row for any of them. */
static bool submit_requests(struct request_ctx *req, const struct service *s, struct bytes slot,
                            struct backup_request_row request)
{
    const struct backup_scope *all;
    uint32_t n = backup_list_scopes(&all, &req->c->catalog, s, &req->mem), first = 0;

    if (ulid_is_zero(&request.id))
        request.id = turn_ulid(req->t);
    request.node = req->c->self;
    request.until_ms = req->t->wall_us / KITH_MS + BACKUP_REQUEST_TTL_MS;
    while (slot.len && first < n && !bytes_equal(all[first].slot_name, slot))
        first++;
    if (first == n)
        return fail_no_data(req, s, slot, n);
    if (slot.len)
        n = first + 1;
    if (request.snapshot.len && n - first > 1)
        return REFUSE(req, REJECTED,
                      "a snapshot has the data of one slot: write " BYTES_FMT "/SLOT",
                      BYTES_ARG(s->row.name));
    for (uint32_t k = first; k < n; k++) {
        if (!check_slot_ready(req, s, &all[k], &request.id))
            return false;
    }
    if (!request_awaited_backup(req, &request))
        return false;
    for (uint32_t k = first; k < n; k++) {
        if (!put_request(req, s, &all[k].slot, &request))
            return false;
    }
    confirm_request(req, s, &request);
    return true;
}

static bool handle_start_backup(struct request_ctx *req, const struct start_backup *r)
{
    const struct service *s;

    return find_service(req, r->service, &s) && (s->has_backup || fail_no_backups(req, s)) &&
           submit_requests(req, s, r->slot,
                           (struct backup_request_row){.id = r->id, .force = r->force});
}

static bool check_upgraded(struct request_ctx *req)
{
    return members_feature_level(req->c->catalog.members) >= FEATURE_DURABILITY ||
           REFUSE(req, REJECTED,
                  "some hosts run a version without this feature: upgrade them first");
}

/* A client asks before it changes anything: it needs upgraded hosts, and permission to see every repository. */
static bool confirm_rotation(struct request_ctx *req)
{
    struct waiter client = waiter_of(req->in);

    if (!check_upgraded(req))
        return false;
    waiter_respond_done(&client, req->t, bytes_str("the password can be rotated"));
    return true;
}

/* An older host takes any action for a backup, which is all that it needs to adopt or accept. */
static bool handle_manage(struct request_ctx *req, const struct manage_backups *r)
{
    const struct service *s;

    if (r->action == BACKUP_ACTION_REKEY && !r->service.len)
        return confirm_rotation(req);
    return (r->action < BACKUP_ACTION_VERIFY || check_upgraded(req)) &&
           find_service(req, r->service, &s) &&
           (s->has_backup || r->action == BACKUP_ACTION_ACCEPT || fail_no_backups(req, s)) &&
           submit_requests(
               req, s, r->slot,
               (struct backup_request_row){.id = r->id, .force = r->force, .action = r->action});
}

/* The hold would keep the service from starting on its intact data once the disk is mounted. */
static bool check_disk_mounted(struct request_ctx *req, const struct service *s, struct bytes slot)
{
    const struct catalog *c = &req->c->catalog;
    const struct backup_scope *all;

    for (uint32_t k = 0, n = backup_list_scopes(&all, c, s, &req->mem); k < n; k++) {
        if (bytes_equal(all[k].slot_name, slot) && inventory_lacks_disk(c, &all[k].node))
            return REFUSE(req, REJECTED, BYTES_FMT ": " INVENTORY_NO_DISK,
                          BYTES_ARG(node_display_name(c, &all[k].node)));
    }
    return true;
}

static bool handle_hold(struct request_ctx *req, const struct hold_for_restore *r)
{
    struct restore_hold hold = {.stack = r->stack, .service = r->service, .slot = r->slot};
    struct waiter client = waiter_of(req->in);
    const struct service *s = NULL;

    if (r->stack.len ? r->service.len || r->slot.len
                     : !r->service.len || !(r->slot.len || r->release))
        return REFUSE(req, REJECTED, "give either a stack, or a service and a slot");
    if ((!r->release && !check_upgraded(req)) ||
        (r->service.len && !find_service(req, r->service, &s)))
        return false;
    if (s && !r->release && !check_disk_mounted(req, s, r->slot))
        return false;
    if (s)
        hold.service = serving_spec(&req->c->catalog, s)->name;
    if ((r->release ? restore_holds_release(req->t->state, &hold)
                    : restore_holds_put(req->t->state, &hold)) != 0)
        return REFUSE(req, NOT_READY, "this host cannot write now: check its clock");
    struct bytes stack = s ? serving_spec(&req->c->catalog, s)->stack.name : (struct bytes){0};

    if (r->release && stack.len &&
        restore_holds_cover(req->t->state, &(struct service_spec){.stack.name = stack},
                            &(struct slot){.len = SLOT_ORDINAL_LEN}))
        return REFUSE(req, REJECTED,
                      "its whole stack still waits: `kith instance skip-restore -p " BYTES_FMT
                      "` starts it",
                      BYTES_ARG(stack));
    waiter_respond_done(&client, req->t,
                        bytes_str(r->release ? "released" : "held until a restore"));
    return true;
}

/* Restoring into a copy of a service must not overwrite a volume that the original uses. */
static bool check_no_shared_volume(struct request_ctx *req, const struct service *s,
                                   struct bytes from)
{
    const struct service *owner = from.len ? catalog_find_current(&req->c->catalog, from) : NULL;
    struct bytes names[BACKUP_PARTS_MAX];
    uint32_t n = backup_list_volumes(serving_spec(&req->c->catalog, s), names);

    for (uint32_t k = 0; owner && owner != s && service_exists(&req->c->catalog, owner) && k < n;
         k++) {
        if (spec_mounts_volume(serving_spec(&req->c->catalog, owner), names[k]))
            return REFUSE(req, REJECTED,
                          "the restore would replace the volume " BYTES_FMT ", which " BYTES_FMT
                          " uses too: give " BYTES_FMT " a volume of its own",
                          BYTES_ARG(names[k]), BYTES_ARG(from), BYTES_ARG(s->row.name));
    }
    return true;
}

/* A drill or a clone need not have the key itself. */
static void plan_replay(struct request_ctx *req, const struct service *s, struct bytes from,
                        struct backup_request_row *request)
{
    const struct catalog *c = &req->c->catalog;
    const struct service *owner = from.len ? catalog_find_current(c, from) : NULL;
    const struct service_spec *spec = serving_spec(c, s);

    request->replays = request->at_ms && spec && spec->container.image.len &&
                       spec_syncs_postgres(owner ? serving_spec(c, owner) : spec);
    if (request->replays && owner && owner != s &&
        timed_restore_needs_backup(c, owner, request->at_ms, &req->mem))
        request->awaited = owner->id;
}

static bool handle_restore(struct request_ctx *req, const struct restore_backup *r)
{
    struct backup_request_row request = {
        .id = r->id, .restore = true, .snapshot = r->snapshot, .at_ms = r->at_ms};
    const struct service *s;

    if (r->snapshot.len && r->at_ms)
        return REFUSE(req, REJECTED, "give a snapshot or a time, not both");
    if (!find_service(req, r->service, &s) || !find_source(req, s, r->from, &request.source) ||
        !check_no_shared_volume(req, s, r->from))
        return false;
    plan_replay(req, s, r->from, &request);
    return submit_requests(req, s, r->slot, request);
}

/* ---- reading a repository ---- */

static bool read_repository(struct request_ctx *req, struct backup_order order, uint64_t flag,
                            const struct backup_source *source)
{
    /* Local repository reads are recognized by their timeout. */
    uint32_t readers = 0;

    for (uint32_t k = 0; k < req->queries->count; k++)
        readers += (req->queries->pending[k].timeout_us == BACKUP_READ_TIMEOUT ||
                    req->queries->pending[k].timeout_us == BACKUP_FILE_TIMEOUT) &&
                   ulid_is_zero(&req->queries->pending[k].node);
    if (readers >= READERS_MAX)
        return REFUSE(req, BUSY, "this host is reading too many repositories: try again");
    const char *error = backup_order_set_source(&order, req->c, req->t, source, &req->mem);

    if (!error && host_query_register(req->queries, req->c, req->t, &req->query))
        backup_order_send(req->t, &order, req->query.id | flag);
    backup_order_wipe(&order);
    return !error || REFUSE(req, REJECTED, "cannot open the repository: %s", error);
}

/* Prefers the host that has the data, since a repository in a local directory may exist only there. */
static bool list_snapshots(struct request_ctx *req, const struct get_snapshots *r)
{
    const struct backup_scope *scopes;
    struct backup_source source;
    const struct service *s;

    if (!find_service(req, r->service, &s) || !find_source(req, s, r->from, &source))
        return false;
    if (req->query.forwarded || !backup_list_scopes(&scopes, &req->c->catalog, s, &req->mem) ||
        ulid_equal(&scopes->node, &req->c->self) || !node_is_alive(&req->c->catalog, &scopes->node))
        return read_repository(req, (struct backup_order){.task = BACKUP_TASK_LIST},
                               TASK_FLAG(LISTS_SNAPSHOTS), &source);
    req->query.node = scopes->node;
    host_query_forward(req->queries, req->c, req->t, req->in, &req->query, WIRE_GET_SNAPSHOTS);
    return true;
}

static bool read_secrets(struct request_ctx *req, const struct restore_secrets *r)
{
    struct backup_source source = {
        r->repository, r->password.len ? r->password : bytes_str(BACKUP_PASSWORD_SECRET),
        r->credentials};
    struct backup_target target;
    const char *error = backup_target_parse(&target, r->repository);

    if (error)
        return REFUSE(req, REJECTED, "the repository %s", error);
    return read_repository(req, (struct backup_order){.task = BACKUP_TASK_SECRETS},
                           TASK_FLAG(READS_SECRETS), &source);
}

/* ---- single files ---- */

static const struct backup_scope *find_scope(struct request_ctx *req, const struct service *s,
                                             struct bytes slot)
{
    const struct backup_scope *all;
    uint32_t n = backup_list_scopes(&all, &req->c->catalog, s, &req->mem);

    for (uint32_t k = 0; k < n; k++) {
        if (!slot.len || bytes_equal(all[k].slot_name, slot))
            return &all[k];
    }
    (void)fail_no_data(req, s, slot, n);
    return NULL;
}

static bool find_path(struct request_ctx *req, const struct service *s,
                      const struct backup_scope *scope, struct bytes path, struct backup_path *ret)
{
    const char *why =
        backup_paths_find(ret, serving_spec(&req->c->catalog, s), scope, path, &req->mem);

    return !why || REFUSE(req, REJECTED, BYTES_FMT ": %s", BYTES_ARG(s->row.name),
                          arena_str(&req->mem, wire_text_sanitize(&req->mem, bytes_str(why), 800)));
}

static bool check_file_restore(struct request_ctx *req, const struct service *s,
                               const struct backup_scope *scope, const struct backup_path *to)
{
    if (to->is_mount)
        return REFUSE(req, REJECTED,
                      "that path is a whole mount: `kith restore " BYTES_FMT
                      "` restores it, and --as PATH puts it into a directory",
                      BYTES_ARG(s->row.name));
    struct ulid id = turn_ulid(req->t);

    return check_slot_ready(req, s, scope, &id);
}

static bool read_files(struct request_ctx *req, const struct restore_backup_file *r, bool restores)
{
    const struct backup_scope *scope;
    struct backup_source source;
    struct backup_path from, to;
    const struct service *s;

    if (members_feature_level(req->c->catalog.members) < FEATURE_UNATTENDED)
        return REFUSE(req, REJECTED,
                      "some hosts run a version without this feature: upgrade them first");
    if (r->snapshot.len && r->at_ms)
        return REFUSE(req, REJECTED, "give a snapshot or a time, not both");
    if (!find_service(req, r->service, &s) || !find_source(req, s, (struct bytes){0}, &source) ||
        !(scope = find_scope(req, s, r->slot)) || !find_path(req, s, scope, r->path, &from) ||
        !find_path(req, s, scope, r->to.len ? r->to : r->path, &to) ||
        (restores && !check_file_restore(req, s, scope, &to)))
        return false;
    if (restores)
        req->query.timeout_us = BACKUP_FILE_TIMEOUT;
    if ((restores || node_is_alive(&req->c->catalog, &scope->node)) &&
        !host_query_route_host(req->queries, req->c, req->t, req->in, &req->query, &scope->node,
                               restores ? WIRE_RESTORE_BACKUP_FILE : WIRE_GET_BACKUP_FILES))
        return false;
    const struct backup_part parts[] = {*from.part, *to.part};
    struct backup_order order = {.task =
                                     restores ? BACKUP_TASK_RESTORE_FILE : BACKUP_TASK_LIST_FILES,
                                 .slot = scope->slot_name,
                                 .parts = parts,
                                 .parts_n = 1u + restores,
                                 .request = turn_ulid(req->t),
                                 .snapshot = r->snapshot,
                                 .at_ms = r->at_ms,
                                 .file = from.file,
                                 .file_to = to.file};

    return read_repository(req, order, restores ? TASK_FLAG(RESTORES_FILE) : TASK_FLAG(LISTS_FILES),
                           &source);
}

static bool list_files(struct request_ctx *req, const struct get_backup_files *r)
{
    struct restore_backup_file same = {.service = r->service,
                                       .slot = r->slot,
                                       .snapshot = r->snapshot,
                                       .at_ms = r->at_ms,
                                       .path = r->path};

    return read_files(req, &same, /* restores= */ false);
}

void backup_request_receive(struct host_queries *r, struct context *c, struct turn *t,
                            const struct incoming *in, uint32_t kind)
{
    struct request_ctx req = {
        r, c, t, in, host_query_begin(r, in, in->envelope->kind == WIRE_FORWARD), {0}};
    const struct wire_struct *type = frame_kind((enum wire_kind)kind)->type;
    void *request = arena_alloc(&req.mem, type->size);
    struct wire_error err;

    req.query.timeout_us = BACKUP_READ_TIMEOUT;
    if (kind == WIRE_GET_BACKUPS)
        backup_list_respond(c, t, in);
    else if (wire_decode(request, type, in->payload, &req.mem, &err) != 0)
        host_query_fail(t, &req.query, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else if (members_feature_level(c->catalog.members) < FEATURE_BACKUPS)
        host_query_fail(t, &req.query, FAIL_CODE_REJECTED,
                        "some hosts run a version without backups: upgrade them first");
    else if (kind == WIRE_START_BACKUP)
        (void)handle_start_backup(&req, request);
    else if (kind == WIRE_MANAGE_BACKUPS)
        (void)handle_manage(&req, request);
    else if (kind == WIRE_HOLD_FOR_RESTORE)
        (void)handle_hold(&req, request);
    else if (kind == WIRE_RESTORE_BACKUP)
        (void)handle_restore(&req, request);
    else if (kind == WIRE_GET_SNAPSHOTS)
        (void)list_snapshots(&req, request);
    else if (kind == WIRE_GET_BACKUP_FILES)
        (void)list_files(&req, request);
    else if (kind == WIRE_RESTORE_BACKUP_FILE)
        (void)read_files(&req, request, /* restores= */ true);
    else
        (void)read_secrets(&req, request);
    arena_deinit(&req.mem);
}

/* ---- responses ---- */

static bool set_secret(const struct context *c, struct turn *t, const struct backup_secret *secret,
                       struct arena *mem)
{
    struct ulid nonce = turn_ulid(t);
    struct key32 key;

    keys_mac(&key, bytes_of(c->host_key_pair.secret.b, sizeof(c->host_key_pair.secret.b)),
             "kith restored secret", ulid_bytes(&nonce));
    struct secret_row row = {.value = sealed_value_make(secret->name, secret->value, &key, mem),
                             .set_ms = t->wall_us / KITH_MS,
                             .set_by = bytes_str("backup")};
    int r = sealing_put(c, t, secret->name, row, &key);

    keys_wipe(&key, sizeof(key));
    return r == 0;
}

static void set_secrets(const struct context *c, struct turn *t, const struct host_query *query,
                        struct bytes encoded)
{
    struct buf set = {0}, kept = {0};
    struct backup_result result;
    struct arena mem = {0};
    struct wire_error err;
    bool ok = backup_result_decode(&result, encoded, &mem, &err) == 0;

    for (uint32_t k = 0; ok && k < result.secrets_n; k++) {
        const struct backup_secret *secret = &result.secrets[k];
        bool exists = state_get(t->state, TABLE_ID_SECRET, secret->name) != NULL;
        struct buf *names = exists ? &kept : &set;

        ok = label_is_valid(secret->name) && (exists || set_secret(c, t, secret, &mem));
        buf_printf(names, "%s" BYTES_FMT, names->len ? ", " : "", BYTES_ARG(secret->name));
    }
    const char *text =
        arena_printf(&mem, "restored: %s%s%s", set.len ? buf_cstr(&set) : "none",
                     kept.len ? "; already set, and unchanged: " : "", buf_cstr(&kept));

    if (ok)
        waiter_respond_done(&(struct waiter){query->route, query->correlation}, t,
                            wire_text_sanitize(&mem, bytes_str(text), DONE_TEXT_MAX));
    else
        host_query_fail(t, query, FAIL_CODE_REJECTED,
                        "not all secrets could be stored: see `kith secret ls`");
    buf_deinit(&set);
    buf_deinit(&kept);
    arena_deinit(&mem);
}

bool backup_request_complete(struct host_queries *r, struct context *c, struct turn *t,
                             const struct event_data_moved *e)
{
    const uint64_t flags = TASK_FLAG(LISTS_SNAPSHOTS) | TASK_FLAG(READS_SECRETS) |
                           TASK_FLAG(LISTS_FILES) | TASK_FLAG(RESTORES_FILE);
    struct host_query query;

    if (!(e->number & flags) || !host_query_take(r, e->number & ~flags, &query))
        return false;
    if (e->why.len)
        host_query_fail(t, &query, FAIL_CODE_REJECTED, BYTES_FMT, BYTES_ARG(e->why));
    else if (e->number & TASK_FLAG(LISTS_SNAPSHOTS))
        host_query_reply(t, &query, WIRE_SNAPSHOT_LIST, e->result);
    else if (e->number & (TASK_FLAG(LISTS_FILES) | TASK_FLAG(RESTORES_FILE)))
        host_query_reply(t, &query,
                         e->number & TASK_FLAG(LISTS_FILES) ? WIRE_BACKUP_FILE_LIST : WIRE_DONE,
                         e->result);
    else
        set_secrets(c, t, &query, e->result);
    return true;
}
