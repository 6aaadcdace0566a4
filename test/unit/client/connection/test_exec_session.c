#include "client/connection/exec_session.h"
#include "staged.h"
#include "test.h"

#include <fcntl.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static void output_is_written_once_and_a_signal_becomes_the_status(void **state)
{
    struct staged *s = *state;
    struct wire_error err;
    struct exec second;
    char output[16] = "";
    int fds[2];

    assert_int_equal(pipe(fds), 0);
    stage_say(&s->stage, WIRE_EXEC, WIRE_EXEC_RESPONSE,
              &(struct exec_response){.output = bytes_str("one "), .node = {{7}}});
    stage_say(&s->stage, WIRE_EXEC, WIRE_EXEC_RESPONSE,
              &(struct exec_response){.output = bytes_str("two"), .exited = true, .status = -9});
    stage_start(&s->stage);
    assert_int_equal(exec_piped(&s->conn, "web", (const char *[]){"ls", NULL}, -1, fds[1]), 137);
    assert_int_equal(read(fds[0], output, sizeof(output) - 1), 7);
    assert_string_equal(output, "one two");

    assert_int_equal(staged_count(s, WIRE_EXEC), 2);
    assert_int_equal(exec_decode(&second, buf_bytes(&s->stage.asked[s->stage.asked_n - 1].payload),
                                 &s->mem, &err),
                     0);
    assert_int_equal(second.argv_n, 0); /* the program is not started again */
    assert_int_equal(second.output_offset, 4);
    assert_int_equal(second.node.b[0], 7);
    close(fds[0]);
    close(fds[1]);
}

static void the_session_is_polled_while_the_reader_pauses(void **state)
{
    struct staged *s = *state;
    static char output[EXEC_RESPONSE_OUTPUT_MAX];
    int fds[2], status;

    assert_int_equal(pipe(fds), 0);
    int capacity = fcntl(fds[1], F_SETPIPE_SZ, 1);

    assert_int_equal(write(fds[1], output, (size_t)capacity), capacity);
    pid_t reader = fork();

    if (reader == 0) {
        close(fds[1]);
        sleep(3);
        _exit(read(fds[0], output, (size_t)capacity) != capacity ||
              read(fds[0], output, sizeof(output)) != 4 || memcmp(output, "late", 4) != 0);
    }
    stage_say(&s->stage, WIRE_EXEC, WIRE_EXEC_RESPONSE,
              &(struct exec_response){.output = bytes_str("late"), .exited = true});
    stage_start(&s->stage);
    assert_int_equal(exec_piped(&s->conn, "web", (const char *[]){"ls", NULL}, -1, fds[1]), 0);
    assert_true(staged_count(s, WIRE_EXEC) > 1);
    close(fds[0]);
    close(fds[1]);
    assert_int_equal(waitpid(reader, &status, 0), reader);
    assert_int_equal(status, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STAGED_TEST(output_is_written_once_and_a_signal_becomes_the_status),
        STAGED_TEST(the_session_is_polled_while_the_reader_pauses),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
