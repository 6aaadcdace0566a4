#include "client/docker/exported_project.h"

#include "client/deploy/local_project.h"
#include "core/control/catalog/spec_cache.h"
#include "core/control/placement/path_placement.h"
#include "core/wire/image_reference.h"
#include "core/wire/ingress_names.h"
#include "core/wire/mount_traits.h"
#include "formats/compose/model_json.h"
#include "formats/view/view_yaml.h"
#include "lib/base/name_syntax.h"
#include "lib/base/volume_names.h"
#include "lib/os/file.h"
#include "workload/runtime/images.h"
#include "workload/runtime/storage_layout.h"
#include "workload/runtime/writable_files.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SHORT_DIGEST_LEN 12
#define JOBS_PROFILE     "jobs"

/* A shipped file or directory, a config or a secret. */
struct exported_file {
    const char *path; /* relative to the project */
    const char *blob; /* NULL: it has `content` */
    struct bytes content;
    struct mount_spec mount;
    struct exported_file *next;
};

/* The service that is being exported. */
struct exporter {
    struct exported_project *p;
    struct arena *mem;
    const struct service_spec *spec; /* as it is deployed */
    const struct bundle *bundle;
    const char *name;
    json_t *model, *mounts;
    const json_t *written; /* its mounts in the Compose file */
    uint32_t files_n;
};

/* Compose substitutes variables in every value. */
static json_t *make_literal(struct bytes text)
{
    struct buf out = {0};

    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '$')
            buf_byte(&out, '$');
        buf_byte(&out, text.data[i]);
    }
    json_t *literal = view_json_text(buf_bytes(&out));

    buf_deinit(&out);
    return literal;
}

static json_t *ensure_object(json_t *parent, const char *key)
{
    if (!json_is_object(json_object_get(parent, key)))
        json_object_set_new(parent, key, json_object());
    return json_object_get(parent, key);
}

static struct bytes find_secret(const struct exporter *e, struct bytes name)
{
    for (uint32_t i = 0; i < e->bundle->files_n; i++) {
        if (bytes_equal(e->bundle->files[i].name, name))
            return e->bundle->files[i].value;
    }
    for (uint32_t i = 0; i < e->p->secrets.secrets_n; i++) {
        if (bytes_equal(e->p->secrets.secrets[i].name, name))
            return e->p->secrets.secrets[i].value;
    }
    (void)kith_failed("%s: the stored source lacks one of its secrets: deploy the stack again",
                      e->name);
    e->p->refusals.count++;
    return bytes_str("");
}

/* ---- mounts ---- */

static json_t *add_item(struct exporter *e, const struct mount_spec *m, const char *type,
                        const char *source)
{
    json_t *item = json_pack("{s:s, s:o}", "type", type, "target", make_literal(m->target));

    if (source)
        json_object_set_new(item, "source", make_literal(bytes_str(source)));
    if (m->read_only)
        json_object_set_new(item, "read_only", json_true());
    if (m->no_copy && strcmp(type, "volume") == 0)
        json_object_set_new(item, "volume", json_pack("{s:b}", "nocopy", true));
    json_array_append_new(e->mounts, item);
    return item;
}

static const char *join_subpath(const struct exporter *e, const char *path,
                                const struct mount_spec *m)
{
    return arena_printf(e->mem, "./%s%s" BYTES_FMT, path, m->subpath.len ? "/" : "",
                        BYTES_ARG(m->subpath));
}

static json_t *find_written(const struct exporter *e, const struct mount_spec *m)
{
    json_t *item;
    size_t i;

    json_array_foreach(e->written, i, item)
    {
        const char *target = json_string_value(json_object_get(item, "target"));

        if (target && mount_path_is_within(m->target, bytes_str(target)) &&
            strlen(target) <= m->target.len + (target[strlen(target) - 1] == '/'))
            return item;
    }
    return NULL;
}

static struct exported_data *add_data(struct exporter *e, const struct mount_spec *m)
{
    struct exported_data **at = &e->p->data;

