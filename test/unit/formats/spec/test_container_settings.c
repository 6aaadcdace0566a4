#include "formats/spec/container_settings.h"

#include "formats/spec/service_file.h"
#include "formats/spec/service_write.h"
#include "formats/spec/signals.h"
#include "test.h"

#include <string.h>

#define CONTAINER "service: a\nrun: {image: redis}\n"

static const char everything[] = CONTAINER
    "container:\n"
    "  init: false\n  hostname: db\n  domainname: example.com\n  read_only: true\n  shm_size: 256MiB\n"
    "  sysctls: {kernel.shmmax: 1024}\n  cap_add: [NET_ADMIN]\n  cap_drop: [ALL]\n  no_new_privileges: true\n"
    "  groups: [audio, 1001]\n  tty: true\n  oom_score_adj: -500\n"
    "  ulimits: {nofile: {soft: 10, hard: 20}, memlock: -1}\n"
    "  devices: [/dev/fuse, {host: /dev/ttyUSB0, at: /dev/modem, access: rw}]\n"
    "mounts:\n"
    "  - {volume: shop_uploads, at: /srv/uploads, subpath: 'a b', seed: ./uploads, no_copy: true}\n"
    "  - {slot: data, at: /data}\n"
    "  - {host: /srv, at: /host, read_only: true, options: rslave}\n"
    "  - {content: ./site, at: /site}\n"
    "  - {tmpfs: /tmp, options: 'size=1m,exec'}\n"
    "  - {device: ':/export', type: nfs, options: 'addr=192.0.2.1', at: /nfs}\n"
    "  - {secret: key, at: /run/key, uid: 7, gid: 8, mode: 0440}\n"
    "check: {exec: [ready], start_period: 30s, start_every: 1s}\n"
    "stop: {signal: sigrtmin+3}\n"
    "order: start-first\n";

static const struct service_spec *parse(struct bytes text, struct arena *mem, struct buf *said)
{
    struct spec_errors errors;
    struct service_file file;

    spec_errors_init(&errors, "f", text, mem);
    if (service_file_read(&file, text, mem, &errors) != 0)
        spec_errors_print(&errors, said);
    return said->len ? NULL : &file.specs[0];
}

static void every_setting_is_read_and_written_back(void **state)
{
    (void)state;
    struct arena mem = {0};
    struct buf said = {0}, text = {0};
    const struct service_spec *spec = parse(bytes_str(everything), &mem, &said);

    assert_string_equal(buf_cstr(&said), "");
    assert_int_equal(spec->container.init, CONTAINER_INIT_NO);
    assert_int_equal(spec->container.shm_bytes, 256 << 20);
    assert_true(spec->container.oom_score_adj == -500 && spec->container.ulimits[1].soft == -1);
    assert_int_equal(spec->container.mounts[6].mode, 0440);
    assert_int_equal(spec->data, DATA_KIND_PERSISTENT);
    assert_int_equal(spec->stop.signal, 37);
    for (unsigned kind = 0; kind <= MOUNT_KIND_SECRET; kind++)
        assert_int_equal(spec->container.mounts[kind].kind, kind);
    service_write(&text, spec);
    const struct service_spec *again = parse(buf_bytes(&text), &mem, &said);

    assert_string_equal(buf_cstr(&said), "");
    assert_true(wire_equal(&service_spec_struct, spec, again));
    buf_deinit(&said);
    buf_deinit(&text);
    arena_deinit(&mem);
}

static void invalid_settings_are_rejected_with_their_line(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"mounts: [{volume: ../x, at: /x}]", "a volume's name"},
        {"mounts: [{volume: x, at: /x/../..}]", "a mount point"},
        {"mounts: [{volume: x, at: /x, subpath: ../y}]", "a subpath"},
        {"mounts: [{volume: x, host: /y, at: /x}]", "one of volume"},
        {"mounts: [{tmpfs: /x, options: rbind}]", "\"rbind\" is not supported"},
        {"mounts: [{content: /etc/shadow, at: /x}]", "./PATH"},
        {"mounts: [{secret: x, at: /x, mode: 4755}]", "0777"},
        {"container: {cap_add: [FLY]}", "no capability FLY"},
        {"container: {ulimits: {nofile: {soft: 2, hard: 1}}}", "above its hard limit"},
        {"container: {sysctls: {vm.swappiness: 1}}", "no namespace"},
        {"container: {sysctls: {net.ipv4.ip_forward: 1}}", "no namespace"},
        {"container: {oom_score_adj: -1001}", "from -1000"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct arena mem = {0};
        struct buf said = {0};

        assert_null(
            parse(bytes_str(arena_printf(&mem, CONTAINER "%s\n", cases[i][0])), &mem, &said));
        if (!strstr(buf_cstr(&said), cases[i][1]) || !strstr(buf_cstr(&said), "f:3:"))
            fail_msg("%s: %s", cases[i][0], buf_cstr(&said));
        buf_deinit(&said);
        arena_deinit(&mem);
    }
}

static void signals_are_named_as_in_docker(void **state)
{
    (void)state;
    assert_int_equal(signals_parse(bytes_str("SIGWINCH")), 28);
    assert_int_equal(signals_parse(bytes_str("quit")), 3);
    assert_int_equal(signals_parse(bytes_str("2")), 2);
    assert_int_equal(signals_parse(bytes_str("RTMAX-1")), 63);
    assert_int_equal(signals_parse(bytes_str("RTMIN+31")), 0);
    assert_int_equal(signals_parse(bytes_str("TERMINATE")), 0);
    assert_int_equal(signals_parse(bytes_str("19")), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_setting_is_read_and_written_back),
        cmocka_unit_test(invalid_settings_are_rejected_with_their_line),
        cmocka_unit_test(signals_are_named_as_in_docker),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
