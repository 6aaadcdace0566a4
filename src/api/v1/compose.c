/*
 * API routes for Compose files. A worker thread (api/http/worker.h) parses the file and resolves its images.
 *
 * A deploy has the same steps as `kith deploy`: get_stacks for the digests in use, get_variables, loading in the
 * worker, get_pushed, resolving in the worker, place_by_paths, get_plan, and apply. A redeploy begins with get_source.
 */
#include "api/http/http_auth.h"
#include "api/http/worker.h"
#include "api/v1/compose_request.h"
#include "api/v1/native.h"
#include "api/v1/native_request.h"
#include "core/control/placement/path_placement.h"
#include "core/wire/gen/operation.h"
#include "core/wire/gen/push.h"
#include "core/wire/text.h"
#include "formats/compose/deployment.h"
#include "formats/compose/model_json.h"
#include "formats/compose/replay.h"
#include "lib/base/name_syntax.h"
#include "lib/os/clock.h"
#include "workload/image/image_inspect.h"

#include <stdlib.h>
#include <string.h>

struct compose_job {
    struct arena mem;
    struct compose_context c;
    struct compose_request request;
    struct compose_project project;
    char *model; /* the JSON output of `compose config`; from malloc() */

    struct stack_list deployed;
    struct variable_list variables;
    struct recording *recording;
    struct replay *replay;  /* NULL unless it is a redeploy */
    uint32_t next_deployed; /* the service whose specification is requested next */
    struct translated services;
    struct get_pushed lookup;
    struct image_metadata *pushed; /* NULL until the response to `lookup` arrives */
    struct path_hosts placement;
    struct get_plan plan;
    struct apply apply;
    json_t *response;
};

static void destroy_job(void *data)
{
    struct compose_job *job = data;

    compose_context_deinit(&job->c);
    free(job->model);
    json_decref(job->response);
    arena_deinit(&job->mem);
}

/* Returns NULL after responding with an error. */
static struct compose_job *create_job(struct exchange *x, enum compose_request_kind kind)
{
    struct compose_job *job = worker_reserve(x, sizeof(*job), destroy_job);

    if (!job)
        return NULL;
    job->c.mem = &job->mem;
    return compose_request_read(&job->request, x, kind, &job->mem) ? job : NULL;
}

/* Returns NULL while the worker runs, or after responding with the job's errors. */
static struct compose_job *get_finished_job(struct exchange *x)
{
    struct compose_job *job = worker_has_ended(x) ? worker_data(x) : NULL;

    if (!job || !job->c.errors_n)
        return job;
    response_error(x, 400, "bad_request", "%s", buf_cstr(&job->c.errors));
    return NULL;
}

/* ---- compose config ---- */

static void render_config(void *data)
{
    struct compose_job *job = data;

    if (!compose_load_standalone(&job->project, &job->c, &job->request.file))
        return;
    json_t *model = compose_model_json(&job->project, &job->mem);

    job->model = json_dumps(model, JSON_COMPACT);
    json_decref(model);
}

void native_compose_config(struct exchange *x)
{
    if (!x->worker) {
        if (create_job(x, COMPOSE_REQUEST_CONFIG))
            worker_start(x, render_config);
        return;
    }
    const struct compose_job *job = get_finished_job(x);

    if (job && job->model)
        buf_str(response_json(x), job->model);
    else if (job)
        response_error(x, 500, "internal", "the project cannot be written as JSON");
}

/* ---- deploy ---- */

static bool inspect_images(void *arg, struct image_metadata *images, uint32_t count,
                           struct arena *mem, struct buf *why)
{
    (void)arg;
    return image_inspect(images, count, COMPOSE_INSPECT_TIMEOUT_S, mem, why);
}

static bool load_project(struct compose_job *job)
{
    struct compose_request *r = &job->request;

    if (job->replay)
        return replay_load(job->replay, r->file.name, &job->variables, &job->project,
                           &job->services, &r->options);
    struct compose_options options = compose_prepare_standalone(&job->c, &r->file);

    job->recording = recording_new(&job->c, &options);
    recording_use_variables(job->recording, &job->variables);
    return recording_load(job->recording, &job->project, &job->services, &r->options);
}

static void load_services(void *data)
{
    struct compose_job *job = data;

    if (!load_project(job))
        return;
    job->lookup = (struct get_pushed){.names = compose_image_names(&job->services, &job->mem),
                                      .names_n = job->services.count,
                                      .stack = bytes_str(job->project.name)};
}

