/*
 * For every key of a service file, a release sets it, hangs in its migration, and then fails. Another one removes it in
 * the same way. Meanwhile the hosts must publish the same routes, ports and names, keep their processes, and run the
 * same jobs and backups. KITH_KEY selects one key.
 */
#include "core/control/placement/job_runs.h"
#include "core/wire/print.h"

#include "app_stack.h"
#include "key_examples.h"
#include "sync_model.h"

#include <stdlib.h>

#define HOSTS 2

/* ---- exceptions ---- */

enum exception_kind {
    REFUSED,          /* no such release exists */
    OUTLASTS_FAILURE, /* setting it has an effect once the release has failed */
    NEVER_LIVE,       /* it can be set but not removed, because no simulated host runs it */
};

/* clang-format off */
static const struct exception {
    enum exception_kind kind;
    const char *paths, *reason;
} exceptions[] = {
    {REFUSED, "service stack", "they identify the service"},
    {REFUSED, "ingress.basic_auth.users", "only Compose has it: see cluster/stacks/long_pending_releases.py"},
    {OUTLASTS_FAILURE, "data.copies data.every data.max_loss data.failover data.lease data.failover_wait data.snapshots "
     "data.together", "added protection is kept, and the move into the pool restarts the service"},
    {NEVER_LIVE, "resources resources.memory resources.devices place.require", "the hosts lack what it asks for"},
    {NEVER_LIVE, "run.function functions.port functions.path functions.concurrency functions.export queues queues.path "
     "queues.version queues.about queues.input queues.output queues.input_type queues.output_type queues.concurrency "
     "queues.export queues.deadline queues.tries queues.backoff queues.topics", "the cluster has no message bus"},
    {NEVER_LIVE, "job.when", "its single run never ends here, and leaves no schedule to keep"},
};

/* These replace the examples that begin with the same key, which a cluster would refuse or which change nothing. */
static const struct verdict replacements[] = {
    {"run.function", .file = "run: {function: [prog]}, functions: {shop.price: {}}"},
    {"run.args", .file = "run: {image: a, args: [arg]}"},
    {"mounts", .file = "mounts: [{volume: app_rows, at: /rows}, "
     "{volume: outside, at: /v, subpath: s, no_copy: true, read_only: true, must_exist: true}]"},
    {"volumes", .file = "volumes: [{data: /x}, {host: /srv, at: /srv, read_only: true}]"},
    {"ports.port", .file = "network: host, ports: {http: {port: 8080, inside: 8080}}"},
    {"container.digest", .file = "run: {image: b}, container: {digest: 'sha256:" SUM "'}"},
    {"balance", .file = "balance: round-robin"},
    {"fallback", .file = "fallback: authelia"},
    {"ingress.forward_auth.port", .file = "ingress: {host: a.example, forward_auth: {service: authelia, port: 9091}}"},
};
/* clang-format on */

static struct buf failures;
static unsigned releases;

static const char *first_path(const struct verdict *example)
{
    return arena_str(&mem, bytes_of(example->paths, strcspn(example->paths, " ")));
}

static bool is_excepted(const struct verdict *example, enum exception_kind kind)
{
    for (size_t k = 0; k < SCHEMA_COUNT(exceptions); k++) {
        if (exceptions[k].kind == kind && has_word(exceptions[k].paths, first_path(example)))
            return true;
    }
    return false;
}

/* `problem` may be NULL. An exception that does not occur is an error too. */
static void judge(const struct verdict *example, bool is_expected, const char *problem)
{
    if (is_expected != (problem != NULL))
        buf_printf(&failures, "%s: {%s}: %s\n", example->paths, example->file,
                   problem ? problem : "it needs no exception");
}

/* ---- what others observe ---- */

enum aspect {
    ENDPOINTS,
    ROUTES,
    NETWORK,
    PROCESSES,
    SCHEDULE,
    BACKUP_HOOK,
    BACKUP_UPLOAD,
    ASPECTS
};

