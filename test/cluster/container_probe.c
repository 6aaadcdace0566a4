/*
 * Does in a container what busybox cannot.
 *
 *     container-probe calls               prints the errno of some system calls, as JSON
 *     container-probe exec PROGRAM...     executes the program from a second thread, as Go programs can
 */
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

static int try_socket(int family, int type)
{
    int fd = socket(family, type, 0);

    return fd < 0 ? errno : close(fd);
}

static int try_reading_memory(void)
{
    char byte = 0;
    struct iovec own = {&byte, 1};

    return process_vm_readv(getpid(), &own, 1, &own, 1, 0) < 0 ? errno : 0;
}

static void *exec_program(void *arg)
{
    char **argv = arg;

    execvp(argv[0], argv);
    _exit(127);
}

int main(int argc, char **argv)
{
    pthread_t thread;

    if (argc > 2 && strcmp(argv[1], "exec") == 0)
        return pthread_create(&thread, NULL, exec_program, argv + 2) || pthread_join(thread, NULL);
    if (argc != 2 || strcmp(argv[1], "calls") != 0)
        return 2;
    printf("{\"AF_INET\": %d, \"AF_ALG\": %d, \"process_vm_readv\": %d}\n",
           try_socket(AF_INET, SOCK_STREAM), try_socket(AF_ALG, SOCK_SEQPACKET),
           try_reading_memory());
    return 0;
}
