#include "world.h"

#include <stdio.h>
#include <string.h>

#include "test.h"

/* web finds the endpoints of redis in a file, and nowhere else. */
static struct service_spec web_with(const char *text)
{
    static const struct bytes argv[] = {{(const uint8_t *)"web", 3}};
    static struct file_spec file;
    static struct bytes wants;
    struct service_spec spec = world_spec("web", 1, NULL);

    file = (struct file_spec){.path = bytes_str("web.conf"), .text = bytes_str(text), .signal = 1};
    wants = bytes_str("redis");
    spec.argv = argv;
    spec.argv_n = 1;
    spec.wants = &wants;
    spec.wants_n = 1;
    spec.files = &file;
    spec.files_n = 1;
    return spec;
}

static struct world *begin(void)
{
    struct world *w = world_new(3);
    struct service_spec specs[] = {world_spec("redis", 1, NULL),
                                   web_with("to ${endpoint.redis} from ${slot}")};

    world_apply(w, 0, specs, 2);
    world_until(w, world_healthy(w, 0, "web") == 1 && world_healthy(w, 0, "redis") == 1,
                10 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    return w;
}

static const char *redis_in_a_file(struct world *w)
{
    static char line[96];
    unsigned host = world_host_of(w, "redis");
    struct process *p = w->nodes[host].processes;

    while (strcmp(p->service, "redis") != 0)
        p = p->next;
    snprintf(line, sizeof(line), "file web.conf: to %s:%u from 0@%c", w->nodes[host].host,
             p->ports[0].port, 'a' + (int)world_host_of(w, "web"));
    return line;
}

static void test_a_file_follows_the_endpoint_that_it_names(void **state)
{
    (void)state;
    struct world *w = begin();
    unsigned web = world_host_of(w, "web"), redis = world_host_of(w, "redis");
    size_t at = world_log_end(w);

    assert_true(world_logged(w, redis_in_a_file(w), 0));
    assert_int_not_equal(web, redis);
    world_kill(w, redis);
    world_until(w, world_healthy(w, web, "redis") == 1, 60 * KITH_SEC);
    world_until(w, world_logged(w, redis_in_a_file(w), at), 60 * KITH_SEC);
    assert_false(world_logged(w, "end web", at));
    assert_false(world_logged(w, "file web.conf: to  from", at)); /* not while there is none */
    world_free(w);
}

/* A container that reaches redis by a name. */
static void test_names_follow_in_a_running_container(void **state)
{
    (void)state;
    struct world *w = world_new(3);
    struct pair host = {bytes_str("cache"), bytes_str("${endpoint.redis}")};
    struct service_spec specs[] = {world_spec("redis", 1, NULL), web_with("")};
    char line[96];

    specs[1].files_n = 0;
    specs[1].container = (struct container_spec){.image = bytes_str("web"), .extra_hosts = &host};
    specs[1].container.extra_hosts_n = 1;
    world_apply(w, 0, specs, 2);
    world_until(w, world_healthy(w, 0, "web") == 1 && world_healthy(w, 0, "redis") == 1,
                10 * KITH_SEC);
    world_run(w, 5 * KITH_SEC);
    unsigned web = world_host_of(w, "web"), redis = world_host_of(w, "redis");
    size_t at = world_log_end(w);

    assert_int_not_equal(web, redis);
    world_kill(w, redis);
    world_until(w, world_healthy(w, web, "redis") == 1, 60 * KITH_SEC);
    snprintf(line, sizeof(line), "localhost\n%s cache\n", w->nodes[world_host_of(w, "redis")].host);
    world_until(w, world_logged(w, line, at), 60 * KITH_SEC);
    assert_false(world_logged(w, "end web", at));
    world_free(w);
}

static void test_restarted_daemon_renders_files_once(void **state)
{
    (void)state;
    struct world *w = begin();
    unsigned web = world_host_of(w, "web");
    size_t at = world_log_end(w);

    world_crash(w, web);
    world_run(w, 2 * KITH_SEC);
    world_restart(w, web);
    world_until(w, world_logged(w, redis_in_a_file(w), at), 30 * KITH_SEC);
    at = world_log_end(w);
    world_run(w, 30 * KITH_SEC);
    assert_false(world_logged(w, "file web.conf", at));
    assert_int_equal(world_running(w, "web"), 1);
    world_free(w);
}

static void test_changed_template_restarts_the_process(void **state)
{
    (void)state;
    struct world *w = begin();
    struct service_spec spec = web_with("to ${endpoint.redis}, new");
    size_t at = world_log_end(w);

    world_apply(w, 0, &spec, 1);
    world_until(w, world_logged(w, "end web", at) && world_healthy(w, 0, "web") == 1,
                60 * KITH_SEC);
    world_free(w);
}

/* Three that know each other, each on a host of its own. */
static struct service_spec group(void)
{
    static struct file_spec file;
    struct service_spec spec = world_spec("group", 3, NULL);

    file = (struct file_spec){.path = bytes_str("group.conf"), .signal = 1};
    file.text = bytes_str("${slot.0.p} ${slot.1.p} ${slot.2.p}.");
    spec.files = &file;
    spec.files_n = 1;
    spec.distinct_hosts = true;
    return spec;
}

static const char *group_in_a_file(struct world *w)
{
    static char line[160];
    size_t len = (size_t)snprintf(line, sizeof(line), "file group.conf:");

    for (char slot = '0'; slot < '3'; slot++) {
        for (unsigned k = 0; k < w->nodes_n; k++) {
            for (struct process *p = w->nodes[k].processes; p; p = p->next) {
                if (p->running && strcmp(p->service, "group") == 0 && p->slot[0] == slot)
                    len += (size_t)snprintf(line + len, sizeof(line) - len, " %s:%u",
                                            w->nodes[k].host, p->ports[0].port);
            }
        }
    }
    snprintf(line + len, sizeof(line) - len, ".");
    return line;
}

static void test_group_members_get_each_others_addresses(void **state)
{
    (void)state;
    struct world *w = world_new(4);
    struct service_spec spec = group();

    world_apply(w, 0, &spec, 1);
    world_until(w, world_healthy(w, 0, "group") == 3, 10 * KITH_SEC);
    world_until(w, world_logged(w, group_in_a_file(w), 0), 10 * KITH_SEC);
    unsigned first = world_host_of(w, "group"), next;
    size_t at = world_log_end(w);

    world_power_off(w, first);
    world_until(w, world_healthy(w, (first + 1) % 4, "group") == 3, 60 * KITH_SEC);
    world_until(w, world_logged(w, group_in_a_file(w), at), 10 * KITH_SEC);
    assert_false(world_logged(w, "end group", at));
    next = world_host_of(w, "group");
    world_power_off(w, next);
    world_run(w, 2 * KITH_MIN); /* three slots, two hosts: none takes two */
    assert_int_equal(world_running(w, "group"), 2);
    for (unsigned k = 0; k < 4; k++)
        assert_in_range(world_running_on(w, k, "group"), 0, 1);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_file_follows_the_endpoint_that_it_names),
        cmocka_unit_test(test_names_follow_in_a_running_container),
        cmocka_unit_test(test_restarted_daemon_renders_files_once),
        cmocka_unit_test(test_changed_template_restarts_the_process),
        cmocka_unit_test(test_group_members_get_each_others_addresses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
