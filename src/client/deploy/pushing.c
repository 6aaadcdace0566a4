#include "client/deploy/pushing.h"

#include "client/deploy/progress_bar.h"
#include "core/wire/image_reference.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PART_BYTES       (512u << 10)
#define PART_TIMEOUT_MS  30000
#define STORE_TIMEOUT_MS 1800000 /* the host unpacks the image */
#define RECONNECT_MS     60000
#define SEND_ROUNDS      3 /* uploaded layers may be damaged or garbage-collected */
/* Timeout for the second copy, plus one second per COPY_RATE bytes. */
#define COPY_US     (25 * KITH_SEC)
#define COPY_RATE   (1u << 20)
#define POLL_US     10000
#define POLL_MAX_US 200000

struct pushing {
    struct connection *conn;
    struct image_work *work;
    struct image_local *image;
    struct bytes reference;
    const char *name; /* for messages */
    struct progress progress;
    /* Bytes sent in total, and the size of this round's completed layers. */
    uint64_t sent_bytes, done_bytes;
    uint8_t *part;
};

int pushing_parse_builder(const char *name, enum builder_kind *ret)
{
    const char *variable = getenv("KITH_BUILDER");

    if (!name && variable && strcmp(variable, PUSHING_HOST_BUILDER) != 0)
        name = variable;
    if (image_builder_parse(ret, name))
        return KITH_DONE;
    return kith_usage_error("there is no builder %s: choose docker, podman or buildah", name);
}

int pushing_lookup(struct connection *conn, const struct get_pushed *request,
                   struct pushed_images *ret, struct arena *mem)
{
    int status;
    const struct pushed_images *found =
        connection_request(conn, WIRE_GET_PUSHED, request, WIRE_PUSHED_IMAGES, &status);

    *ret = (struct pushed_images){0};
    if (!found)
        return status;
    if (found->images_n != request->names_n)
        return kith_failed("the host's answer about pushed images is incomplete");
    wire_copy(mem, &pushed_images_struct, ret, found);
    return KITH_DONE;
}

void pushing_note_architectures(const struct pushed_images *hosts, const char *name,
                                const char *architecture)
{
    for (uint32_t i = 0; i < hosts->other_architectures_n; i++) {
        if (!bytes_equal_str(hosts->other_architectures[i], architecture))
            kith_progress("note: %s is for %s only, so the cluster's " BYTES_FMT
                          " hosts cannot run it natively",
                          name, architecture, BYTES_ARG(hosts->other_architectures[i]));
    }
}

/* ---- requests that survive a lost connection ---- */

static bool is_disconnected(const struct conn_result *res)
{
    return res->result == KITH_CLIENT_TIMEOUT || res->result == KITH_CLIENT_UNREACHABLE;
}

/* --timeout can only shorten `ms`. */
static int cap_timeout_ms(const struct connection *conn, int ms)
{
    return connection_timeout_ms(conn, ms) < ms ? connection_timeout_ms(conn, ms) : ms;
}

/* Reconnects and retries, which is safe for put_layer and push_image. Returns NULL after reporting an error. */
static const void *request_with_retry(struct pushing *p, enum wire_kind kind, const void *request,
                                      enum wire_kind expected, int timeout_ms)
{
    struct conn_result res = connection_try(p->conn, kind, request, timeout_ms);
    kith_time until_us = clock_now_us() + cap_timeout_ms(p->conn, RECONNECT_MS) * KITH_MS;

    if (is_disconnected(&res)) {
        progress_clear(&p->progress);
        kith_progress("the connection to the host broke: reconnecting");
    }
    while ((is_disconnected(&res) || conn_result_is_busy(&res)) && clock_now_us() < until_us) {
        if (is_disconnected(&res)) {
            connection_close(p->conn);
            connection_pause();
            res = connection_try(p->conn, WIRE_PING, &(struct ping){0}, CONN_TIMEOUT_MS);
        } else {
            connection_pause();
        }
        if (!is_disconnected(&res))
            res = connection_try(p->conn, kind, request, timeout_ms);
    }
    if (res.result == KITH_CLIENT_OK && res.kind == expected)
        return res.response;
    progress_clear(&p->progress);
    if (is_disconnected(&res))
        kith_failed("cannot push %s: the host does not respond. Run the command again to resume",
                    p->name);
    else if (res.result == KITH_CLIENT_OK && res.kind == WIRE_FAILED)
        kith_failed("cannot push %s: " BYTES_FMT, p->name,
                    BYTES_ARG(((const struct failed *)res.response)->text));
    else
        kith_failed("cannot push %s: %s", p->name, kith_client_why(p->conn->client));
    return NULL;
}