static struct {
    const char *last[HOSTS][ASPECTS];
    const char *change; /* the first one since it was cleared */
    unsigned uploads;
} seen;

/* Frees `text`. */
static void observe(struct node *n, enum aspect aspect, struct buf *text)
{
    const char **last = &seen.last[n->index][aspect];

    if (!*last || strcmp(*last, buf_cstr(text)) != 0) {
        if (!seen.change)
            seen.change = arena_printf(&n->world->kept, "%s had\n    %s\n  and then\n    %s",
                                       n->name, *last ? *last : "nothing", buf_cstr(text));
        *last = arena_str(&n->world->kept, buf_bytes(text));
    }
    buf_deinit(text);
}

static void observe_lookup(struct node *n, const struct effect_lookup *e,
                           const struct lookup_service *s)
{
    struct buf endpoints = {0}, routes = {0};

    wire_print(&endpoints, &service_spec_struct,
               &(struct service_spec){
                   .tags = s->tags, .tags_n = s->tags_n, .meta = s->meta, .meta_n = s->meta_n});
    for (uint32_t k = 0; k < s->endpoints_n; k++)
        buf_printf(&endpoints, " " BYTES_FMT ":%u", BYTES_ARG(s->endpoints[k].addr),
                   s->endpoints[k].port);
    observe(n, ENDPOINTS, &endpoints);
    for (uint32_t k = 0; k < e->mesh_n; k++) {
        const struct lookup_mesh *m = &e->mesh[k];

        if (!bytes_equal(m->service, s->name))
            continue;
        wire_print(&routes, &mesh_spec_struct, &m->spec);
        buf_printf(&routes, " port %u, %u callers, %u at once, %u other versions", m->port_number,
                   m->callers_n, m->concurrency, m->other_ports_n);
        for (uint32_t j = 0; j < m->passwords_n; j++)
            buf_printf(&routes, " " BYTES_FMT, BYTES_ARG(m->passwords[j]));
    }
    observe(n, ROUTES, &routes);
}

static void observe_backup(struct node *n, struct bytes encoded)
{
    struct backup_order order;
    struct wire_error err;
    struct buf text = {0};

    assert_int_equal(backup_order_decode(&order, encoded, &n->world->kept, &err), 0);
    if (order.task != BACKUP_TASK_PREPARE && order.task != BACKUP_TASK_UPLOAD)
        return;
    wire_print(&text, &backup_order_struct,
               &(struct backup_order){.parts = order.parts,
                                      .parts_n = order.parts_n,
                                      .repository = order.repository,
                                      .pre_hook = order.pre_hook,
                                      .pause_ms = order.pause_ms,
                                      .keep = order.keep});
    buf_printf(&text, " " BYTES_FMT, BYTES_ARG(order.password));
    observe(n, order.task == BACKUP_TASK_UPLOAD ? BACKUP_UPLOAD : BACKUP_HOOK, &text);
    seen.uploads += order.task == BACKUP_TASK_UPLOAD;
}

static bool observe_effect(struct node *n, const struct effect *e)
{
    if (e->kind == EFFECT_NETWORK) {
        struct network_plan plan = e->network;
        struct buf text = {0};

        plan.number = plan.peers_n = 0;
        wire_print(&text, &network_plan_struct, &plan);
        observe(n, NETWORK, &text);
    }
    if (e->kind == EFFECT_DATA_BACKUP && e->data_backup.order.len)
        observe_backup(n, e->data_backup.order);
    for (uint32_t k = 0; e->kind == EFFECT_LOOKUP && k < e->lookup.services_n; k++) {
        if (bytes_equal_str(e->lookup.services[k].name, "app-web"))
            observe_lookup(n, &e->lookup, &e->lookup.services[k]);
    }
    return false;
}

