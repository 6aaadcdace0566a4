#include "formats/spec/service_file.h"

#include "formats/spec/keys/edge_keys.h"
#include "formats/spec/keys/route_keys.h"
#include "formats/spec/keys/service_keys.h"
#include "formats/spec/keys/stack_keys.h"
#include "formats/spec/service_check.h"
#include "lib/base/name_index.h"
#include "lib/graph/cycles.h"

/* The services of a file while it is checked as a whole. */
struct file {
    struct schema_context *c;
    struct service_spec *specs;
    const struct yaml_node **documents; /* documents[i] is the source of specs[i] */
    uint32_t count;
    struct name_index names; /* specs by name */
    struct graph *graph;     /* the `needs` edges; a vertex ID encodes the index in specs */
};

static struct ulid index_to_id(uint32_t number)
{
    return (struct ulid){.b = {[14] = (uint8_t)(number >> 8), [15] = (uint8_t)number}};
}

static uint32_t id_to_index(const struct ulid *id)
{
    return (uint32_t)(id->b[14] << 8 | id->b[15]);
}

/* Returns the index of the first service with this name, or f->count if there is none. */
static uint32_t find_service(const struct file *f, struct bytes name)
{
    const struct service_spec *spec = name_index_find(&f->names, name);

    return spec ? (uint32_t)(spec - f->specs) : f->count;
}

static bool is_compose(const struct yaml_node *document)
{
    const struct yaml_node *services = yaml_get(document, "services");

    return services && services->kind == YAML_MAP && !yaml_get(document, "service");
}

static void read_document(struct file *f, const struct yaml_node *document)
{
    struct service_spec *spec = &f->specs[f->count];

    if (document->kind == YAML_NULL)
        return; /* generated files end with ---, and people comment a service out */
    *spec = service_defaults;
    if (document->kind != YAML_MAP) {
        spec_error(f->c->errors, document->at,
                   "a service must be a map of keys, not %s; begin with service: NAME",
                   yaml_kind_name(document->kind));
        return;
    }
    if (is_compose(document)) {
        spec_error(f->c->errors, document->at,
                   "this is a Compose file: run it with `kith deploy -f FILE`, or convert it with "
                   "`kith import compose FILE`");
        return;
    }
    schema_read(f->c, &service_schema, document, spec);
    stack_keys_expand_names(f->c, spec, document);
    service_check(f->c, spec, document);
    if (!spec->name.len)
        return;
    uint32_t other = find_service(f, spec->name);

    if (other < f->count)
        spec_error(f->c->errors, yaml_get(document, "service")->at,
                   "service: " BYTES_FMT " is defined twice, first in line %u: remove one",
                   BYTES_ARG(spec->name), f->documents[other]->at.line);
    (void)name_index_add(&f->names, spec->name, spec, f->c->mem);
    f->documents[f->count++] = document;
}

/* ---- cycles ---- */

static void report_cycle(struct file *f, struct graph_ids path, struct spec_at at)
{
    struct buf names = {0};

    for (size_t i = 0; i < path.count; i++) {
        const struct service_spec *spec = &f->specs[id_to_index(&path.ids[i])];

        buf_printf(&names, "%s" BYTES_FMT, i ? " -> " : "", BYTES_ARG(spec->name));
    }
    spec_error(f->c->errors, at,
               "needs: this creates a cycle, %s; remove one dependency, or move it to wants",
               buf_cstr(&names));
    buf_deinit(&names);
}

static void add_needs(struct file *f, uint32_t from)
{
    const struct yaml_node *needs = yaml_get(f->documents[from], "needs");
    struct ulid from_id = index_to_id(from);

    if (!needs)
        return;
    for (const struct yaml_node *item = needs->items; item; item = item->next) {
        struct yaml_node name = edge_keys_get_name(needs, item);
        uint32_t to = find_service(f, name.text);
        struct ulid to_id = index_to_id(to);

        if (to == f->count)
            continue; /* a service of another file */
        struct graph_rank rank = {.minor = graph_edge_count(f->graph) + 1};

        if (graph_set_edge(f->graph, &from_id, &to_id, rank) == GRAPH_HELD)
            report_cycle(f, graph_cycle_path(f->graph, &from_id, &to_id, f->c->mem), name.at);
    }
}

