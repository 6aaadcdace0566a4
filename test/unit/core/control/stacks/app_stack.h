#ifndef KITH_TEST_APP_STACK_H
#define KITH_TEST_APP_STACK_H
/* Deploys the stack `app` from the entries of service files, on a cluster with pools and backups. */
#include "core/control/secrets/sealing.h"
#include "formats/spec/service_file.h"

#include "backup_model.h"
#include "copy_cluster.h"
#include "shop.h"

#define APP_SERVICES_MAX 6
#define APP_SETTLE       (20 * KITH_SEC)

struct app {
    struct service_spec specs[APP_SERVICES_MAX];
    uint32_t count;
    bool keeps_orphans;
    struct bytes base; /* of a redeploy */
    const char *error; /* of the last service that could not be read */
};

static inline void app_add(struct world *w, struct app *app, const char *name, const char *entries)
{
    struct bytes text = bytes_str(arena_printf(&w->kept, "{service: app-%s, %s}", name, entries));
    struct spec_errors errors;
    struct service_file file;

    spec_errors_init(&errors, "service.yaml", text, &w->kept);
    if (service_file_read(&file, text, &w->kept, &errors)) {
        app->error = errors.list[0].message;
        return;
    }
    assert_true(app->count < APP_SERVICES_MAX);
    app->specs[app->count] = file.specs[0];
    app->specs[app->count++].stack =
        (struct stack_member){.name = bytes_str("app"), .service = bytes_str(name)};
}

/* The migration is on the host's network, so it does not appear in the plans of private networks. */
static inline struct app app_with_migration(struct world *w, unsigned version)
{
    struct app app = {0};

    app_add(w, &app, "migrate",
            arena_printf(&w->kept,
                         "run: {image: m}, env: {VERSION: '%u'}, on_exit: never, rollback: off",
                         version));
    return app;
}

/* Returns why the deploy is refused, or NULL. */
static inline const char *app_deploy(struct world *w, const struct app *app)
{
    struct bundle bundles[APP_SERVICES_MAX] = {0};
    struct deployment deployment = {.stack = bytes_str("app"),
                                    .remove_orphans = !app->keeps_orphans,
                                    .base = app->base,
                                    .bundles = bundles,
                                    .bundles_n = app->count};

    if (app->error)
        return app->error;
    ask(w, 0, WIRE_APPLY,
        &(struct apply){.specs = app->specs, .specs_n = app->count, .deployment = &deployment});
    if (w->reply_kind == WIRE_CHANGED)
        return NULL;
    return arena_str(&w->kept, ((const struct failed *)answer_of(w, WIRE_FAILED))->text);
}

static inline void app_end_migration(struct world *w, int status)
{
    world_until(w, world_running(w, "app-migrate"), SOON);
    world_pass(w, KITH_SEC);
    end_processes(w, "app-migrate", status);
    world_pass(w, APP_SETTLE);
}

static inline enum release_stage app_stage(struct world *w)
{
    return release_read_newest(w->nodes->state, bytes_str("app"), &w->kept)->stage;
}

/* The value also works as an htpasswd file. */
static inline void app_set_secret(struct world *w, const char *name)
{
    struct key32 key = {{2}};
    struct secret_row row = {
        .value = sealed_value_make(
            bytes_str(name), bytes_str("ann:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="), &key, &w->kept)};
    struct turn t = world_begin(w->nodes);

    assert_int_equal(sealing_put(&w->nodes->control->context, &t, bytes_str(name), row, &key), 0);
    world_finish(w->nodes, &t);
}

static inline struct world *app_cluster_new(unsigned hosts)
{
    struct world *w = cluster_new(hosts);

    backup_model_enable(w, &(struct service_spec){0}, KITH_HOUR);
    app_set_secret(w, "staff");
    return w;
}

#endif
