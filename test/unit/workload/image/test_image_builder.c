#include "workload/image/image_builder.h"

#include "test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static void docker_saves_a_foreign_variant(void **state)
{
    struct image_work w = {0};
    const char *directory = image_work_new_path(&w), *path = getenv("PATH");
    const char *docker = arena_printf(&w.mem, "%s/docker", directory);

    (void)state;
    assert_int_equal(mkdir(directory, 0700), 0);
    FILE *file = fopen(docker, "we");

    assert_non_null(file);
    fputs("#!/bin/sh\n[ $2 = --platform=linux/s390x ] && exec tar -cT /dev/null\n"
          "echo content digest sha256:1: not found >&2; exit 1\n",
          file);
    fclose(file);
    assert_int_equal(chmod(docker, 0700), 0);
    setenv("PATH", arena_printf(&w.mem, "%s:%s", directory, path ? path : "/bin"), 1);
    assert_true(image_builder_export(BUILDER_DOCKER, &w, "id", "s390x", directory, NULL));
    assert_false(image_builder_export(BUILDER_DOCKER, &w, "id", "arm", directory, NULL));
    assert_non_null(strstr(buf_cstr(&w.why), "not found"));
    image_work_deinit(&w);
}

static bool is_cached(enum builder_kind kind, const char *dockerfile)
{
    return !image_builder_has_unsafe_cache(
        &(struct image_builder){.kind = kind},
        &(struct compose_build){.dockerfile_inline = dockerfile});
}

static void mounted_files_disable_the_cache(void **state)
{
    (void)state;
    assert_false(is_cached(BUILDER_BUILDAH, "RUN --mount=type=bind,target=/src make"));
    assert_false(is_cached(BUILDER_PODMAN, "run --mount=target=/type=cache make"));
    assert_false(
        is_cached(BUILDER_PODMAN, "RUN --mount=type=ssh \\\r\n# why\n\t--mount=target=. make"));
    assert_false(is_cached(BUILDER_PODMAN, "RUN --mount=type=cache,from=stage,target=/c make"));
    assert_false(is_cached(BUILDER_PODMAN, /* in a remote context */ NULL));
    assert_true(is_cached(BUILDER_DOCKER, "RUN --mount=type=bind,target=/src make"));
    assert_true(is_cached(BUILDER_PODMAN,
                          "RUN --mount=target=/c,type=cache --mount=type=secret,id=a make"));
    assert_true(is_cached(BUILDER_PODMAN, " # RUN --mount=target=. make\nCOPY . ."));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(docker_saves_a_foreign_variant),
                                       cmocka_unit_test(mounted_files_disable_the_cache)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
