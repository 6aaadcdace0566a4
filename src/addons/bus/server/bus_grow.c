/*
 * `kith bus grow`: turns one server of the message bus into three. A clustered server cannot use a standalone
 * server's streams, so all streams are saved to files, deleted and restored:
 *
 * 1. Each stream's configuration is written to NAME.json. Then the stream is parked on an unused subject. Publishers
 *    are refused from then on, so no message is acknowledged that the snapshot would lack.
 * 2. Its snapshot, including the consumers' state, is written to NAME.snapshot.
 * 3. Once all are on disk, the streams are deleted, and the service gets three servers.
 * 4. Each stream is restored with its own subjects, and its snapshot is renamed to NAME.restored. Its files are
 *    removed when all three servers have it.
 *
 * An interrupted run resumes when the command is repeated with the same directory (bus_growing.h).
 */
#include "addons/bus/server/bus_grow.h"

#include "addons/bus/rules/daemon/bus_rule.h"
#include "client/connection/wait.h"
#include "core/control/bus/bus_service.h"
#include "core/control/services/bus.h"
#include "lib/base/subject.h"
#include "lib/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ELECTION_US    (10 * KITH_SEC) /* nats-server repeats a failed vote after 4 to 9 s. */
#define PROBE_EVERY_US (100 * KITH_MS)
#define PROBE_TOKEN    UINT64_MAX /* No later request mistakes a late response for its own. */

const char *grow_path(struct buf *ret, const struct grow *g, const char *name, const char *end)
{
    buf_reset(ret);
    buf_printf(ret, "%s/%s.%s", g->directory, name, end);
    return buf_cstr(ret);
}

int grow_file_error(const char *what, const char *path, int error)
{
    return kith_failed("cannot %s %s: %s", what, path, strerror(error));
}

/* ---- saving ---- */

/* Saves the stream's configuration, unless an earlier attempt did, and then closes it to publishers. */
static int park_stream(struct grow *g, const char *name, const json_t *config)
{
    struct buf path = {0};
    const char *first = json_string_value(json_array_get(json_object_get(config, "subjects"), 0));
    bool known = access(grow_path(&path, g, name, "json"), F_OK) == 0;
    int status = KITH_DONE;

    if (!known && first && bytes_starts(bytes_str(first), bytes_str(BUS_PARKED "."))) {
        status = kith_failed("%s was closed by a `kith bus grow` with another directory, which has "
                             "the only record of its subjects: run that one again, or remove %s",
                             name, name);
    } else if (!known) {
        char *text = json_dumps(config, JSON_INDENT(2));
        int r = file_write(buf_cstr(&path), bytes_str(text), 0600);

        free(text);
        status = r ? grow_file_error("write", buf_cstr(&path), -r) : KITH_DONE;
    }
    if (status == KITH_DONE && json_array_size(json_object_get(config, "subjects"))) {
        json_t *parked = json_copy((json_t *)(uintptr_t)config);

        json_object_set_new(parked, "subjects",
                            json_pack("[o]", json_sprintf(BUS_PARKED ".%s", name)));
        status = bus_api_do(&g->bus, "STREAM.UPDATE", name, parked);
    }
    buf_deinit(&path);
    return status;
}

/* Chunks use a separate connection, because they may overtake the response, and a pending request drops all other
 * messages. The subscription must use their exact subject: servers wait 2 s for it, and ignore wildcards. */
static int fetch_snapshot(struct grow *g, const char *name, FILE *file)
{
    struct ulid id = connection_new_id();
    struct bus_link other = {0};
    char chunks[64];
    int status = bus_open(&other, g->conn);

    if (status)
        return status;
    snprintf(chunks, sizeof(chunks), "_CHUNKS.%s", ulid_text(&id).s);
    nats_subscribe(other.nats, chunks, "");
    int r = nats_flush(other.nats, other.deadline_us);

    status = r ? bus_report_error(&other, r)
               : bus_api_do(
                     &g->bus, "STREAM.SNAPSHOT", name,
                     json_pack("{s:s, s:i}", "deliver_subject", chunks, "chunk_size", GROW_CHUNK));
    if (status == KITH_DONE)
        status = grow_receive_chunks(&other, file);
    bus_close(&other);
    return status;
}