/* Resolves the images and builds the deployment. An existing stack keeps its origin, so that commands run in its
 * project directory still find it. */
static void build_deployment(void *data)
{
    struct compose_job *job = data;
    struct translate_options *options = &job->request.options;
    struct compose_resolver resolver = {.run = inspect_images,
                                        .deployed =
                                            job->deployed.stacks_n ? job->deployed.stacks : NULL,
                                        .pushed = job->pushed,
                                        .now_ms = clock_wall_us() / KITH_MS,
                                        .pull = job->request.pull};

    if (job->replay)
        (void)replay_build_request(job->replay, &job->plan, &job->project, &job->services, options,
                                   resolver);
    else if (compose_resolve(&job->services, &job->c, &job->project, options, &resolver) &&
             compose_build_request(&job->plan, &job->c, &job->project, &job->services, options))
        recording_finish(job->recording, &job->project, &job->services, options, &job->plan);
    if (resolver.deployed)
        job->plan.deployment.origin = resolver.deployed->origin;
    job->plan.deployment.adopt = true;
    job->plan.deployment.remove_orphans = job->request.remove_orphans;
    job->plan.deployment.skip_rehearsal = job->request.skip_rehearsal;
}

static void on_deployed_service(struct exchange *x, enum wire_kind kind, struct bytes payload);

/* Requests the deployed specifications one by one, and then builds the deployment. */
static void read_deployed_services(struct exchange *x, struct compose_job *job)
{
    struct deployed_mounts *mounts = &job->request.options.mounts;

    if (job->deployed.stacks_n && !mounts->stack) {
        mounts->stack = job->deployed.stacks;
        mounts->specs = arena_array(&job->mem, mounts->stack->services_n, sizeof(*mounts->specs));
    }
    while (mounts->stack && job->next_deployed < mounts->stack->services_n) {
        struct bytes name = mounts->stack->services[job->next_deployed++].service;

        if (compose_needs_deployed(&job->services, name)) {
            native_request(x, WIRE_GET_SERVICES, &(struct get_services){.service = name},
                           on_deployed_service);
            return;
        }
    }
    worker_start(x, build_deployment);
}

static void on_deployed_service(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct compose_job *job = worker_data(x);
    struct deployed_mounts *mounts = &job->request.options.mounts;
    struct services found;
    struct wire_error err;

    if (kind != WIRE_SERVICES ||
        services_decode(&found, arena_bytes(&job->mem, payload), &job->mem, &err)) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
        return;
    }
    if (found.services_n && found.services->spec)
        mounts->specs[mounts->specs_n++] = *found.services->spec;
    read_deployed_services(x, job);
}

static void on_variables(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct compose_job *job = worker_data(x);
    struct wire_error err;

    if (kind != WIRE_VARIABLE_LIST ||
        variable_list_decode(&job->variables, arena_bytes(&job->mem, payload), &job->mem, &err))
        response_error(x, 500, "internal", "cannot parse the daemon's response");
    else
        worker_start(x, load_services);
}

static void on_stack(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct compose_job *job = worker_data(x);
    struct wire_error err;

    if (kind != WIRE_STACK_LIST ||
        stack_list_decode(&job->deployed, arena_bytes(&job->mem, payload), &job->mem, &err))
        response_error(x, 500, "internal", "cannot parse the daemon's response");
    else
        native_request(x, WIRE_GET_VARIABLES,
                       &(struct get_variables){bytes_str(job->request.file.name)}, on_variables);
}

/* Returns false after responding with an error. */
static bool open_source(struct exchange *x, struct replay *ret, struct compose_context *c,
                        enum wire_kind kind, struct bytes payload)
{
    struct release_source release;
    struct wire_error err;

    if (kind != WIRE_RELEASE_SOURCE || release_source_decode(&release, payload, c->mem, &err))
        response_error(x, 500, "internal", "cannot parse the daemon's response");
    else if (!replay_open(ret, c, &release))
        response_error(x, 409, "rejected", "%s", buf_cstr(&c->errors));
    else
        return true;
    return false;
}

