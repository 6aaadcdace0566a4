/* The commands that send a `change` request, such as scale, stop, rollback, move, drain and undo. */
#include "client/admin/volume_changes.h"
#include "client/connection/wait.h"
#include "cmd/kith/cli_request.h"
#include "cmd/kith/deploy/batch.h"
#include "cmd/kith/hosts/halt.h"
#include "formats/spec/units.h"

#include <stdlib.h>
#include <string.h>

/* Parses SERVICE, or also SERVICE/SLOT for restart and move. */
static void parse_target(struct change *request, const char *word)
{
    const char *slash = strchr(word, '/');

    if (request->kind != COMMAND_KIND_RESTART && request->kind != COMMAND_KIND_MOVE)
        slash = NULL;
    request->service = slash ? bytes_of(word, (size_t)(slash - word)) : bytes_str(word);
    request->slot = bytes_str(slash ? slash + 1 : "");
}

/* Sends the request, with the acknowledgement level of --ack or --wait converged. */
static int submit_change(struct kith *k, struct change *request)
{
    request->id = connection_new_id();
    if (batch_has_conditions(k))
        return batch_submit_one(k, (struct batch_step){.change = request}, &request->id);
    int status = cli_parse_ack(k, &request->ack);

    return status ? status : cli_request_show(k, WIRE_CHANGE, request, WIRE_CHANGED, VIEW_ONE);
}

/* Changes the service in the first argument. With --wait, waits until the change is in effect. */
static int change_service(struct kith *k, struct change request)
{
    kith_time deadline_us = clock_now_us() + cli_timeout_ms(k, WAIT_TIMEOUT_MS) * KITH_MS;

    parse_target(&request, kith_word(k, 0));
    request.cascade = args_has(&k->args, FLAG_CASCADE);
    int status = submit_change(k, &request);

    if (status || !args_has(&k->args, FLAG_WAIT) || request.ack.kind == ACK_KIND_CONVERGED)
        return status;
    struct wait wait = {.names = &request.service,
                        .names_n = 1,
                        .fail_on_rollback = request.kind == COMMAND_KIND_ROLLBACK,
                        .until_removed = request.kind == COMMAND_KIND_RM};

    status = wait_for_services(&k->conn, &wait, deadline_us);
    if (status == KITH_DONE)
        kith_progress("completed");
    return status;
}

/* Excludes optional edges, and edges that are ignored because of a cycle. */
static bool has_dependency(const struct service_graph *graph, const char *from, const char *to)
{
    for (uint32_t i = 0; graph && i < graph->edges_n; i++) {
        if (bytes_equal_str(graph->edges[i].from, from) &&
            bytes_equal_str(graph->edges[i].to, to) && !graph->edges[i].optional &&
            !graph->edges[i].cyclic)
            return true;
    }
    return false;
}

/* A service cannot be stopped or removed while another needs it, so its dependents go first. */
static void order_dependents_first(struct kith *k)
{
    struct conn_result res = cli_request_once(k, WIRE_GET_GRAPH, &(struct get_graph){0},
                                              cli_timeout_ms(k, CONN_TIMEOUT_MS));
    const struct service_graph *graph =
        res.result == KITH_CLIENT_OK && res.kind == WIRE_SERVICE_GRAPH ? res.response : NULL;
    const char **words = k->args.words;

    for (int i = 0; i < k->args.words_n; i++) {
        /* Each swap moves to a dependent of the previous service. The graph has no cycles, so this terminates. */
        for (int j = i + 1, swaps = 0; j < k->args.words_n && swaps < k->args.words_n; j++) {
            const char *dependent = words[j];

            if (!has_dependency(graph, dependent, words[i]))
                continue;
            words[j] = words[i];
            words[i] = dependent;
            j = i;
            swaps++;
        }
    }
}

