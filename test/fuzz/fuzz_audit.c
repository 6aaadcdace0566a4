/* Arbitrary audit lines and heads from a file, and arbitrary bytes as the names in a line. */
#include "core/audit/audit_check.h"
#include "core/pki/signed_note.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_as_log(struct bytes text)
{
    struct audit_check check = {0};
    struct audit_filter filter;
    struct audit_head head;

    for (struct bytes rest = text, note; signed_note_next(&rest, &note);) {
        if (audit_head_read(&head, note))
            audit_check_add_head(&check, &head);
    }
    audit_filter_init(&filter, &(struct get_audit){.object = bytes_str("key:a*")});
    for (struct bytes line; audit_line_next(&text, &line);) {
        (void)audit_filter_matches(&filter, line);
        audit_check_line(&check, line);
    }
    audit_check_end(&check);
    if ((check.bad_line > 0) != (check.why.len > 0))
        abort();
    audit_filter_deinit(&filter);
    audit_check_deinit(&check);
}

/* No name passes for another field, or for another line. */
static void write_as_names(struct bytes name)
{
    const struct bytes objects[] = {name, name};
    struct audit_entry e = {.verb = name,
                            .who = name,
                            .objects = objects,
                            .objects_n = 2,
                            .result = bytes_str("refused")};
    struct buf out = {0};
    struct audit_line line;
    struct bytes text;

    audit_line_write(&out, &(struct audit_chain){0}, &e);
    struct bytes rest = buf_bytes(&out);

    if (!audit_line_next(&rest, &text) || rest.len || !audit_line_read(&line, text) ||
        !bytes_equal_str(audit_line_get_text(&line, "result"), "refused") ||
        audit_line_get_number(&line, "kept_from"))
        abort();
    buf_deinit(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    read_as_log(bytes_of(data, size));
    write_as_names(bytes_of(data, size));
    return 0;
}