static int save_snapshot(struct grow *g, const char *name, const json_t *config)
{
    struct buf temporary = {0}, path = {0};
    FILE *file = fopen(grow_path(&temporary, g, name, "part"), "w");
    int status = file ? fetch_snapshot(g, name, file)
                      : grow_file_error("write", buf_cstr(&temporary), errno);

    (void)config;
    if (file)
        fclose(file);
    if (status == KITH_DONE) {
        int r = file_replace(buf_cstr(&temporary), grow_path(&path, g, name, "snapshot"));

        status = r ? grow_file_error("write", buf_cstr(&path), -r) : KITH_DONE;
    }
    buf_deinit(&temporary);
    buf_deinit(&path);
    return status;
}

/* The streams that servers create for MQTT begin with $. */
static bool is_valid_file_name(struct bytes name)
{
    bool own = name.len > 1 && name.data[0] == '$';

    return subject_is_stream(own ? bytes_of(name.data + 1, name.len - 1) : name);
}

/* Calls `act` for each stream, until one call fails. Omits the cache, which the new servers create automatically. */
static int for_each_stream(struct grow *g,
                           int (*act)(struct grow *g, const char *name, const json_t *config))
{
    json_t *all = bus_list_streams(&g->bus);
    const json_t *info;
    size_t i;
    int status = all ? KITH_DONE : KITH_FAILED;

    json_array_foreach(all, i, info)
    {
        const json_t *config = json_object_get(info, "config");
        const char *name = json_string_value(json_object_get(config, "name"));

        bus_reset_deadline(&g->bus);
        if (status == KITH_DONE && !(name && strcmp(name, BUS_CACHE) == 0))
            status = name && is_valid_file_name(bytes_str(name))
                         ? act(g, name, config)
                         : kith_failed("a stream's name is not a valid file name");
    }
    json_decref(all);
    return status;
}

static int delete_stream(struct grow *g, const char *name, const json_t *config)
{
    (void)config;
    return bus_api_do(&g->bus, "STREAM.DELETE", name, NULL);
}

/* Restores the stream's subjects, and removes its files. */
static int unpark_stream(struct grow *g, const char *name, const json_t *config)
{
    struct buf path = {0};
    json_t *original = json_load_file(grow_path(&path, g, name, "json"), 0, NULL);

    (void)config;
    if (original && bus_api_do(&g->bus, "STREAM.UPDATE", name, original) == KITH_DONE) {
        unlink(buf_cstr(&path));
        unlink(grow_path(&path, g, name, "snapshot"));
        unlink(grow_path(&path, g, name, "part"));
    }
    buf_deinit(&path);
    return KITH_DONE;
}

/* Nothing is deleted yet, so a failure reopens the streams, and publishers need not wait for a fix. */
static int save_all(struct grow *g)
{
    int status = for_each_stream(g, park_stream);

    if (status == KITH_DONE)
        status = for_each_stream(g, save_snapshot);
    if (status == KITH_DONE)
        return status;
    bus_close(&g->bus); /* The connection may be the cause. */
    if (bus_open(&g->bus, g->conn) == KITH_DONE && for_each_stream(g, unpark_stream) == KITH_DONE &&
        !grow_has_streams(g))
        kith_progress("the message bus is unchanged");
    return status;
}

/* ---- three servers ---- */

static bool has_bus_tag(const struct member_info *m)
{
    for (uint32_t i = 0; i < m->tags_n; i++) {
        if (bytes_equal_str(m->tags[i].key, BUS_TAG) && bytes_equal_str(m->tags[i].value, "on"))
            return true;
    }
    return false;
}

