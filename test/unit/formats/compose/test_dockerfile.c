#include "formats/compose/dockerfile.h"
#include "test.h"

#include <string.h>

static struct arena mem;

static const struct dockerfile *parse(const char *text)
{
    return dockerfile_parse(bytes_str(text), &(struct dockerfile_options){0}, &mem);
}

/* Each step as LINE:KEYWORD, with its words in brackets. */
static const char *list_steps(const char *text)
{
    const char *all = "";

    for (const struct dockerfile_step *s = parse(text)->steps; s; s = s->next) {
        all = arena_printf(&mem, "%s%s%u:%s", all, *all ? " " : "", s->line, s->keyword);
        for (uint32_t i = 0; i < s->words.count; i++)
            all = arena_printf(&mem, "%s[%s]", all, s->words.items[i]);
    }
    return all;
}

/* For each stage: I if it is in the image, U if it is only used, and otherwise a dash. */
static const char *list_stages(const char *text, const struct dockerfile_options *options)
{
    const struct dockerfile *f = dockerfile_parse(bytes_str(text), options, &mem);
    char *all = arena_alloc(&mem, f->stages_n + 1);

    for (uint32_t i = 0; i < f->stages_n; i++)
        all[i] = "-UI"[f->stages[i].is_used + f->stages[i].is_in_image];
    return all;
}

static void lines_are_joined(void **state)
{
    (void)state;
    assert_string_equal(list_steps(""), "");
    assert_string_equal(list_steps("\xef\xbb\xbf"
                                   "from a\r\n\r\n run b \\ \r\n # why\r\n\r\n c\\\nd"),
                        "1:FROM[a] 3:RUN[b][cd]");
    assert_string_equal(list_steps("# syntax=x\n# Escape = `\nRUN a`\n b\\\nRUN c"),
                        "3:RUN[a][b\\] 5:RUN[c]");
    assert_string_equal(list_steps("# why\n# escape=`\nRUN a`\nRUN b"), "3:RUN[a`] 4:RUN[b]");
}

static void words_lose_their_quotes(void **state)
{
    (void)state;
    assert_string_equal(list_steps("COPY --link 'a b' \"it's\" c"), "1:COPY[a b][it's][c]");
    assert_string_equal(list_steps("COPY [\"a b\", \"c\"]"), "1:COPY[a b][c]");
    assert_string_equal(list_steps("RUN [ -e a ]"), "1:RUN[[][-e][a][]]");
}

static void here_documents_are_no_steps(void **state)
{
    (void)state;
    assert_string_equal(list_steps("RUN <<A 3<<-'B'\nFROM x\n\tA\nA\nUSER y\n\tB\nCMD z"),
                        "1:RUN[<<A][3<<-B] 7:CMD[z]");
    assert_string_equal(list_steps("RUN '<<A' $((1<<A)) <<<A\nA"),
                        "1:RUN[<<A][$((1<<A))][<<<A] 2:A");
    assert_string_equal(list_steps("RUN <<A\nCMD z"), "1:RUN[<<A] 2:CMD[z]");
    assert_true(parse("COPY <<A /a\nA")->steps->has_unquoted_document);
    assert_false(parse("COPY <<\"A\" /a\nA")->steps->has_unquoted_document);
}

static void mounts_have_aliases(void **state)
{
    const struct dockerfile_step *step =
        parse("RUN --mount=src=a,\"dst=/b c\",rw --mounts=x make --from=y")->steps;
    struct dockerfile_mount m;

    (void)state;
    assert_true(dockerfile_read_mount(&m, step->flags.items[0], &mem));
    assert_true(dockerfile_mount_is(&m, "bind") && m.is_writable);
    assert_string_equal(m.source, "a");
    assert_string_equal(m.target, "/b c");
    assert_false(dockerfile_read_mount(&m, step->flags.items[1], &mem));
    assert_null(dockerfile_find_flag(step, "from", &mem));
}

static void the_target_selects_stages(void **state)
{
    const char *text = "FROM x AS a\nFROM x AS B\nFROM x\nFROM x AS d\nFROM A AS e\n"
                       "COPY --from=2 / /\nRUN --mount=from=b,target=/b true\nFROM d";

    (void)state;
    assert_string_equal(list_stages(text, &(struct dockerfile_options){0}), "---I-I");
    assert_string_equal(list_stages(text, &(struct dockerfile_options){.target = "e"}), "IUU-I-");
    assert_string_equal(list_stages(text, &(struct dockerfile_options){.target = "f"}), "------");
    assert_string_equal(list_stages("FROM x AS a\nCOPY --from=b / /\nFROM x AS b",
                                    &(struct dockerfile_options){.target = "a"}),
                        "I-");
}

static void variables_select_stages(void **state)
{
    const char *stages = "FROM x AS s-a\nFROM x AS s-b\nFROM s-";
    struct dockerfile_options o = {0};
    const char *const cases[][3] = {
        {"ARG K=a", "$K", "I-I"},           {"ARG GIVEN=a", "${GIVEN}", "-II"},
        {"ARG K", "${K:-b}", "-II"},        {"ARG K=1", "${K:+a}", "I-I"},
        {"ARG J=a\nARG K=$J", "$K", "I-I"}, {"", "${GIVEN:-a}", "I-I"},
        {"", "$TARGETARCH", "I-I"},         {"ARG K=xa", "${K#x}", "UUI"}};

    (void)state;
    name_index_add(&o.arguments, bytes_str("GIVEN"), "b", &mem);
    name_index_add(&o.platform, bytes_str("TARGETARCH"), "a", &mem);
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        assert_string_equal(
            list_stages(arena_printf(&mem, "%s\n%s%s", cases[i][0], stages, cases[i][1]), &o),
            cases[i][2]);
}

static void expansion_is_bounded(void **state)
{
    const char *text = "ARG A=a\n";

    (void)state;
    for (int i = 0; i < 64; i++)
        text = arena_printf(&mem, "%sARG A=$A$A\n", text);
    assert_null(parse(arena_printf(&mem, "%sFROM $A", text))->target->base);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_are_joined),
        cmocka_unit_test(words_lose_their_quotes),
        cmocka_unit_test(here_documents_are_no_steps),
        cmocka_unit_test(mounts_have_aliases),
        cmocka_unit_test(the_target_selects_stages),
        cmocka_unit_test(variables_select_stages),
        cmocka_unit_test(expansion_is_bounded),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    arena_deinit(&mem);
    return failed;
}
