#include "core/control/endpoints/registrar.h"

#include "core/control/common/context.h"
#include "core/control/endpoints/checklist.h"
#include "core/control/endpoints/endpoint_set.h"
#include "core/state/hash.h"
#include "core/wire/text.h"

struct request_error {
    enum fail_code code;
    const char *why; /* NULL if the request is acceptable. */
};

/* The same name gives the same id at every start, so that a registrant needs to remember nothing else. */
struct ulid registrar_id_of_name(struct bytes name)
{
    struct ulid id;
    uint64_t half[2] = {hash64_pair(bytes_str("registration 0"), name),
                        hash64_pair(bytes_str("registration 1"), name)};

    for (unsigned k = 0; k < sizeof(id.b); k++)
        id.b[k] = (uint8_t)(half[k / 8] >> (8 * (k % 8)));
    return id;
}

/* ---- validation of checks ---- */

static struct request_error bad_request(const char *why)
{
    return (struct request_error){FAIL_CODE_BAD_REQUEST, why};
}

/* Whether `check` is "service:NAME", the default check ID of another registration. */
static bool is_reserved_check_id(const struct endpoint_set *ep, const struct context *c,
                                 const struct ulid *id, struct bytes check)
{
    struct bytes prefix = bytes_str(CHECKLIST_DEFAULT_PREFIX);

    if (!bytes_starts(check, prefix))
        return false;
    struct ulid other =
        registrar_id_of_name(bytes_of(check.data + prefix.len, check.len - prefix.len));

    return !ulid_equal(&other, id) && registrations_find(ep, c, &other);
}

/* The ID of a check that receives results must be unique on this host. */
static bool is_check_id_in_use(const struct endpoint_set *ep, const struct context *c,
                               const struct ulid *id, struct bytes check)
{
    const struct ulid *owner = check_ttl_find_owner(ep, check);

    return (owner && !ulid_equal(owner, id)) || is_reserved_check_id(ep, c, id, check);
}

static bool is_duplicate_check(const struct registration_row *row, uint32_t i)
{
    for (uint32_t k = 0; k < i; k++) {
        if (bytes_equal(row->checks[k].id, row->checks[i].id))
            return true;
    }
    return false;
}

/* Validates the checks of the registration `id`. */
static struct request_error validate_checks(const struct endpoint_set *ep, const struct context *c,
                                            const struct ulid *id,
                                            const struct registration_row *row, struct arena *mem)
{
    for (uint32_t i = 0; i < row->checks_n; i++) {
        const struct endpoint_check *check = &row->checks[i];

        if (!check->id.len)
            return bad_request("a check in a list needs an id");
        if (check->ttl_ms && check->ttl_ms < REGISTRATION_TTL_MIN_MS)
            return bad_request("a TTL must be at least 500 ms");
        if (is_duplicate_check(row, i))
            return bad_request("two checks have the same id");
        if ((check->ttl_ms || check->plan) && is_check_id_in_use(ep, c, id, check->id))
            return bad_request("another registration has a check of that id");
        const char *why =
            check->plan ? checkrun_validate_plan(ep, c, check->plan, row->addr) : NULL;

        if (why)
            return bad_request(why);
    }
    if (row->keep_on_expiry && !TREE_EMPTY(&ep->check_ttl.ids) &&
        is_check_id_in_use(ep, c, id, checklist_default_id(row->name, mem)))
        return bad_request("another registration has a check with the id of this one's own check");
    return (struct request_error){0};
}

/* ---- registrations ---- */

/* Returns NULL if the id is unknown. Most requests are for new ids, which the state's hash table rules out faster
 * than the sorted list. */
static struct registration *find_existing(const struct endpoint_set *ep, const struct context *c,
                                          const struct turn *t, const struct ulid *id)
{
    struct ulid key[2] = {c->self, *id};

    if (!state_get(t->state, TABLE_ID_REGISTRATION, bytes_of(key, sizeof(key))))
        return NULL;
    return registrations_find(ep, c, id);
}

static void add_row_to_confirm(struct context *c, struct confirm_rows *rows, struct turn *t,
                               const struct ulid *id)
{
    struct buf key = registrations_key(c, id);

    confirm_add_row(rows, t, TABLE_ID_REGISTRATION, buf_bytes(&key));
    buf_deinit(&key);
}