/* Requires three live hosts with the bus enabled, so that the servers can form a majority. */
static int check_hosts(struct grow *g)
{
    bool needs_tag = bus_needs_tag(g->conn);
    int status;
    const struct member_list *all = connection_request(
        g->conn, WIRE_GET_MEMBERS, &(struct get_members){0}, WIRE_MEMBER_LIST, &status);
    struct bytes down = {0};
    uint32_t n = 0;

    if (!all)
        return status;
    for (uint32_t i = 0; i < all->members_n; i++) {
        const struct member_info *m = &all->members[i];
        bool is_eligible = !needs_tag || has_bus_tag(m);

        if (is_eligible && m->state == MEMBER_STATE_ALIVE)
            n++;
        else if (is_eligible && m->state != MEMBER_STATE_LEFT)
            down = m->name;
    }
    if (n >= BUS_SERVERS)
        return KITH_DONE;
    if (down.len)
        return kith_failed("the host " BYTES_FMT
                           " does not answer, and the bus needs three hosts to grow: run this "
                           "again once it is back or has been replaced",
                           BYTES_ARG(down));
    if (!needs_tag)
        return kith_failed("the bus needs three hosts to grow, and the cluster has %u", n);
    return kith_failed("%u live hosts have messages enabled, and three are needed: set `messages: "
                       "on` in their kithd.yaml, and restart their daemons",
                       n);
}

/* Appends the cluster section to a configuration that lacks one. */
static struct bytes add_cluster_section(struct bytes conf, struct arena *mem)
{
    struct service_spec fresh;
    struct bytes clustered;

    bus_service_fill(&fresh, BUS_SERVERS, /* variant= */ 0);
    clustered = fresh.files[0].text;
    const uint8_t *at = memmem(clustered.data, clustered.len, "cluster {", 9);

    if (memmem(conf.data, conf.len, "\ncluster {", 10) || !at)
        return conf;
    return bytes_str(arena_printf(mem, BYTES_FMT "\n" BYTES_FMT, BYTES_ARG(conf),
                                  (int)(clustered.len - (size_t)(at - clustered.data)),
                                  (const char *)at));
}

/* If the service is Kith's unmodified one for one server, replaces it with that for three, so that Kith keeps
 * managing it. */
static bool replace_default_spec(struct service_spec *spec)
{
    unsigned variant;

    if (spec->count != 1 || !bus_service_find_variant(spec, &variant))
        return false;
    bus_service_fill(spec, BUS_SERVERS, variant);
    return true;
}

/* Extends a customized service to three servers, keeping its changes. */
static void extend_custom_spec(struct service_spec *spec, struct arena *mem)
{
    struct file_spec *files = arena_array(mem, spec->files_n, sizeof(*files));

    for (uint32_t i = 0; i < spec->files_n; i++) {
        files[i] = spec->files[i];
        if (bytes_equal_str(files[i].path, "nats.conf"))
            files[i].text = add_cluster_section(files[i].text, mem);
    }
    spec->files = files;
    spec->count = BUS_SERVERS;
    spec->distinct_hosts = true;
    if (!spec->liveness)
        spec->liveness = bus_service_grown_liveness();
}

static int convert_service(struct grow *g)
{
    struct bytes name = bytes_str(BUS_SERVICE);
    struct arena mem = {0};
    int status;
    const struct services *all =
        connection_request(g->conn, WIRE_GET_SERVICES, &(struct get_services){.service = name},
                           WIRE_SERVICES, &status);

    if (!all || !all->services_n || !all->services[0].spec)
        return status ? status : kith_failed("there is no service " BUS_SERVICE);
    struct service_spec spec = *all->services[0].spec;

    if (!replace_default_spec(&spec))
        extend_custom_spec(&spec, &mem);
    struct apply request = {.id = connection_new_id(), .specs = &spec, .specs_n = 1};

    if (connection_request(g->conn, WIRE_APPLY, &request, WIRE_CHANGED, &status))
        status = wait_for_services(
            g->conn, &(struct wait){.names = &name, .names_n = 1, .fail_on_rollback = true},
            clock_now_us() + GROW_START_MS * KITH_MS);
    arena_deinit(&mem);
    return status;
}

/* MQTT devices would reconnect automatically, and find their subscriptions missing. */
static int check_no_mqtt(struct grow *g)
{
    int status = KITH_DONE;
    const struct bus *response = connection_find_bus(g->conn, /* service= */ NULL, &status);

    return response && response->mqtt_n
               ? kith_failed("MQTT is enabled: remove mqtt from `messages:` in "
                             "kithd.yaml until the message bus has grown")
               : status;
}

