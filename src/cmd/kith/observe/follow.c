/* `kith events`. */
#include "cmd/kith/ask.h"

/* Prints what came after request->after, and moves it on. */
static int print_events(struct kith *k, struct get_events *request, enum view_shape shape)
{
    int status;
    const struct events *answer = ask(k, WIRE_GET_EVENTS, request, WIRE_EVENTS, &status);

    if (!answer)
        return status;
    if (answer->dropped && request->after)
        kith_tell("kith: skipped %llu events that this host no longer keeps",
                  (unsigned long long)answer->dropped);
    if (answer->events_n || shape != VIEW_MORE)
        view_answer(&k->out, WIRE_EVENTS, answer, kith_style(k, shape));
    if (answer->events_n)
        request->after = answer->events[answer->events_n - 1].position;
    return kith_print(k);
}

int kith_events(struct kith *k)
{
    struct get_events request = {.limit = (uint32_t)k->args.number[FLAG_LIMIT], .newest = true};
    bool follow = args_has(&k->args, FLAG_FOLLOW);
    bool titles = k->args.format == VIEW_TABLE || k->args.format == VIEW_WIDE;
    int status = print_events(k, &request, follow && !titles ? VIEW_MORE : VIEW_LIST);

    request.limit = 0;
    request.newest = false;
    while (follow && status == KITH_DONE) {
        arena_reset(&k->mem);
        ask_pause();
        status = print_events(k, &request, VIEW_MORE);
    }
    return status;
}