/* Submits the change for each named service, and then waits for all. A refused change does not stop the others. */
static int change_services(struct kith *k, struct change request)
{
    kith_time deadline_us = clock_now_us() + cli_timeout_ms(k, WAIT_TIMEOUT_MS) * KITH_MS;
    struct bytes names[CHANGE_NAMES_MAX];
    struct wait wait = {.names = names, .until_removed = request.kind == COMMAND_KIND_RM};
    int worst = KITH_DONE;

    if (k->args.words_n == 1)
        return change_service(k, request);
    if (request.kind == COMMAND_KIND_RM || request.kind == COMMAND_KIND_STOP)
        order_dependents_first(k);
    request.cascade = args_has(&k->args, FLAG_CASCADE);
    for (int i = 0; i < k->args.words_n; i++) {
        parse_target(&request, kith_word(k, i));
        int status = submit_change(k, &request);

        if (status == KITH_DONE)
            names[wait.names_n++] = request.service;
        else
            worst = status;
    }
    if (!args_has(&k->args, FLAG_WAIT) || request.ack.kind == ACK_KIND_CONVERGED || !wait.names_n)
        return worst;
    int status = wait_for_services(&k->conn, &wait, deadline_us);

    if (status == KITH_DONE)
        kith_progress("completed");
    return status == KITH_DONE ? worst : status;
}

/* Submits a change for which --wait follows the command itself, rather than the state of a service. */
static int run_change_command(struct kith *k, struct change request)
{
    kith_time deadline_us = clock_now_us() + cli_timeout_ms(k, WAIT_MOVE_TIMEOUT_MS) * KITH_MS;
    int status = submit_change(k, &request);

    if (status || !args_has(&k->args, FLAG_WAIT) || request.ack.kind == ACK_KIND_CONVERGED)
        return status;
    status = wait_for_command(&k->conn, &request.id, deadline_us);
    if (status == KITH_DONE)
        kith_progress("completed");
    else if (request.kind == COMMAND_KIND_DRAIN)
        wait_print_instances(&k->conn, request.node);
    return status;
}

int kith_scale(struct kith *k)
{
    uint64_t count;

    if (units_parse_uint(bytes_str(kith_word(k, 1)), &count) || count > UINT32_MAX)
        return kith_usage(k, "'%s' is not a count: give a whole number, such as `kith scale %s 3`",
                          kith_word(k, 1), kith_word(k, 0));
    return change_service(k, (struct change){.kind = COMMAND_KIND_SCALE, .count = (uint32_t)count});
}

int kith_stop(struct kith *k)
{
    bool all = args_has(&k->args, FLAG_ALL);

    if (all == (k->args.words_n > 0))
        return kith_usage(k, "name the services to stop, or stop the whole cluster with --all");
    if (all && batch_has_conditions(k))
        return kith_usage(k, "--expect, --depends and --deadline cannot be used with --all");
    if (all)
        return halt_all(k);
    if (args_has(&k->args, FLAG_KEEP_DAEMONS))
        return kith_usage(k, "--keep-daemons requires --all");
    return change_services(k, (struct change){.kind = COMMAND_KIND_STOP});
}

int kith_start(struct kith *k)
{
    return change_services(k, (struct change){.kind = COMMAND_KIND_START});
}

int kith_restart(struct kith *k)
{
    bool empty = args_has(&k->args, FLAG_EMPTY);

    if (empty && !strchr(kith_word(k, 0), '/'))
        return kith_usage(k, "--empty requires a single slot, such as %s/0", kith_word(k, 0));
    /* Only a warning, because earlier releases accept such a command. */
    for (int i = 1; empty && kith_word(k, i); i++) {
        if (!strchr(kith_word(k, i), '/'))
            kith_progress("--empty applies only to slots: %s keeps its data", kith_word(k, i));
    }
    return change_services(k, (struct change){.kind = COMMAND_KIND_RESTART, .empty = empty});
}

/* The volume's host chooses the id of the new snapshot, so it is known only after the wait. */
static int roll_back_and_name_snapshot(struct kith *k, struct change request)
{
    struct bytes service = bytes_str(kith_word(k, 0));
    struct ulid earlier = volume_find_replaced_data(&k->conn, service);
    int status = change_service(k, request);
    struct ulid kept = volume_find_replaced_data(&k->conn, service);

    if (!ulid_is_zero(&kept) && !ulid_equal(&kept, &earlier))
        kith_progress("the replaced data are kept as the snapshot %s", ulid_text(&kept).s);
    return status;
}

