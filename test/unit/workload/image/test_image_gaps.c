#include "workload/image/image_gaps.h"

#include "test.h"
#include "workload/image/image_rewrite.h"

#include <string.h>

static struct arena mem;

static const struct image_builder classic = {.kind = BUILDER_DOCKER, .version = BUILDER_CLASSIC};

static const struct image_builder *buildah(unsigned minor)
{
    struct image_builder *b = arena_alloc(&mem, sizeof(*b));

    *b = (struct image_builder){.kind = BUILDER_BUILDAH, .version = BUILDAH_VERSION(1, minor)};
    return b;
}

static const struct dockerfile *parse(const char *steps)
{
    return dockerfile_parse(bytes_str(arena_printf(&mem, "FROM x AS first\n%s", steps)),
                            &(struct dockerfile_options){0}, &mem);
}

static const struct image_gap *find_gaps(const struct image_builder *b, const char *steps)
{
    return image_gaps_find(parse(steps), b, (const struct image_base[4]){0}, &mem);
}

static void a_gap_ends_with_its_version(void **state)
{
    static const struct {
        const char *step;
        unsigned since;
        bool is_certain;
    } cases[] = {{"RUN --mount=target=. make", 29, true},
                 {"RUN --mount=type=secret,id=a,target=.npmrc make", 29, false},
                 {"RUN --network=none make", 30, true},
                 {"RUN --mount=type=secret,id=a,required make", 31, true},
                 {"RUN <<A\nmake\nA", 33, true},
                 {"RUN <<A\necho $B\nA", 36, false},
                 {"ENV A=${B%.*}", 37, false},
                 {"ADD https://example.com/a.git#main /a", 38, true},
                 {"RUN --mount=target=/a,rw make", 39, false},
                 {"ADD --link a /", 41, true},
                 {"ARG A=$B\nENV B=1\nFROM first", 41, false},
                 {"COPY --exclude=a $B /", 44, true},
                 {"COPY --chmod=+x a /", 44, true}};

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const struct image_gap *gap = find_gaps(buildah(cases[i].since - 1), cases[i].step);

        assert_non_null(gap);
        assert_int_equal(gap->is_certain, cases[i].is_certain);
        assert_null(find_gaps(buildah(cases[i].since), cases[i].step));
    }
}

static void what_builds_has_no_gap(void **state)
{
    (void)state;
    assert_null(find_gaps(buildah(28), "RUN echo ${A#b} --link\n# COPY --link a /\n"
                                       "COPY --chmod=$MODE a /\nENV A=${B:-c}\n"
                                       "RUN --mount=type=cache,target=$DIR make\n"
                                       "WORKDIR /a\nUSER app\nCOPY a .\nADD a.git /"));
    assert_null(find_gaps(buildah(28), "COPY --link a /\nFROM x"));
    assert_null(find_gaps(buildah(39), "COPY --exclude=**/a $B /"));
}

static void some_gaps_are_in_every_version(void **state)
{
    (void)state;
    assert_true(find_gaps(buildah(99), "FROM x\nCOPY --from=first /a* /")->needs_failure);
    assert_null(find_gaps(buildah(99), "FROM x\nCOPY --from=first /a /[id]"));
    assert_int_equal(find_gaps(buildah(99), "COPY <<A /a\n'$B'\nA")->line, 2);
    assert_null(find_gaps(buildah(99), "COPY <<'A' /a\n'$B'\nA"));
}

static void classic_docker_explains_its_own_errors(void **state)
{
    (void)state;
    assert_null(find_gaps(&classic, "COPY --link a /\nHEALTHCHECK --start-interval=1s CMD a"));
    assert_true(find_gaps(&classic, "RUN <<A\nmake\nA")->is_certain);
    assert_non_null(find_gaps(&classic, "ARG TARGETARCH"));
    assert_null(find_gaps(buildah(28), "ARG TARGETARCH"));
}

static void a_volume_of_the_base_needs_a_run(void **state)
{
    const struct image_base has_volumes[2] = {{.has_volumes = true}};

    (void)state;
    assert_null(image_gaps_find(parse("COPY a /"), buildah(28), has_volumes, &mem));
    assert_non_null(image_gaps_find(parse("FROM first\nRUN a"), buildah(36), has_volumes, &mem));
    assert_null(image_gaps_find(parse("FROM first\nRUN a"), buildah(37), has_volumes, &mem));
}

static bool is_cached(unsigned minor, const char *steps)
{
    return !image_gaps_has_unsafe_cache(parse(steps), buildah(minor), &mem);
}

static void mounted_files_disable_the_cache(void **state)
{
    (void)state;
    assert_false(is_cached(39, "RUN --mount=type=bind,target=/src make"));
    assert_true(is_cached(43, "RUN --mount=type=bind,target=/src make"));
    assert_false(is_cached(43, "run --mount=target=/type=cache make"));
    assert_false(is_cached(43, "RUN --mount=type=ssh \\\r\n# why\n\t--mount=target=. make"));
    assert_false(is_cached(43, "RUN --mount=type=cache,from=stage,target=/c make"));
    assert_false(is_cached(43, "RUN --mount=type=bind,source=$A,target=/a make"));
    assert_false(is_cached(33, "RUN <<A\nmake\nA"));
    assert_true(is_cached(28, "RUN --mount=target=/c,type=cache --mount=type=secret,id=a make"));
    assert_true(is_cached(28, " # RUN --mount=target=. make\nCOPY . ."));
    assert_true(is_cached(28, "RUN --mount=target=/a make\nFROM x"));
}

