#include "core/control/placement/path_placement.h"

#include "lib/base/name_syntax.h"
#include "test.h"

#define HOSTS 3

/* A service with one host path. `disks` has a letter for each host: the path is absent (-), is empty (e), has data
 * (d) or is on a network file system (n), or the host is ineligible (x) or does not respond (?). */
struct example {
    const char *path, *disks;
    bool read_only, constrained, cache;
};

static struct path_user make_user(const char *name, struct example e, struct arena *mem)
{
    struct service_spec *spec = arena_alloc(mem, sizeof(*spec));
    struct pair *constraint = arena_alloc(mem, sizeof(*constraint));
    struct path_user user = {spec, arena_array(mem, HOSTS, sizeof(const struct mount_report *))};
    struct mount_spec *mount = arena_alloc(mem, sizeof(*mount));

    *mount = (struct mount_spec){
        .kind = MOUNT_KIND_HOST, .host = bytes_str(e.path), .read_only = e.read_only};
    *spec = (struct service_spec){.name = bytes_str(name),
                                  .stack.service = bytes_str(name),
                                  .container = {.mounts = mount, .mounts_n = 1}};
    if (!e.cache)
        spec->data = DATA_KIND_PERSISTENT;
    *constraint = (struct pair){bytes_str(HOST_NAME_TAG), bytes_str("2")};
    spec->require = constraint;
    spec->require_n = e.constrained;
    for (uint32_t h = 0; h < HOSTS; h++) {
        struct mount_report *report = arena_alloc(mem, sizeof(*report));
        struct host_path_info *path = arena_alloc(mem, sizeof(*path));
        char disk = e.disks[h];

        *path = (struct host_path_info){.empty = disk == 'e', .identity = disk == 'n' ? HOSTS : h};
        *report = (struct mount_report){
            .eligible = disk != 'x', .paths = path, .paths_n = disk != '-' && disk != 'x'};
        user.reports[h] = disk == '?' ? NULL : report;
    }
    return user;
}

/* `expected` has the host of each service, or - for any. `a` runs on `host_of_a`, unless that is NULL. */
static void assert_hosts(struct example a, struct example b, const char *host_of_a,
                         const char *expected)
{
    struct arena mem = {0};
    struct member_info members[HOSTS] = {
        {.name = bytes_str("1")}, {.name = bytes_str("2")}, {.name = bytes_str("3")}};
    struct path_user users[] = {make_user("a", a, &mem), make_user("b", b, &mem)};
    struct bytes host = bytes_str(host_of_a ? host_of_a : "");
    struct stack_service running = {.service = bytes_str("a"), .hosts = &host, .hosts_n = 1};
    struct stack_info stack = {.services = &running, .services_n = host_of_a != NULL};
    char chosen[] = "--";
    struct path_hosts result = path_placement_run(
        users, 2, &(struct member_list){.members = members, .members_n = HOSTS}, &stack, &mem);

    for (int i = 0; i < 2; i++) {
        if (result.hosts[i].len)
            chosen[i] = (char)result.hosts[i].data[0];
        else if (users[i].spec->require_n)
            chosen[i] = (char)users[i].spec->require->value.data[0];
    }
    assert_string_equal(result.refusal.len ? "refused" : chosen, expected);
    arena_deinit(&mem);
}

static struct example writer(const char *path, const char *disks)
{
    return (struct example){.path = path, .disks = disks};
}

static struct example reader(const char *path, const char *disks)
{
    return (struct example){.path = path, .disks = disks, .read_only = true};
}

static void a_service_runs_where_its_path_is(void **state)
{
    (void)state;
    assert_hosts(writer("/srv/a", "ed-"), reader("/srv/ab", "?-d"), NULL, "23");
    assert_hosts(writer("/srv/a", "---"), reader("/srv/b", "ddd"), NULL, "--");
}

static void a_writer_runs_with_its_readers(void **state)
{
    (void)state;
    assert_hosts(writer("/srv/a/b", "---"), reader("/srv/a", "x--"), NULL, "22");
    assert_hosts(writer("/srv/a", "---"), reader("/srv/a", "---"), "3", "-3");
    assert_hosts(reader("/srv/a", "---"), reader("/srv/a", "---"), NULL, "--");
}

static void data_on_several_hosts_needs_a_constraint(void **state)
{
    (void)state;
    assert_hosts(writer("/srv/a", "d-d"), reader("/srv/b", "---"), NULL, "refused");
    assert_hosts(writer("/srv/a", "d-d"), reader("/srv/b", "---"), "2", "--");
}

static void network_and_system_paths_are_exempt(void **state)
{
    (void)state;
    assert_hosts(writer("/mnt/a", "nnn"), writer("/mnt/a", "nnn"), NULL, "--");
    assert_hosts(writer("/dev/shm", "ddd"), writer("/etc/localtime", "ddd"), NULL, "--");
}

static void a_new_writer_does_not_start_empty_while_a_host_is_down(void **state)
{
    (void)state;
    struct example other = reader("/srv/b", "?--");

    assert_hosts(writer("/srv/a", "?--"), other, NULL, "refused");
    assert_hosts(writer("/srv/a", "?e-"), other, NULL, "refused");
    assert_hosts(writer("/srv/a", "?-d"), other, NULL, "3-");
    assert_hosts(writer("/srv/a", "?nn"), other, NULL, "--");
    assert_hosts(writer("/srv/a", "?--"), writer("/srv/a", "?--"), "3", "-3");
    assert_hosts((struct example){"/srv/a", "?-x", .constrained = true}, other, NULL, "2-");
    assert_hosts((struct example){"/srv/a", "?--", .cache = true}, other, NULL, "--");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_service_runs_where_its_path_is),
        cmocka_unit_test(a_writer_runs_with_its_readers),
        cmocka_unit_test(data_on_several_hosts_needs_a_constraint),
        cmocka_unit_test(network_and_system_paths_are_exempt),
        cmocka_unit_test(a_new_writer_does_not_start_empty_while_a_host_is_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
