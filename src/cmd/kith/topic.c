/* `kith topic publish` and `kith topic subscribe`. */
#include "client/connection/pubsub.h"
#include "cmd/kith/kith.h"

#include <string.h>
#include <unistd.h>

static int parse_priority(struct kith *k, enum topic_priority *ret)
{
    const char *text = k->args.text[FLAG_PRIORITY];

    *ret = TOPIC_PRIORITY_NORMAL;
    if (!args_has(&k->args, FLAG_PRIORITY) || strcmp(text, "normal") == 0)
        return KITH_DONE;
    *ret = strcmp(text, "low") == 0 ? TOPIC_PRIORITY_LOW : TOPIC_PRIORITY_HIGH;
    if (*ret == TOPIC_PRIORITY_HIGH && strcmp(text, "high") != 0)
        return kith_usage(k, "--priority %s: expected low, normal or high", text);
    return KITH_DONE;
}

static int show_published(struct kith *k, const struct pubsub_totals *totals)
{
    struct published sum = {.accepted = (uint32_t)totals->accepted,
                            .dropped = (uint32_t)totals->dropped,
                            .peers = totals->peers,
                            .local = totals->local};

    if (k->args.format != VIEW_TABLE && k->args.format != VIEW_WIDE)
        view_response(&k->out, WIRE_PUBLISHED, &sum, kith_style(k, VIEW_ONE));
    int status = kith_print(k);

    if (status == KITH_DONE && totals->dropped > 0)
        return kith_failed(
            "%llu of %llu messages were dropped: this host exceeded its publish rate limit; "
            "publish more slowly, or in smaller batches",
            (unsigned long long)totals->dropped,
            (unsigned long long)totals->dropped + totals->accepted);
    return status;
}

int kith_publish(struct kith *k)
{
    const char *text = kith_word(k, 1) ? kith_word(k, 1) : "";
    struct pubsub_source source = {.topic = kith_word(k, 0),
                                   .text = strcmp(text, "-") == 0 ? NULL : text,
                                   .lines = args_has(&k->args, FLAG_LINES)};
    struct pubsub_totals totals;
    int status = parse_priority(k, &source.priority);

    if (status != KITH_DONE)
        return status;
    if (source.lines && kith_word(k, 1) && source.text)
        return kith_usage(k, "--lines reads standard input: give no payload, or -");
    status = pubsub_publish(&k->conn, &source, &totals);
    return status ? status : show_published(k, &totals);
}

static int print_delivery(void *user, const struct delivery *messages)
{
    struct kith *k = user;

    view_response(&k->out, WIRE_DELIVERY, messages, kith_style(k, VIEW_STREAM));
    return kith_print(k);
}

int kith_subscribe(struct kith *k)
{
    bool interactive = isatty(STDERR_FILENO) && k->args.format == VIEW_TABLE;
    struct pubsub_subscriber subscriber = {
        .patterns = k->args.words,
        .patterns_n = (uint32_t)k->args.words_n,
        .count = (uint64_t)k->args.number[FLAG_MESSAGES],
        .timeout_ms = args_has(&k->args, FLAG_TIMEOUT) ? k->args.number[FLAG_TIMEOUT] : -1,
        .greeting = interactive ? "subscribed; press Ctrl-C to stop" : NULL,
        .deliver = print_delivery,
        .user = k,
    };

    if (args_has(&k->args, FLAG_MESSAGES) && subscriber.count == 0)
        return kith_usage(k, "--count 0: must be at least 1");
    return pubsub_subscribe(&k->conn, &subscriber);
}