/* ---- layers ---- */

/* The first request has no data, and finds where to resume. */
static int send_file(struct pushing *p, const struct packed_layer *layer, int fd)
{
    struct put_layer part = {
        .reference = p->reference, .blob = bytes_str(layer->blob), .size = layer->bytes};
    uint64_t before = p->sent_bytes;

    for (;;) {
        const struct layer_received *received =
            request_with_retry(p, WIRE_PUT_LAYER, &part, WIRE_LAYER_RECEIVED,
                               cap_timeout_ms(p->conn, PART_TIMEOUT_MS));

        if (!received)
            return KITH_FAILED;
        p->sent_bytes += part.data.len;
        if (received->bytes >= layer->bytes)
            return KITH_DONE;
        progress_show(&p->progress, p->done_bytes + received->bytes);
        ssize_t got = pread(fd, p->part, PART_BYTES, (off_t)received->bytes);

        if (got <= 0 || p->sent_bytes - before > SEND_ROUNDS * layer->bytes) {
            const char *why =
                got < 0 ? strerror(errno) : "its upload keeps being removed; is a disk full?";

            progress_clear(&p->progress);
            return kith_failed("cannot push a layer of %s: %s", p->name, why);
        }
        part.offset = received->bytes;
        part.data = bytes_of(p->part, (size_t)got);
    }
}

static int send_layers(struct pushing *p, const struct push_result *result)
{
    int status = KITH_DONE;

    if (!image_local_pack(p->image, p->work, result->missing, result->missing_n, result->max_bytes))
        return kith_failed("cannot push %s: %s", p->name, buf_cstr(&p->work->why));
    p->progress = (struct progress){.label = p->name};
    p->done_bytes = 0;
    for (uint32_t i = 0; i < result->missing_n; i++)
        p->progress.total_bytes += p->image->packed[result->missing[i]].bytes;
    for (uint32_t i = 0; i < result->missing_n && status == KITH_DONE; i++) {
        const struct packed_layer *layer = &p->image->packed[result->missing[i]];
        int fd = open(layer->path, O_RDONLY | O_CLOEXEC);

        if (fd < 0)
            return kith_failed("cannot read %s: %s", layer->path, strerror(errno));
        status = send_file(p, layer, fd);
        p->done_bytes += layer->bytes;
        close(fd);
    }
    progress_clear(&p->progress);
    return status;
}

/* ---- the image ---- */

static const struct push_result *offer_image(struct pushing *p, uint32_t *ret_layers)
{
    const struct image_description *d = &p->image->files.description;
    struct uploaded_layer *layers = arena_array(&p->work->mem, d->layers_n + 1, sizeof(*layers));
    struct push_image request = {.reference = p->reference, .config = d->config, .layers = layers};

    for (uint32_t i = 0; i < d->layers_n; i++) {
        if (p->image->packed[i].path)
            layers[request.layers_n++] = (struct uploaded_layer){
                bytes_str(d->diff_ids[i]), bytes_str(p->image->packed[i].blob)};
    }
    *ret_layers = request.layers_n;
    return request_with_retry(p, WIRE_PUSH_IMAGE, &request, WIRE_PUSH_RESULT,
                              connection_timeout_ms(p->conn, STORE_TIMEOUT_MS));
}