    while (*at && !(m->kind == MOUNT_KIND_VOLUME && (*at)->mount->kind == MOUNT_KIND_VOLUME &&
                    bytes_equal((*at)->mount->volume, m->volume)))
        at = &(*at)->next;
    if (!*at) {
        *at = arena_alloc(e->mem, sizeof(**at));
        **at = (struct exported_data){.spec = e->spec, .mount = m};
    }
    return *at;
}

/* Docker mounts a part of a volume only since version 26. */
static bool needs_directory(const struct exported_project *p, struct bytes volume)
{
    for (const struct local_mount *l = p->services.local; l; l = l->next) {
        if (bytes_equal(l->mount->volume, volume))
            return true;
    }
    for (uint32_t i = 0; i < p->services.count; i++) {
        const struct container_spec *c = &p->services.specs[i].container;

        for (uint32_t k = 0; k < c->mounts_n; k++) {
            if (bytes_equal(c->mounts[k].volume, volume) && c->mounts[k].subpath.len)
                return true;
        }
    }
    return false;
}

static void add_docker_volume(struct exporter *e, const struct mount_spec *m, const char *name)
{
    struct exported_data *data = add_data(e, m);

    for (unsigned n = 1; !data->docker_volume; n++) {
        const char *free_name = n == 1 ? name : arena_printf(e->mem, "%s-%u", name, n);

        if (!docker_texts_have(e->p->survey->volumes, free_name) &&
            !json_object_get(ensure_object(e->p->model, "volumes"), free_name))
            data->docker_volume = free_name;
    }
    json_object_set_new(ensure_object(e->p->model, "volumes"), data->docker_volume,
                        json_pack("{s:s}", "name", data->docker_volume));
    add_item(e, m, "volume", data->docker_volume);
}

static void add_volume(struct exporter *e, const struct mount_spec *m)
{
    const char *path = arena_printf(e->mem, "data/" BYTES_FMT, BYTES_ARG(m->volume));

    if (!m->subpath.len && !needs_directory(e->p, m->volume)) {
        add_docker_volume(e, m, arena_str(e->mem, m->volume));
        return;
    }
    add_data(e, m)->path = arena_printf(e->mem, "%s/%s", e->p->directory, path);
    add_item(e, m, "bind", join_subpath(e, path, m));
}

static bool has_replicas(const struct service_spec *spec)
{
    return spec->count > 1 || spec->every_host || spec->scale.max;
}

static void add_slot_volume(struct exporter *e, const struct mount_spec *m)
{
    bool is_cache = e->spec->data != DATA_KIND_PERSISTENT && !e->spec->copies;

    if (!is_cache && !has_replicas(e->spec) && !m->subpath.len) {
        add_docker_volume(e, m,
                          arena_printf(e->mem, BYTES_FMT "_" BYTES_FMT, BYTES_ARG(e->spec->name),
                                       BYTES_ARG(m->volume)));
        return;
    }
    if (!is_cache)
        failed_checks_add(&e->p->refusals,
                          "%s: each replica has data of its own at " BYTES_FMT
                          ", and Docker's would start empty",
                          e->name, BYTES_ARG(m->target));
    add_item(e, m, "volume", /* source= */ NULL);
}

static void add_file(struct exporter *e, const struct mount_spec *m)
{
    struct exported_file *f = arena_alloc(e->mem, sizeof(*f));

    *f = (struct exported_file){.path = arena_printf(e->mem, "files/%s/%u", e->name, e->files_n++),
                                .mount = *m,
                                .next = e->p->files};
    e->p->files = f;
    if (m->kind == MOUNT_KIND_SECRET)
        f->content = find_secret(e, m->secret);
    else
        f->blob = storage_blob_path(e->mem, e->p->session->data, m->content);
    if (f->blob && access(f->blob, R_OK) != 0) {
        (void)kith_failed(
            "this host lacks the files of %s: first run `kith instance move " BYTES_FMT " %s`",
            e->name, BYTES_ARG(e->spec->name), e->p->session->host);
        e->p->refusals.count++;
    }
    if (mount_is_writable_file(m) && !e->spec->disposable_files)
        add_data(e, m)->path =
            arena_printf(e->mem, "%s/%s/" BLOB_SINGLE_FILE, e->p->directory, f->path);
    add_item(e, m, "bind", join_subpath(e, f->path, m));
}

