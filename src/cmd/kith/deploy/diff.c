/* What a service file would change, and the file that a service could have been made from. */
#include "base/mem.h"
#include "cmd/kith/ask.h"
#include "cmd/kith/deploy/digests.h"
#include "cmd/kith/deploy/files.h"
#include "cmd/kith/deploy/upload.h"
#include "cmd/kith/object.h"
#include "spec/service_write.h"
#include "view/view.h"

#include <string.h>

/* ---- lines ---- */

struct lines_of {
    struct bytes *items; /* in mem */
    uint32_t count;
};

static struct lines_of split(struct bytes text, struct arena *mem)
{
    struct lines_of ret = {0};
    size_t from = 0;

    for (size_t i = 0; i < text.len; i++)
        ret.count += text.data[i] == '\n';
    ret.items = arena_array(mem, ret.count, sizeof(*ret.items));
    ret.count = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] != '\n')
            continue;
        ret.items[ret.count++] = bytes_of(text.data + from, i - from);
        from = i + 1;
    }
    return ret;
}

static void put(struct buf *out, char sign, struct bytes line)
{
    buf_printf(out, "%c " BYTES_FMT "\n", sign, BYTES_ARG(line));
}

/* Keys stand in one order, a line each, so what differs is found by their longest common sequence; both are short. */
static void print_difference(struct buf *out, struct bytes is, struct bytes becomes)
{
    struct arena mem = {0};
    struct lines_of a = split(is, &mem), b = split(becomes, &mem);
    uint32_t width = b.count + 1, i = 0, j = 0;
    uint32_t *common = arena_array(&mem, (size_t)(a.count + 1) * width, sizeof(*common));

    for (uint32_t x = a.count; x-- > 0;) {
        for (uint32_t y = b.count; y-- > 0;) {
            uint32_t skip_a = common[(x + 1) * width + y], skip_b = common[x * width + y + 1];

            common[x * width + y] = bytes_equal(a.items[x], b.items[y])
                                        ? common[(x + 1) * width + y + 1] + 1
                                        : (skip_a > skip_b ? skip_a : skip_b);
        }
    }
    while (i < a.count || j < b.count) {
        if (i < a.count && j < b.count && bytes_equal(a.items[i], b.items[j])) {
            put(out, ' ', a.items[i++]);
            j++;
        } else if (j == b.count ||
                   (i < a.count && common[(i + 1) * width + j] >= common[i * width + j + 1])) {
            put(out, '-', a.items[i++]);
        } else {
            put(out, '+', b.items[j++]);
        }
    }
    arena_deinit(&mem);
}

/* ---- what runs ---- */

/* Who may only see a service is told of it without its specification. Nothing is written of one that is only
 * registered. */
static int write_file(struct buf *out, const struct services *all)
{
    const struct service_info *s = all->services_n ? all->services : NULL;

    if (service_write_told(out, all) || !s || ulid_is_zero(&s->spec_id))
        return KITH_DONE;
    return kith_failed("you may not read the file of " BYTES_FMT
                       ": that needs `read` on service:" BYTES_FMT,
                       BYTES_ARG(s->name), BYTES_ARG(s->name));
}

/* As a file, of one that may not be there: then it is empty. */
static int what_is(struct kith *k, struct bytes name, struct buf *ret)
{
    struct get_services request = {.service = name};
    struct ask a = ask_once(k, WIRE_GET_SERVICES, &request, ask_timeout_ms(k, ASK_TIMEOUT_MS));
    const struct failed *failed = a.answer;
    int status = KITH_DONE;

    if (a.result == KITH_CLIENT_OK && a.kind == WIRE_FAILED && failed->code == FAIL_CODE_NOT_FOUND)
        return KITH_DONE;
    const struct services *all = ask(k, WIRE_GET_SERVICES, &request, WIRE_SERVICES, &status);

    return all ? write_file(ret, all) : status;
}

int kith_service(struct kith *k)
{
    struct get_services request = {.service = bytes_str(kith_word(k, 0))};
    int status;

    if (!args_has(&k->args, FLAG_FILE))
        return ask_and_show(k, WIRE_GET_SERVICES, &request, WIRE_SERVICES, VIEW_ONE);
    const struct services *all = ask(k, WIRE_GET_SERVICES, &request, WIRE_SERVICES, &status);

    if (all)
        status = write_file(&k->out, all);
    if (status == KITH_DONE && !k->out.len)
        return kith_failed("%s is only registered: it has no service file", kith_word(k, 0));
    return status ? status : kith_print(k);
}

/* ---- diff ---- */

static const char *change_of(const struct buf *is, const struct buf *becomes)
{
    if (!is->len)
        return "new";
    return bytes_equal(buf_bytes(is), buf_bytes(becomes)) ? "none" : "changed";
}

int kith_diff(struct kith *k)
{
    struct service_file file;
    struct arena mem = {0};
    json_t *list = json_array();
    int status = files_read(k, &file, &mem, "");

    if (status == KITH_DONE)
        upload_keep_seeds(k);
    if (status == KITH_DONE)
        digests_pin(k, &file, &mem);

    for (uint32_t i = 0; status == KITH_DONE && i < file.count; i++) {
        struct bytes name = file.specs[i].name;
        struct buf is = {0}, becomes = {0};

        status = what_is(k, name, &is);
        service_write(&becomes, &file.specs[i]);
        const char *change = change_of(&is, &becomes);

        if (object_wanted(k)) {
            json_array_append_new(list, json_pack("{s:o, s:s, s:o, s:o}", "service",
                                                  object_text(name), "change", change, "is",
                                                  object_text(bytes_str(buf_cstr(&is))), "becomes",
                                                  object_text(buf_bytes(&becomes))));
        } else {
            buf_printf(&k->out, BYTES_FMT ": %s\n", BYTES_ARG(name),
                       strcmp(change, "none") == 0 ? "nothing changes" : change);
            if (strcmp(change, "none") != 0)
                print_difference(&k->out, buf_bytes(&is), buf_bytes(&becomes));
        }
        buf_deinit(&is);
        buf_deinit(&becomes);
        arena_reset(&k->mem);
    }
    if (object_wanted(k) && status == KITH_DONE)
        object_show(k, list);
    else
        json_decref(list);
    arena_deinit(&mem);
    return status == KITH_DONE ? kith_print(k) : status;
}
