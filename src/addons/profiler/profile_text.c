#include "addons/profiler/profile_text.h"

#include "addons/profiler/flame.h"
#include "addons/profiler/profile_sum.h"
#include "formats/view/term_escape.h"

#define BAR_WIDTH  20 /* width of a 100 % bar, in columns */
#define INDENT_MAX 40u

struct style {
    size_t rows;
    double min_fraction; /* frames with a smaller fraction of the total are hidden */
};

static void write_size(struct buf *out, const char *prefix, const json_t *metrics, const char *key)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB"};
    double bytes = profile_number(metrics, key);
    unsigned unit = 0;

    for (; bytes >= 1000 && unit + 1 < sizeof(units) / sizeof(units[0]); unit++)
        bytes /= 1024;
    buf_printf(out, "%s%.*f %s", prefix, unit && bytes < 10, bytes, units[unit]);
}

void profile_text_metrics(struct buf *out, const json_t *instance)
{
    const json_t *metrics = json_object_get(instance, "figures");
    double ms = profile_number(metrics, "ms") > 0 ? profile_number(metrics, "ms") : 1;
    double system_ms = profile_number(metrics, "system_ms");

    buf_printf(out,
               "CPU        %.0f %% of one core (%.0f %% in the kernel) for %.1f s; processes: "
               "%.0f, threads: %.0f\n",
               100 * (profile_number(metrics, "user_ms") + system_ms) / ms, 100 * system_ms / ms,
               ms / 1000, profile_number(metrics, "processes"), profile_number(metrics, "threads"));
    write_size(out, "memory     ", metrics, "memory_first");
    write_size(out, " at first, ", metrics, "memory_last");
    write_size(out, " at the end, at most ", metrics, "memory_most");
    write_size(out, "\nI/O        read ", metrics, "read");
    write_size(out, " and wrote ", metrics, "written");
    buf_printf(out, " in %.0f calls", profile_number(metrics, "io_calls"));
    write_size(out, "; from disk ", metrics, "disk_read");
    write_size(out, ", to disk ", metrics, "disk_written");
    buf_byte(out, '\n');
}

static void write_line(struct buf *out, const char *prefix, const char *text)
{
    buf_str(out, prefix);
    term_escape_line(out, bytes_str(text ? text : ""));
    buf_byte(out, '\n');
}

static void show_instance(struct buf *out, const json_t *instance)
{
    json_t *text;
    size_t i;

    term_escape_line(out, bytes_str(profile_string(instance, "name")));
    write_line(out, *profile_string(instance, "host") ? " on " : "",
               profile_string(instance, "host"));
    profile_text_metrics(out, instance);
    json_array_foreach(json_object_get(instance, "bottlenecks"), i, text)
        write_line(out, i ? "           " : "found      ", json_string_value(text));
    json_array_foreach(json_object_get(instance, "notes"), i, text)
        write_line(out, i ? "           " : "note       ", json_string_value(text));
}

static void show_table(struct buf *out, const json_t *part, const char *titles, size_t rows)
{
    const json_t *top = json_object_get(part, "top");

    if (json_array_size(top))
        buf_printf(out, "\n%s\n", titles);
    for (size_t i = 0; i < json_array_size(top) && i < rows; i++) {
        const json_t *row = json_array_get(top, i);
        struct buf wait_kind = {0};

        term_escape_line(&wait_kind, bytes_str(profile_string(row, "for")));
        buf_printf(out, "%5.1f %%  ", profile_number(row, "percent"));
        if (wait_kind.len)
            buf_printf(out, "%-19s  ", buf_cstr(&wait_kind));
        else
            buf_printf(out, "%5.1f %%  ", profile_number(row, "total_percent"));
        write_line(out, "", profile_string(row, "name"));
        buf_deinit(&wait_kind);
    }
}

/* NOLINTNEXTLINE(misc-no-recursion): FLAME_DEPTH at most */
static void show_callees(struct buf *out, const struct flame *caller, double total,
                         double min_fraction, unsigned depth)
{
    for (const struct flame *f = caller->first_callee; f && f->weight >= min_fraction * total;
         f = f->next) {
        int bar = (int)(BAR_WIDTH * f->weight / total + 0.5);

        buf_printf(out, "%5.1f %%  %-*.*s  %*s", 100 * f->weight / total, BAR_WIDTH, bar,
                   "####################", (int)(depth < INDENT_MAX ? depth : INDENT_MAX), "");
        term_escape_line(out, f->name);
        buf_byte(out, '\n');
        show_callees(out, f, total, min_fraction, depth + 1);
    }
}

static void show_flame(struct buf *out, const json_t *part, const char *title, double min_fraction)
{
    struct arena mem = {0};
    const struct flame *root = flame_build(json_object_get(part, "stacks"), &mem);

    if (root->weight > 0) {
        buf_printf(out, "\n%s, by thread and caller\n", title);
        show_callees(out, root, root->weight, min_fraction, /* depth= */ 0);
    }
    arena_deinit(&mem);
}

void profile_text_render(struct buf *out, const json_t *report, bool wide)
{
    struct style style = wide ? (struct style){PROFILE_SUM_ROWS, 0.01} : (struct style){10, 0.05};
    const json_t *cpu = json_object_get(report, "cpu"), *waits = json_object_get(report, "waits");
    const json_t *memory = json_object_get(report, "memory");
    json_t *instance;
    size_t i;

    json_array_foreach(json_object_get(report, "instances"), i, instance)
    {
        buf_str(out, i ? "\n" : "");
        show_instance(out, instance);
    }
    show_table(out, cpu, " ITSELF   IN ALL  PROCESSOR TIME IN", style.rows);
    show_flame(out, cpu, "CPU time", style.min_fraction);
    show_table(out, waits, " ASLEEP  WAITING FOR          IN", style.rows);
    if (wide)
        show_flame(out, waits, "Sleep", style.min_fraction);
    show_table(out, memory, " ITSELF   IN ALL  NEW MEMORY FIRST USED IN", style.rows / 2);
    if (wide)
        show_flame(out, memory, "New memory", style.min_fraction);
}

void profile_text_folded(struct buf *out, const json_t *report)
{
    const char *stack;
    json_t *weight;

    json_object_foreach(json_object_get(json_object_get(report, "cpu"), "stacks"), stack, weight)
    {
        term_escape_line(out, bytes_str(stack));
        buf_printf(out, " %.0f\n", json_number_value(weight));
    }
}