static void send_response(struct context *c, struct turn *t, const struct incoming *in,
                          const struct ack *ack, const struct registered *reply)
{
    struct confirm_rows rows = {0};
    struct buf out = {0};

    registered_encode(&out, reply);
    if (ack->kind != ACK_KIND_LOCAL)
        add_row_to_confirm(c, &rows, t, &reply->instance);
    confirm_respond(c, t, in, ack, &rows, WIRE_REGISTERED, buf_bytes(&out));
    confirm_rows_deinit(&rows);
    buf_deinit(&out);
}

static struct bytes describe_change(struct arena *mem, struct bytes service, const char *what,
                                    struct bytes name)
{
    if (!service.len)
        return bytes_str(name.len ? "the host is changed" : "the checks of this host are changed");
    return wire_text_clip(bytes_str(arena_printf(mem, BYTES_FMT " %s " BYTES_FMT,
                                                 BYTES_ARG(service), what, BYTES_ARG(name))),
                          REGISTERED_TEXT_MAX);
}

static struct request_error validate_registration(const struct endpoint_set *ep,
                                                  const struct context *c, const struct turn *t,
                                                  const struct registration_row *row,
                                                  const struct registration *existing,
                                                  uint32_t batch_n)
{
    if (c->leaving || c->halting)
        return (struct request_error){FAIL_CODE_NOT_READY,
                                      "this host is leaving: register with another"};
    if (ulid_is_zero(&t->post->cluster))
        return (struct request_error){FAIL_CODE_NOT_READY,
                                      "this host has not joined a cluster yet"};
    if (row->ttl_ms && row->ttl_ms < REGISTRATION_TTL_MIN_MS)
        return (struct request_error){FAIL_CODE_BAD_REQUEST, "a TTL must be at least 500 ms"};
    if (!existing && ep->registrations.local_n + batch_n > REGISTRATIONS_MAX)
        return (struct request_error){FAIL_CODE_BUSY,
                                      "this host has reached its limit of registrations"};
    return (struct request_error){0};
}

struct bytes registrar_default_name(const struct registration_row *row, struct arena *mem)
{
    struct buf name = {0};

    buf_printf(&name, BYTES_FMT "@" BYTES_FMT, BYTES_ARG(row->service), BYTES_ARG(row->addr));
    if (row->ports_n)
        buf_printf(&name, ":%u", row->ports[0].port);
    struct bytes kept =
        arena_bytes(mem, wire_text_clip(buf_bytes(&name), REGISTER_ENDPOINT_NAME_MAX));

    buf_deinit(&name);
    return kept;
}

static struct registration_row row_from_request(const struct context *c,
                                                const struct register_endpoint *request,
                                                struct arena *mem)
{
    struct registration_row row = {
        .service = request->service,
        .name = request->name,
        .addr = request->addr.len ? request->addr : bytes_str(c->host.advertised),
        .fixed_addr = bytes_equal_str(request->addr, c->host.advertised),
        .ports = request->ports,
        .ports_n = request->ports_n,
        .tags = request->tags,
        .tags_n = request->tags_n,
        .meta = request->meta,
        .meta_n = request->meta_n,
        .ttl_ms = request->ttl_ms,
        .health = request->health,
        .keep_on_expiry = request->keep_on_expiry,
        .deregister_after_ms = request->deregister_after_ms,
        .checks = request->checks,
        .checks_n = request->checks_n,
    };

    if (!row.name.len)
        row.name = registrar_default_name(&row, mem);
    return row;
}

/* A requested registration. */
struct pending_registration {
    struct registration_row row;
    struct ulid id;
    struct registration *existing; /* The registration that it replaces, or NULL. */
};

/* Carries the results of existing checks over to the new row, and restarts the TTLs of the requested checks. With
 * `add`, also keeps existing checks that the request omits. Returns an error message, or NULL. */
