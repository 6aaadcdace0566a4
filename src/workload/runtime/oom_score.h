#ifndef KITH_RUNTIME_OOM_SCORE_H
#define KITH_RUNTIME_OOM_SCORE_H
/* The oom_score_adj of processes: see proc(5). */
#include <sys/types.h>

/* Returns `score`, or that of the calling process if it is higher. A raised score applies to a whole enclosing
 * container, and going below it may need CAP_SYS_RESOURCE. */
int oom_score_clamp(int score);
/* Best effort. `pid` 0 is the calling process. */
void oom_score_write(pid_t pid, int score);

#endif