/* Returns a host that the service runs on, or else is bound to. It is empty if this host is one of them. */
static struct bytes find_other_host(const struct exporter *e)
{
    const struct stack_info *stack = e->p->stack;
    struct bytes here = bytes_str(e->p->session->host), none = {0};

    for (const struct stack_service *s = stack->services; s < stack->services + stack->services_n;
         s++) {
        if (bytes_equal(s->service, e->spec->name) && s->hosts_n)
            return path_placement_may_run_on(stack, s->service, here) ? none : s->hosts[0];
    }
    for (const struct pair *r = e->spec->require; r < e->spec->require + e->spec->require_n; r++) {
        if (bytes_equal_str(r->key, HOST_NAME_TAG) && !bytes_equal(r->value, here))
            return r->value;
    }
    return none;
}

/* A volume with driver_opts keeps its declaration. */
static void keep_mount(struct exporter *e, const struct mount_spec *m, const json_t *declared)
{
    json_t *written = find_written(e, m);
    const char *source = json_string_value(json_object_get(written, "source"));
    struct bytes other = mount_is_host_data(m) ? find_other_host(e) : (struct bytes){0};

    if (other.len)
        failed_checks_add(&e->p->refusals,
                          "%s uses " BYTES_FMT " on " BYTES_FMT
                          ", and Docker would use that path on %s: export there, or copy its files",
                          e->name, BYTES_ARG(m->host), BYTES_ARG(other), e->p->session->host);
    if (written)
        json_array_append(e->mounts, written);
    else if (m->kind == MOUNT_KIND_HOST)
        add_item(e, m, "bind", arena_str(e->mem, m->host));
    else if (m->kind == MOUNT_KIND_DEVICE)
        failed_checks_add(&e->p->refusals,
                          "%s would lack " BYTES_FMT ", which it gets by volumes_from", e->name,
                          BYTES_ARG(m->target));
    if (source && json_object_get(declared, source))
        json_object_set(ensure_object(e->p->model, "volumes"), source,
                        json_object_get(declared, source));
}

static void replace_mounts(struct exporter *e, const json_t *declared)
{
    const struct container_spec *c = &e->spec->container;

    e->written = json_object_get(e->model, "volumes");
    e->mounts = json_array();
    for (const struct mount_spec *m = c->mounts; m < c->mounts + c->mounts_n; m++) {
        if (m->kind == MOUNT_KIND_VOLUME)
            add_volume(e, m);
        else if (m->kind == MOUNT_KIND_SLOT)
            add_slot_volume(e, m);
        else if (m->kind == MOUNT_KIND_CONTENT || m->kind == MOUNT_KIND_SECRET)
            add_file(e, m);
        else
            keep_mount(e, m, declared);
    }
    json_object_set_new(e->model, "volumes", e->mounts);
}

/* ---- the rest of a service ---- */