static const char *merge_existing_checks(struct endpoint_set *ep, struct context *c,
                                         const struct turn *t, struct pending_registration *entry,
                                         bool add, struct arena *mem)
{
    const struct registration_row *old_row =
        entry->existing ? registration_read(entry->existing, mem) : NULL;
    struct registration_row *row = &entry->row;

    if (!row->checks_n && !(old_row && (row->keep_on_expiry || add))) /* The common case. */
        return NULL;
    struct checklist list = checklist_of(row, mem), previous = {0};

    if (old_row)
        previous = checklist_of(old_row, mem);
    checklist_keep_results(&list, &previous,
                           /* all= */ old_row && row->keep_on_expiry && old_row->keep_on_expiry);
    for (uint32_t i = 0; i < list.n; i++)
        check_ttl_renew(ep, c, t, &list.items[i]);
    for (uint32_t i = 0; i < previous.n && add; i++) {
        if (!checklist_find(&list, previous.items[i].id) &&
            !checklist_add(&list, &previous.items[i]))
            return CHECKLIST_FULL_TEXT;
    }
    checklist_store(row, &list, mem);
    return NULL;
}

/* Builds and validates the row of a request, including its checks. `batch_n` is the number of registrations
 * requested together. */
static struct request_error prepare_registration(struct endpoint_set *ep, struct context *c,
                                                 const struct turn *t,
                                                 const struct register_endpoint *request,
                                                 uint32_t batch_n, struct pending_registration *ret,
                                                 struct arena *mem)
{
    ret->row = row_from_request(c, request, mem);
    ret->id = registrar_id_of_name(ret->row.name);
    ret->existing = find_existing(ep, c, t, &ret->id);
    struct request_error error = validate_registration(ep, c, t, &ret->row, ret->existing, batch_n);

    if (!error.why && !ret->row.service.len && !registration_is_external(&ret->row))
        error = (struct request_error){FAIL_CODE_BAD_REQUEST,
                                       "a registration needs the name of its service"};
    if (!error.why)
        error = validate_checks(ep, c, &ret->id, &ret->row, mem);
    if (!error.why)
        error = (struct request_error){
            FAIL_CODE_BAD_REQUEST,
            merge_existing_checks(ep, c, t, ret, request->append_checks, mem)};
    return error;
}

/* Writes the row, or only renews its TTL if it is unchanged. The index is updated later, with all other changed
 * rows. */
static int put_or_renew(struct endpoint_set *ep, struct context *c, struct turn *t,
                        const struct ulid *id, const struct registration_row *row,
                        struct registration *existing, bool *ret_changed)
{
    struct buf key = registrations_key(c, id), value = {0};
    int result = 0;

    registration_row_encode(&value, row);
    const struct row *stored =
        existing ? state_get(t->state, TABLE_ID_REGISTRATION, buf_bytes(&key)) : NULL;

    if (stored && bytes_equal(stored->value, buf_bytes(&value))) {
        if (!registration_awaits_reaping(row))
            registrations_renew(ep, c, t, existing);
    } else if (value.len > STATE_VALUE_MAX) {
        result = STATE_BAD;
    } else {
        *ret_changed = true;
        result = state_put(t->state, TABLE_ID_REGISTRATION, buf_bytes(&key), buf_bytes(&value),
                           /* major= */ 0, /* expires_ms= */ 0);
    }
    buf_deinit(&key);
    buf_deinit(&value);
    return result;
}

/* Writes the registration and responds. `what` describes the change in the response. The response's `lookup_seq` lets
 * the client wait until local lookups show the change. */
static void write_and_respond(struct endpoint_set *ep, struct context *c, struct turn *t,
                              const struct incoming *in, const struct ack *ack,
                              const struct ulid *id, const struct registration_row *row,
                              struct registration *existing, const char *what, struct arena *mem)
{
    bool changed = false;
    int result = put_or_renew(ep, c, t, id, row, existing, &changed);

    if (result == STATE_BAD)
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST,
                  "an endpoint may take at most 256 KiB, including its tags and meta");
    else if (result != 0)
        turn_fail(t, in, FAIL_CODE_REJECTED, "this host cannot store the change now");
    else
        send_response(
            c, t, in, ack,
            &(struct registered){.instance = *id,
                                 .name = row->name,
                                 .lookup_seq = changed ? discovery_barrier(&ep->discovery, in) : 0,
                                 .text = describe_change(mem, row->service, what, row->name)});
}

