/* A Dockerfile, as it is read, checked and rewritten for old and new builders. The steps cover the text in order. */
#include "workload/image/image_gaps.h"
#include "workload/image/image_rewrite.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_positions(const struct dockerfile *file)
{
    const uint8_t *done = file->text.data;

    for (const struct dockerfile_step *s = file->steps; s; s = s->next) {
        if (s->text.data < done || s->documents.data != s->text.data + s->text.len)
            abort();
        done = s->documents.data + s->documents.len;
        if (done > file->text.data + file->text.len)
            abort();
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const unsigned versions[] = {BUILDAH_VERSION(1, 28), IMAGE_GAPS_NEWEST};
    struct arena mem = {0};
    const struct dockerfile *file =
        dockerfile_parse(bytes_of(data, size), &(struct dockerfile_options){0}, &mem);
    const struct image_base *bases = arena_array(&mem, file->stages_n + 1, sizeof(*bases));

    check_positions(file);
    for (size_t i = 0; i < sizeof(versions) / sizeof(*versions); i++) {
        const struct image_builder builder = {
            .kind = BUILDER_BUILDAH, .version = versions[i], .uses_chroot = true};

        (void)image_gaps_find(file, &builder, bases, &mem);
        (void)image_gaps_has_unsafe_cache(file, &builder, &mem);
        (void)image_rewrite(file, &builder, /* context= */ NULL, &mem);
    }
    arena_deinit(&mem);
    return 0;
}
