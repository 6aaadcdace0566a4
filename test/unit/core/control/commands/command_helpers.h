#ifndef KITH_TEST_COMMAND_HELPERS_H
#define KITH_TEST_COMMAND_HELPERS_H
/* Helpers that submit commands and batches as a user does, and query their outcome. */
#include "core/control/catalog/versions.h"
#include "core/control/commands/command_history.h"
#include "core/wire/gen/batch.h"

#include "test.h"
#include "world.h"

#include <stdio.h>
#include <string.h>

#define CHANGE(verb, of, ...)                                                                      \
    (&(struct change){.kind = COMMAND_KIND_##verb, .service = bytes_str(of), __VA_ARGS__})

/* The answer, of the kind that is expected; until the next question. */
static inline void *answer_of(struct world *w, enum wire_kind kind)
{
    const struct wire_struct *type = frame_kind(kind)->type;
    struct wire_error err;

    if (w->reply_kind != kind)
        (void)world_refused(w, "\n"); /* it prints why */
    assert_int_equal(w->reply_kind, kind);
    arena_reset(&w->says);
    void *answer = arena_alloc(&w->says, type->size);

    assert_int_equal(
        wire_decode(answer, type, arena_bytes(&w->says, buf_bytes(&w->reply)), &w->says, &err), 0);
    return answer;
}

static inline void ask(struct world *w, unsigned node, enum wire_kind kind, const void *request)
{
    struct buf payload = {0};

    wire_encode(&payload, frame_kind(kind)->type, request);
    world_request(w, node, kind, buf_bytes(&payload));
    buf_deinit(&payload);
}

static inline bool has(struct bytes text, const char *part)
{
    char all[2048];

    snprintf(all, sizeof(all), BYTES_FMT, BYTES_ARG(text));
    return strstr(all, part) != NULL;
}

static inline void assert_has(struct bytes text, const char *part)
{
    if (!has(text, part))
        fail_msg("\"" BYTES_FMT "\" does not have \"%s\"", BYTES_ARG(text), part);
}

/* The last request was accepted: its id. */
static inline struct ulid accepted(struct world *w, const char *saying)
{
    const struct changed *answer = answer_of(w, WIRE_CHANGED);

    assert_has(answer->text, saying);
    return answer->command;
}

/* It is accepted, and the others hear of it. */
static inline struct ulid change(struct world *w, const struct change *request)
{
    ask(w, 0, WIRE_CHANGE, request);
    struct ulid id = accepted(w, "");

    world_pass(w, 5 * LATENCY);
    return id;
}

static inline struct ulid apply(struct world *w, struct service_spec spec)
{
    world_apply(w, 0, &spec, 1);
    struct ulid id = accepted(w, "");

    world_pass(w, 5 * LATENCY);
    return id;
}

static inline void assert_refused(struct world *w, const struct change *request, const char *why)
{
    ask(w, 0, WIRE_CHANGE, request);
    assert_true(world_refused(w, why));
}

static inline const struct command_info *command(struct world *w, unsigned node, struct ulid id)
{
    ask(w, node, WIRE_GET_COMMANDS, &(struct get_commands){.id = id});
    return ((const struct commands *)answer_of(w, WIRE_COMMANDS))->commands;
}

/* PROPOSED where it is not known. */
static inline enum command_state state_of(struct world *w, unsigned node, struct ulid id)
{
    struct arena mem = {0};
    struct command_info info;
    const struct node *n = &w->nodes[node];
    bool known = command_read_info(&n->control->context, n->state, &id, &info, &mem);

    arena_deinit(&mem);
    return known ? info.state : COMMAND_STATE_PROPOSED;
}

/* UINT32_MAX: there is no such service. */
static inline uint32_t count_of(struct world *w, unsigned node, const char *name)
{
    const struct service *s = world_service(w, node, name);

    return s ? s->count.count : UINT32_MAX;
}

static inline struct ulid version_of(struct world *w, const char *name)
{
    return version_last_change(w->nodes[0].state, &world_service(w, 0, name)->id).command;
}

static inline unsigned times_logged(struct world *w, const char *line)
{
    unsigned n = 0;

    for (size_t at = 0; (at = world_logged(w, line, at)) != 0;)
        n++;
    return n;
}

#endif