void registrar_register(struct endpoint_set *ep, struct context *c, struct turn *t,
                        const struct incoming *in)
{
    struct arena mem = {0};
    struct register_endpoint request;
    struct wire_error err;

    if (register_endpoint_decode(&request, in->payload, &mem, &err)) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
        arena_deinit(&mem);
        return;
    }
    struct pending_registration entry;
    struct request_error error =
        prepare_registration(ep, c, t, &request, /* batch_n= */ 1, &entry, &mem);

    if (error.why)
        turn_fail(t, in, error.code, "%s", error.why);
    else
        write_and_respond(ep, c, t, in, &request.ack, &entry.id, &entry.row, entry.existing,
                          "is registered as", &mem);
    arena_deinit(&mem);
}

/* Prepares one entry of a bulk request. Returns 0, or 1 after sending an error response. */
static int prepare_bulk_entry(struct endpoint_set *ep, struct context *c, struct turn *t,
                              const struct incoming *in, struct bytes encoded, uint32_t batch_n,
                              struct pending_registration *ret, struct arena *mem)
{
    struct register_endpoint request;
    struct wire_error err;

    if (register_endpoint_decode(&request, encoded, mem, &err)) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
        return 1;
    }
    struct request_error error = prepare_registration(ep, c, t, &request, batch_n, ret, mem);

    if (error.why)
        turn_fail(t, in, error.code, BYTES_FMT ": %s", BYTES_ARG(ret->row.name), error.why);
    return error.why != NULL;
}

static void send_bulk_response(struct endpoint_set *ep, struct context *c, struct turn *t,
                               const struct incoming *in, const struct ack *ack,
                               const struct pending_registration *all, uint32_t n,
                               struct arena *mem)
{
    struct registered_info *infos = arena_array(mem, n, sizeof(*infos));
    struct registered_endpoints reply = {.registered = infos,
                                         .registered_n = n,
                                         .lookup_seq = discovery_barrier(&ep->discovery, in)};
    struct confirm_rows rows = {0};
    struct buf out = {0};

    for (uint32_t i = 0; i < n; i++) {
        infos[i] = (struct registered_info){
            .instance = all[i].id,
            .name = all[i].row.name,
            .text = describe_change(mem, all[i].row.service, "is registered as", all[i].row.name)};
        if (ack->kind != ACK_KIND_LOCAL)
            add_row_to_confirm(c, &rows, t, &all[i].id);
    }
    registered_endpoints_encode(&out, &reply);
    confirm_respond(c, t, in, ack, &rows, WIRE_REGISTERED_ENDPOINTS, buf_bytes(&out));
    confirm_rows_deinit(&rows);
    buf_deinit(&out);
}

static void register_all(struct endpoint_set *ep, struct context *c, struct turn *t,
                         const struct incoming *in, const struct register_endpoints *request,
                         struct arena *mem)
{
    uint32_t n = request->endpoints_n;
    struct pending_registration *all = arena_array(mem, n, sizeof(*all));

    for (uint32_t i = 0; i < n; i++) {
        if (prepare_bulk_entry(ep, c, t, in, request->endpoints[i], n, &all[i], mem))
            return;
    }
    bool changed = false;

    for (uint32_t i = 0; i < n; i++) {
        if (put_or_renew(ep, c, t, &all[i].id, &all[i].row, all[i].existing, &changed) == 0)
            continue;
        turn_fail(t, in, FAIL_CODE_REJECTED,
                  BYTES_FMT " and the entries after it cannot be registered now",
                  BYTES_ARG(all[i].row.name));
        return;
    }
    send_bulk_response(ep, c, t, in, &request->ack, all, n, mem);
}

void registrar_register_all(struct endpoint_set *ep, struct context *c, struct turn *t,
                            const struct incoming *in)
{
    struct arena mem = {0};
    struct register_endpoints request;
    struct wire_error err;

    if (register_endpoints_decode(&request, in->payload, &mem, &err))
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else
        register_all(ep, c, t, in, &request, &mem);
    arena_deinit(&mem);
}

/* If this host has no such registration, sends an error response and returns NULL. */
static struct registration *find_or_fail(struct endpoint_set *ep, struct context *c, struct turn *t,
                                         const struct incoming *in, const struct ulid *id,
                                         struct bytes name)
{
    struct registration *existing = registrations_find(ep, c, id);