/* Makes a backup, and looks at the processes and the schedule. Returns the first change since the last call. */
static const char *find_change(struct world *w, bool with_backup)
{
    unsigned uploads = seen.uploads;

    if (with_backup)
        (void)backup_model_request_backup(w, 0, "app-web");
    world_pass(w, 8 * KITH_SEC);
    for (struct node *n = w->nodes; n < w->nodes + HOSTS; n++) {
        struct buf processes = {0}, schedule = {0};
        struct turn t = world_begin(n);

        buf_printf(&schedule, "next run at %lld, backed up %d",
                   (long long)job_runs_next_ms(&n->control->context, &t,
                                               world_service(w, n->index, "app-web")),
                   seen.uploads > uploads);
        world_finish(n, &t);
        observe(n, SCHEDULE, &schedule);
        for (const struct process *p = n->processes; p; p = p->next) {
            if (p->running && strcmp(p->service, "app-migrate") != 0)
                buf_printf(&processes, "%s with pid %u; ", p->service, p->pid);
        }
        observe(n, PROCESSES, &processes);
    }
    const char *change = seen.change;

    seen.change = NULL;
    return change;
}

/* ---- releases ---- */

static bool is_about(const struct verdict *example, const char *keys)
{
    return has_word(keys, arena_str(&mem, bytes_of(example->paths, strcspn(example->paths, ". "))));
}

static bool is_about_data(const struct verdict *example)
{
    return is_about(example, "backup data mounts volumes");
}

/* Gives the service something to lose. */
static const char *add_base_entries(const struct verdict *example, const char *entries)
{
    entries = add_default(entries, is_about(example, "artifact") ? "run: {exec: [prog]}"
                                                                 : "run: {image: a}");
    if (is_about(example, "job"))
        return add_default(entries, "job: {cron: '0 5 1 1 *'}");
    if (is_about(example, "artifact") || strstr(entries, "run: {exec") ||
        strstr(entries, "run: {function"))
        return entries;
    if (is_about_data(example)) {
        entries = add_default(entries, "mounts: [{volume: app_rows, at: /rows}]");
        if (strstr(entries, "volume:") || strstr(entries, "slot:"))
            entries = add_default(entries, "backup: {to: /old, keep: 99, before: {exec: [dump]}}");
    }
    entries = add_default(entries, "network: {publish: ['81:80']}");
    entries = add_default(entries, "ports: {http: {inside: 80}}");
    if (is_about(example, "mesh"))
        return entries;
    return add_default(add_default(entries, "mesh: http"),
                       "ingress: {host: old.example, allow_from: [192.0.2.0/24]}");
}

static const char *deploy(struct world *w, unsigned version, const char *entries)
{
    struct app app = app_with_migration(w, version);
    struct start_dependency dependencies[2] = {
        {bytes_str("app-migrate"), START_CONDITION_COMPLETED, false}};

    app_add(w, &app, "db", "run: {image: a}, network: private");
    struct service_spec *web = &app.specs[app.count];

    app_add(w, &app, "web", entries);
    assert_true(web->depends_on_n <= 1);
    if (web->depends_on_n)
        dependencies[1] = web->depends_on[0];
    web->depends_on = dependencies;
    web->depends_on_n++;
    return app_deploy(w, &app);
}

/* With the secrets and services that the example refers to. */
static struct world *start_cluster(const struct verdict *example)
{
    static const char *const secrets[] = {"s", "db-password", "shop-tls", "keys", "http"};
    static const char *const services[] = {"redis", "cache", "authelia"};
    struct world *w = app_cluster_new(HOSTS);

