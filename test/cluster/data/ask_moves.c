/*
 * For test_data_moves.py: a kithd that also requests the data transfers listed in a file. DATA is $KITH_MOVES.
 *
 * DATA/move holds one line: NUMBER PASS SERVICE SLOT USER FROM RATE CHECKED. PASS is 0 to 2 (enum data_pass). FROM is a
 * member's name, and its id is the lineage. The file is deleted once the transfer is requested. Results are appended to
 * DATA/moved as NUMBER BYTES WHY.
 */
#include "core/peer/peer.h"
#include "core/state/members.h"
#include "core/wire/frame.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int __real_peer_step(struct peer *p, const struct event *event, struct effects *ret);
int __wrap_peer_step(struct peer *p, const struct event *event, struct effects *ret);

static struct ulid cluster; /* as the machine says it in its frames */

static void learn_cluster(const struct effects *e)
{
    struct ulid any = {0};
    struct wire_error err;
    struct frame frame;

    for (size_t i = 0; i < e->count; i++) {
        if (e->items[i].kind == EFFECT_SEND &&
            frame_unpack(&frame, e->items[i].send.frame, &any, &err) == 0)
            cluster = frame.envelope.cluster;
    }
}

static void ask(const struct peer *p, const char *path, struct effects *ret)
{
    char service[64], slot[64], user[64], from[64];
    unsigned long long number, rate;
    unsigned pass, checked;
    FILE *file = fopen(path, "r");

    if (!file)
        return;
    int n = fscanf(file, "%llu %u %63s %63s %63s %63s %llu %u", &number, &pass, service, slot, user,
                   from, &rate, &checked);
    const struct member *m = n == 8 ? members_find(peer_members(p), bytes_str(from)) : NULL;

    fclose(file);
    if (!m)
        return;
    unlink(path);
    effects_add(ret, &(struct effect){.kind = EFFECT_MOVE_DATA,
                                      .move_data = {.number = number,
                                                    .pass = (enum data_pass)pass,
                                                    .cluster = cluster,
                                                    .lineage = m->id,
                                                    .service = bytes_str(service),
                                                    .slot = bytes_str(slot),
                                                    .user = bytes_str(user),
                                                    .from = m->id,
                                                    .uri = member_uri(m, ADDR_ROLE_BULK),
                                                    .checked = checked,
                                                    .rate = rate}});
}

static void write_down(const char *path, const struct event_data_moved *e)
{
    FILE *file = fopen(path, "a");

    if (!file)
        return;
    fprintf(file, "%llu %llu " BYTES_FMT "\n", (unsigned long long)e->number,
            (unsigned long long)e->bytes, BYTES_ARG(e->why));
    fclose(file);
}

int __wrap_peer_step(struct peer *p, const struct event *event, struct effects *ret)
{
    const char *dir = getenv("KITH_MOVES");
    char path[4096];
    int r = __real_peer_step(p, event, ret);

    learn_cluster(ret);
    snprintf(path, sizeof(path), "%s/%s", dir, event->kind == EVENT_DATA_MOVED ? "moved" : "move");
    if (event->kind == EVENT_DATA_MOVED)
        write_down(path, &event->data_moved);
    else if (event->kind != EVENT_START)
        ask(p, path, ret);
    return r;
}
