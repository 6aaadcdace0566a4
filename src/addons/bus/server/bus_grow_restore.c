/* The last step of `kith bus grow`: restores the saved streams on three servers. */
#include "addons/bus/server/bus_grow.h"
#include "lib/os/file.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* The description of a restored stream until the restore is finished. It distinguishes the stream from one that a
 * user created with the same name meanwhile. */
#define RESTORE_MARK "is being brought back by kith messages grow"

/* In addition to the exit statuses. */
enum { ALREADY_RESTORED = -1, NAME_CONFLICT = -2 };

/* Deletes an empty stream of this name, left by an interrupted attempt or created by a user. A stream with messages
 * gives ALREADY_RESTORED or NAME_CONFLICT. */
static int free_stream_name(struct grow *g, const char *name)
{
    struct bus_refusal refusal;
    char what[160];

    snprintf(what, sizeof(what), "STREAM.INFO.%s", name);
    json_t *info = bus_api_try(&g->bus, what, NULL, &refusal);
    json_int_t messages =
        json_integer_value(json_object_get(json_object_get(info, "state"), "messages"));
    const char *text =
        json_string_value(json_object_get(json_object_get(info, "config"), "description"));
    bool ours = text && strcmp(text, RESTORE_MARK) == 0, queue = bus_is_queue(info);

    json_decref(info);
    if (!info)
        return refusal.code == 404
                   ? KITH_DONE
                   : kith_failed("%s: the message bus does not report its contents", name);
    if (!messages)
        return bus_api_do(&g->bus, "STREAM.DELETE", name, NULL);
    if (ours)
        return ALREADY_RESTORED;
    kith_failed("%s was recreated meanwhile, and has messages. Restoring would replace them: save "
                "the new ones with `kith bus receive %s`, then run `kith bus %s rm %s`",
                name, name, queue ? "queue" : "stream", name);
    return NAME_CONFLICT;
}

static json_t *read_config(const struct grow *g, const char *name)
{
    struct buf path = {0};
    json_t *ret = json_load_file(grow_path(&path, g, name, "json"), 0, NULL);

    if (ret)
        json_object_set_new(ret, "num_replicas", json_integer(BUS_SERVERS));
    else
        kith_failed("cannot read %s", buf_cstr(&path));
    buf_deinit(&path);
    return ret;
}

/* After an interrupted restore, servers keep the name reserved although the stream does not exist. Deleting the
 * stream frees the name. */
static json_t *begin_restore(struct grow *g, const char *name, json_t *config)
{
    struct bus_refusal refusal;
    char what[160], removal[160];

    snprintf(what, sizeof(what), "STREAM.RESTORE.%s", name);
    snprintf(removal, sizeof(removal), "STREAM.DELETE.%s", name);
    for (;;) {
        json_t *begun = bus_api_try(&g->bus, what,
                                    json_pack("{s:O, s:{}}", "config", config, "state"), &refusal);

        if (begun || !refusal.code)
            return begun;
        if (!strstr(refusal.text, "already in use") || clock_now_us() >= g->bus.deadline_us) {
            kith_failed("%s cannot be restored: %s", name, refusal.text);
            return NULL;
        }
        connection_pause();
        if (free_stream_name(g, name))
            return NULL;
        json_decref(bus_api_try(&g->bus, removal, NULL, &refusal));
    }
}

static int upload_snapshot(struct grow *g, const char *name, FILE *file)
{
    json_t *config = read_config(g, name);

    if (!config)
        return KITH_FAILED;
    json_object_set_new(config, "description", json_string(RESTORE_MARK));
    json_t *begun = begin_restore(g, name, config);
    const char *to = json_string_value(json_object_get(begun, "deliver_subject"));
    int status = to ? grow_send_chunks(&g->bus, to, file) : KITH_FAILED;

    json_decref(begun);
    json_decref(config);
    return status;
}

static bool is_fully_replicated(const json_t *info)
{
    const json_t *others = json_object_get(json_object_get(info, "cluster"), "replicas"), *replica;
    size_t i;

    json_array_foreach(others, i, replica)
    {
        if (!json_is_true(json_object_get(replica, "current")))
            return false;
    }
    return json_array_size(others) == BUS_SERVERS - 1;
}

/* Consumers are restored with their stream, but the cluster learns of them later. */
static bool has_consumers(struct grow *g, const char *name, const json_t *info)
{
    struct bus_refusal refusal;
    char what[160];

    snprintf(what, sizeof(what), "CONSUMER.NAMES.%s", name);
    json_t *known = bus_api_try(&g->bus, what, NULL, &refusal);
    bool ret = known && json_integer_value(json_object_get(known, "total")) >=
                            json_integer_value(
                                json_object_get(json_object_get(info, "state"), "consumer_count"));

    json_decref(known);
    return ret;
}

