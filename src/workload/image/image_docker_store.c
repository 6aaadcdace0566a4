#include "workload/image/image_docker_store.h"

#include "lib/base/base64.h"
#include "lib/os/file.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <unistd.h>

#define DRIVER       "overlay2"
#define ID_MAX_BYTES 128

enum { ENTRY_FILE = 1, ENTRY_SEGMENT = 2 };

const char *image_docker_store_find(const json_t *inspected, struct arena *mem)
{
    const char *upper = json_string_value(json_object_get(
        json_object_get(json_object_get(inspected, "GraphDriver"), "Data"), "UpperDir"));
    const char *end = NULL;

    for (const char *at = upper; at && (at = strstr(at, "/" DRIVER "/")) != NULL; at++)
        end = at;
    return end ? arena_str(mem, bytes_of(upper, (size_t)(end - upper))) : NULL;
}

static const char *chain_id(const struct image_description *image, uint32_t position,
                            struct arena *mem)
{
    const char *id = image->diff_ids[0];

    for (uint32_t i = 1; i <= position; i++)
        id = image_description_hash(
            bytes_str(arena_printf(mem, "sha256:%s sha256:%s", id, image->diff_ids[i])), mem);
    return id;
}

/* The result is NUL-terminated. Its `data` is NULL if the text is not base64. */
static struct bytes decode_base64(const json_t *text, struct arena *mem)
{
    struct bytes encoded = bytes_of(json_string_value(text), json_string_length(text)), ret = {0};

    if (json_is_string(text))
        (void)base64_read_copy(&ret, encoded, BASE64_STANDARD, mem);
    return ret;
}

static bool copy_file(int out, int files, const char *name, json_int_t size)
{
    int fd = name ? openat(files, name + strspn(name, "/"),
                           O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
                  : -1;

    if (fd < 0)
        return false;
    for (ssize_t n; size > 0 && (n = sendfile(out, fd, NULL, (size_t)size)) > 0;)
        size -= n;
    close(fd);
    return size == 0;
}

static bool write_entry(int out, int files, const json_t *entry)
{
    struct arena mem = {0};
    json_int_t type = json_integer_value(json_object_get(entry, "type"));
    json_int_t size = json_integer_value(json_object_get(entry, "size"));
    const char *name = json_string_value(json_object_get(entry, "name"));
    bool ok = type == ENTRY_FILE;

    if (type == ENTRY_SEGMENT) {
        struct bytes data = decode_base64(json_object_get(entry, "payload"), &mem);

        ok = !data.len || write(out, data.data, data.len) == (ssize_t)data.len;
    } else if (ok && size) {
        ok = copy_file(
            out, files,
            name ? name
                 : (const char *)decode_base64(json_object_get(entry, "name_raw"), &mem).data,
            size);
    }
    arena_deinit(&mem);
    return ok;
}

static bool assemble_tar(const char *archive, const char *entries, const char *directory)
{
    FILE *in = fopen(entries, "re");
    int files = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int out = open(archive, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool ok = in && files >= 0 && out >= 0;

    for (json_t *entry; ok && (entry = json_loadf(in, JSON_DISABLE_EOF_CHECK, NULL)) != NULL;) {
        ok = write_entry(out, files, entry);
        json_decref(entry);
    }
    if (in)
        fclose(in);
    if (files >= 0)
        close(files);
    return out >= 0 && close(out) == 0 && ok;
}

const char *image_docker_store_export(struct image_work *w, const char *store,
                                      const struct image_description *image, uint32_t position)
{
    const char *layer = arena_printf(&w->mem, "%s/image/" DRIVER "/layerdb/sha256/%s", store,
                                     chain_id(image, position, &w->mem));
    const char *entries = image_work_new_path(w), *archive = image_work_new_path(w);
    struct image_command gunzip = {.argv = (const char *[]){"gzip", "-dc", NULL},
                                   .input = arena_printf(&w->mem, "%s/tar-split.json.gz", layer),
                                   .output = entries};
    struct buf id = {0};
    bool ok = entries && archive &&
              file_read(&id, arena_printf(&w->mem, "%s/cache-id", layer), ID_MAX_BYTES) == 0 &&
              image_work_run(w, &gunzip) &&
              assemble_tar(archive, entries,
                           arena_printf(&w->mem, "%s/" DRIVER "/%s/diff", store, buf_cstr(&id)));

    buf_deinit(&id);
    return ok ? archive : NULL;
}