    if (!existing)
        turn_fail(t, in, FAIL_CODE_NOT_FOUND,
                  "nothing is registered with this host as " BYTES_FMT
                  ": use the host that it was registered with",
                  BYTES_ARG(name));
    return existing;
}

static void delete_and_respond(struct endpoint_set *ep, struct context *c, struct turn *t,
                               const struct incoming *in, const struct ack *ack,
                               const struct registration *existing, struct arena *mem)
{
    const struct registration_row *row = registration_read(existing, mem);
    struct registered reply = {
        .instance = *registration_id(existing),
        .name = row->name,
        .lookup_seq = discovery_barrier(&ep->discovery, in),
        .text = describe_change(mem, row->service, "is no longer registered as", row->name)};

    if (registrations_delete(ep, c, t, &reply.instance) != 0)
        turn_fail(t, in, FAIL_CODE_REJECTED, "this cannot be deregistered now");
    else
        send_response(c, t, in, ack, &reply);
}

void registrar_deregister(struct endpoint_set *ep, struct context *c, struct turn *t,
                          const struct incoming *in)
{
    struct arena mem = {0};
    struct deregister_endpoint request;
    struct wire_error err;

    if (deregister_endpoint_decode(&request, in->payload, &mem, &err)) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
        arena_deinit(&mem);
        return;
    }
    struct ulid id = registrar_id_of_name(request.name);
    const struct registration *existing = find_or_fail(ep, c, t, in, &id, request.name);

    if (existing)
        delete_and_respond(ep, c, t, in, &request.ack, existing, &mem);
    arena_deinit(&mem);
}

/* ---- finding a check ---- */

struct check_ref { /* The registration and check that a request refers to. */
    struct ulid id;
    struct registration *existing;
    struct registration_row row;
    struct bytes check; /* The check's ID. */
    struct checklist list;
};

/* The registration's name in "service:NAME", for a client that names only the check. */
static struct bytes name_from_check_id(struct bytes check)
{
    struct bytes prefix = bytes_str(CHECKLIST_DEFAULT_PREFIX);

    return bytes_starts(check, prefix) ? bytes_of(check.data + prefix.len, check.len - prefix.len)
                                       : (struct bytes){0};
}

const struct registration *registrar_resolve(const struct endpoint_set *ep, const struct context *c,
                                             struct bytes name, struct bytes check)
{
    const struct ulid *owner = name.len ? NULL : check_ttl_find_owner(ep, check);
    struct ulid id =
        owner ? *owner : registrar_id_of_name(name.len ? name : name_from_check_id(check));

    return registrations_find(ep, c, &id);
}

static int resolve_check(struct endpoint_set *ep, struct context *c, struct turn *t,
                         const struct incoming *in, struct bytes name, struct bytes check,
                         struct check_ref *ret, struct arena *mem)
{
    const struct ulid *owner = name.len ? NULL : check_ttl_find_owner(ep, check);

    if (!name.len && !owner && !name_from_check_id(check).len) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, "this host has no check " BYTES_FMT,
                  BYTES_ARG(check));
        return 1;
    }
    ret->id = owner ? *owner : registrar_id_of_name(name.len ? name : name_from_check_id(check));
    ret->existing = find_or_fail(ep, c, t, in, &ret->id, name.len ? name : check);
    if (!ret->existing)
        return 1;
    ret->row = *registration_read(ret->existing, mem);
    ret->check = check.len ? check : checklist_default_id(ret->row.name, mem);
    ret->list = checklist_of(&ret->row, mem);
    return 0;
}

/* ---- results of checks ---- */

/* Returns the reported check. A registration without checks gets its own check with the first report. If there is no
 * such check, sends an error response and returns NULL. */
static struct endpoint_check *find_reported_check(struct turn *t, const struct incoming *in,
                                                  struct check_ref *ref, struct arena *mem)
{
    struct endpoint_check *check = checklist_find(&ref->list, ref->check);