static void replace_image(struct exporter *e)
{
    const struct container_spec *c = &e->spec->container;
    const char *store = arena_printf(e->mem, "%s/images", e->p->session->data);
    struct bytes reference = image_reference_of(c, e->mem);
    const char *digest = arena_str(e->mem, image_reference_digest(reference));
    const char *name = arena_str(e->mem, image_reference_strip_login(reference)), *layout = NULL;
    struct image found;

    if (images_find(&found, store, reference, e->mem)) {
        layout = found.layers_n ? arena_printf(e->mem, "%s/layout", found.dir) : NULL;
        close(found.lock_fd);
    }
    if (layout) {
        struct exported_image *image = arena_alloc(e->mem, sizeof(*image));

        name = arena_printf(e->mem, BYTES_FMT ":kith-%.*s", BYTES_ARG(e->spec->name),
                            SHORT_DIGEST_LEN, *digest ? strchr(digest, ':') + 1 : "image");
        *image = (struct exported_image){layout, name, e->p->images};
        e->p->images = image;
    } else if (image_reference_is_pushed(c->image) || image_reference_is_layout(c->image)) {
        (void)kith_failed(
            "this host lacks the image of %s: first run `kith instance move " BYTES_FMT " %s`",
            e->name, BYTES_ARG(e->spec->name), e->p->session->host);
        e->p->refusals.count++;
    }
    json_object_set_new(e->model, "image", make_literal(bytes_str(name)));
}

static const char *print_range(unsigned first, unsigned more, struct arena *mem)
{
    return more ? arena_printf(mem, "%u-%u", first, first + more) : arena_printf(mem, "%u", first);
}

/* They may differ from the file's, by --publish. Returns whether one has a fixed number. */
static bool replace_ports(struct exporter *e)
{
    const struct network_spec *n = &e->spec->network;
    json_t *ports = json_array();
    bool is_fixed = false;

    for (const struct published_port *p = n->publish; p < n->publish + n->publish_n; p++) {
        bool is_ipv6 = p->address.len && memchr(p->address.data, ':', p->address.len);
        const char *address = arena_printf(e->mem, is_ipv6 ? "[" BYTES_FMT "]:" : BYTES_FMT ":",
                                           BYTES_ARG(p->address));

        is_fixed |= p->port != 0;
        json_array_append_new(
            ports, json_sprintf("%s%s%s%s/%s", p->address.len ? address : "",
                                p->port ? print_range(p->port, p->extra_ports, e->mem) : "",
                                p->port || p->address.len ? ":" : "",
                                print_range(p->container_port, p->extra_ports, e->mem),
                                port_protocol_name(p->protocol)));
    }
    json_object_set_new(e->model, "ports", ports);
    return is_fixed;
}

static void add_secret_variables(struct exporter *e)
{
    for (const struct secret_use *s = e->spec->secrets; s < e->spec->secrets + e->spec->secrets_n;
         s++) {
        const char *variable = arena_str(e->mem, s->variable);
        struct bytes path =
            bytes_str(arena_printf(e->mem, "/run/secrets/" BYTES_FMT, BYTES_ARG(s->name)));

        if (s->file && !mount_find(e->spec, path))
            add_file(e, &(struct mount_spec){.kind = MOUNT_KIND_SECRET,
                                             .target = path,
                                             .secret = s->name,
                                             .read_only = true});
        json_object_set_new(ensure_object(e->model, "environment"), variable,
                            make_literal(s->file ? path : find_secret(e, s->name)));
    }
}

static void report_losses(struct exporter *e, const struct tree *source)
{
    const struct tree *key;
    const struct tree *written = tree_get(tree_get(e->p->project.labelled, "services"), e->name);
    bool has_labels = written && !tree_find(written, "x-kith.ingress");

    TREE_EACH (key, tree_get(written ? written : source, "x-kith"))
        kith_progress("warning: %s: Docker has nothing for x-kith.%s", e->name, key->key);
    for (uint32_t k = 0; k < ingress_names_count(&e->spec->mesh); k++)
        kith_progress("warning: %s: " BYTES_FMT
                      " needs %s in Docker, and the ingress stops serving it",
                      e->name, BYTES_ARG(ingress_names_get(&e->spec->mesh, k).host),
                      has_labels ? "Traefik, whose labels it has again," : "a proxy");
}

