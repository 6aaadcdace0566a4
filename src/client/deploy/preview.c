#include "client/deploy/preview.h"

#include "formats/spec/service_write.h"

#include <string.h>

/* ---- differences ---- */

struct text_lines {
    struct bytes *items; /* in mem */
    uint32_t count;
};

static struct text_lines split_lines(struct bytes text, struct arena *mem)
{
    struct text_lines ret = {0};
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

static void print_diff_line(struct buf *out, char sign, struct bytes line)
{
    buf_printf(out, "%c " BYTES_FMT "\n", sign, BYTES_ARG(line));
}

/* By the longest common subsequence. Quadratic cost is acceptable, because service files are short. */
void preview_diff(struct buf *out, struct bytes before, struct bytes after)
{
    struct arena mem = {0};
    struct text_lines a = split_lines(before, &mem), b = split_lines(after, &mem);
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
            print_diff_line(out, ' ', a.items[i++]);
            j++;
        } else if (j == b.count ||
                   (i < a.count && common[(i + 1) * width + j] >= common[i * width + j + 1])) {
            print_diff_line(out, '-', a.items[i++]);
        } else {
            print_diff_line(out, '+', b.items[j++]);
        }
    }
    arena_deinit(&mem);
}

int preview_write_file(struct buf *out, const struct services *all)
{
    const struct service_info *s = all->services_n ? all->services : NULL;

    if (service_write_current(out, all) || !s || ulid_is_zero(&s->spec_id))
        return KITH_DONE;
    return kith_failed("you may not read the file of " BYTES_FMT
                       ": that needs `read` on service:" BYTES_FMT,
                       BYTES_ARG(s->name), BYTES_ARG(s->name));
}

int preview_current_file(struct connection *conn, struct bytes name, struct buf *ret)
{
    struct get_services request = {.service = name};
    struct conn_result res = connection_try(conn, WIRE_GET_SERVICES, &request,
                                            connection_timeout_ms(conn, CONN_TIMEOUT_MS));
    const struct failed *failed = res.response;
    int status = KITH_DONE;

    if (res.result == KITH_CLIENT_OK && res.kind == WIRE_FAILED &&
        failed->code == FAIL_CODE_NOT_FOUND)
        return KITH_DONE;
    const struct services *all =
        connection_request(conn, WIRE_GET_SERVICES, &request, WIRE_SERVICES, &status);

    return all ? preview_write_file(ret, all) : status;
}

/* ---- placement ---- */

#define INSTANCES_MAX 64 /* limits the work for the host */
#define WHAT_IF_MS    1000

static bool is_small(const struct service_file *file)
{
    uint64_t instances = 0;

    for (uint32_t i = 0; i < file->count; i++)
        instances += file->specs[i].every_host ? 1 : file->specs[i].count;
    return instances <= INSTANCES_MAX;
}

/* Extracts the reason from "NAME/SLOT: reason", the line of `kith debug what-if --apply` for an unschedulable instance.
 * Empty for any other line. */
static struct bytes parse_unschedulable(struct bytes line, struct bytes name)
{
    const char *colon = memchr(line.data, ':', line.len);
    size_t head = colon ? (size_t)(colon - (const char *)line.data) : 0;

    if (head < name.len + 2 || memcmp(line.data, name.data, name.len) != 0 ||
        line.data[name.len] != '/' || memchr(line.data, ' ', head) || line.len < head + 2)
        return (struct bytes){0};
    return bytes_of(line.data + head + 2, line.len - head - 2);
}

struct bytes *preview_unschedulable(struct connection *conn, const struct service_file *file,
                                    struct arena *mem)
{
    struct get_what_if request = {.specs = file->specs, .specs_n = file->count};
    struct bytes *ret = arena_array(mem, file->count, sizeof(*ret));

    if (!is_small(file))
        return ret;
    struct conn_result attempt = connection_try(conn, WIRE_GET_WHAT_IF, &request, WHAT_IF_MS);
    const struct why *why = attempt.response;

    if (attempt.result != KITH_CLIENT_OK || attempt.kind != WIRE_WHY)
        return ret; /* the apply reports the error */
    for (uint32_t i = 0; i < file->count; i++) {
        for (uint32_t n = 0; n < why->lines_n && !ret[i].len; n++)
            ret[i] = arena_bytes(mem, parse_unschedulable(why->lines[n], file->specs[i].name));
    }
    return ret;
}