/* Returns what follows the first line, or "unchanged". */
static const char *rewrite(unsigned minor, const char *steps)
{
    const char *text = image_rewrite(parse(steps), buildah(minor), /* context= */ NULL, &mem);

    return text ? strchr(text, '\n') + 1 : "unchanged";
}

static void only_what_differs_is_rewritten(void **state)
{
    (void)state;
    assert_string_equal(rewrite(28, "# why\r\nrun  a \\\n b\nARG A\nVOLUME /a\nCMD c"),
                        "unchanged");
    assert_string_equal(rewrite(36, "VOLUME /a\nRUN b"), "RUN b\nVOLUME /a\n");
    assert_string_equal(rewrite(37, "VOLUME /a\nRUN b"), "unchanged");
    assert_string_equal(rewrite(40, "ARG A=1\nFROM first"), "ARG A=1\nFROM first\nARG A=1\n");
    assert_string_equal(rewrite(41, "ARG A=1\nFROM first"), "unchanged");
    assert_string_equal(rewrite(43, "COPY --exclude=!a --exclude=**/b . c/ /"),
                        "COPY --exclude=\"!a\" --exclude=\"!c/a\" --exclude=**/b . c/ /\n");
    assert_string_equal(rewrite(44, "COPY --exclude=a c /"), "unchanged");
}

static void a_workdir_is_created_at_once_or_named(void **state)
{
    static const char *const differing[] = {"WORKDIR /a\nUSER app\nRUN b",
                                            "WORKDIR /a\nCOPY --chown=app b .",
                                            "USER app\nWORKDIR /a\nENV A=1\nCOPY b .",
                                            "USER app\nWORKDIR /a",
                                            "WORKDIR /a\nWORKDIR /b\nRUN c",
                                            "WORKDIR /a\nFROM first\nUSER app\nRUN b"};
    const struct image_base with_user[2] = {{.has_user = true}};

    (void)state;
    for (size_t i = 0; i < sizeof(differing) / sizeof(*differing); i++) {
        assert_non_null(
            strstr(rewrite(43, differing[i]), "WORKDIR /a\nCOPY --from=kith-empty / /\n"));
        assert_null(find_gaps(buildah(43), differing[i]));
        const char *numbered = arena_printf(&mem, "COPY --from=0 c /\n%s", differing[i]);

        assert_string_equal(rewrite(43, numbered), "unchanged");
        assert_non_null(strstr(find_gaps(buildah(43), numbered)->feature, "WORKDIR"));
    }
    assert_string_equal(
        rewrite(43, "USER app\nWORKDIR /a"),
        "LABEL kith-empty=true\nFROM x AS first\nUSER app\nWORKDIR /a\nCOPY --from=kith-empty / /\n");
    assert_string_equal(rewrite(43, "WORKDIR /a\nCOPY b .\nUSER app\nWORKDIR /c\nRUN d"),
                        "unchanged");
    assert_non_null(image_gaps_find(parse("WORKDIR /a\nCOPY b ."), buildah(43), with_user, &mem));
    assert_null(image_gaps_find(parse("WORKDIR /a\nRUN b"), buildah(43), with_user, &mem));
    assert_non_null(find_gaps(&classic, "USER app\nWORKDIR /a\nRUN b"));
    assert_null(find_gaps(&classic, "WORKDIR /a\nUSER app\nRUN b"));
}

static void an_argument_after_its_variable_is_named(void **state)
{
    struct image_base bases[2] = {0};

    (void)state;
    assert_int_equal(find_gaps(buildah(99), "ENV B=1 A=2\nARG C A=3")->line, 3);
    assert_int_equal(find_gaps(&classic, "ENV A 1\nFROM first\nARG A")->line, 4);
    assert_non_null(find_gaps(buildah(99), "ARG A\nENV A=$A\nFROM first\nARG A=2"));
    assert_null(find_gaps(buildah(99), "ARG A\nENV A=${A}\nFROM first\nARG A"));
    assert_null(find_gaps(buildah(99), "ARG A\nENV A 1 B\nARG B"));
    assert_null(
        find_gaps(buildah(99), "FROM first AS b\nENV A=1\nFROM first\nARG A\nCOPY --from=b c /"));
    (void)name_index_add(&bases->variables, bytes_str("A"), "", &mem);
    assert_non_null(image_gaps_find(parse("FROM first\nARG A"), buildah(99), bases, &mem));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_gap_ends_with_its_version),
                                       cmocka_unit_test(what_builds_has_no_gap),
                                       cmocka_unit_test(some_gaps_are_in_every_version),
                                       cmocka_unit_test(classic_docker_explains_its_own_errors),
                                       cmocka_unit_test(a_volume_of_the_base_needs_a_run),
                                       cmocka_unit_test(mounted_files_disable_the_cache),
                                       cmocka_unit_test(only_what_differs_is_rewritten),
                                       cmocka_unit_test(a_workdir_is_created_at_once_or_named),
                                       cmocka_unit_test(an_argument_after_its_variable_is_named)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    arena_deinit(&mem);
    return failed;
}
