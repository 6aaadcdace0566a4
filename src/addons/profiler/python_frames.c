#include "addons/profiler/python_frames.h"

#include "addons/profiler/task_files.h"

#include <string.h>

#define THREADS_MAX 4096u
#define TEXT_MAX    200u /* characters */

/* offsetof() in CPython's own headers. These are the same in all three versions. */
enum {
    OBJECT_TYPE = 8,
    THREAD_NEXT = 8,
    CODE_FILENAME = 112,
    CODE_QUALNAME = 128,
    TEXT_LENGTH = 16,
    TEXT_STATE = 32,
    FRAME_BYTES = 72,
    OWNED_BY_C = 3, /* a frame that only marks where C code called Python */
};

/* Word indexes in _Py_DebugOffsets, the first member of _PyRuntime since 3.13. */
enum { DEBUG_FREE_THREADED = 2, DEBUG_INTERPRETERS = 5, DEBUG_THREADS = 9, DEBUG_WORDS = 10 };

struct python_layout {
    unsigned version;
    unsigned interpreters, threads; /* 0: read the offsets from _Py_DebugOffsets */
    unsigned thread_id, thread_frame;
    int cframe_frame; /* -1: the thread points to its frame directly */
    unsigned frame_code, frame_previous, frame_owner;
    unsigned ascii_data, compact_data;
};

static const struct python_layout layouts[] = {
    {0x030b, 40, 16, 160, 56, 8, 32, 48, 69, 48, 72},
    {0x030c, 40, 72, 144, 56, 0, 0, 8, 70, 40, 56},
    {0x030d, 0, 0, 160, 72, -1, 0, 8, 70, 40, 56},
};

static uint64_t peek_word(const struct python *p, uint64_t address)
{
    uint64_t word;

    return task_peek(p->pid, address, &word, sizeof(word)) == sizeof(word) ? word : 0;
}

static uint64_t load_word(const uint8_t *copy, unsigned at)
{
    uint64_t word;

    memcpy(&word, copy + at, sizeof(word));
    return word;
}

static void set_layout(struct python *p, const struct python_layout *layout)
{
    uint64_t debug[DEBUG_WORDS] = {
        [DEBUG_INTERPRETERS] = layout->interpreters, [DEBUG_THREADS] = layout->threads};

    if (!layout->interpreters &&
        (task_peek(p->pid, p->runtime, debug, sizeof(debug)) != sizeof(debug) ||
         memcmp(debug, "xdebugpy", sizeof(debug[0])) != 0 || debug[DEBUG_FREE_THREADED]))
        return;
    p->layout = layout;
    p->interpreters_offset = debug[DEBUG_INTERPRETERS];
    p->threads_offset = debug[DEBUG_THREADS];
}

struct python python_find(struct unwinder *u, pid_t pid)
{
    struct python p = {.pid = pid, .runtime = unwinder_find_symbol(u, "python", "_PyRuntime")};

    if (!p.runtime || sizeof(void *) != sizeof(uint64_t))
        return p;
    uint64_t version = peek_word(&p, unwinder_find_symbol(u, "python", "Py_Version")) >> 16;

    p.code_type = unwinder_find_symbol(u, "python", "PyCode_Type");
    p.file_base =
        unwinder_file_base(u, unwinder_find_symbol(u, "python", "_PyEval_EvalFrameDefault"));
    for (size_t i = 0; i < sizeof(layouts) / sizeof(layouts[0]); i++) {
        if (layouts[i].version == version)
            set_layout(&p, &layouts[i]);
    }
    return p;
}

static void put_utf8(struct buf *out, uint32_t c)
{
    unsigned more = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;

    buf_byte(out, (uint8_t)(more ? 0xff80u >> more | c >> 6 * more : c));
    while (more--)
        buf_byte(out, (uint8_t)(0x80 | (c >> 6 * more & 0x3f)));
}

/* Reads a str object, keeping its last TEXT_MAX characters. Characters have 1, 2 or 4 bytes (PEP 393). */
static const char *peek_string(const struct python *p, uint64_t address, struct arena *mem)
{
    uint8_t head[TEXT_STATE + 1] = {0}, data[4 * TEXT_MAX];
    struct buf text = {0};

    task_peek(p->pid, address, head, sizeof(head));
    uint64_t length = load_word(head, TEXT_LENGTH), taken = length < TEXT_MAX ? length : TEXT_MAX;
    unsigned width = head[TEXT_STATE] >> 2 & 7, ascii = head[TEXT_STATE] >> 6 & 1;

    if (width == 0 || width > 4)
        return "?";
    address += (ascii ? p->layout->ascii_data : p->layout->compact_data) + (length - taken) * width;
    size_t got = task_peek(p->pid, address, data, taken * width);

    for (size_t at = 0; at + width <= got; at += width) {
        uint32_t c = 0;

        memcpy(&c, data + at, width);
        put_utf8(&text, c);
    }
    const char *ret = arena_str(mem, buf_bytes(&text));

    buf_deinit(&text);
    return ret;
}

/* Returns NULL if `address` is not a code object. */
static const char *peek_function_name(const struct python *p, uint64_t address, struct arena *mem)
{
    uint8_t code[CODE_QUALNAME + sizeof(uint64_t)];

    if (task_peek(p->pid, address, code, sizeof(code)) != sizeof(code) ||
        load_word(code, OBJECT_TYPE) != p->code_type)
        return NULL;
    const char *path = peek_string(p, load_word(code, CODE_FILENAME), mem),
               *slash = strrchr(path, '/');

    return arena_printf(mem, "%s (%s)", peek_string(p, load_word(code, CODE_QUALNAME), mem),
                        slash ? slash + 1 : path);
}

static uint64_t find_top_frame(const struct python *p, pid_t ns_tid)
{
    const struct python_layout *l = p->layout;
    uint64_t thread =
        peek_word(p, peek_word(p, p->runtime + p->interpreters_offset) + p->threads_offset);

    for (unsigned n = 0; thread && n < THREADS_MAX; n++) {
        if (peek_word(p, thread + l->thread_id) == (uint64_t)ns_tid) {
            uint64_t frame = peek_word(p, thread + l->thread_frame);

            return l->cframe_frame < 0 ? frame : peek_word(p, frame + (unsigned)l->cframe_frame);
        }
        thread = peek_word(p, thread + THREAD_NEXT);
    }
    return 0;
}

unsigned python_read_frames(const struct python *p, pid_t ns_tid, const char *ret[UNWINDER_DEPTH],
                            struct arena *mem)
{
    uint64_t at = p->layout ? find_top_frame(p, ns_tid) : 0;
    uint8_t frame[FRAME_BYTES];
    unsigned n = 0;

    for (unsigned seen = 0; at && seen < UNWINDER_DEPTH; seen++) {
        if (task_peek(p->pid, at, frame, sizeof(frame)) != sizeof(frame))
            break;
        if (frame[p->layout->frame_owner] != OWNED_BY_C) {
            ret[n] = peek_function_name(p, load_word(frame, p->layout->frame_code), mem);
            n += ret[n] != NULL;
        }
        at = load_word(frame, p->layout->frame_previous);
    }
    return n;
}
