/* kith-bus: the commands and the services of the message bus. */
#include "addons/bus/gateway/daemon/gateway_serve.h"
#include "addons/bus/jobs/daemon/stack_queues.h"
#include "cmd/kith-bus/bus_verbs.h"
#include "cmd/kith/cli_request.h"

#include <string.h>

/* Returns the arguments as an argv. Dropping the command's two-word name has left space for the final NULL. */
static char *const *args_as_argv(struct kith *k)
{
    k->args.words[k->args.words_n] = NULL;
    return (char *const *)(uintptr_t)k->args.words;
}

static struct bus_topics args_as_topics(const struct kith *k)
{
    return (struct bus_topics){k->args.words, (uint32_t)k->args.words_n};
}

static int enable_bus(struct kith *k)
{
    return bus_enable(&k->conn);
}

static int cmd_messages_grow(struct kith *k)
{
    return bus_grow(&k->conn, kith_word(k, 0), args_has(&k->args, FLAG_FORCE));
}

static int join_topics(struct kith *k)
{
    return bus_topics_join(&k->conn, args_as_topics(k));
}

static int watch_server(struct kith *k)
{
    return bus_watch(kith_word(k, 0), args_as_argv(k) + 1);
}

static int serve_functions(struct kith *k)
{
    return bus_function_serve(&k->conn, args_as_argv(k));
}

static int serve_queues(struct kith *k)
{
    return bus_serve(&k->conn);
}

static int serve_rules(struct kith *k)
{
    return bus_rule_serve(&k->conn);
}

static int serve_actions(struct kith *k)
{
    return bus_rule_serve_actions(cli_use_own_daemon(k));
}

static int serve_topics(struct kith *k)
{
    return bus_topics_serve(cli_use_own_daemon(k), args_as_topics(k));
}

static int serve_bridge(struct kith *k)
{
    return bus_replicator_serve(cli_use_own_daemon(k));
}

static int serve_gateway(struct kith *k)
{
    return gateway_serve(cli_use_own_daemon(k), kith_word(k, 0));
}

static int run_command(struct kith *k)
{
    static const struct {
        const char *name;
        int (*run)(struct kith *k);
    } verbs[] = {
        {"stream", bus_cmd_show},
        {"stream new", bus_cmd_stream_new},
        {"stream rm", bus_cmd_remove},
        {"queue", bus_cmd_show},
        {"queue new", bus_cmd_queue_new},
        {"queue rm", bus_cmd_remove},
        {"queue retry", bus_cmd_queue_retry},
        {"queue discard", bus_cmd_queue_discard},
        {"queue serve", serve_queues},
        {"rule apply", bus_cmd_rule_apply},
        {"rule list", bus_cmd_rule_list},
        {"rule show", bus_cmd_rule_show},
        {"rule rm", bus_cmd_rule_remove},
        {"rule test", bus_cmd_rule_test},
        {"rule serve", serve_rules},
        {"rule do", serve_actions},
        {"send", bus_cmd_send},
        {"receive", bus_cmd_receive},
        {"messages on", enable_bus},
        {"messages grow", cmd_messages_grow},
        {"messages join", join_topics},
        {"messages pass", serve_topics},
        {"messages bridge", serve_bridge},
        {"gateway serve", serve_gateway},
        {"messages watch", watch_server},
        {"bridge export", bus_cmd_export},
        {"functions", bus_cmd_functions},
        {"functions openapi", bus_cmd_openapi},
        {"functions serve", serve_functions},
        {"call", bus_cmd_call},
        {"call many", bus_cmd_call_many},
    };

    for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++) {
        if (strcmp(verbs[i].name, k->verb->name) == 0)
            return verbs[i].run(k);
    }
    return kith_usage(k, "kith-bus has no command %s: use kith", k->verb->name);
}

int main(int argc, char **argv)
{
    return kith_main(
        argc, argv,
        (struct add_ons){.bus = run_command, .take_down_queues = stack_queues_take_down});
}