    if (!check && !ref->list.n && bytes_equal(ref->check, checklist_default_id(ref->row.name, mem)))
        check = checklist_add(&ref->list, &(struct endpoint_check){.id = ref->check});
    if (!check)
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, BYTES_FMT " has no check " BYTES_FMT,
                  BYTES_ARG(ref->row.name), BYTES_ARG(ref->check));
    return check;
}

static void apply_report(struct endpoint_set *ep, struct context *c, struct turn *t,
                         const struct incoming *in, const struct report_endpoint *request,
                         struct arena *mem)
{
    struct check_ref ref;

    if (resolve_check(ep, c, t, in, request->name, request->check, &ref, mem))
        return;
    struct endpoint_check *check = find_reported_check(t, in, &ref, mem);

    if (!check)
        return;
    if (check->plan) {
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST,
                  BYTES_FMT " has no TTL: this host runs the check itself", BYTES_ARG(check->id));
        return;
    }
    check->health = request->health;
    check->output = request->output;
    check_ttl_renew(ep, c, t, check);
    checklist_store(&ref.row, &ref.list, mem);
    write_and_respond(ep, c, t, in, &request->ack, &ref.id, &ref.row, ref.existing,
                      endpoint_health_name(request->health), mem);
}

void registrar_report(struct endpoint_set *ep, struct context *c, struct turn *t,
                      const struct incoming *in)
{
    struct arena mem = {0};
    struct report_endpoint request;
    struct wire_error err;

    if (report_endpoint_decode(&request, in->payload, &mem, &err))
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else
        apply_report(ep, c, t, in, &request, &mem);
    arena_deinit(&mem);
}

/* ---- adding and removing checks ---- */

/* Adds or replaces the check, keeping the results of a replaced one. Returns false if the list is full. */
static bool put_check(struct check_ref *ref, const struct check_endpoint *request)
{
    const struct endpoint_check *previous = checklist_find(&ref->list, ref->check);
    struct endpoint_check check = {
        .id = ref->check,
        .name = request->label,
        .notes = request->notes,
        .ttl_ms = request->ttl_ms,
        .plan = request->plan,
        .deregister_after_ms = ref->row.service.len ? request->deregister_after_ms : 0,
        .health = previous ? previous->health : request->health,
        .output = previous ? previous->output : (struct bytes){0},
    };

    return checklist_add(&ref->list, &check) != NULL;
}

static void remove_check(struct endpoint_set *ep, struct context *c, struct turn *t,
                         const struct incoming *in, const struct check_endpoint *request,
                         struct check_ref *ref, struct arena *mem)
{
    if (!checklist_find(&ref->list, ref->check)) {
        turn_fail(t, in, FAIL_CODE_NOT_FOUND, BYTES_FMT " has no check " BYTES_FMT,
                  BYTES_ARG(ref->row.name), BYTES_ARG(ref->check));
        return;
    }
    checklist_remove(&ref->list, ref->check);
    if (!ref->row.service.len && !ref->list.n) {
        delete_and_respond(ep, c, t, in, &request->ack, ref->existing, mem);
        return;
    }
    checklist_store(&ref->row, &ref->list, mem);
    write_and_respond(ep, c, t, in, &request->ack, &ref->id, &ref->row, ref->existing,
                      "is no longer checked as", mem);
}

/* Selects this host's list of checks, which may not exist yet. Host checks have no reap time. */
static void find_host_checks(const struct endpoint_set *ep, const struct context *c,
                             const struct check_endpoint *request, struct check_ref *ret,
                             struct arena *mem)
{
    *ret = (struct check_ref){.check = request->check};
    ret->existing = registrations_find(ep, c, &ret->id);
    if (ret->existing)
        ret->row = *registration_read(ret->existing, mem);
    ret->list = checklist_of(&ret->row, mem);
}

static void apply_check_request(struct endpoint_set *ep, struct context *c, struct turn *t,
                                const struct incoming *in, const struct check_endpoint *request,
                                struct arena *mem)
{
    bool is_removal = !request->ttl_ms && !request->plan;
    struct request_error error = {0};
    struct check_ref ref;

