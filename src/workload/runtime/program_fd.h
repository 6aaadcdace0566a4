#ifndef KITH_RUNTIME_PROGRAM_FD_H
#define KITH_RUNTIME_PROGRAM_FD_H

/* The descriptor through which kithd gives a helper program its request, and takes the result. */
#define PROGRAM_FD 3
/* The exit status of `kith-run probe` if the image does not fit its database. */
#define PROGRAM_PROBE_REFUSED 3

#endif