int kith_rollback(struct kith *k)
{
    struct change request = {.kind = COMMAND_KIND_ROLLBACK,
                             .with_data = args_has(&k->args, FLAG_WITH_DATA)};
    const char *version = kith_word(k, 1);
    int status;

    if (!version && !request.with_data)
        return change_service(k, request);
    if (version &&
        (ulid_parse(&request.version, bytes_str(version)) != 0 || ulid_is_zero(&request.version)))
        return kith_usage(k, "VERSION is an id that `kith service rollout %s` lists",
                          kith_word(k, 0));
    const struct rollout *rollout =
        cli_request(k, WIRE_GET_ROLLOUT, &(struct get_rollout){bytes_str(kith_word(k, 0))},
                    WIRE_ROLLOUT, &status);

    if (rollout && request.with_data && !rollout->supports_with_data)
        return kith_failed("this host runs a release without snapshots: upgrade it");
    if (rollout && !rollout->supports_version)
        return kith_failed(
            "this host runs a release that can only roll back one version: upgrade it");
    if (rollout && request.with_data && args_has(&k->args, FLAG_WAIT))
        return roll_back_and_name_snapshot(k, request);
    return rollout ? change_service(k, request) : status;
}

int kith_rm(struct kith *k)
{
    return change_services(k, (struct change){.kind = COMMAND_KIND_RM,
                                              .force = args_has(&k->args, FLAG_FORCE),
                                              .purge = args_has(&k->args, FLAG_PURGE)});
}

int kith_rename(struct kith *k)
{
    return run_change_command(k, (struct change){.kind = COMMAND_KIND_RENAME,
                                                 .service = bytes_str(kith_word(k, 0)),
                                                 .name = bytes_str(kith_word(k, 1))});
}

int kith_registry_collect(struct kith *k)
{
    return run_change_command(k, (struct change){.kind = COMMAND_KIND_COLLECT});
}

int kith_registry_migrate(struct kith *k)
{
    return run_change_command(k, (struct change){.kind = COMMAND_KIND_MIGRATE});
}

/* A lineage is the id of a data directory's contents. */
int kith_data(struct kith *k)
{
    struct change drop = {.kind = COMMAND_KIND_DROP_DATA};
    const char *service = kith_word(k, 0);
    struct get_data request = {.service = bytes_str(service ? service : "")};
    const char *lineage = k->args.text[FLAG_REMOVE];

    if (!lineage)
        return cli_request_show(k, WIRE_GET_DATA, &request, WIRE_DATA_LIST, VIEW_LIST);
    if (!service)
        return kith_usage(k, "name the service: `kith instance data SERVICE --remove LINEAGE`");
    if (ulid_parse(&drop.lineage, bytes_str(lineage)))
        return kith_usage(
            k,
            "'%s' is not a lineage: a lineage has 26 characters, as `kith instance data %s` "
            "prints them",
            lineage, service);
    return change_service(k, drop);
}

int kith_move(struct kith *k)
{
    struct change request = {.kind = COMMAND_KIND_MOVE, .empty = args_has(&k->args, FLAG_EMPTY)};
    const char *node = kith_word(k, 1);

    parse_target(&request, kith_word(k, 0));
    request.node = bytes_str(node ? node : "");
    return run_change_command(k, request);
}

int kith_drain(struct kith *k)
{
    return run_change_command(
        k, (struct change){.kind = COMMAND_KIND_DRAIN, .node = bytes_str(kith_word(k, 0))});
}

int kith_undrain(struct kith *k)
{
    return run_change_command(
        k, (struct change){.kind = COMMAND_KIND_UNDRAIN, .node = bytes_str(kith_word(k, 0))});
}

int kith_rebalance(struct kith *k)
{
    return run_change_command(k, (struct change){.kind = COMMAND_KIND_REBALANCE});
}

int kith_undo(struct kith *k)
{
    struct change request = {.kind = COMMAND_KIND_UNDO};
    const char *text = kith_word(k, 0);
    char *end;

    request.force = args_has(&k->args, FLAG_FORCE);
    request.user = kith_login_name(&k->mem, CHANGE_USER_MAX);
    if (ulid_parse(&request.command, bytes_str(text)) == 0)
        return run_change_command(k, request);
    request.conflict = strtoull(text, &end, 16);
    if (strlen(text) != 16 || *end)
        return kith_usage(
            k,
            "'%s' is not a command or conflict id: give one that `kith change ls` or `kith "
            "change conflicts` prints",
            text);
    return run_change_command(k, request);
}