enum visit { UNVISITED, ON_PATH, NO_CYCLE };

static bool reaches_cycle(const struct file *f, uint32_t from, uint8_t *visits)
{
    if (from == f->count || visits[from] != UNVISITED)
        return from < f->count && visits[from] == ON_PATH;
    const struct yaml_node *needs = yaml_get(f->documents[from], "needs");

    visits[from] = ON_PATH;
    for (const struct yaml_node *item = needs ? needs->items : NULL; item; item = item->next) {
        if (reaches_cycle(f, find_service(f, edge_keys_get_name(needs, item).text), visits))
            return true;
    }
    visits[from] = NO_CYCLE;
    return false;
}

/* The graph identifies the edge that closes a cycle, but may reorder itself for each edge. So it is built only after
 * a depth-first search has found a cycle. */
static void check_cycles(struct file *f)
{
    uint8_t visits[SERVICE_FILE_MAX_SERVICES] = {UNVISITED};
    uint32_t first = 0;

    while (first < f->count && !reaches_cycle(f, first, visits))
        first++;
    if (first == f->count)
        return;
    f->graph = graph_new();
    for (uint32_t i = 0; i < f->count; i++)
        add_needs(f, i);
    graph_free(f->graph);
}

/* ---- the file ---- */

static uint32_t count_documents(const struct yaml_node *documents)
{
    uint32_t count = 0;

    for (; documents; documents = documents->next)
        count += documents->kind != YAML_NULL;
    return count;
}

static void read_documents(struct file *f, const struct yaml_node *documents)
{
    uint32_t count = count_documents(documents);

    if (!count)
        spec_error(f->c->errors, (struct spec_at){0},
                   "the file has no service; begin with service: NAME");
    if (count > SERVICE_FILE_MAX_SERVICES) {
        spec_error(f->c->errors, (struct spec_at){0}, "more than %d services: split the file",
                   SERVICE_FILE_MAX_SERVICES);
        return;
    }
    f->specs = arena_array(f->c->mem, count, sizeof(*f->specs));
    f->documents = arena_array(f->c->mem, count, sizeof(*f->documents));
    for (; documents; documents = documents->next)
        read_document(f, documents);
    check_cycles(f);
}

static const struct explicit_keys *find_explicit_keys(const struct file *f)
{
    struct explicit_keys *all = arena_array(f->c->mem, f->count, sizeof(*all));

    for (uint32_t i = 0; i < f->count; i++) {
        const struct yaml_node *stop = yaml_get(f->documents[i], "stop");
        const struct yaml_node *ingress = yaml_get(f->documents[i], "ingress");

        if (ingress)
            all[i].ingress =
                routes_position(f->specs[i].name, f->c->errors->file, ingress->key_at, f->c->mem);
        all[i].stop_signal = stop && yaml_get(stop, "signal");
        all[i].data = yaml_get(f->documents[i], "data") != NULL;
    }
    return all;
}

void service_file_read_nodes(struct service_file *ret, const struct yaml_node *services,
                             struct arena *mem, struct spec_errors *errors)
{
    struct schema_context context = {.mem = mem, .errors = errors, .prefix = ""};
    struct file f = {.c = &context};

    read_documents(&f, services);
    if (!errors->count)
        *ret = (struct service_file){f.specs, f.count, find_explicit_keys(&f)};
}

int service_file_read(struct service_file *ret, struct bytes text, struct arena *mem,
                      struct spec_errors *errors)
{
    struct yaml_node *documents;
    int result = yaml_parse(&documents, text, mem, errors);

    if (result)
        return result;
    service_file_read_nodes(ret, documents, mem, errors);
    return errors->count ? SPEC_BAD : 0;
}
