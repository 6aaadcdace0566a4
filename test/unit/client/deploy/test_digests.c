#include "../connection/staged.h"
#include "client/deploy/digests.h"
#include "core/wire/gen/image.h"
#include "core/wire/gen/push.h"
#include "test.h"

#define RUNNING  "sha256:1111111111111111111111111111111111111111111111111111111111111111"
#define RESOLVED "sha256:2222222222222222222222222222222222222222222222222222222222222222"

/* The service runs `app:1` at RUNNING, and the hosts resolve every tag to RESOLVED. */
static void expect_digest(struct staged *s, const char *image, bool pull, const char *expected)
{
    struct service_spec running = {
        .name = bytes_str("web"),
        .container = {.image = bytes_str("app:1"), .digest = bytes_str(RUNNING)}};
    struct service_spec next = {.name = running.name, .container.image = bytes_str(image)};
    struct service_file file = {&next, 1, &(struct explicit_keys){0}};
    struct image_metadata facts = {.reference = bytes_str(image), .digest = bytes_str(RESOLVED)};

    stage_say(&s->stage, WIRE_GET_SERVICES, WIRE_SERVICES,
              &(struct services){.services =
                                     &(struct service_info){.name = running.name, .spec = &running},
                                 .services_n = 1});
    stage_say(&s->stage, WIRE_GET_PUSHED, WIRE_PUSHED_IMAGES, &(struct pushed_images){0});
    stage_say(&s->stage, WIRE_RESOLVE_IMAGES, WIRE_RESOLVED_IMAGES,
              &(struct resolved_images){.images = &facts, .images_n = 1});
    stage_start(&s->stage);
    digests_pin(&s->conn, &file, pull, &s->mem);
    assert_string_equal(arena_str(&s->mem, file.specs[0].container.digest), expected);
}

static void an_unchanged_tag_keeps_its_digest(void **state)
{
    expect_digest(*state, "app:1", /* pull= */ false, RUNNING);
    assert_int_equal(staged_count(*state, WIRE_RESOLVE_IMAGES), 0);
}

static void a_new_tag_is_resolved(void **state)
{
    expect_digest(*state, "app:2", /* pull= */ false, RESOLVED);
}

static void a_pull_resolves_an_unchanged_tag(void **state)
{
    expect_digest(*state, "app:1", /* pull= */ true, RESOLVED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(an_unchanged_tag_keeps_its_digest),
        STAGED_TEST(a_new_tag_is_resolved),
        STAGED_TEST(a_pull_resolves_an_unchanged_tag),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
