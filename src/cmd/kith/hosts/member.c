/* The verbs about members: join, leave, forget, voters reset. */
#include "cmd/kith/hosts/halt.h"

#include <string.h>

#define DATA_TIMEOUT_MS  2000
#define LEAVE_TIMEOUT_MS 120000

int kith_join(struct kith *k)
{
    struct join request = {.addr = bytes_str(kith_word(k, 0))};

    return ask_and_show(k, WIRE_JOIN, &request, WIRE_DONE, VIEW_ONE);
}

static uint32_t say_which_volumes(struct kith *k, const char *node)
{
    struct ask a = ask_once(k, WIRE_GET_VOLUMES, &(struct get_volumes){0}, DATA_TIMEOUT_MS);
    const struct volume_list *all =
        a.result == KITH_CLIENT_OK && a.kind == WIRE_VOLUME_LIST ? a.answer : NULL;
    uint32_t count = 0;

    for (uint32_t i = 0; all && i < all->volumes_n; i++) {
        const struct volume_info *v = &all->volumes[i];

        if (v->state == VOLUME_STATE_REMOVING ||
            (!bytes_equal_str(v->host, node) && strcmp(ulid_text(&v->home).s, node) != 0))
            continue;
        count++;
        kith_tell("the volume " BYTES_FMT
                  " is on that host, and services that mount it wait; `kith volume move " BYTES_FMT
                  " --empty` continues without its data",
                  BYTES_ARG(v->name), BYTES_ARG(v->name));
    }
    return count;
}

/* Slots that have their data at a member which goes wait for it. Returns how many there are. */
static uint32_t say_what_waits(struct kith *k, const char *node)
{
    uint32_t waiting = say_which_volumes(k, node);
    struct ask a = ask_once(k, WIRE_GET_DATA, &(struct get_data){0}, DATA_TIMEOUT_MS);
    const struct data_list *all = a.answer;

    if (a.result != KITH_CLIENT_OK || a.kind != WIRE_DATA_LIST)
        return 0; /* a peer of an earlier release */
    for (uint32_t i = 0; i < all->data_n; i++) {
        const struct data_info *d = &all->data[i];
        struct ulid id;

        if (!d->current || (!bytes_equal_str(d->node_name, node) &&
                            (ulid_parse(&id, bytes_str(node)) != 0 || !ulid_equal(&id, &d->node))))
            continue;
        waiting++;
        kith_tell(
            "the data of " BYTES_FMT "/" BYTES_FMT " are on " BYTES_FMT
            ", and the slot waits for that host; to start it without them, run `kith move " BYTES_FMT
            "/" BYTES_FMT " --empty`",
            BYTES_ARG(d->service), BYTES_ARG(d->slot), BYTES_ARG(d->node_name),
            BYTES_ARG(d->service), BYTES_ARG(d->slot));
    }
    return waiting;
}

/* What is down as long as this host is away: `kith drain` would have taken it along. */
static void say_what_stays(struct kith *k)
{
    struct ask a = ask_once(k, WIRE_GET_INFO, &(struct get_info){0}, DATA_TIMEOUT_MS);

    if (a.result != KITH_CLIENT_OK || a.kind != WIRE_INFO)
        return;
    struct ulid_text id = ulid_text(&((const struct info *)a.answer)->id);

    if (say_what_waits(k, id.s))
        kith_tell("run `kith drain` before a host leaves, to move its data to other hosts");
}

int kith_leave(struct kith *k)
{
    kith_time deadline_us = ask_now() + ask_timeout_ms(k, LEAVE_TIMEOUT_MS) * KITH_MS;

    say_what_stays(k);
    int status = ask_and_show(k, WIRE_LEAVE, &(struct leave){0}, WIRE_DONE, VIEW_ONE);

    if (status == KITH_DONE)
        status = halt_wait_for_peer(k, deadline_us);
    if (status == KITH_DONE)
        kith_tell("this host has left the cluster, and its daemon has exited");
    return status;
}

int kith_forget(struct kith *k)
{
    struct forget request = {.id = ask_fresh_id(),
                             .node = bytes_str(kith_word(k, 0)),
                             .revoke = args_has(&k->args, FLAG_REVOKE)};
    int status = ask_ack(k, &request.ack);

    if (status == KITH_DONE)
        say_what_waits(k, kith_word(k, 0));
    return status ? status : ask_and_show(k, WIRE_FORGET, &request, WIRE_CHANGED, VIEW_ONE);
}

int kith_voters_reset(struct kith *k)
{
    struct reset_voters request = {.force = args_has(&k->args, FLAG_FORCE)};

    return ask_and_show(k, WIRE_RESET_VOTERS, &request, WIRE_DONE, VIEW_ONE);
}