    if (!request->name.len && !is_removal)
        find_host_checks(ep, c, request, &ref, mem);
    else if (resolve_check(ep, c, t, in, request->name, request->check, &ref, mem))
        return;
    if (is_removal) {
        remove_check(ep, c, t, in, request, &ref, mem);
        return;
    }
    if (put_check(&ref, request)) {
        checklist_store(&ref.row, &ref.list, mem);
        error = validate_registration(ep, c, t, &ref.row, ref.existing, /* batch_n= */ 1);
    } else {
        error = bad_request(CHECKLIST_FULL_TEXT);
    }
    if (!error.why)
        error = validate_checks(ep, c, &ref.id, &ref.row, mem);
    if (error.why) {
        turn_fail(t, in, error.code, "%s", error.why);
        return;
    }
    for (uint32_t i = 0; i < ref.row.checks_n; i++) {
        if (bytes_equal(ref.row.checks[i].id, ref.check))
            check_ttl_renew(ep, c, t, &ref.row.checks[i]);
    }
    write_and_respond(ep, c, t, in, &request->ack, &ref.id, &ref.row, ref.existing, "is checked as",
                      mem);
}

void registrar_check(struct endpoint_set *ep, struct context *c, struct turn *t,
                     const struct incoming *in)
{
    struct arena mem = {0};
    struct check_endpoint request;
    struct wire_error err;

    if (check_endpoint_decode(&request, in->payload, &mem, &err))
        turn_fail(t, in, FAIL_CODE_BAD_REQUEST, "%s: %s", err.field, err.why);
    else
        apply_check_request(ep, c, t, in, &request, &mem);
    arena_deinit(&mem);
}

/* ---- a change of this host's address ---- */

/* Returns the address that this host advertised before; empty if there was none or it is unchanged. */
static struct bytes previous_address(const struct context *c)
{
    const struct member *m = members_get(c->catalog.members, &c->self);

    if (!m || !m->row || bytes_equal_str(m->row->host, c->host.advertised))
        return (struct bytes){0};
    return m->row->host;
}

static bool follows_host_address(const struct context *c, const struct registration_row *row,
                                 struct bytes previous)
{
    return row->service.len && bytes_equal(row->addr, previous) && !registration_is_external(row) &&
           !(row->fixed_addr && hostaddr_has(&c->host, previous));
}

/* Regenerates a default name, which contains the address, so that the client's next identical request finds the
 * registration. */
static void update_address(struct endpoint_set *ep, struct context *c, struct turn *t,
                           const struct ulid *id, struct registration_row *row, struct arena *mem)
{
    bool has_custom_name = !bytes_equal(row->name, registrar_default_name(row, mem));
    struct buf value = {0};
    struct ulid to = *id;

    row->addr = bytes_str(c->host.advertised);
    if (!has_custom_name) {
        row->name = registrar_default_name(row, mem);
        to = registrar_id_of_name(row->name);
        (void)registrations_delete(ep, c, t, id);
    }
    struct buf key = registrations_key(c, &to);

    registration_row_encode(&value, row);
    (void)state_put(t->state, TABLE_ID_REGISTRATION, buf_bytes(&key), buf_bytes(&value),
                    /* major= */ 0, /* expires_ms= */ 0);
    buf_deinit(&value);
    buf_deinit(&key);
}

/* Collects the ids first, because writing and deleting rows invalidates the iteration. */
void registrar_update_addresses(struct endpoint_set *ep, struct context *c, struct turn *t)
{
    struct bytes previous = previous_address(c), self = ulid_bytes(&c->self);
    struct arena mem = {0};
    uint32_t n = 0;

    if (!previous.len || !ep->registrations.local_n)
        return;
    struct ulid *ids = arena_array(&mem, ep->registrations.local_n, sizeof(*ids));
    const struct row *row = state_first(t->state, TABLE_ID_REGISTRATION, self);

    for (; row && n < ep->registrations.local_n; row = state_next(t->state, row, self)) {
        struct ulid node;

        n += instance_key_parse(row->key, &node, &ids[n]);
    }
    for (uint32_t i = 0; i < n; i++) {
        const struct registration *r = registrations_find(ep, c, &ids[i]);
        struct registration_row decoded =
            r ? *registration_read(r, &mem) : (struct registration_row){0};

        if (follows_host_address(c, &decoded, previous))
            update_address(ep, c, t, &ids[i], &decoded, &mem);
    }
    arena_deinit(&mem);
}
