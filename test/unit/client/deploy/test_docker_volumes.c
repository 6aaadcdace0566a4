#include "../connection/staged.h"
#include "client/deploy/docker_volumes.h"
#include "test.h"

#include <stdlib.h>
#include <sys/stat.h>

static struct mount_spec mount_of(const char *volume, const char *seed)
{
    return (struct mount_spec){
        .kind = MOUNT_KIND_VOLUME, .volume = bytes_str(volume), .seed = bytes_str(seed)};
}

static void only_new_and_empty_volumes_that_docker_has_are_found(void **state)
{
    struct staged *s = *state;
    struct mount_spec mounts[] = {mount_of("db", ""), mount_of("db", ""), mount_of("deployed", ""),
                                  mount_of("seeded", "digest"), mount_of("deploy", "")};
    struct service_spec spec = {.container = {.mounts = mounts, .mounts_n = 5}};
    struct docker_volumes found;

    assert_int_equal(
        chmod(staged_write(s, "docker", "#!/bin/sh\necho db; echo deployed; echo seeded\n"), 0700),
        0);
    setenv("PATH", s->stage.dir, 1);
    stage_say(&s->stage, WIRE_GET_VOLUMES, WIRE_VOLUME_LIST,
              &(struct volume_list){.volumes = &(struct volume_info){.name = bytes_str("deployed")},
                                    .volumes_n = 1});
    stage_start(&s->stage);
    assert_int_equal(docker_volumes_find(&s->conn, &spec, 1, &found, &s->mem), KITH_DONE);
    assert_int_equal(found.count, 1);
    assert_string_equal(found.names[0], "db");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(only_new_and_empty_volumes_that_docker_has_are_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