static void on_source(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct compose_job *job = worker_data(x);
    const struct compose_request *r = &job->request;

    job->replay = arena_alloc(&job->mem, sizeof(*job->replay));
    compose_limit_for_daemon(&job->c);
    if (!open_source(x, job->replay, &job->c, kind, payload))
        return;
    if (r->revision && !bytes_equal_str(job->replay->release.revision, r->revision))
        response_error(
            x, 409, "rejected",
            "another release has come between: load the source again, and repeat the edit");
    else if (job->replay->release.drift.len && !r->force)
        response_error(x, 409, "rejected",
                       BYTES_FMT ". A redeploy would undo that: correct it, or use `force`",
                       BYTES_ARG(job->replay->release.drift));
    else if (r->file.text.data && !replay_edit(job->replay, r->path, r->file.text))
        response_error(x, 400, "bad_request", "%s", buf_cstr(&job->c.errors));
    else
        native_request(x, WIRE_GET_STACKS, &(struct get_stacks){bytes_str(r->file.name)}, on_stack);
}

static void on_pushed(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct compose_job *job = worker_data(x);
    struct pushed_images found;
    struct wire_error err;

    if (kind != WIRE_PUSHED_IMAGES ||
        pushed_images_decode(&found, arena_bytes(&job->mem, payload), &job->mem, &err) ||
        found.images_n != job->services.count) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
        return;
    }
    job->pushed = arena_array(&job->mem, found.images_n + 1, sizeof(*job->pushed));
    for (uint32_t i = 0; i < found.images_n; i++)
        job->pushed[i] = found.images[i].metadata;
    read_deployed_services(x, job);
}

static void add_note(json_t *notes, const char *line, struct arena *mem)
{
    struct bytes text = wire_text_sanitize(mem, bytes_str(line), 3 * strlen(line));

    json_array_append_new(notes, json_stringn((const char *)text.data, text.len));
}

static json_t *collect_notes(struct compose_job *job)
{
    char *rest = arena_str(&job->mem, buf_bytes(&job->c.warnings));
    json_t *notes = json_array();
    const struct tree *note;

    for (const char *line; (line = strsep(&rest, "\n")) != NULL && *line;)
        add_note(notes, line, &job->mem);
    TREE_EACH (note, job->services.notes)
        add_note(notes, note->key, &job->mem);
    for (uint32_t i = 0; i < job->placement.notes_n; i++)
        add_note(notes, arena_str(&job->mem, job->placement.notes[i]), &job->mem);
    return notes;
}

static void on_applied(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct compose_job *job = worker_data(x);
    json_t *items = native_decode_items(x, kind, payload);

    if (!items)
        return;
    json_object_update(job->response, json_array_get(items, 0));
    json_decref(items);
    native_respond(x, 202, json_incref(job->response));
}

static void on_rehearsal(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct compose_job *job = worker_data(x);
    json_t *items = native_decode_items(x, kind, payload);

    if (!items)
        return;
    json_object_set(job->response, "rehearsal", json_array_get(items, 0));
    json_decref(items);
    native_respond(x, 202, json_incref(job->response));
}

static void on_plan(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct compose_job *job = worker_data(x);
    json_t *steps = native_decode_items(x, kind, payload);
    struct deploy_plan plan;
    struct wire_error err;

    if (!steps)
        return;
    job->response = json_pack("{s:o, s:o}", "plan", steps, "notes", collect_notes(job));
    if (!deploy_plan_decode(&plan, payload, &job->mem, &err) && plan.needs_rehearsal)
        json_object_set_new(job->response, "needs_rehearsal", json_true());
    job->apply = (struct apply){.id = job->apply.id,
                                .ack = job->apply.ack,
                                .specs = job->plan.specs,
                                .specs_n = job->plan.specs_n,
                                .deployment = &job->plan.deployment};
    if (job->request.dry_run)
        native_respond(x, 200, json_incref(job->response));
    else if (job->request.restore)
        native_request(x, WIRE_DEPLOY_RESTORED, &(struct deploy_restored){.apply = job->apply},
                       on_applied);
    else if (job->request.rehearse)
        native_request(x, WIRE_START_REHEARSAL,
                       &(struct start_rehearsal){.id = job->apply.id,
                                                 .specs = job->plan.specs,
                                                 .specs_n = job->plan.specs_n,
                                                 .deployment = job->plan.deployment},
                       on_rehearsal);
    else
        native_request(x, WIRE_APPLY, &job->apply, on_applied);
}

static void on_placement(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct compose_job *job = worker_data(x);
    struct wire_error err;

    if (kind != WIRE_PATH_HOSTS ||
        path_hosts_decode(&job->placement, arena_bytes(&job->mem, payload), &job->mem, &err)) {
        response_error(x, 500, "internal", "cannot parse the daemon's response");
    } else if (job->placement.refusal.len) {
        response_error(x, 409, "rejected", BYTES_FMT, BYTES_ARG(job->placement.refusal));
    } else {
        compose_pin_services(&job->services, &job->placement, &job->mem);
        native_request(x, WIRE_GET_PLAN, &job->plan, on_plan);
    }
}