static void export_service(struct exporter *e, const struct tree *source, const json_t *declared)
{
    static const char *const replaced[] = {"build",        "pull_policy", "profiles",
                                           "volumes_from", "secrets",     "configs",
                                           "x-kith",       "develop",     "label_file"};

    for (size_t i = 0; i < sizeof(replaced) / sizeof(*replaced); i++)
        json_object_del(e->model, replaced[i]);
    replace_image(e);
    replace_mounts(e, declared);
    add_secret_variables(e);
    report_losses(e, source);
    if (replace_ports(e) && has_replicas(e->spec)) {
        kith_progress("warning: %s gets one replica, because Docker cannot share a published port",
                      e->name);
        json_object_del(e->model, "scale");
        json_object_del(json_object_get(e->model, "deploy"), "replicas");
    }
    if (e->spec->job.kind == JOB_KIND_NONE || e->spec->job.kind == JOB_KIND_ONCE)
        return;
    kith_progress("warning: %s gets the profile " JOBS_PROFILE ": schedule `docker compose run %s`",
                  e->name, e->name);
    json_object_set_new(e->model, "profiles", json_pack("[s]", JOBS_PROFILE));
}

/* ---- the project ---- */

static const struct variable_list *reveal_variables(struct exported_project *p, int *ret_status)
{
    struct docker_session *s = p->session;
    const struct stack_secrets *secrets = connection_request(
        s->conn, WIRE_GET_STACK_SECRETS, &(struct get_stack_secrets){bytes_str(s->stack)},
        WIRE_STACK_SECRETS, ret_status);
    const struct variable_list *stored =
        secrets ? connection_request(s->conn, WIRE_GET_VARIABLES,
                                     &(struct get_variables){bytes_str(s->stack)},
                                     WIRE_VARIABLE_LIST, ret_status)
                : NULL;

    if (!stored)
        return NULL;
    for (uint32_t i = 0; i < stored->variables_n; i++) {
        if (stored->variables[i].pending)
            failed_checks_add(&p->refusals,
                              "Docker would get a value of " BYTES_FMT " that was never released",
                              BYTES_ARG(stored->variables[i].name));
    }
    wire_copy(p->c.mem, &stack_secrets_struct, &p->secrets, secrets);
    struct variable_list *plain = arena_alloc(p->c.mem, sizeof(*plain));
    struct variable_info *items = arena_array(p->c.mem, p->secrets.variables_n + 1, sizeof(*items));

    for (uint32_t i = 0; i < p->secrets.variables_n; i++)
        items[i] = (struct variable_info){.name = p->secrets.variables[i].name,
                                          .plain = true,
                                          .value = p->secrets.variables[i].value};
    *plain = (struct variable_list){.variables = items, .variables_n = p->secrets.variables_n};
    return plain;
}

static int load_source(struct exported_project *p)
{
    struct docker_session *s = p->session;
    struct translate_options options;
    int status;
    const struct variable_list *variables = reveal_variables(p, &status);
    const struct release_source *release =
        variables ? connection_request(s->conn, WIRE_GET_SOURCE,
                                       &(struct get_source){.stack = bytes_str(s->stack)},
                                       WIRE_RELEASE_SOURCE, &status)
                  : NULL;

    if (!release)
        return status;
    if (release->drift.len)
        failed_checks_add(&p->refusals,
                          BYTES_FMT ", and Docker would get the settings of the release",
                          BYTES_ARG(release->drift));
    if (replay_open(&p->replay, &p->c, release))
        (void)replay_load(&p->replay, s->stack, variables, &p->project, &p->services, &options);
    return local_project_report(&p->c, "nothing was exported");
}

static const struct service_spec *query_spec(struct exported_project *p, struct bytes name,
                                             int *ret_status)
{
    const struct services *found =
        connection_request(p->session->conn, WIRE_GET_SERVICES,
                           &(struct get_services){.service = name}, WIRE_SERVICES, ret_status);
    struct service_spec *spec = arena_alloc(p->c.mem, sizeof(*spec));

    if (found && (!found->services_n || !found->services->spec))
        *ret_status =
            kith_failed(BYTES_FMT " is not deployed: run `kith redeploy` first", BYTES_ARG(name));
    if (*ret_status != KITH_DONE)
        return NULL;
    wire_copy(p->c.mem, &service_spec_struct, spec, found->services->spec);
    return spec;
}

