/* The last step of `kith messages grow`: saved streams come back on three servers. */
#include "cmd/bus_grow.h"
#include "cmd/kith_ask.h"
#include "store/file.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Whoever has found no stream may have made an empty one meanwhile: that makes room. */
static int make_room(struct bus_link *b, const char *name)
{
    struct bus_refusal refusal;
    char what[160];

    snprintf(what, sizeof(what), "STREAM.INFO.%s", name);
    json_t *info = bus_try(b, what, NULL, &refusal);
    json_int_t messages =
        json_integer_value(json_object_get(json_object_get(info, "state"), "messages"));

    json_decref(info);
    if (!info)
        return refusal.code == 404
                   ? KITH_DONE
                   : kith_failed("%s: the message bus does not say what it has", name);
    return messages
               ? kith_failed(
                     "%s was made anew meanwhile, and has messages: its former ones stay in %s",
                     name, kith_word(b->k, 0))
               : bus_do(b, "STREAM.DELETE", name, NULL);
}

static int send_chunks(struct bus_link *b, const char *to, FILE *file)
{
    struct bytes subject = bytes_str(to);
    static uint8_t chunk[GROW_CHUNK];
    struct nats_frame f;
    size_t len;

    do {
        len = fread(chunk, 1, sizeof(chunk), file);
        int r = nats_request(
            b->nats, (struct nats_message){.subject = subject, .payload = bytes_of(chunk, len)}, &f,
            ask_now() + GROW_WAIT_US);

        if (r)
            return bus_failed(b, r);
        if (f.payload.len && memmem(f.payload.data, f.payload.len, "\"error\"", 7))
            return kith_failed("it is refused: " BYTES_FMT, BYTES_ARG(f.payload));
    } while (len);
    return KITH_DONE;
}

/* `config` is taken over. */
static int restore(struct bus_link *b, const char *name, json_t *config, FILE *file)
{
    char what[160];

    json_object_set_new(config, "num_replicas", json_integer(BUS_SERVERS));
    snprintf(what, sizeof(what), "STREAM.RESTORE.%s", name);
    json_t *begun = bus_ask(b, what, json_pack("{s:o, s:{}}", "config", config, "state"));
    const char *to = json_string_value(json_object_get(begun, "deliver_subject"));
    int status = to ? send_chunks(b, to, file) : KITH_FAILED;

    json_decref(begun);
    return status;
}

static bool is_everywhere(const json_t *info)
{
    const json_t *others = json_object_get(json_object_get(info, "cluster"), "replicas"), *one;
    size_t i;

    json_array_foreach(others, i, one)
    {
        if (!json_is_true(json_object_get(one, "current")))
            return false;
    }
    return json_array_size(others) == BUS_SERVERS - 1;
}

/* Until the other two servers have all of it: then the loss of one costs nothing. */
static int wait_for_copies(struct bus_link *b, const char *name)
{
    char what[160];

    snprintf(what, sizeof(what), "STREAM.INFO.%s", name);
    for (;;) {
        json_t *info = bus_ask(b, what, NULL);
        bool done = is_everywhere(info);

        json_decref(info);
        if (done || !info)
            return done ? KITH_DONE : KITH_FAILED;
        if (ask_now() >= b->until_us)
            return kith_failed("%s is back, but not on all three servers yet: its copy stays in %s",
                               name, kith_word(b->k, 0));
        ask_pause();
    }
}

static int bring_back(struct bus_link *b, const char *name)
{
    struct buf path = {0}, other = {0};
    json_t *config = json_load_file(grow_path(&other, b->k, name, "json"), 0, NULL);
    FILE *file = fopen(grow_path(&path, b->k, name, "snapshot"), "r");
    int status =
        config && file ? make_room(b, name) : kith_failed("cannot read %s", buf_cstr(&path));

    if (status == KITH_DONE)
        status = restore(b, name, json_incref(config), file);
    int r = status ? 0 : file_replace(buf_cstr(&path), grow_path(&other, b->k, name, "restored"));

    if (r)
        status = grow_cannot("rename", buf_cstr(&path), -r);
    json_decref(config);
    if (file)
        fclose(file);
    buf_deinit(&path);
    buf_deinit(&other);
    return status;
}

static int finish_one(struct bus_link *b, const char *name)
{
    struct buf path = {0};
    int status = wait_for_copies(b, name);

    if (status == KITH_DONE && (unlink(grow_path(&path, b->k, name, "json")) ||
                                unlink(grow_path(&path, b->k, name, "restored"))))
        status = grow_cannot("remove", buf_cstr(&path), errno);
    buf_deinit(&path);
    return status;
}

/* Calls `act` for each stream that has a file with this ending in the folder, and counts them. */
static int for_saved(struct bus_link *b, const char *ending,
                     int (*act)(struct bus_link *b, const char *name), unsigned *ret_n)
{
    DIR *folder = opendir(kith_word(b->k, 0));
    struct dirent *e;
    int status = KITH_DONE;

    if (!folder)
        return grow_cannot("read", kith_word(b->k, 0), errno);
    for (*ret_n = 0; status == KITH_DONE && (e = readdir(folder));) {
        char *end = strchr(e->d_name, '.');

        if (!end || strcmp(end, ending) != 0)
            continue;
        *end = 0;
        b->until_us =
            ask_now() + GROW_START_MS * KITH_MS; /* new servers elect one leader after the other */
        status = act(b, e->d_name);
        ++*ret_n;
    }
    closedir(folder);
    return status;
}

/* Before all others: `kith send --after` makes their stream anew, once the queue that it sends to is there. */
static int bring_back_delays(struct bus_link *b)
{
    struct buf path = {0};
    bool saved = access(grow_path(&path, b->k, BUS_LATER, "snapshot"), F_OK) == 0;

    buf_deinit(&path);
    b->until_us = ask_now() + GROW_START_MS * KITH_MS;
    return saved ? bring_back(b, BUS_LATER) : KITH_DONE;
}

/* All take messages again before anybody waits for copies. */
int grow_restore(struct bus_link *b)
{
    unsigned n = 0;
    int status = bring_back_delays(b);

    if (status == KITH_DONE)
        status = for_saved(b, ".snapshot", bring_back, &n);
    if (status == KITH_DONE)
        status = for_saved(b, ".restored", finish_one, &n);
    if (status == KITH_DONE)
        kith_tell("the message bus has three servers; %u streams were brought back", n);
    return status;
}
