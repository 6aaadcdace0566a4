#include "addons/profiler/profile_page.h"

#include "addons/profiler/flame.h"
#include "addons/profiler/profile_sum.h"
#include "addons/profiler/profile_text.h"
#include "formats/view/term_escape.h"

#define MIN_FRACTION 0.001 /* frames with a smaller fraction of the total are not drawn */

static const char head[] =
    "<!doctype html>\n<html lang=\"en\"><meta charset=\"utf-8\">\n"
    "<meta name=\"viewport\" content=\"width=device-width\"><title>Profile</title>\n<style>\n"
    ":root { color-scheme: light dark; font: 15px/1.4 system-ui, sans-serif }\n"
    "body { margin: 1em 2em }\n"
    "table { border-collapse: collapse; margin: 1em 0 }\n"
    "td, th { padding: 1px 1em 1px 0; text-align: left; overflow-wrap: anywhere }\n"
    ".n { text-align: right; white-space: nowrap; font-variant-numeric: tabular-nums }\n"
    ".flame, .callees { display: flex }\n"
    ".frame { flex: none; min-width: 0; width: var(--share) }\n"
    ".frame > button { display: block; width: 100%; height: 20px; padding: 0; border: 0; text-indent: 3px;\n"
    "  box-shadow: inset -1px -1px Canvas; font: 12px system-ui, sans-serif; color: #000; cursor: pointer;\n"
    "  background: hsl(var(--hue) 75% 72%); text-align: left; overflow: hidden; white-space: nowrap }\n"
    ".frame.zoomed { width: 100% }\n"
    ":has(> .zoomed) > .frame:not(.zoomed) { display: none }\n"
    "</style>\n<script>\n"
    "addEventListener('click', (event) => {\n"
    "  const flame = event.target.closest('.flame');\n"
    "  if (!flame) return;\n"
    "  flame.querySelectorAll('.zoomed').forEach((frame) => frame.classList.remove('zoomed'));\n"
    "  for (let at = event.target.closest('.frame'); at; at = at.parentNode.closest('.frame'))\n"
    "    at.classList.add('zoomed');\n"
    "});\n</script>\n<h1>Profile</h1>\n";

static const struct part {
    const char *key, *title, *description, *columns;
    unsigned hue;
} parts[] = {
    {"cpu", "CPU",
     "Callers are above what they call, and widths are shares of the time. Click a frame to widen it, "
     "and the top one to go back.",
     "<th class=n>itself<th class=n>in all<th>function", 5},
    {"waits", "Waits", "Where threads slept, and what they waited for. Idle threads count, too.",
     "<th class=n>asleep<th>waiting for<th>function", 185},
    {"memory", "New memory",
     "Where pages were used for the first time. They may have been freed since.",
     "<th class=n>itself<th class=n>in all<th>function", 90},
};

static void escape_html(struct buf *out, struct bytes text)
{
    struct buf safe = {0};

    term_escape_lines(&safe, text);
    for (size_t i = 0; i < safe.len; i++) {
        uint8_t c = safe.data[i];

        if (c == '<' || c == '>' || c == '&' || c == '"')
            buf_printf(out, "&#%u;", c);
        else
            buf_byte(out, c);
    }
    buf_deinit(&safe);
}

static void write_element(struct buf *out, const char *tag, const char *text)
{
    buf_printf(out, "<%s>", tag);
    escape_html(out, bytes_str(text ? text : ""));
    buf_printf(out, "</%s>\n", tag);
}

static void show_instance(struct buf *out, const json_t *instance)
{
    const char *host = profile_string(instance, "host");
    struct buf text = {0};
    json_t *sentence;
    size_t i;

    buf_printf(&text, "%s%s%s", profile_string(instance, "name"), *host ? " on " : "", host);
    write_element(out, "h2", buf_cstr(&text));
    buf_reset(&text);
    profile_text_metrics(&text, instance);
    write_element(out, "pre", buf_cstr(&text));
    buf_deinit(&text);
    buf_str(out, "<ul>\n");
    json_array_foreach(json_object_get(instance, "bottlenecks"), i, sentence)
        write_element(out, "li", json_string_value(sentence));
    buf_str(out, "</ul>\n");
    json_array_foreach(json_object_get(instance, "notes"), i, sentence)
        write_element(out, "p", json_string_value(sentence));
}

/* NOLINTNEXTLINE(misc-no-recursion): FLAME_DEPTH at most */
static void render_frame(struct buf *out, const struct flame *f, double parent_weight, double total,
                         unsigned hue)
{
    struct bytes name = f->name.data ? f->name : bytes_str("all");
    unsigned shade = 0;

    /* Hash the name, so that a function always has the same colour. */
    for (size_t i = 0; i < name.len; i++)
        shade = (31 * shade + name.data[i]) % 47;
    buf_printf(out, "<div class=frame style=\"--share:%.3f%%;--hue:%u\"><button title=\"",
               100 * f->weight / parent_weight, hue + shade);
    escape_html(out, name);
    buf_printf(out, ": %.1f %%\">", 100 * f->weight / total);
    escape_html(out, name);
    buf_str(out, "</button><div class=callees>");
    for (const struct flame *c = f->first_callee; c && c->weight >= MIN_FRACTION * total;
         c = c->next)
        render_frame(out, c, f->weight, total, hue);
    buf_str(out, "</div></div>\n");
}

static void show_part(struct buf *out, const struct part *part, const json_t *data)
{
    struct arena mem = {0};
    const struct flame *root = flame_build(json_object_get(data, "stacks"), &mem);
    json_t *row;
    size_t i;

    write_element(out, "h2", part->title);
    write_element(out, "p", root->weight > 0 ? part->description : "There are no samples.");
    if (root->weight > 0) {
        buf_str(out, "<div class=flame>");
        render_frame(out, root, root->weight, root->weight, part->hue);
        buf_printf(out, "</div>\n<table><tr>%s\n", part->columns);
        json_array_foreach(json_object_get(data, "top"), i, row)
        {
            buf_printf(out, "<tr><td class=n>%.1f %%", profile_number(row, "percent"));
            if (json_object_get(row, "for"))
                write_element(out, "td", profile_string(row, "for"));
            else
                buf_printf(out, "<td class=n>%.1f %%", profile_number(row, "total_percent"));
            write_element(out, "td", profile_string(row, "name"));
        }
        buf_str(out, "</table>\n");
    }
    arena_deinit(&mem);
}

void profile_page_render(struct buf *out, const json_t *report)
{
    json_t *instance;
    size_t i;

    buf_str(out, head);
    json_array_foreach(json_object_get(report, "instances"), i, instance)
        show_instance(out, instance);
    for (i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        show_part(out, &parts[i], json_object_get(report, parts[i].key));
}
