#ifndef KITH_PROFILER_PROFILE_NAMES_H
#define KITH_PROFILER_PROFILE_NAMES_H
/*
 * A profile, as kith-profile prints it and `kith debug profile` reads it, is one JSON object:
 *
 *   method      "perf" or "proc"
 *   figures     integers by name: ms, user_ms, system_ms, queued_ms, busiest_ms (of one thread), major_faults,
 *               disk_read, disk_written, read, written, io_calls, memory_first, memory_last, memory_most, processes,
 *               threads
 *   cpu         stacks with microseconds on a CPU
 *   waits       stacks with microseconds of sleep; the last frame is one of the names below
 *   memory      stacks with page faults: where memory is touched for the first time
 *   notes       sentences about what could not be seen
 *
 * A stack is the thread's name and its frames, the outermost first, with ; between them. A frame is "FUNCTION (FILE)".
 */

#define PROFILE_HZ 99 /* not 100, to avoid sampling in lockstep with programs' own timers */

#define WAITS_DISK   "[disk]"
#define WAITS_LOCK   "[lock or condition]"
#define WAITS_EVENTS "[events]"
#define WAITS_INPUT  "[input]"
#define WAITS_OUTPUT "[output]"
#define WAITS_TIMER  "[timer]"
#define WAITS_CHILD  "[child or signal]"
#define WAITS_STOP   "[stopped]"
#define WAITS_OTHER  "[other]"

#endif