/* Rejects other parameters, so that an option such as dry_run is not silently ignored in the query. */
static bool read_query(struct exchange *x, struct apply *ret)
{
    json_t *query = native_parse_query(x);
    size_t known =
        (size_t)(json_object_get(query, "id") != NULL) + (json_object_get(query, "ack") != NULL);
    bool good = json_object_size(query) == known;

    if (good)
        good = native_read_object(x, &apply_struct, ret, query);
    else
        response_error(x, 400, "bad_request",
                       "the query takes id, ack and timeout: put other options into the body");
    json_decref(query);
    return good;
}

/* The peer checks all permissions later. This early check keeps unauthorized callers from making the host contact
 * image registries. */
static void begin_deploy(struct exchange *x, enum compose_request_kind kind)
{
    struct bytes stack = x->match.args[0];

    if (!stack_name_is_valid(stack)) {
        response_error(x, 400, "bad_request", STACK_NAME_RULE);
        return;
    }
    const struct authority_subject *who = x->hub->directory.who;

    if (!(who && authority_only_releases(who, stack)) &&
        !http_auth_require(x, ACCESS_PERMISSION_RUN, authority_object(OBJECT_KIND_STACK, stack)))
        return;
    struct compose_job *job = create_job(x, kind);

    if (!job || !read_query(x, &job->apply))
        return;
    job->request.file.name = arena_str(&job->mem, stack);
    if (kind == COMPOSE_REQUEST_REDEPLOY)
        native_request(x, WIRE_GET_SOURCE,
                       &(struct get_source){stack, .needs_majority = !job->request.force},
                       on_source);
    else
        native_request(x, WIRE_GET_STACKS, &(struct get_stacks){stack}, on_stack);
}

static void advance_deploy(struct exchange *x, enum compose_request_kind kind)
{
    if (!x->worker) {
        begin_deploy(x, kind);
        return;
    }
    const struct compose_job *job = get_finished_job(x);

    if (job && !job->pushed)
        native_request(x, WIRE_GET_PUSHED, &job->lookup, on_pushed);
    else if (job && path_placement_is_needed(job->plan.specs, job->plan.specs_n))
        native_request(
            x, WIRE_PLACE_BY_PATHS,
            &(struct place_by_paths){.specs = job->plan.specs, .specs_n = job->plan.specs_n},
            on_placement);
    else if (job)
        native_request(x, WIRE_GET_PLAN, &job->plan, on_plan);
}

void native_deploy(struct exchange *x)
{
    advance_deploy(x, COMPOSE_REQUEST_DEPLOY);
}

void native_redeploy(struct exchange *x)
{
    advance_deploy(x, COMPOSE_REQUEST_REDEPLOY);
}

/* ---- the stored source ---- */

static const char *valid_text(struct bytes raw, struct arena *mem)
{
    return arena_str(mem, wire_text_sanitize(mem, raw, 3 * raw.len));
}

static void respond_with_source(struct exchange *x, enum wire_kind kind, struct bytes payload)
{
    struct compose_context c = {.mem = &x->mem};
    struct replay r;

    if (open_source(x, &r, &c, kind, payload)) {
        json_t *files = json_array();
        size_t bytes = 0;

        /* The bound only matters if a path is repeated. */
        for (uint32_t i = 0; i < r.source.paths_n && bytes < STANDALONE_MAX_TEXT_BYTES; i++) {
            struct pair file = replay_show_file(&r, i);

            bytes += file.value.len;
            json_array_append_new(files,
                                  json_pack("{s:s, s:s}", "path", valid_text(file.key, c.mem),
                                            "compose", valid_text(file.value, c.mem)));
        }
        native_respond(x, 200,
                       json_pack("{s:I, s:s, s:s, s:o}", "release", (json_int_t)r.release.release,
                                 "revision", arena_str(c.mem, r.release.revision), "drift",
                                 arena_str(c.mem, r.release.drift), "files", files));
    }
    compose_context_deinit(&c);
}

void native_show_source(struct exchange *x)
{
    native_request(x, WIRE_GET_SOURCE, &(struct get_source){.stack = x->match.args[0]},
                   respond_with_source);
}