static int export_services(struct exported_project *p, const json_t *declared)
{
    const struct tree *sources = tree_get(p->project.model, "services");
    int status = KITH_DONE;

    for (uint32_t i = 0; i < p->services.count; i++) {
        struct exporter e = {.p = p,
                             .mem = p->c.mem,
                             .spec = query_spec(p, p->services.specs[i].name, &status),
                             .bundle = &p->services.bundles[i],
                             .name = sources->items[i]->key};

        if (!e.spec)
            return status;
        e.model = json_object_get(json_object_get(p->model, "services"), e.name);
        export_service(&e, sources->items[i], declared);
    }
    return KITH_DONE;
}

static void restore_key(json_t *model, const json_t *written, const char *key)
{
    if (json_object_get(written, key))
        json_object_set(model, key, json_object_get(written, key));
}

/* Docker refuses to start a project whose external network is missing. */
static void restore_network(struct exported_project *p, const char *key, json_t *written)
{
    const char *name = json_string_value(json_object_get(written, "name"));
    const char *argument[] = {name ? name : key, NULL};

    if (docker_engine_run(&p->session->engine, DOCKER_QUERY_US,
                          DOCKER_COMMAND("network", "inspect", "--"), argument))
        json_object_set(json_object_get(p->model, "networks"), key, written);
    else
        kith_progress("warning: Docker has no network %s, so the project gets a private one, "
                      "which Traefik cannot reach",
                      argument[0]);
}

/* Undoes x-kith.traefik. The stack never had the Traefik service, so neither its image nor its data are here. */
static void restore_traefik(struct exported_project *p)
{
    struct compose_project labelled = {.model = tree_copy(&p->c, p->project.labelled)};
    json_t *written = compose_model_json(&labelled, p->c.mem), *item;
    const char *name;

    json_object_foreach(json_object_get(written, "services"), name, item)
    {
        json_t *service = json_object_get(json_object_get(p->model, "services"), name);

        if (!service) {
            kith_progress(
                "warning: %s is left out, as it was in Kith: original/ has its definition", name);
            continue;
        }
        restore_key(service, item, "labels");
        restore_key(service, item, "deploy");
    }
    json_object_foreach(json_object_get(written, "networks"), name, item)
    {
        const json_t *network = json_object_get(json_object_get(p->model, "networks"), name);

        if (network && json_is_true(json_object_get(item, "external")) &&
            !json_object_get(network, "external"))
            restore_network(p, name, item);
    }
    json_decref(written);
}

int exported_project_plan(struct exported_project *p, const struct stack_info *stack)
{
    p->c.mem = p->session->engine.mem;
    p->stack = stack;
    p->refusals = (struct failed_checks){.accepted = failed_checks_label(p->force),
                                         .hint = ". --force accepts that"};
    if (load_source(p) != KITH_DONE)
        return KITH_FAILED;
    for (uint32_t i = 0; i < stack->services_n; i++) {
        if (!tree_get(tree_get(p->project.model, "services"),
                      arena_str(p->c.mem, stack->services[i].name)))
            failed_checks_add(&p->refusals,
                              BYTES_FMT
                              " is not part of the last deploy, and would only be removed",
                              BYTES_ARG(stack->services[i].name));
    }
    p->model = compose_model_json(&p->project, p->c.mem);
    if (p->project.labelled)
        restore_traefik(p);
    json_t *declared = json_incref(json_object_get(p->model, "volumes"));

    json_object_del(p->model, "volumes");
    json_object_del(p->model, "secrets");
    json_object_del(p->model, "configs");
    json_object_del(p->model, "x-kith");
    int status = export_services(p, declared);

    json_decref(declared);
    return status == KITH_DONE && p->refusals.count ? kith_failed("nothing was exported") : status;
}

void exported_project_deinit(struct exported_project *p)
{
    json_decref(p->model);
    compose_context_deinit(&p->c);
}

