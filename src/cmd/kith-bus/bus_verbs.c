/* The program `kith-bus`: what it does for each verb of the message bus. */
#include "cmd/kith-bus/bus_verbs.h"

#include <string.h>

int kith_bus(struct kith *k)
{
    static const struct {
        const char *name;
        int (*run)(struct kith *k);
    } verbs[] = {
        {"stream", bus_streams},
        {"stream new", bus_stream_new},
        {"stream rm", bus_remove},
        {"queue", bus_queues},
        {"queue new", bus_queue_new},
        {"queue rm", bus_remove},
        {"queue retry", bus_queue_retry},
        {"queue serve", bus_serve},
        {"rule apply", bus_rule_apply},
        {"rule list", bus_rule_list},
        {"rule show", bus_rule_show},
        {"rule rm", bus_rule_remove},
        {"rule test", bus_rule_test},
        {"rule serve", bus_rule_serve},
        {"rule do", bus_rule_do},
        {"send", bus_send},
        {"receive", bus_receive},
        {"messages grow", bus_grow},
        {"messages join", bus_topics_join},
        {"messages pass", bus_topics_pass},
        {"messages bridge", bus_replicator_serve},
        {"messages watch", bus_watch},
        {"bridge export", bus_export},
        {"functions", bus_functions},
        {"functions openapi", bus_functions_openapi},
        {"functions serve", bus_function_serve},
        {"call", bus_call},
        {"call many", bus_call_many},
    };

    for (size_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++) {
        if (strcmp(verbs[i].name, k->verb->name) == 0)
            return verbs[i].run(k);
    }
    return kith_usage(k, "kith-bus has no command %s: use kith", k->verb->name);
}
