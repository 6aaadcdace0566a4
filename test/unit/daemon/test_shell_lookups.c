/* Heartbeats update the file's age for readers, while the idle writer thread keeps sleeping. */
#include "daemon/actor_message.h"
#include "daemon/shell_lookups.h"
#include "daemon/store/lookup_table.h"

#include "test.h"

#include <ftw.h>
#include <stdlib.h>

struct bench {
    char dir[64];
    struct shell_lookups l;
};

static uint64_t age_begins(const struct bench *b)
{
    return lookup_get(&lookup_file_table(b->l.file)->words[LOOKUP_AT_BEAT_MONO_US]);
}

static void wait_until_done(struct bench *b)
{
    for (unsigned i = 0; i < 5000 && b->l.done != b->l.submitted; i++)
        zclock_sleep(1);
    assert_int_equal(b->l.done, b->l.submitted);
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    return remove(path);
}

static int begin(void **state)
{
    struct bench *b = test_calloc(1, sizeof(*b));
    struct buf why = {0};

    strcpy(b->dir, "/tmp/kith-shell-lookups-XXXXXX");
    assert_non_null(mkdtemp(b->dir));
    assert_int_equal(
        lookup_file_open(&b->l.file, &(struct lookup_file_config){.dir = b->dir}, &why), 0);
    shell_lookups_start(&b->l);
    *state = b;
    return 0;
}

static int end(void **state)
{
    struct bench *b = *state;

    actor_msg_stop(&b->l.actor);
    lookup_file_close(b->l.file);
    nftw(b->dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    test_free(b);
    return 0;
}

static void heartbeats_do_not_wake_an_idle_writer(void **state)
{
    struct bench *b = *state;
    struct effect all = {.kind = EFFECT_LOOKUP, .lookup = {.full_begin = true, .full_end = true}};

    shell_lookups_submit(&b->l, job_new(&all));
    wait_until_done(b);
    for (unsigned i = 0; i < 3; i++) {
        uint64_t before = age_begins(b);

        zclock_sleep(2);
        shell_lookups_heartbeat(&b->l);
        assert_true(age_begins(b) > before);
        assert_int_equal(b->l.submitted, 1);
    }
}

/* A heartbeat that overtook pending writes would make the file look current. */
static void heartbeat_waits_for_pending_writes(void **state)
{
    struct bench *b = *state;
    struct effect all = {.kind = EFFECT_LOOKUP, .lookup = {.full_begin = true, .full_end = true}};

    shell_lookups_submit(&b->l, job_new(&all));
    wait_until_done(b);
    b->l.submitted++; /* as if the actor had not come to it yet */
    uint64_t given = b->l.submitted;

    shell_lookups_heartbeat(&b->l);
    assert_int_equal(b->l.submitted, given + 1);
}

static void the_last_effect_of_a_step_is_not_copied(void **state)
{
    struct lookup_service web = {.name = bytes_str("web")};
    struct effect lookup = {.kind = EFFECT_LOOKUP, .lookup = {.services = &web, .services_n = 1}};
    struct effects all = {0};

    (void)state;
    effects_add(&all, &lookup);
    const struct lookup_service *second = effects_add(&all, &lookup)->lookup.services;

    effects_add(&all, &(struct effect){.kind = EFFECT_STORE});
    job_free(job_take_or_copy(&all, &all.items[0]));
    assert_int_equal(all.count, 3);
    struct job *j = job_take_or_copy(&all, &all.items[1]);

    assert_int_equal(all.count, 0);
    effects_deinit(&all);
    assert_int_equal(j->effects.count, 1);
    assert_ptr_equal(j->effects.items[0].lookup.services, second);
    assert_true(bytes_equal_str(second->name, "web"));
    job_free(j);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_effect_of_a_step_is_not_copied),
        cmocka_unit_test_setup_teardown(heartbeats_do_not_wake_an_idle_writer, begin, end),
        cmocka_unit_test_setup_teardown(heartbeat_waits_for_pending_writes, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