/* ---- where the data are ---- */

static int locate_slot(struct exported_project *p, const struct service_spec *spec,
                       const char **ret)
{
    int status;
    const struct data_list *all = connection_request(
        p->session->conn, WIRE_GET_DATA, &(struct get_data){spec->name}, WIRE_DATA_LIST, &status);

    *ret = NULL;
    for (uint32_t i = 0; all && i < all->data_n; i++) {
        const struct data_info *d = &all->data[i];

        if (!d->current || !bytes_equal_str(d->slot, VOLUME_DIRECTORY_SLOT))
            continue;
        if (!ulid_equal(&d->node, &p->session->node))
            return kith_failed("the data of " BYTES_FMT " are on " BYTES_FMT
                               ": bring them here with `kith instance move " BYTES_FMT " %s`",
                               BYTES_ARG(spec->name), BYTES_ARG(d->node_name),
                               BYTES_ARG(spec->name), p->session->host);
    }
    if (all)
        *ret = arena_printf(p->c.mem, "%s/data/" BYTES_FMT "/" VOLUME_DIRECTORY_SLOT,
                            p->session->data, BYTES_ARG(spec_data_dir(spec)));
    return status;
}

static const char *find_modified(const struct exported_project *p, const char *slot,
                                 const struct mount_spec *m)
{
    struct modified_file *all =
        arena_array(p->c.mem, CONTAINER_SPEC_MOUNTS_MAX_ITEMS, sizeof(*all));
    uint32_t n = writable_files_list_slot(slot, p->session->data, all,
                                          CONTAINER_SPEC_MOUNTS_MAX_ITEMS, p->c.mem);

    while (n-- > 0) {
        if (bytes_equal(all[n].target, m->target) && bytes_equal(all[n].content, m->content))
            return arena_str(p->c.mem, all[n].path);
    }
    return NULL;
}

/* The layout of a slot's directory is that of workload/runner/mounts.c. */
int exported_project_locate(struct exported_project *p, const struct exported_data *data,
                            const char **ret)
{
    const struct mount_spec *m = data->mount;
    const char *slot;

    if (m->kind == MOUNT_KIND_VOLUME)
        return docker_session_locate_volume(p->session, m->volume, ret);
    if (locate_slot(p, data->spec, &slot) != KITH_DONE)
        return KITH_FAILED;
    *ret = m->kind == MOUNT_KIND_CONTENT
               ? find_modified(p, slot, m)
               : arena_printf(p->c.mem, "%s/@" BYTES_FMT "/" STORAGE_VOLUME_FILES, slot,
                              BYTES_ARG(m->volume));
    if (!*ret || access(*ret, F_OK) == 0)
        return KITH_DONE;
    *ret = NULL;
    return data->spec->job.kind != JOB_KIND_NONE
               ? KITH_DONE
               : kith_failed("this host does not have the data of " BYTES_FMT
                             ": see `kith instance data " BYTES_FMT "`",
                             BYTES_ARG(data->spec->name), BYTES_ARG(data->spec->name));
}

/* ---- writing ---- */

static int write_text(const struct exported_project *p, const char *name, struct bytes text)
{
    const char *path = arena_printf(p->c.mem, "%s/%s", p->directory, name);
    int r = file_make_directory(
        arena_printf(p->c.mem, "%.*s", (int)(strrchr(path, '/') - path), path), 0700);

    r = r ? r : file_write(path, text, 0600);
    return r == 0 ? KITH_DONE : kith_failed("cannot write %s: %s", path, strerror(-r));
}

static int unpack_blob(const struct exported_project *p, const struct exported_file *f,
                       const char *path)
{
    const char *tar[] = {"tar",    "--extract", "--numeric-owner", "--touch", "--force-local",
                         "--file", f->blob,     "--directory",     path,      NULL};
    int r = file_make_directory(path, 0755);

    if (r != 0)
        return kith_failed("cannot create %s: %s", path, strerror(-r));
    return docker_engine_run(&p->session->engine, 0, tar, NULL)
               ? KITH_DONE
               : kith_failed("cannot unpack %s: %s", path, p->session->engine.why);
}

