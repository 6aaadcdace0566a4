#include "test.h"

#include "formats/spec/cdi_file.h"

#include <string.h>

#define HEAD "cdiVersion: 0.7.0\nkind: vendor.com/gpu\n"

static struct arena mem;
static struct spec_errors errors;
static struct cdi_file file;

static int read_text(const char *text)
{
    arena_reset(&mem);
    spec_errors_init(&errors, "vendor.yaml", bytes_str(text), &mem);
    return cdi_file_read(&file, bytes_str(text), &mem, &errors);
}

static void json_with_tabs_and_crlf_is_read(void **state)
{
    (void)state;
    assert_int_equal(
        read_text(
            "{\r\n\t\"cdiVersion\":\"0.6.0\",\r\n\t\"kind\":\t\"vendor.com/gpu\",\r\n"
            "\t\"devices\": [\r\n\t\t{\"name\": \"0\", \"containerEdits\": {\"deviceNodes\":"
            "[{\"path\": \"\\/dev\\/gpu0\", \"fileMode\": 8630, \"uid\": 0}]}}\r\n\t]\r\n}\r\n"),
        0);
    const struct cdi_node *node = cdi_file_find(&file, bytes_str("vendor.com/gpu=0"))->edits.nodes;

    assert_true(bytes_equal_str(node->path, "/dev/gpu0"));
    assert_int_equal(node->mode, 8630);
    assert_int_equal(node->uid, 0);
    assert_int_equal(node->gid, -1);
    assert_null(cdi_file_find(&file, bytes_str("vendor.com/gpu=1")));
    assert_null(cdi_file_find(&file, bytes_str("vendor.com/gpux0")));
    assert_null(cdi_file_find(&file, bytes_str("vendor.com/gpu")));
}

static void edits_are_joined_in_order(void **state)
{
    struct cdi_edits all = {0};

    (void)state;
    assert_int_equal(read_text(HEAD "containerEdits: {env: [A=1=2], additionalGids: [0, 44]}\n"
                                    "devices: [{name: a, containerEdits: {env: [B=]}}]\n"),
                     0);
    cdi_edits_append(&all, &file.common.edits, &mem);
    cdi_edits_append(&all, &file.devices[0].edits, &mem);
    assert_int_equal(all.env_n, 2);
    assert_true(bytes_equal_str(all.env[0].value, "1=2") && bytes_equal_str(all.env[1].key, "B"));
    assert_int_equal(all.groups_n, 1);
    assert_int_equal(all.groups[0], 44);
}

static void an_unsupported_edit_marks_only_its_device(void **state)
{
    (void)state;
    assert_int_equal(read_text(HEAD "devices:\n"
                                    "- {name: a, containerEdits: {intelRdt: {closID: x}}}\n"
                                    "- {name: b, containerEdits: {env: [A=b], netDevices: []}}\n"),
                     0);
    assert_true(bytes_equal_str(file.devices[0].unsupported, "intelRdt"));
    assert_int_equal(file.devices[1].unsupported.len, 0);
}

static void errors_name_their_cause(void **state)
{
    static const char *const cases[][2] = {
        {"", "one map"},
        {"cdiVersion: 2.0.0\nkind: a/b\n", "cdiVersion must be"},
        {"cdiVersion: 0.5.0\n", "kind is missing"},
        {HEAD "devices: {name: a}\n", "devices must be a list"},
        {HEAD "devices: [a]\n", "name is missing"},
        {HEAD "devices: [{name: a}, {name: a}]\n", "another device"},
        {HEAD "containerEdits: {env: [=b]}\n", "NAME=VALUE"},
        {HEAD "containerEdits: {deviceNodes: [{path: /a, type: x}]}\n", "b, c, u or p"},
        {HEAD "containerEdits: {deviceNodes: [{path: /a, major: -1}]}\n", "a number"},
        {HEAD "containerEdits: {deviceNodes: [{path: /a, permissions: x}]}\n", "r, w and m"},
        {HEAD "containerEdits: {mounts: [{hostPath: /a}]}\n", "containerPath is missing"},
        {HEAD "containerEdits: {hooks: [{hookName: later, path: /a}]}\n", "OCI hook"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_int_equal(read_text(cases[i][0]), SPEC_BAD);
        if (!strstr(errors.list[0].message, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], errors.list[0].message);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(json_with_tabs_and_crlf_is_read),
        cmocka_unit_test(edits_are_joined_in_order),
        cmocka_unit_test(an_unsupported_edit_marks_only_its_device),
        cmocka_unit_test(errors_name_their_cause),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    arena_deinit(&mem);
    return failed;
}
