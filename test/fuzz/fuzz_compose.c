/* Any bytes as a Compose project: the result is a model or an error, never a crash or unbounded growth.
 * A form feed separates the files: compose.yaml, then the one text that every other path contains. */
#include "formats/compose/dockerignore.h"
#include "formats/compose/flat.h"
#include "formats/compose/model_json.h"
#include "formats/compose/origin.h"
#include "formats/compose/tar_scan.h"
#include "formats/compose/translate.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int read_file(void *arg, const char *path, struct buf *ret)
{
    const struct bytes *text = (const struct bytes *)arg + (strcmp(path, "/app/compose.yaml") != 0);

    buf_append(ret, text->data, text->len);
    return 0;
}

static enum compose_file_type file_type(void *arg, const char *path)
{
    const struct bytes *other = (const struct bytes *)arg + 1;

    if (strcmp(path, "/app/.env") == 0)
        return other->len % 2 ? COMPOSE_REGULAR : COMPOSE_ABSENT;
    return (enum compose_file_type)(strlen(path) % 4);
}

/* What is translated without an error fits the wire, which encoding asserts. */
static void use(struct compose_context *c, const struct compose_project *project)
{
    struct translated services;
    struct flat_services flat;
    struct buf out = {0};

    json_decref(compose_model_json(project, c->mem));
    (void)compose_origin(project, c->mem);
    if (compose_translate(&services, c, project,
                          &(struct translate_options){.building = BUILDING_BY_POLICY})) {
        for (const struct compose_build *b = services.builds; b; b = b->next)
            (void)compose_build_platform(b, bytes_str("amd64"), c->mem);
        for (uint32_t i = 0; i < services.count; i++) {
            service_spec_encode(&out, &services.specs[i]);
            bundle_encode(&out, &services.bundles[i]);
        }
    }
    (void)compose_flatten(&flat, c, project, NULL, 0);
    buf_deinit(&out);
}

/* The result does not depend on where the input is split. Mutations would rarely produce the magic word. */
static void scan_as_archive(struct bytes input, struct arena *mem)
{
    enum { MAGIC_AT = 257 };
    uint8_t *data = (uint8_t *)arena_str(mem, input);
    struct tar_scan whole = {0}, split = {0};
    size_t first = input.len / 3;

    for (size_t at = 0; at + TAR_BLOCK_BYTES <= input.len; at += TAR_BLOCK_BYTES)
        memcpy(data + at + MAGIC_AT, "ustar", sizeof("ustar"));
    tar_scan_feed(&whole, bytes_of(data, input.len));
    tar_scan_feed(&split, bytes_of(data, first));
    tar_scan_feed(&split, bytes_of(data + first, input.len - first));
    assert(whole.skip_bytes == split.skip_bytes && whole.skip_bytes <= UINT64_C(1) << 56);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *split = size ? memchr(data, '\f', size) : NULL;
    size_t first = split ? (size_t)(split - data) : size;
    struct bytes texts[] = {bytes_of(data, first),
                            split ? bytes_of(split + 1, size - first - 1) : (struct bytes){0}};
    struct compose_options options = {
        .files = {.read = read_file, .type = file_type, .arg = texts},
        .working_directory = "/app",
        .environment = (const char *const[]){"A=a", "EMPTY=", "HOME=/home/a", NULL},
        .paths = {(const char *const[]){"compose.yaml"}, 1},
    };
    struct arena mem = {0};
    struct compose_context c = {.mem = &mem};
    struct compose_project project;
    bool loaded = compose_load(&project, &c, &options);

    assert(loaded == (c.errors.len == 0));
    if (loaded)
        use(&c, &project);
    (void)dockerignore_excludes(dockerignore_parse(texts[1], &mem), "src/a/b.c");
    scan_as_archive(bytes_of(data, size), &mem);
    compose_context_deinit(&c);
    arena_deinit(&mem);
    return 0;
}