/* Only a single file has an owner or a mode of its own. The directory of the project keeps other users from it. */
static int write_file(const struct exported_project *p, const struct exported_file *f)
{
    const struct mount_spec *m = &f->mount;
    const char *path = arena_printf(p->c.mem, "%s/%s", p->directory, f->path);
    mode_t mode = m->mode ? m->mode & 0777 : f->blob ? 0 : 0444;

    if ((f->blob ? unpack_blob(p, f, path) : write_text(p, f->path, f->content)) != KITH_DONE)
        return KITH_FAILED;
    if (bytes_equal_str(m->subpath, BLOB_SINGLE_FILE))
        path = arena_printf(p->c.mem, "%s/" BLOB_SINGLE_FILE, path);
    if (((m->uid || m->gid) &&
         fchownat(AT_FDCWD, path, m->uid, m->gid, AT_SYMLINK_NOFOLLOW) != 0) ||
        (mode && fchmodat(AT_FDCWD, path, mode, AT_SYMLINK_NOFOLLOW) != 0))
        return kith_failed("cannot set the owner and mode of %s: %s", path, strerror(errno));
    return KITH_DONE;
}

static void print_variable(struct buf *out, struct bytes name, struct bytes value)
{
    buf_printf(out, BYTES_FMT "=\"", BYTES_ARG(name));
    for (size_t i = 0; i < value.len; i++) {
        if (value.data[i] == '"' || value.data[i] == '\\' || value.data[i] == '$')
            buf_byte(out, '\\');
        buf_byte(out, value.data[i]);
    }
    buf_str(out, "\"\n");
}

static int write_original(const struct exported_project *p)
{
    const struct project_source *source = &p->replay.source;
    struct buf text = {0};
    int status = KITH_DONE;

    for (uint32_t i = 0; status == KITH_DONE && i < source->paths_n; i++) {
        struct pair file = replay_show_file(&p->replay, i);
        const char *name = basename(arena_str(p->c.mem, file.key));

        if (access(arena_printf(p->c.mem, "%s/original/%s", p->directory, name), F_OK) == 0)
            name = arena_printf(p->c.mem, "%u-%s", i + 1, name);
        status = write_text(p, arena_printf(p->c.mem, "original/%s", name), file.value);
    }
    for (uint32_t i = 0; i < source->environment_n; i++) {
        const char *entry = arena_str(p->c.mem, source->environment[i]),
                   *value = strchr(entry, '=');

        if (value)
            print_variable(&text, bytes_of(entry, (size_t)(value - entry)), bytes_str(value + 1));
    }
    for (uint32_t i = 0; i < p->secrets.variables_n; i++)
        print_variable(&text, p->secrets.variables[i].name, p->secrets.variables[i].value);
    status = status ? status : write_text(p, "original/.env", buf_bytes(&text));
    buf_deinit(&text);
    return status;
}

int exported_project_write(const struct exported_project *p)
{
    struct buf text = {0};

    buf_str(
        &text,
        "# Written by `kith export docker`. It has the values of all variables, including passwords.\n");
    view_yaml_write(&text, p->model, 0);
    int status = write_text(p, EXPORTED_COMPOSE_FILE, buf_bytes(&text));

    buf_deinit(&text);
    for (const struct exported_file *f = p->files; status == KITH_DONE && f; f = f->next)
        status = write_file(p, f);
    for (const struct exported_data *d = p->data; status == KITH_DONE && d; d = d->next) {
        int r =
            d->path && d->mount->kind == MOUNT_KIND_VOLUME ? file_make_directory(d->path, 0755) : 0;

        if (r != 0)
            status = kith_failed("cannot create %s: %s", d->path, strerror(-r));
    }
    return status ? status : write_original(p);
}
