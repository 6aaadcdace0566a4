/* The command table of the message bus: queues, streams, stream rules and RPC. */
#include "cmd/kith/verbs.h"

static const struct verb verbs[] = {
    {"messages on", "", 0, 0, 0, "turn the message bus on",
     "It runs on three hosts, or on one if there are fewer. A host without a recent nats-server downloads\n"
     "Debian's. No daemon restarts. The default --timeout is 5m.\n",
     "kith bus on", kith_bus},
    {"messages grow", "DIRECTORY", 1, 1, F(FORCE), "grow the message bus from one server to three",
     "The messages are kept in DIRECTORY meanwhile, and it is empty at the end. Publishing fails until the\n"
     "command has finished. If it is interrupted, repeat it with the same directory. --force abandons an\n"
     "earlier attempt whose directory is lost, and its messages.\n",
     "kith bus grow /var/tmp/bus", kith_bus},
    {"messages join", "TOPIC...", 1, 8, 0,
     "connect pub/sub topics with subjects of the message bus",
     "A message that is published on either side is delivered on both, once. The patterns replace the\n"
     "previous ones. `kith service rm kith-topics` disconnects them.\n",
     "kith bus join 'deploy.#'", kith_bus},
    {"messages pass", "TOPIC...", 1, 8, 0, "run the service kith-topics", NULL, NULL, kith_bus},
    {"messages watch", "ADDR:PORT -- PROGRAM [ARG...]", 2, ARGS_WORDS_MAX - 2, 0,
     "run a server of kith-nats, and close its dead connections", NULL, NULL, kith_bus},
    {"gateway serve", "ADDR:PORT", 1, 1, 0, "run the service kith-gateway", NULL, NULL, kith_bus},
    {"messages bridge", "", 0, 0, 0, "run the service kith-bridge", NULL, NULL, kith_bus},
    {"messages", "[DIRECTORY [SERVICE]]", 0, 2, F(FORCE) | F(TOPICS) | F(STREAMS),
     "show the message bus, or write credentials for it",
     "`kith bus credentials DIRECTORY` writes a key with all permissions, or those of SERVICE, or those of\n"
     "your token. If the token's rules are not about whole words, name what you will use with --topics and\n"
     "--streams. See docs/guides/secure/rbac.md.\n"
     "`kith bus on` starts the bus. `messages: [mqtt, websocket]` in kithd.yaml also opens\n"
     "those protocols. A service's permissions are under `messages:` in its file.\n",
     "kith bus show", kith_messages},
    {"send", "SUBJECT|QUEUE [TEXT | -]", 1, 2, F(ID) | F(LINES) | F(AFTER) | F(PRIORITY),
     "store a message in a queue or stream of the message bus",
     "The message is on disk when the command exits with 0. Of several messages with the same --id within\n"
     "two minutes, one is kept. --priority is for queues that were created with --priorities.\n",
     "kith bus send orders '{\"sku\": \"tea\"}'", kith_bus},
    {"receive", "QUEUE|STREAM", 1, 1, F(ACK) | F(MESSAGES) | F(FOLLOW),
     "print the messages of a queue or stream",
     "Messages stay unless --ack is given. With it, each message of a queue goes to one receiver, and is\n"
     "removed once it is printed. The command exits when no message is left, after --count messages, or\n"
     "after --timeout. With --follow it continues, also through the loss of a server. -o wide adds when\n"
     "and where a message was sent, and -o json prints one object on each line.\n",
     "kith bus receive orders --ack --count 1", kith_bus},
    {"queue new", "NAME [SUBJECT...]", 1, 16,
     F(LIMIT) | F(SIZE) | F(AGE) | F(DEADLINE) | F(BACKOFF) | F(TRIES) | F(PRIORITIES),
     "create a queue, which gives each message to one worker",
     "Without subjects it takes NAME and every subject that starts with `NAME.`. A full queue rejects\n"
     "messages. A message that is not acknowledged after --tries deliveries becomes a dead letter. See\n"
     "docs/add-ons/message-bus.md.\n",
     "kith bus queue create orders --tries 3", kith_bus},
    {"queue rm", "NAME", 1, 1, 0, "remove a queue and its messages", NULL,
     "kith bus queue rm orders", kith_bus},
    {"queue retry", "NAME", 1, 1, 0, "return the dead letters of a queue to it", NULL,
     "kith bus queue retry orders", kith_bus},
    {"queue discard", "NAME", 1, 1, 0, "delete the dead letters of a queue", NULL,
     "kith bus queue discard orders", kith_bus},
    {"queue serve", "", 0, 0, 0, "run the service kith-bus", NULL, NULL, kith_bus},
    {"queue", "[NAME]", 0, 1, 0, "list the queues of the message bus, or show one",
     "WAITING messages are pending. TAKEN ones are delivered but not acknowledged. DEAD ones have used up\n"
     "their deliveries. DELAYED ones are not due yet.\n",
     "kith bus queue orders", kith_bus},
    {"stream new", "NAME [SUBJECT...]", 1, 16, F(LIMIT) | F(SIZE) | F(AGE),
     "create a stream, which retains messages for all readers",
     "Without subjects it takes NAME and every subject that starts with `NAME.`. A full stream drops its\n"
     "oldest messages.\n",
     "kith bus stream create clicks --age 7d", kith_bus},
    {"stream rm", "NAME", 1, 1, 0, "remove a stream and its messages", NULL,
     "kith bus stream rm clicks", kith_bus},
    {"stream", "[NAME]", 0, 1, 0, "list the streams of the message bus, or show one", NULL,
     "kith bus stream clicks", kith_bus},
    {"rule apply", "FILE", 1, 1, F(SINCE), "create or update stream rules",
     "Rules filter, transform, count and join the messages of streams. A rule starts with new messages, or\n"
     "with those of the last --since. An updated rule continues at its position, and its counts are reset.\n"
     "See docs/add-ons/stream-rules.md.\n",
     "kith bus rule apply rules.yaml", kith_bus},
    {"rule list", "", 0, 0, 0, "list the stream rules and their counters",
     "KEEPS is the number of open windows and patterns.\n", "kith bus rule ls", kith_bus},
    {"rule show", "NAME", 1, 1, 0, "print the file of a stream rule", NULL,
     "kith bus rule show big-orders", kith_bus},
    {"rule rm", "NAME", 1, 1, 0, "remove a stream rule", NULL, "kith bus rule rm big-orders",
     kith_bus},
    {"rule test", "FILE", 1, 1, F(SINCE), "run stream rules on stored messages, as a dry run",
     "Nothing is sent or executed. Each result is a line that starts with its subject. -o json prints one\n"
     "object on each line.\n",
     "kith bus rule test rules.yaml --since 1h", kith_bus},
    {"rule do", "", 0, 0, 0, "run the service kith-do", NULL, NULL, kith_bus},
    {"rule serve", "", 0, 0, 0, "run the service kith-rules", NULL, NULL, kith_bus},
    {"functions openapi", "", 0, 0, 0, "print all functions as an OpenAPI document", NULL,
     "kith bus functions openapi > functions.json", kith_bus},
    {"functions serve", "-- PROGRAM [ARG...]", 1, ARGS_WORDS_MAX - 2, 0,
     "run a program for each call, for `run: {function: ...}`", NULL, NULL, kith_bus},
    {"functions", "[FUNCTION]", 0, 1, 0, "list the RPC functions of services, or show one",
     "EFFECT is pure (the same arguments give the same result), idempotent or once.\n",
     "kith bus functions shop.price", kith_bus},
    {"call many", "[FILE | -]", 0, 1, F(LINES), "make calls that depend on each other's results",
     "The file looks like: {\"calls\": [{\"id\": \"tea\", \"call\": \"shop.price\", \"with\": {\"sku\": \"tea\"}}]}\n"
     "In the arguments of another call, {\"$result\": \"tea\"} stands for that result. Each call is made when\n"
     "its inputs are ready. See docs/add-ons/rpc.md.\n",
     "kith bus call many calls.json", kith_bus},
    {"call", "FUNCTION[@RANGE] [JSON | -]", 1, 2, F(LINES),
     "call an RPC function, and print its result",
     "The arguments are JSON, and - reads them from standard input. The default --timeout is 30s. If no\n"
     "service has the function, the call fails immediately. With --lines it makes one call for each line,\n"
     "until one fails.\n"
     "RANGE selects a version as in npm, such as ^1.2. A function with an input_type or output_type takes\n"
     "or prints its bytes unchanged.\n",
     "kith bus call shop.price '{\"sku\": \"tea\"}'", kith_bus},
};

const struct verb_table verbs_of_bus = {verbs, sizeof(verbs) / sizeof(*verbs)};
