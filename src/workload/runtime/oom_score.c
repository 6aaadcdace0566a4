#include "workload/runtime/oom_score.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define OWN_PATH "/proc/self/oom_score_adj"

static int read_own_score(void)
{
    char text[16] = "";
    int fd = open(OWN_PATH, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return 0;
    ssize_t got = read(fd, text, sizeof(text) - 1);

    close(fd);
    return got > 0 ? (int)strtol(text, /* end= */ NULL, 10) : 0;
}

int oom_score_clamp(int score)
{
    int own = read_own_score();

    return own > score ? own : score;
}

void oom_score_write(pid_t pid, int score)
{
    char path[48] = OWN_PATH, text[16];

    if (pid)
        snprintf(path, sizeof(path), "/proc/%d/oom_score_adj", (int)pid);
    int fd = open(path, O_WRONLY | O_CLOEXEC), len = snprintf(text, sizeof(text), "%d", score);

    if (fd < 0)
        return;
    ssize_t ignored = write(fd, text, (size_t)len);

    (void)ignored;
    close(fd);
}
