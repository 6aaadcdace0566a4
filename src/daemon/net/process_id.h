#ifndef KITH_DAEMON_NET_PROCESS_ID_H
#define KITH_DAEMON_NET_PROCESS_ID_H
/*
 * libzmq calls getpid() before every use of a mailbox, to detect a fork. Those calls are a third of a daemon's system
 * calls. So the program interposes its own getpid() on libc's, as it does with accept4() (accepted.h).
 */

/* From now on, getpid() makes no system call in this process. It stays correct in a child of fork(), and the child of
 * posix_spawn() does not call it. The program must not create processes in any other way. */
void process_id_cache(void);

#endif