/* Kith's helper services must be stopped meanwhile, or they would recreate the missing streams. */
static int change_helpers(struct grow *g, enum command_kind kind)
{
    static const char *const names[] = {BUS_BRIDGE, BUS_HELPER, BUS_RULE_HELPER, BUS_RULE_DO_HELPER,
                                        BUS_GATEWAY};
    int status = KITH_DONE;

    for (size_t i = 0; status == KITH_DONE && i < sizeof(names) / sizeof(*names); i++) {
        struct change request = {
            .id = connection_new_id(), .kind = kind, .service = bytes_str(names[i])};

        if (!bus_has_service(g->conn, names[i]))
            continue;
        kith_progress("%s %s", kind == COMMAND_KIND_STOP ? "stopping" : "starting", names[i]);
        if (connection_request(g->conn, WIRE_CHANGE, &request, WIRE_CHANGED, &status))
            status = wait_for_command(g->conn, &request.id, clock_now_us() + GROW_WAIT_US);
    }
    return status;
}

/* New servers drop requests until they have elected a leader, and a dropped request would wait for its timeout while
 * publishers are refused. So this asks often, and any response or error ends it. Later requests report errors. */
static void wait_for_election(struct grow *g)
{
    struct nats_message probe = {.subject = bytes_str("$JS.API.STREAM.NAMES")};
    kith_time until_us = clock_now_us() + ELECTION_US;
    struct nats_frame response;

    do
        nats_post(g->bus.nats, probe, PROBE_TOKEN);
    while (nats_next(g->bus.nats, &response, clock_now_us() + PROBE_EVERY_US) == NATS_TIMEOUT &&
           clock_now_us() < until_us);
}

/* From one server with all streams to three without any. */
static int empty_and_convert(struct grow *g)
{
    int status = change_helpers(g, COMMAND_KIND_STOP);

    bus_reset_deadline(&g->bus);
    if (status == KITH_DONE)
        status = save_all(g);
    if (status == KITH_DONE)
        status = for_each_stream(g, delete_stream);
    bus_close(&g->bus);
    if (status == KITH_DONE)
        status = convert_service(g);
    if (status == KITH_DONE)
        status = bus_open(&g->bus, g->conn);
    if (status == KITH_DONE && !nats_server(g->bus.nats)->clustered)
        return kith_failed("a server still runs standalone: see `kith why " BUS_SERVICE "`");
    if (status == KITH_DONE)
        wait_for_election(g);
    return status;
}

/* The run is over, successfully or not, once the directory has no saved streams. */
static int end_growth(struct grow *g, int status)
{
    if (grow_has_streams(g)) {
        kith_progress("the missing streams are saved in %s: run the same command again to continue",
                      g->directory);
        return KITH_FAILED;
    }
    int ended = grow_release(g);

    if (ended == KITH_DONE)
        ended = change_helpers(g, COMMAND_KIND_START);
    return status ? status : ended;
}

static int run_growth(struct grow *g)
{
    int err = file_make_directory(g->directory, 0700);
    int status = err ? grow_file_error("make", g->directory, -err) : check_hosts(g);

    if (status == KITH_DONE)
        status = bus_open(&g->bus, g->conn);
    bool single = status == KITH_DONE && !nats_server(g->bus.nats)->clustered;

    if (single)
        status = check_no_mqtt(g);
    if (status == KITH_DONE)
        status = grow_claim(g);
    if (status) {
        bus_close(&g->bus);
        return status;
    }
    if (single)
        status = empty_and_convert(g);
    if (status == KITH_DONE)
        status = grow_restore(g);
    if (status == KITH_DONE)
        bus_warn_of_version(&g->bus);
    bus_close(&g->bus);
    return end_growth(g, status);
}

int bus_grow(struct connection *conn, const char *directory, bool force)
{
    return run_growth(&(struct grow){.conn = conn, .directory = directory, .force = force});
}
