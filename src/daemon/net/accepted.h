#ifndef KITH_SHELL_ACCEPTED_H
#define KITH_SHELL_ACCEPTED_H
/*
 * Finds the remote address of a descriptor that libzmq accepted.
 *
 * libzmq 4.3.4 reports an accepted connection by its descriptor, a moment later and in another thread. A client that
 * immediately sends garbage is disconnected within that moment. The kernel then no longer knows its address, which is
 * needed for the log. So the program interposes its own accept4() on libc's and records the address.
 *
 * libzmq's I/O thread writes the records, and the peer's thread reads them. The last ACCEPTED_MAX are kept.
 */
#include <netinet/in.h>

#define ACCEPTED_MAX  1024
#define ACCEPTED_TEXT INET6_ADDRSTRLEN

/* Removes the oldest record of this descriptor, and prints its address. Returns false if there is no record or no IP
 * address. */
bool accepted_take(int fd, char ret[ACCEPTED_TEXT]);

#endif