static int store_image(struct pushing *p)
{
    for (int round = 0;; round++) {
        uint32_t layers;
        const struct push_result *result = offer_image(p, &layers);

        if (!result)
            return KITH_FAILED;
        if (!result->missing_n) {
            bool small = p->sent_bytes < 1000000;

            kith_progress("pushed %s: sent %u of %u layers, %.1f %s", p->name, layers,
                          p->image->files.description.layers_n,
                          (double)p->sent_bytes / (small ? 1e3 : 1e6), small ? "kB" : "MB");
            return KITH_DONE;
        }
        if (round == SEND_ROUNDS)
            return kith_failed(
                "cannot push %s: its layers keep getting damaged or lost on the host. Check that host's disk, or use another with -a",
                p->name);
        if (result->damaged)
            kith_progress("a layer of %s was damaged on the host: sending it again", p->name);
        if (send_layers(p, result) != KITH_DONE)
            return KITH_FAILED;
    }
}

enum replication_state {
    PUSHED_REPLACED, /* the tag has another image */
    PUSHED_ABSENT,   /* there is no such tag, or no live host has its image */
    PUSHED_TOO_FEW_COPIES,
    PUSHED_REPLICATED, /* enough hosts have it */
};

static int query_replication(struct pushing *p, enum replication_state *ret)
{
    struct image_owner owner = image_reference_owner(p->reference);
    struct get_pushed request = {.names = &p->reference, .names_n = 1};
    struct arena mem = {0};
    struct pushed_images found;

    *(owner.kind == IMAGE_OWNER_STACK ? &request.stack : &request.service) = owner.name;
    int status = pushing_lookup(p->conn, &request, &found, &mem);

    if (!found.images_n || !found.images->metadata.digest.len)
        *ret = PUSHED_ABSENT;
    else if (!bytes_equal(found.images->metadata.digest, p->image->files.description.facts.digest))
        *ret = PUSHED_REPLACED;
    else
        *ret = !found.images->copies                        ? PUSHED_ABSENT
               : found.images->copies < found.copies_wanted ? PUSHED_TOO_FEW_COPIES
                                                            : PUSHED_REPLICATED;
    arena_deinit(&mem);
    return status;
}

/* Without a second copy, losing one host just after a deploy would lose the image. */
static int await_copy(struct pushing *p)
{
    kith_time wait_us = COPY_US + (kith_time)(p->progress.total_bytes / COPY_RATE) * KITH_SEC;
    kith_time limit_us = connection_timeout_ms(p->conn, INT32_MAX) * KITH_MS;
    kith_time until_us = clock_now_us() + kith_time_min(wait_us, limit_us);
    enum replication_state state;

    for (useconds_t pause_us = POLL_US;; pause_us += pause_us < POLL_MAX_US ? 1000 : 0) {
        int status = query_replication(p, &state);

        if (status != KITH_DONE || state == PUSHED_REPLICATED)
            return status;
        if (state == PUSHED_REPLACED || clock_now_us() >= until_us)
            break;
        usleep(pause_us);
    }
    if (state == PUSHED_ABSENT)
        return kith_failed(
            "cannot push %s: no live host has it any more. Check `kith members`, and run the command again",
            p->name);
    if (state == PUSHED_REPLACED)
        kith_progress(
            "warning: the tag %s has another image now: another push ran at the same time",
            p->name);
    else
        kith_progress(
            "warning: only one host has %s so far, so its services cannot fail over yet. The logs of the other hosts say why; "
            "if a blob is corrupt, running this command again repairs it",
            p->name);
    return KITH_DONE;
}

int pushing_send(struct connection *conn, struct image_work *w, struct image_local *image,
                 struct bytes reference, uint64_t *ret_bytes)
{
    struct pushing p = {.conn = conn,
                        .work = w,
                        .image = image,
                        .reference = reference,
                        .name = arena_str(&w->mem, image_reference_without_owner(reference)),
                        .part = arena_alloc(&w->mem, PART_BYTES)};
    enum replication_state state;
    int status = query_replication(&p, &state);
    bool replicated = state == PUSHED_REPLICATED;

    if (replicated)
        kith_progress("%s is up to date", p.name);
    if (status == KITH_DONE && !replicated)
        status = store_image(&p);
    if (status == KITH_DONE && !replicated)
        status = await_copy(&p);
    *ret_bytes = p.sent_bytes;
    return status;
}
