/*
 * The JSON files of an OCI layout or of `docker save`, as `kith push` reads them. What is accepted names only files
 * inside the directory, and a host reads the same image from its description. The input is also tried as a name.
 *
 * A form feed separates the files. The first is manifest.json if it begins with [, and else index.json. The others are
 * blobs. In each file, the first $ stands for the digest of the next one, and the first % for its path.
 */
#include "core/wire/image_reference.h"
#include "core/wire/registry_login.h"
#include "workload/image/image_files.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILES_MAX 8

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition)
        abort();
}

static char *substitute(char *text, char sign, const char *prefix, const char *sum,
                        struct arena *mem)
{
    const char *at = strchr(text, sign);

    return at ? arena_printf(mem, "%.*s%s%s%s", (int)(at - text), text, prefix, sum, at + 1) : text;
}

/* Sets their paths, and returns their number. */
static size_t write_files(const char **paths, const char *directory, char *input, struct arena *mem)
{
    char *texts[FILES_MAX];
    const char *sum = "";
    size_t count = 0;

    while (input && count < FILES_MAX)
        texts[count++] = strsep(&input, "\f");
    for (size_t i = count; i-- > 0;) {
        const char *text = substitute(substitute(texts[i], '$', "sha256:", sum, mem), '%',
                                      "blobs/sha256/", sum, mem);

        sum = image_description_hash(bytes_str(text), mem);
        paths[i] =
            i ? arena_printf(mem, "%s/blobs/sha256/%s", directory, sum)
              : arena_printf(mem, "%s/%s.json", directory, *text == '[' ? "manifest" : "index");
        int fd = open(paths[i], O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

        require(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
        close(fd);
    }
    return count;
}

static void read_image(struct image_work *w, const char *directory, const char *name)
{
    struct image_files files;
    struct image_description again;

    buf_reset(&w->why);
    if (!image_files_read(&files, w, directory, name, "amd64")) {
        require(w->why.len > 0);
        return;
    }
    for (uint32_t i = 0; i < files.description.layers_n; i++)
        require(bytes_starts(bytes_str(files.paths[i]), bytes_str(directory)) &&
                !strstr(files.paths[i] + strlen(directory), "/../"));
    require(image_description_read(&again, files.description.config, &w->mem, &w->why) &&
            bytes_equal(again.facts.digest, files.description.facts.digest));
}

static void read_directory(struct image_work *w, char *input)
{
    const char *parent = getenv("TMPDIR"), *paths[FILES_MAX];
    const char *directory =
        mkdtemp(arena_printf(&w->mem, "%s/kith-fuzz-XXXXXX", parent ? parent : "/tmp"));

    if (!directory)
        abort();
    const char *blobs = arena_printf(&w->mem, "%s/blobs", directory);
    const char *sums = arena_printf(&w->mem, "%s/sha256", blobs);

    require(mkdir(blobs, 0700) == 0 && mkdir(sums, 0700) == 0);
    size_t count = write_files(paths, directory, input, &w->mem);

    read_image(w, directory, /* name= */ NULL);
    read_image(w, directory, "app:1");
    while (count > 0)
        unlink(paths[--count]);
    require(rmdir(sums) == 0 && rmdir(blobs) == 0 && rmdir(directory) == 0);
}

static void read_name(struct bytes name, struct arena *mem)
{
    struct image_owner owner = {IMAGE_OWNER_STACK, bytes_str("shop")};
    struct bytes pushed = image_reference_for_push(owner, name, mem), registry, credentials;

    require(!pushed.len ||
            bytes_equal(pushed, image_reference_for_push((struct image_owner){0}, pushed, mem)));
    require(registry_login_secret_name(bytes_str(""), registry_login_registry(name), mem).len <=
            strlen("registry-") + REGISTRY_LOGIN_HOST_MAX);
    (void)registry_login_split(name, &registry, &credentials);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct image_work w = {0};
    struct bytes input = bytes_of(data, size);
    struct image_description description;

    (void)image_description_read(&description, input, &w.mem, &w.why);
    read_name(input, &w.mem);
    read_directory(&w, arena_str(&w.mem, input));
    image_work_deinit(&w);
    return 0;
}