/* Waits until the other two replicas are current, so that losing a server loses no data. */
static int wait_for_replicas(struct grow *g, const char *name)
{
    struct bus_refusal refusal;
    char what[160];

    snprintf(what, sizeof(what), "STREAM.INFO.%s", name);
    for (;;) {
        json_t *info = bus_api_try(&g->bus, what, NULL, &refusal);
        bool done = is_fully_replicated(info) && has_consumers(g, name, info);

        json_decref(info);
        if (done)
            return KITH_DONE;
        /* At first, only the restoring server knows the stream. */
        if (!info && refusal.code != 404)
            return refusal.code ? kith_failed("%s: %s", name, refusal.text) : KITH_FAILED;
        if (clock_now_us() >= g->bus.deadline_us)
            return kith_failed(
                "%s is restored, but not on all three servers yet: its copy stays in %s", name,
                g->directory);
        connection_pause();
    }
}

static int restore_stream(struct grow *g, const char *name)
{
    struct buf path = {0}, other = {0};
    FILE *file = fopen(grow_path(&path, g, name, "snapshot"), "r");
    int status = file ? free_stream_name(g, name) : grow_file_error("read", buf_cstr(&path), errno);

    if (status == KITH_DONE)
        status = upload_snapshot(g, name, file);
    else if (status == ALREADY_RESTORED)
        status = KITH_DONE;
    int r = status ? 0 : file_replace(buf_cstr(&path), grow_path(&other, g, name, "restored"));

    if (r)
        status = grow_file_error("rename", buf_cstr(&path), -r);
    if (file)
        fclose(file);
    buf_deinit(&path);
    buf_deinit(&other);
    /* Its files stay, and the other streams proceed. */
    return status == NAME_CONFLICT ? KITH_DONE : status;
}

static int finish_restore(struct grow *g, const char *name)
{
    struct buf path = {0};

    if (access(grow_path(&path, g, name, "json"), F_OK) != 0) { /* Only the last unlink remains. */
        unlink(grow_path(&path, g, name, "restored"));
        buf_deinit(&path);
        return KITH_DONE;
    }
    json_t *config = read_config(g, name);
    int status = config ? wait_for_replicas(g, name) : KITH_FAILED;

    if (status == KITH_DONE) /* Removes RESTORE_MARK. */
        status = bus_api_do(&g->bus, "STREAM.UPDATE", name, json_incref(config));
    json_decref(config);
    if (status == KITH_DONE && (unlink(grow_path(&path, g, name, "json")) ||
                                unlink(grow_path(&path, g, name, "restored"))))
        status = grow_file_error("remove", buf_cstr(&path), errno);
    buf_deinit(&path);
    return status;
}

/* Calls `act` for each stream that has a file with this suffix in the directory, and counts them. */
static int for_each_saved(struct grow *g, const char *suffix,
                          int (*act)(struct grow *g, const char *name), unsigned *ret_n)
{
    DIR *dir = opendir(g->directory);
    struct dirent *e;
    int status = KITH_DONE;

    if (!dir)
        return grow_file_error("read", g->directory, errno);
    for (*ret_n = 0; status == KITH_DONE && (e = readdir(dir));) {
        char *end = strchr(e->d_name, '.');

        if (!end || strcmp(end, suffix) != 0)
            continue;
        *end = 0;
        /* New servers elect their leaders one after another. */
        g->bus.deadline_us = clock_now_us() + GROW_START_MS * KITH_MS;
        status = act(g, e->d_name);
        ++*ret_n;
    }
    closedir(dir);
    return status;
}

/* Distinguishes a saved configuration from other JSON files in the directory. */
static bool is_config(const struct grow *g, const char *file, const char *end)
{
    struct buf path = {0};

    buf_printf(&path, "%s/%s", g->directory, file);
    json_t *config = json_load_file(buf_cstr(&path), 0, NULL);
    const char *name = json_string_value(json_object_get(config, "name"));
    bool ret = name && bytes_equal_str(bytes_of(file, (size_t)(end - file)), name) &&
               json_object_get(config, "retention");

    json_decref(config);
    buf_deinit(&path);
    return ret;
}

bool grow_has_streams(const struct grow *g)
{
    DIR *dir = opendir(g->directory);
    const struct dirent *e;
    bool ret = false;

    while (dir && !ret && (e = readdir(dir))) {
        const char *end = strchr(e->d_name, '.');

        ret = end && (strcmp(end, ".snapshot") == 0 || strcmp(end, ".restored") == 0 ||
                      (strcmp(end, ".json") == 0 && is_config(g, e->d_name, end)));
    }
    if (dir)
        closedir(dir);
    return ret;
}

/* Restored first, because a delayed send recreates this stream as soon as its target queue exists. */
static int restore_delayed(struct grow *g)
{
    struct buf path = {0};
    bool saved = access(grow_path(&path, g, BUS_LATER, "snapshot"), F_OK) == 0;

    buf_deinit(&path);
    g->bus.deadline_us = clock_now_us() + GROW_START_MS * KITH_MS;
    return saved ? restore_stream(g, BUS_LATER) : KITH_DONE;
}

/* Restores all streams before waiting for any replicas, so that they accept messages sooner. */
int grow_restore(struct grow *g)
{
    unsigned n = 0;
    int status = restore_delayed(g);

    if (status == KITH_DONE)
        status = for_each_saved(g, ".snapshot", restore_stream, &n);
    if (status == KITH_DONE)
        status = for_each_saved(g, ".restored", finish_restore, &n);
    if (status == KITH_DONE)
        kith_progress("the message bus has three servers; %u streams were restored", n);
    return status;
}
