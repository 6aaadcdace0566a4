#include "client/deploy/deploy_report.h"

#include "core/control/catalog/volumes.h"
#include "core/wire/gen/https.h"
#include "core/wire/gen/ingress.h"
#include "core/wire/ingress_names.h"
#include "lib/base/name_syntax.h"

#include <string.h>

void deploy_report_variables(const struct variable_list *stored)
{
    struct buf pending = {0};

    for (uint32_t i = 0; i < stored->variables_n; i++) {
        const struct variable_info *v = &stored->variables[i];

        if (v->pending)
            buf_printf(&pending, "%s" BYTES_FMT, pending.len ? ", " : "", BYTES_ARG(v->name));
        if (v->reverted_release)
            kith_progress("warning: this restores the value of " BYTES_FMT
                          " that was rolled back with release %u",
                          BYTES_ARG(v->name), v->reverted_release);
        if (v->conflict)
            kith_progress(
                "warning: " BYTES_FMT
                " was edited on two hosts at once: see `kith change conflicts`, and set it again",
                BYTES_ARG(v->name));
    }
    if (pending.len)
        kith_progress("note: pending variables: %s", buf_cstr(&pending));
    buf_deinit(&pending);
}

static uint32_t count_variables(struct connection *conn, const char *stack)
{
    const struct variable_list *stored =
        stack_name_is_valid(bytes_str(stack))
            ? connection_query(conn, WIRE_GET_VARIABLES, &(struct get_variables){bytes_str(stack)},
                               WIRE_VARIABLE_LIST, CONN_TIMEOUT_MS)
            : NULL;

    return stored ? stored->variables_n : 0;
}

void deploy_report_uncopied_variables(struct connection *conn, const char *source,
                                      const char *clone)
{
    if (count_variables(conn, source) && !count_variables(conn, clone))
        kith_progress(
            "warning: a clone does not get the stored variables of %s. To use them, first run `kith env copy %s -p %s`",
            source, source, clone);
}

static bool overcommits_host(const struct plan_step *step)
{
    return step->overcommits;
}

static bool mixes_versions(const struct plan_step *step)
{
    return step->overlaps;
}

static bool could_sync(const struct plan_step *step)
{
    return step->lacks_sync && step->action != PLAN_ACTION_UNCHANGED;
}

static bool outruns_volumes(const struct plan_step *step)
{
    return step->outruns_volumes && step->action != PLAN_ACTION_UNCHANGED;
}

static bool is_orphan(const struct plan_step *step)
{
    return step->action == PLAN_ACTION_ORPHAN;
}

static bool lacks_routes(const struct plan_step *step)
{
    return step->lacks_routes;
}

/* Prints one line for all matching services. */
static void report_steps(const struct deploy_plan *plan, bool (*matches)(const struct plan_step *),
                         const char *level, const char *text)
{
    struct buf names = {0};

    for (uint32_t i = 0; i < plan->steps_n; i++) {
        if (matches(&plan->steps[i]))
            buf_printf(&names, "%s" BYTES_FMT, names.len ? ", " : "",
                       BYTES_ARG(plan->steps[i].service));
    }
    if (names.len)
        kith_progress("%s: %s: %s", level, buf_cstr(&names), text);
    buf_deinit(&names);
}

void deploy_report_plan(const struct deploy_plan *plan)
{
    report_steps(
        plan, overcommits_host, "warning",
        "the new reservation does not fit on a replica's host; lower it, or use `kith instance move`");
    report_steps(
        plan, mixes_versions, "note",
        "the old and the new image overlap; if they must not, use one replica and `deploy.update_config.order: stop-first`");
    report_steps(
        plan, could_sync, "note",
        "a failover loses the last commits; with `sync: postgres` under `data` it loses none");
    report_steps(plan, outruns_volumes, "note",
                 "after a failover, its rows can name files that the other volumes have lost");
    report_steps(plan, is_orphan, "warning", "no longer in the file; remove with --remove-orphans");
    report_steps(
        plan, lacks_routes, "note",
        "the source of this clone keeps its routes; to reach the clone, give it another ingress name or a port");
}

void deploy_report_warnings(const struct changed *accepted, struct arena *mem)
{
    static const char separator[] = "; warning: ";

    for (char *next = strstr(arena_str(mem, accepted->text), separator); next;) {
        char *warning = next + strlen(separator);

        next = strstr(warning, separator);
        if (next)
            *next = '\0';
        kith_progress("warning: %s", warning);
    }
}

static void print_ingress_problems(struct connection *conn)
{
    const struct ingress_info *ingress = connection_query(
        conn, WIRE_GET_INGRESS, &(struct get_ingress){0}, WIRE_INGRESS_INFO, CONN_TIMEOUT_MS);

    for (uint32_t i = 0; ingress && i < ingress->problems_n; i++)
        kith_progress("warning: " BYTES_FMT, BYTES_ARG(ingress->problems[i]));
}

/* Until a name has its certificate, only http works. */
static const char *choose_scheme(const struct certificate_list *all, struct bytes name)
{
    for (uint32_t k = 0; all && k < all->certificates_n; k++) {
        if (bytes_equal(all->certificates[k].name, name) &&
            bytes_equal_str(all->certificates[k].state, "valid"))
            return "https";
    }
    return "http";
}

void deploy_report_urls(struct connection *conn, const struct service_spec *specs, uint32_t n)
{
    const struct certificate_list *certificates = NULL;
    bool printed = false;

    for (uint32_t i = 0; i < n; i++) {
        for (uint32_t k = 0; k < ingress_names_count(&specs[i].mesh); k++) {
            struct route_spec route =
                ingress_routes_get(&specs[i].mesh, ingress_names_route(&specs[i].mesh, k));
            struct bytes name = ingress_names_get(&specs[i].mesh, k).host;

            if (!printed) {
                kith_progress("`kith certs` shows whether these names resolve and have HTTPS:");
                certificates =
                    connection_query(conn, WIRE_GET_CERTIFICATES, &(struct get_certificates){0},
                                     WIRE_CERTIFICATE_LIST, CONN_TIMEOUT_MS);
            }
            printed = true;
            kith_progress(BYTES_FMT ": %s://" BYTES_FMT BYTES_FMT,
                          BYTES_ARG(specs[i].stack.service), choose_scheme(certificates, name),
                          BYTES_ARG(name), BYTES_ARG(route.path));
        }
    }
    if (printed)
        print_ingress_problems(conn);
}

void deploy_report_unprotected(struct connection *conn, const struct apply *request)
{
    bool syncs = false;

    for (uint32_t i = 0; i < request->specs_n; i++)
        syncs |= spec_syncs_postgres(&request->specs[i]);
    const struct volume_list *list =
        syncs ? connection_query(conn, WIRE_GET_VOLUMES,
                                 &(struct get_volumes){.stack = request->deployment->stack},
                                 WIRE_VOLUME_LIST, CONN_TIMEOUT_MS)
              : NULL;

    for (uint32_t i = 0; list && i < list->volumes_n; i++) {
        const struct volume_info *v = &list->volumes[i];

        if (v->services_n && v->sync && !v->sync->is_protected)
            kith_progress("warning: the database in " BYTES_FMT " is unprotected: " BYTES_FMT,
                          BYTES_ARG(v->name), BYTES_ARG(v->sync->reason));
    }
}