    memset(&seen, 0, sizeof(seen));
    w->on_effect = observe_effect;
    if (has_word(example->paths, "data.sync"))
        (void)sync_model_new(w);
    for (unsigned k = 0; k < HOSTS; k++) {
        w->nodes[k].control->endpoints.discovery.mesh_used = true;
        w->nodes[k].control->endpoints.discovery.mesh_used_us = w->now_us + KITH_HOUR;
    }
    for (size_t k = 0; k < SCHEMA_COUNT(secrets); k++) {
        if (strstr(example->file, arena_printf(&mem, ": %s", secrets[k])))
            app_set_secret(w, secrets[k]);
    }
    for (size_t k = 0; k < SCHEMA_COUNT(services); k++) {
        struct service_spec spec = world_spec(services[k], 1, NULL);
        struct port_spec port = {.name = spec.ports->name, .port = 9091};

        if (is_about(example, "ingress fallback")) {
            spec.ports = &port;
            spec.mesh = (struct mesh_spec){.kind = MESH_KIND_HTTP, .port = port.name};
        }
        if (strstr(example->file, services[k]))
            world_apply(w, 0, &spec, 1);
    }
    if (strstr(example->file, "must_exist")) {
        struct service_spec owner =
            cluster_spec(w, "owner", "a", /* copies= */ 0, /* manual= */ false);

        shop_mount(w, &owner, "outside");
        world_apply(w, 0, &owner, 1);
        world_pass(w, APP_SETTLE);
    }
    return w;
}

/* Returns why the release is not live, or NULL. */
static const char *make_first_release(struct world *w, const char *entries)
{
    const char *refusal = deploy(w, 1, entries);

    if (refusal)
        return refusal;
    app_end_migration(w, 0);
    return app_stage(w) == RELEASE_STAGE_LIVE ? NULL : "the first release is not live";
}

/* Returns false if the release is refused. */
static bool check_failing_release(struct world *w, const struct verdict *example,
                                  const char *entries, bool outlasts_failure)
{
    assert_non_null(find_change(w, is_about_data(example)));
    if (is_about(example, "job")) /* the first query only loads the time zone */
        (void)find_change(w, /* with_backup= */ false);
    struct ulid before = world_service(w, 0, "app-web")->row.spec;
    const char *refusal = deploy(w, 2, entries);

    if (!refusal && ulid_equal(&before, &world_service(w, 0, "app-web")->row.spec))
        refusal = "it changes nothing";
    judge(example, is_excepted(example, REFUSED), refusal);
    if (refusal)
        return false;
    world_pass(w, APP_SETTLE);
    judge(example, /* is_expected= */ false, find_change(w, is_about_data(example)));
    assert_int_equal(app_stage(w), RELEASE_STAGE_ROLLING);
    app_end_migration(w, 1);
    assert_int_equal(app_stage(w), RELEASE_STAGE_FAILED);
    judge(example, outlasts_failure, find_change(w, is_about_data(example)));
    releases++;
    return true;
}

static void check_example(const struct verdict *example)
{
    const char *only = getenv("KITH_KEY");

    if (only && !has_word(example->paths, only))
        return;
    for (size_t k = 0; k < SCHEMA_COUNT(replacements); k++) {
        if (strcmp(replacements[k].paths, first_path(example)) == 0)
            example = &replacements[k];
    }
    const char *base = add_base_entries(example, ""),
               *changed = add_base_entries(example, example->file);
    struct world *w = start_cluster(example);
    const char *problem = make_first_release(w, base);

    if (problem)
        fail_msg("{%s}: %s", base, problem);
    bool is_accepted =
        check_failing_release(w, example, changed, is_excepted(example, OUTLASTS_FAILURE));

    cluster_free(w);
    if (!is_accepted)
        return;
    w = start_cluster(example);
    problem = make_first_release(w, changed);
    judge(example, is_excepted(example, NEVER_LIVE), problem);
    if (!problem)
        (void)check_failing_release(w, example, base, /* outlasts_failure= */ false);
    cluster_free(w);
}

static void no_key_takes_effect_before_its_release(void **state)
{
    (void)state;
    visit_examples(check_example);
    print_message("%u releases have failed\n", releases);
    fputs(buf_cstr(&failures), stderr);
    assert_true(releases && !failures.len);
    buf_deinit(&failures);
    arena_deinit(&mem);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_key_takes_effect_before_its_release)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
