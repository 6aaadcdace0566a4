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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(docker_saves_a_foreign_variant)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
